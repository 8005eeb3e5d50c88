using System.Globalization;
using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Snapshots;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Peers;
using RaftMQ.Simulation.Disk;
using RaftMQ.Storage;
using RaftMQ.Storage.Snapshots;
using RaftMQ.Storage.Transfer;

namespace RaftMQ.Replica.Tests.Snapshots;

/// <summary>A snapshot with correct checksums and wrong contents is read or refused.</summary>
public sealed class ChangedSnapshotTests
{
    [Fact, Slow]
    public void Each_snapshot_is_read_or_refused() => Receive(snapshots: 2_000);

    [Fact(Explicit = true)]
    public void Many_snapshots_are_read_or_refused() =>
        Receive(int.Parse(Environment.GetEnvironmentVariable("RAFTMQ_INPUTS") ?? "1000000", CultureInfo.InvariantCulture));

    /// <summary>Otherwise the node would crash when a client receives that message.</summary>
    [Fact, Slow]
    public void A_changed_state_with_the_right_hash_has_no_message_after_its_last_entry()
    {
        using var sink = new SnapshotSink(new SimulatedDisk(1), TestNode.WalOptions, () => 1);
        sink.Take(RealSnapshot().Data.Span);
        byte[][] real = sink.ReadState((_, chunks, _) => chunks.Select(chunk => chunk.ToArray()).ToArray());
        ReadOnlyMemory<byte>[] changed = [.. real.Select(chunk => new ReadOnlyMemory<byte>(chunk))];
        int accepted = 0;
        foreach ((byte[] chunk, int at) in real.SelectMany(chunk => chunk.Select((_, at) => (chunk, at))))
        {
            chunk[at] ^= 0x40;
            if (RestoreWithRightHash(sink.Metadata!, changed) is { } restored)
            {
                accepted++;
                using EngineSnapshot state = restored.Machine.Capture();
                state.Messages().ShouldAllBe(message => message.Entry <= sink.Metadata!.Last.Index.Value);
            }

            chunk[at] ^= 0x40;
        }

        accepted.ShouldBePositive();
    }

    /// <summary>The next entries must have indexes that a message can name, or their apply would end the process.</summary>
    [Theory]
    [InlineData(EntryRules.MaxSnapshotIndex, true)]
    [InlineData(EntryRules.MaxSnapshotIndex + 1, false)]
    [InlineData(Message.MaxEntry, false)]
    [InlineData(ulong.MaxValue >> 8, false)]
    public void A_snapshot_must_leave_indexes_for_the_entries_after_it(ulong index, bool isAccepted)
    {
        using var sink = new SnapshotSink(new SimulatedDisk(1), TestNode.WalOptions, () => 1);
        sink.Take(ChangedSnapshot.EndingAt(RealSnapshot(), index).Data.Span);

        Exception? refusal = Record.Exception(() => RestoredState.From(sink, ClusterVersions.OfThisProgram));

        (refusal is null).ShouldBe(isAccepted);
        refusal?.ShouldBeOfType<FormatException>().Message.ShouldContain("the highest valid index is");
    }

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
                Assert.InRange(state.Metadata.Time.Milliseconds, 0, Message.MaxTimeMs);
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

    /// <summary>Returns null if the state is refused.</summary>
    private static RestoredState? RestoreWithRightHash(SnapshotMetadata metadata, ReadOnlyMemory<byte>[] chunks)
    {
        try
        {
            return RestoredState.From(metadata, chunks, 0, ClusterVersions.OfThisProgram);
        }
        catch (FormatException refusal)
        {
            return refusal.Message.Split("has the hash ") is [_, var hash]
                ? RestoreWithRightHash(metadata with { StateHash = Convert.ToUInt64(hash[..16], 16) }, chunks)
                : null;
        }
    }

    /// <summary>A snapshot with two queues, ready and held messages, and idempotency keys.</summary>
    private static InstallSnapshot RealSnapshot()
    {
        var cluster = new TestCluster(seed: 26, nodes: 3, options => options with { SnapshotLogBytes = 500 });
        TestNode leader = cluster.StartAndElect();
        TestNode follower = cluster.Follower;
        follower.Kill();
        cluster.PassSnapshotTimeout();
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
