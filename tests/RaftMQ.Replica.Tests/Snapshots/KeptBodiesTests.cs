using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Peers;
using RaftMQ.Simulation.Disk;
using RaftMQ.Storage;
using RaftMQ.Storage.Inspection;
using RaftMQ.Storage.Transfer;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Replica.Tests.Snapshots;

/// <summary>
/// A follower that needs a snapshot keeps the message bodies that it has (src/RaftMQ.Storage/README.md#kept-bodies).
/// </summary>
public sealed class KeptBodiesTests
{
    private const int BodyBytes = 8_000;
    private const int PieceBytes = 10_000;
    private const int Backlog = 200;
    private const int Missed = 10;
    private const int BacklogBytes = Backlog * BodyBytes;

    [Fact, Slow]
    public void A_follower_receives_only_what_it_missed_and_its_last_segment()
    {
        TestCluster cluster = WithOneAway(out TestNode away);

        long sent = BytesSentUntilCaughtUp(cluster, away);

        sent.ShouldBeInRange(Missed * BodyBytes, (Missed * BodyBytes) + TestNode.WalOptions.SegmentBytes + (2 * PieceBytes));
        RequireMessages(cluster, away, 0, Backlog + Missed);
    }

    [Fact]
    public void After_a_change_of_leader_a_follower_keeps_the_bodies_up_to_its_own_snapshot()
    {
        TestCluster cluster = WithOneAway(out TestNode away, changesLeader: true);

        BytesSentUntilCaughtUp(cluster, away).ShouldBeLessThan(BacklogBytes / 2);

        RequireMessages(cluster, away, 0, Backlog + Missed);
    }

    [Fact]
    public void A_follower_with_an_empty_folder_receives_all_bodies()
    {
        TestCluster cluster = WithOneAway(out TestNode away);
        away.Wipe();

        BytesSentUntilCaughtUp(cluster, away).ShouldBeGreaterThan(BacklogBytes);

        RequireMessages(cluster, away, 0, Backlog + Missed);
    }

    [Theory, Slow]
    [InlineData(false)]
    [InlineData(true)]
    public void A_follower_needs_no_space_for_a_second_copy(bool isBudget)
    {
        TestCluster cluster = WithOneAway(out TestNode away);
        long limit = away.Disk.UsedBytes + (BacklogBytes / 4);
        (away.DiskBudgetBytes, away.Disk.CapacityBytes) = isBudget ? (limit, long.MaxValue) : ((long?)null, limit);

        BytesSentUntilCaughtUp(cluster, away);

        away.Reports.OfType<SnapshotNotStored>().ShouldBeEmpty();
        away.Replica.Space.FreeBytes.ShouldBeGreaterThan(0);
    }

    [Fact]
    public void Kept_files_are_deleted_if_their_messages_were_consumed_meanwhile()
    {
        TestCluster cluster = WithOneAway(out TestNode away, consumed: Backlog - 5);
        BodyFileBytes(away.Disk).ShouldBeGreaterThan(BacklogBytes / 3);
        away.Disk.CapacityBytes = away.Disk.UsedBytes + (BacklogBytes / 4);

        // The follower gets no entry after the snapshot, so it cannot take a snapshot of its own.
        cluster.Changes = message =>
            message.To.Node.Value == away.Id && message is RaftPeerMessage { Message: AppendEntries { Entries.Length: > 0 } }
            && away.Reports.OfType<SnapshotInstalled>().Any() ? [] : [message];
        away.Start();
        cluster.Until(() => away.Reports.OfType<SnapshotInstalled>().Any());
        for (int tick = 0; tick < 100; tick++)
        {
            away.RestDisk();
        }

        BodyFileBytes(away.Disk).ShouldBeLessThan(BacklogBytes / 6);
        cluster.Changes = null;
        RequireMessages(cluster, away, Backlog - 5, Backlog + Missed);
    }

