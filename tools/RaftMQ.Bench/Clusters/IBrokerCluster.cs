namespace RaftMQ.Bench.Clusters;

/// <summary>
/// Three nodes of an AMQP broker that can be started, killed and measured. A node is identified by its index in the lists.
/// </summary>
internal interface IBrokerCluster : IDisposable
{
    const int NodeCount = 3;

    /// <summary>The name of the replicated queue that all measurements use.</summary>
    const string Queue = "bench";

    IReadOnlyList<int> AmqpPorts { get; }

    IReadOnlyList<int> ProcessIds { get; }

    /// <summary>Restarts a killed node with its data. Does not wait until the node is ready.</summary>
    void Start(int node);

    /// <summary>Kills a node like <c>kill -9</c>, and waits until the process has exited.</summary>
    void Kill(int node);

    /// <summary>Waits until the queue has a leader and all nodes have applied the leader's log.</summary>
    /// <returns>The index of the leader.</returns>
    int WaitForLeader();
}
