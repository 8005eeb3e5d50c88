namespace RaftMQ.Bench.Clusters;

/// <summary>Three nodes of RaftMQ that listen for AMQP clients.</summary>
/// <param name="server">The path of raftmq.dll.</param>
/// <param name="folder">The folder for the data.</param>
internal sealed class RaftMqCluster(string server, string folder) : IBrokerCluster
{
    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromMinutes(3);

    private readonly NodeSet _nodes = NodeSet.Start(server, IBrokerCluster.NodeCount, folder, hasAmqp: true);

    public IReadOnlyList<int> AmqpPorts => _nodes.Cluster.AmqpPorts;

    public IReadOnlyList<int> ProcessIds => [.. _nodes.Nodes.Select(node => node.Pid)];

    public ulong CommitIndex => _nodes.Cluster.Leader().CommitIndex;

    public void Start(int node) => _nodes.Nodes[node].Start();

    public void Kill(int node) => _nodes.Nodes[node].Kill();

    public int WaitForLeader()
    {
        _nodes.WaitUntilAllApplied(CatchUpTimeout);
        return _nodes.Of(_nodes.Cluster.Leader()).Id - 1;
    }

    public void Dispose() => _nodes.Dispose();
}