    /// <summary>The entries have the same indexes and sizes as the committed ones, but other bodies.</summary>
    [Fact]
    public void Segments_with_entries_that_were_never_committed_are_not_kept()
    {
        TestCluster cluster = WithBacklog();
        TestNode deposed = cluster.Leader!;
        string[] before = [.. deposed.Disk.List().Where(IsSegment)];
        cluster.Isolate(deposed.Id);
        for (int i = 0; i < 30; i++)
        {
            deposed.Submit(Ask.Publish("orders", Body(1_000 + i)));
            cluster.Settle();
        }

        deposed.Disk.List().Where(IsSegment).Except(before).Count().ShouldBeGreaterThan(1);
        deposed.Kill();
        cluster.Heal();
        cluster.Until(() => cluster.Leader is { Replica.Core.HasCommittedInOwnTerm: true });
        MissAndCompact(cluster);

        BytesSentUntilCaughtUp(cluster, deposed).ShouldBeLessThan(BacklogBytes / 2);

        RequireMessages(cluster, deposed, 0, Backlog + Missed);
    }

    [Fact, Slow]
    public void Damage_in_a_kept_file_is_found_and_the_repair_copies_all_bodies()
    {
        TestCluster cluster = WithOneAway(out TestNode away);
        away.Disk.FlipBit(away.Disk.List().Where(IsBodyFile).ElementAt(1), 9_000, 1);
        BytesSentUntilCaughtUp(cluster, away);

        Should.Throw<StorageDamagedException>(() =>
        {
            for (int tick = 0; tick < 100; tick++)
            {
                away.RestDisk();
            }
        }).Message.ShouldContain(".bodies");
        away.Kill();
        away.SetAside().ShouldBeNull();

        BytesSentUntilCaughtUp(cluster, away).ShouldBeGreaterThan(BacklogBytes);
        RequireMessages(cluster, away, 0, Backlog + Missed);
    }

    [Fact]
    public void Each_reader_of_a_snapshot_gets_its_own_bodies()
    {
        TestCluster cluster = WithOneAway(out _);
        TestNode leader = cluster.Leader!;
        leader.Kill();
        using ReplicaFolder folder = Open(leader.Disk, leader);
        using var disk = new DiskWorkers(leader.Disk, folder);
        LogPosition snapshot = folder.Restored!.Metadata.Last;
        SnapshotLoad backup = new(new ServerId(default, 1), snapshot, 0, PieceBytes);
        SnapshotLoad follower = new(new ServerId(new NodeId(9), 1), snapshot, 0, PieceBytes, KeptUpTo: snapshot.Index);
        var inputs = new List<ReplicaInput>();

        disk.Do([new SnapshotRead(backup), new SnapshotRead(follower)], inputs);
        disk.Do([new SnapshotRead(backup with { Offset = PieceBytes, MaxBytes = 2 * BacklogBytes })], inputs);

        SnapshotLoadedInput[] pieces = [.. inputs.OfType<SnapshotLoadedInput>()];
        pieces.Select(piece => piece.IsLast).ShouldBe([false, true, true]);
        pieces[2].Data.Length.ShouldBeGreaterThan(BacklogBytes);
    }

    [Theory, Slow]
    [InlineData(true)]
    [InlineData(false)]
    public void A_crash_at_any_operation_leaves_the_old_state_or_the_new_state_with_all_bodies(bool losesPower)
    {
        TestCluster cluster = WithOneAway(out TestNode away);
        TestNode sender = cluster.Leader!;
        SnapshotPiece piece = WholeSnapshotOf(sender);
        using ReplicaFolder leader = Open(sender.Disk, sender);
        var installed = new List<bool>();
        for (bool crashes = true; crashes;)
        {
            SimulatedDisk files = away.Disk.Copy((ulong)installed.Count);
            var disk = new DiskWorkers(files, Open(files, away));
            crashes = Crashes(files, installed.Count, losesPower, () => disk.Do([new SnapshotPieceWrite(piece)], []));
            for (int within = installed.Count % 3; within < 12; within += 3)
            {
                Crashes(files, within, losesPower, () => Open(files, away).Dispose());
            }

            using ReplicaFolder again = Open(files, away);
            installed.Add(again.Restored!.Metadata.Last == piece.Snapshot);
            RequireSameBodies(again, leader);
            FolderInspection.Run(files, TestNode.WalOptions).Findings.ShouldBeEmpty();
        }

        installed.Count(isNew => !isNew).ShouldBeGreaterThan(10);
        installed.Count(isNew => isNew).ShouldBeGreaterThan(10);
    }

