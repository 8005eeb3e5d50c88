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

    [Fact]
    public void A_large_tail_is_not_loaded_at_the_start()
    {
        var options = new NodeOptions { Node = default, Members = [], Wal = new() { TailBytes = 512 << 20 } };

        (options.ForRecovery().TailBytes, options.ForReplica().Raft.TailBytes).ShouldBe((8L << 20, 512L << 20));
    }
}
