using RaftMQ.Consensus;

namespace RaftMQ.Replica.Tests.Apply;

/// <summary>The newest entries of the log stay in memory.</summary>
public sealed class TailTests
{
    private const long Megabyte = 1024 * 1024;

    [Fact]
    public void A_burst_fills_a_large_tail_which_shrinks_when_its_entries_are_old()
    {
        var cluster = new TestCluster(seed: 1, nodes: 2, options => options with
        {
            SnapshotLogBytes = 1024 * Megabyte,
            Raft = options.Raft with { TailBytes = 10 * Megabyte },
        });
        TestNode leader = cluster.StartAndElect();
        cluster.Do(1, Ask.Create("orders"));
        for (int i = 0; i < 800; i++)
        {
            cluster.Do(leader.Id, Ask.Publish("orders", new byte[15_000]));
        }

        cluster.Pass(ticks: 10);
        TailsInMegabytes().ShouldBe([10, 10]);

        cluster.Pass(ticks: RaftOptions.LargeTailMs / 10);
        TailsInMegabytes().ShouldBe([8, 8]);

        IEnumerable<double> TailsInMegabytes() =>
            cluster.Nodes.Select(node => Math.Ceiling(node.Replica.Core.Log.MemoryBytes / (double)Megabyte));
    }
}