    [Fact]
    public void A_follower_that_has_lost_a_needed_file_refuses_the_snapshot_and_then_keeps_nothing()
    {
        TestCluster cluster = WithOneAway(out TestNode away);
        SnapshotPiece piece = WholeSnapshotOf(cluster.Leader!);
        using ReplicaFolder folder = Open(away.Disk, away);
        away.Disk.Delete(away.Disk.List().First(IsBodyFile));
        using var disk = new DiskWorkers(
            away.Disk, folder with { Bodies = Storage.Bodies.BodyStore.Open(away.Disk, TestNode.WalOptions) });
        var inputs = new List<ReplicaInput>();

        disk.Do([new SnapshotPieceWrite(piece)], inputs);

        inputs.OfType<SnapshotPieceFailedInput>().ShouldHaveSingleItem().Reason.ShouldContain("do not have all message bodies");
        disk.Do([new SnapshotPieceWrite(piece)], inputs);
        inputs.OfType<SnapshotInstalledInput>().ShouldHaveSingleItem();
    }

    private static bool Crashes(SimulatedDisk files, int operations, bool losesPower, Action action)
    {
        files.CrashAfter(operations);
        try
        {
            action();
            files.RestartProcess();
            return false;
        }
        catch (SimulatedCrashException)
        {
            files.RestartProcess();
            _ = losesPower ? files.Crash() : 0;
            return true;
        }
    }

    private static void RequireSameBodies(ReplicaFolder folder, ReplicaFolder leader)
    {
        // No message was consumed, so the leader has the bodies of an older state, too.
        EntryPart[] needed = [.. folder.Restored!.Live.In(new LogIndex(1), folder.Restored.Metadata.Last.Index)];
        List<ReadOnlyMemory<byte>> found = [], expected = [];
        folder.ReadParts(needed, found);
        leader.ReadParts(needed, expected);
        found.Count.ShouldBe(needed.Length);
        found.Zip(expected).Count(pair => !pair.First.Span.SequenceEqual(pair.Second.Span)).ShouldBe(0);
    }

    /// <summary>Kills the leader, and returns its snapshot in one piece.</summary>
    private static SnapshotPiece WholeSnapshotOf(TestNode leader)
    {
        leader.Kill();
        using ReplicaFolder folder = Open(leader.Disk, leader);
        LogPosition snapshot = folder.Restored!.Metadata.Last;
        using var source = new SnapshotSource(leader.Disk, snapshot, folder.Restored.Live, folder.ReadParts);
        source.TryRead(0, int.MaxValue, out ReadOnlyMemory<byte> data, out _).ShouldBeTrue();
        return new SnapshotPiece(folder.Identity.Server, snapshot.Term, snapshot, 0, data, IsLast: true);
    }

    private static ReplicaFolder Open(SimulatedDisk files, TestNode node)
    {
        ulong id = (ulong)files.Operations << 20;
        return ReplicaFolder.Open(files, new NodeId(node.Id), TestNode.WalOptions, () => ++id * 0x9E3779B97F4A7C15, null);
    }

