namespace RaftMQ.Bench.Clusters;

/// <summary>
/// Three nodes of an AMQP broker that can be started, killed and measured. The number of a node is
/// its index in the lists.
/// </summary>
internal interface IBrokerCluster : IDisposable
{
    const int NodeCount = 3;

    /// <summary>The replicated queue that gets all load.</summary>
    const string Queue = "bench";

    IReadOnlyList<int> AmqpPorts { get; }

    IReadOnlyList<int> ProcessIds { get; }

    /// <summary>Starts a killed node with its data. It does not wait for the node.</summary>
    void Start(int node);

    /// <summary>Ends a node like <c>kill -9</c>, and waits for its end.</summary>
    void Kill(int node);

    /// <summary>Waits until the queue has a leader and all nodes have applied its log.</summary>
    /// <returns>The leader.</returns>
    int WaitForLeader();
}
