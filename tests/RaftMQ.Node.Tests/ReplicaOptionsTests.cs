namespace RaftMQ.Node.Tests;

/// <summary>The settings of a node reach its replica.</summary>
public sealed class ReplicaOptionsTests
{
    [Fact]
    public void The_size_of_the_log_tail_also_holds_while_the_node_runs()
    {
        var options = new NodeOptions { Node = default, Members = [], Wal = new() { TailBytes = 65_536 } };

        options.ForReplica().Raft.TailBytes.ShouldBe(65_536);
    }
}