    private static long BytesSentUntilCaughtUp(TestCluster cluster, TestNode away)
    {
        away.Reports.Clear();
        List<PeerMessage> sent = cluster.SentDuring(() =>
        {
            away.Start();
            cluster.Until(() => away.Replica.IsMember && away.Replica.AppliedIndex == cluster.Leader!.Replica.AppliedIndex);
        });
        away.Reports.OfType<SnapshotInstalled>().ShouldHaveSingleItem();
        return sent.OfType<RaftPeerMessage>().Select(message => message.Message).OfType<InstallSnapshot>()
            .Sum(piece => (long)piece.Data.Length);
    }

    /// <summary>Receives the messages through a node: half of them before a restart of the node, and half after it.</summary>
    private static void RequireMessages(TestCluster cluster, TestNode node, int first, int end)
    {
        for (int i = first; i < end; i++)
        {
            if (i == (first + end) / 2)
            {
                cluster.Pass(20);
                node.Kill();
                node.Start();
            }

            cluster.Until(() => node.Replica.IsCaughtUp);
            cluster.Do(node.Id, Ask.Pop("orders")).Text().ShouldBe(Text(i));
        }
    }

    /// <summary>Creates a backlog on three nodes. Then one node is killed and misses entries that the others delete.</summary>
    private static TestCluster WithOneAway(out TestNode away, bool changesLeader = false, int consumed = 0)
    {
        TestCluster cluster = WithBacklog();
        away = changesLeader ? cluster.Leader! : cluster.Follower;
        away.Kill();
        away.Disk.List().Count(IsBodyFile).ShouldBeGreaterThan(3);
        away.Disk.List().Count(IsSegment).ShouldBeGreaterThan(3);
        cluster.Until(() => cluster.Leader is { Replica.Core.HasCommittedInOwnTerm: true });
        for (int i = 0; i < consumed; i++)
        {
            cluster.Do(cluster.Leader!.Id, Ask.Pop("orders")).Messages.ShouldHaveSingleItem();
        }

        MissAndCompact(cluster);
        return cluster;
    }

    private static TestCluster WithBacklog()
    {
        var cluster = new TestCluster(seed: 1, nodes: 3, options => options with
        {
            SnapshotLogBytes = 800_000,
            Raft = options.Raft with { TailBytes = 0, MaxSnapshotPieceBytes = PieceBytes },
        });
        uint leader = cluster.StartAndElect().Id;
        cluster.Do(leader, Ask.Create("orders"));
        cluster.Do(leader, Ask.Create("other"));
        Publish(cluster, 0, Backlog);
        return cluster;
    }

    private static void MissAndCompact(TestCluster cluster)
    {
        Publish(cluster, Backlog, Backlog + Missed);
        cluster.PassSnapshotTimeout();
        TestNode leader = cluster.Leader!;
        LogIndex missed = leader.Replica.AppliedIndex + 50;
        for (int i = 0; i < 1_000 && leader.Replica.Core.Log.Base.Index < missed; i++)
        {
            cluster.Do(leader.Id, Ask.Publish("other", Body(i)));
            cluster.Do(leader.Id, Ask.Pop("other")).Messages.ShouldHaveSingleItem();
        }
    }

    private static void Publish(TestCluster cluster, int first, int end)
    {
        for (int i = first; i < end; i++)
        {
            cluster.Do(cluster.Leader!.Id, Ask.Publish("orders", Body(i))).Reply.Refusal.ShouldBe(Refusal.None);
        }
    }

    private static string Text(int number) => $"message {number}".PadRight(BodyBytes, '.');

    private static byte[] Body(int number) => System.Text.Encoding.UTF8.GetBytes(Text(number));

    private static long BodyFileBytes(SimulatedDisk disk) =>
        disk.List().Where(IsBodyFile).Sum(name => (long)disk.Contents(name).Length);

    private static bool IsBodyFile(string name) => name.EndsWith(".bodies", StringComparison.Ordinal);

    private static bool IsSegment(string name) => name.EndsWith(".wal", StringComparison.Ordinal);
}
