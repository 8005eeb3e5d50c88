using System.Globalization;
using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Peers;
using RaftMQ.Simulation.Disk;
using RaftMQ.Storage;
using RaftMQ.Storage.Transfer;

namespace RaftMQ.Replica.Tests;

/// <summary>A snapshot with correct checksums and wrong contents is read or refused.</summary>
public sealed class ChangedSnapshots
{
    [Fact]
    public void Each_snapshot_is_read_or_refused() => Receive(snapshots: 2_000);

    [Fact(Explicit = true)]
    public void Many_snapshots_are_read_or_refused() =>
        Receive(int.Parse(Environment.GetEnvironmentVariable("RAFTMQ_INPUTS") ?? "1000000", CultureInfo.InvariantCulture));

    private static void Receive(int snapshots)
    {
        InstallSnapshot whole = RealSnapshot();
        var random = new Random(1);
        Dictionary<string, string> failures = [];
        int refused = 0;
        for (int i = 0; i < snapshots; i++)
        {
            try
            {
                using var sink = new SnapshotSink(new SimulatedDisk(1), TestNode.WalOptions, () => 1);
                sink.Take(ChangedSnapshot.Of(whole, random).Data.Span);
                RestoredState state = RestoredState.From(sink, ClusterVersions.OfThisProgram);
                Assert.InRange(state.Metadata.Time.Milliseconds, 0, Queues.Message.MaxTimeMs);
            }
            catch (Exception refusal) when (refusal is FormatException or StorageRefusedException)
            {
                refused++;
            }
            catch (Exception failure)
            {
                failures.TryAdd(failure.StackTrace!, $"snapshot {i}: {failure}");
            }
        }

        Assert.True(failures.Count == 0, string.Join("\n\n", failures.Values.Take(10)));
        refused.ShouldBeInRange(snapshots / 2, snapshots - 1);
    }

    /// <summary>It has two queues, ready and held messages, and request keys.</summary>
    private static InstallSnapshot RealSnapshot()
    {
        var cluster = new TestCluster(seed: 26, nodes: 3, options => options with { SnapshotLogBytes = 500 });
        TestNode leader = cluster.StartAndElect();
        TestNode follower = cluster.Follower;
        follower.Kill();
        cluster.PassSnapshotPatience();
        cluster.Do(leader.Id, Ask.Create("orders"));
        cluster.Do(leader.Id, Ask.Create("empty"));
        for (int i = 0; i < 60; i++)
        {
            cluster.Do(leader.Id, i % 4 == 3 ? Ask.Pop("orders", $"p{i}") : Ask.Publish("orders", "m"u8));
        }

        follower.Start();
        return cluster.SentDuring(() => cluster.Pass(50)).OfType<RaftPeerMessage>().Select(sent => sent.Message)
            .OfType<InstallSnapshot>().First(install => install is { Offset: 0, IsLast: true });
    }
}
