using System.Text;
using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Disk;
using RaftMQ.Storage.Bodies;
using RaftMQ.Storage.Snapshots;
using RaftMQ.Storage.Transfer;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Replica.Tests.Snapshots;

/// <summary>A follower that needs deleted log entries receives a snapshot (§7).</summary>
public sealed class SnapshotTransferTests
{
    private const uint Behind = 3;

    [Fact]
    public void A_node_that_receives_a_snapshot_slowly_counts_as_cut_off_only_when_the_transfer_ends_early()
    {
        TestCluster cluster = WithOneBehind(seed: 1, pieceBytes: 1);
        TestNode node = cluster[Behind];
        node.Kill();
        node.Reports.Clear();
        cluster.Heal();
        node.Start();

        // The disk takes one step in each tick, like a slow link.
        node.DiskIsHeld = true;
        for (int tick = 0; tick < 3_000 && !node.IsCutOff; tick++)
        {
            cluster.Pass();
            node.DoDiskWork();
        }

        cluster.Pass();
        node.Reports.Where(report => report is NodeCutOff or NodeCatchesUp).ShouldBe([new NodeCatchesUp()]);
        node.DiskIsHeld = false;
        cluster.Isolate(Behind);
        cluster.Until(() => node.Reports.Contains(new NodeCutOff()));
    }

    [Theory, Slow]
    [InlineData(1, 1024 * 1024)]
    [InlineData(2, 100)]
    [InlineData(3, 7)]
    [InlineData(10, 1)]
    public void A_follower_that_was_away_receives_state_and_message_bodies_in_pieces(int seed, int pieceBytes)
    {
        TestCluster cluster = WithOneBehind(seed, pieceBytes);
        cluster.Heal();

        cluster.Until(() => cluster[Behind].Replica.AppliedIndex == cluster.Leader!.Replica.AppliedIndex, atMostTicks: 10_000);

        cluster[Behind].Reports.OfType<SnapshotInstalled>().ShouldNotBeEmpty();
        cluster[Behind].Replica.Machine.StateHash.ShouldBe(cluster.Leader!.Replica.Machine.StateHash);
        cluster[Behind].Kill();
        cluster[Behind].Start();
        cluster.Until(() => cluster[Behind].Replica.AppliedIndex == cluster.Leader!.Replica.AppliedIndex);
        for (int i = 50; i < 300; i++)
        {
            cluster.Do(Behind, Ask.Pop("orders")).Text().ShouldBe("message " + i);
        }
    }

    /// <summary>
    /// Otherwise the state and the identity of the folder would belong to different clusters, and the next start would refuse the
    /// folder.
    /// </summary>
    [Fact]
    public void A_snapshot_of_another_cluster_is_not_installed()
    {
        TestCluster other = WithOneBehind(seed: 5, pieceBytes: 1024 * 1024);
        InstallSnapshot whole = other.SentDuring(() =>
        {
            other.Heal();
            other.Until(() => other[Behind].Replica.AppliedIndex == other.Leader!.Replica.AppliedIndex, atMostTicks: 10_000);
        }).OfType<RaftPeerMessage>().Select(message => message.Message).OfType<InstallSnapshot>().First(
            install => install is { IsLast: true, Offset: 0 });
        var cluster = new TestCluster(seed: 6, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        TestNode follower = cluster.Running.First(node => node != leader);

        follower.Handle(new PeerMessageInput(leader.Replica.Identity.Cluster, new RaftPeerMessage(
            whole with { From = leader.Replica.Identity.Server, To = follower.Replica.Identity.Server, Term = new Term(9) })));
        cluster.Pass(10);

        follower.Reports.ShouldContain(report => report is SnapshotNotStored && report.ToString().Contains("another cluster"));
        follower.Kill();
        follower.Start();
        cluster.Until(() => follower.Replica.IsCaughtUp);
    }

    [Fact]
    public void The_leader_serves_requests_while_it_sends_a_snapshot()
    {
        TestCluster cluster = WithOneBehind(seed: 4, pieceBytes: 3);
        cluster.Heal();
        int before = cluster[Behind].Reports.Count;
        for (int i = 300; i < 340; i++)
        {
            Publish(cluster, 1, "message " + i);
        }

        cluster[Behind].Reports.Skip(before).OfType<SnapshotInstalled>()
            .ShouldBeEmpty("40 messages are faster than a snapshot in thousands of pieces");
        cluster.Until(() => cluster[Behind].Replica.AppliedIndex == cluster.Leader!.Replica.AppliedIndex, atMostTicks: 20_000);
    }

    [Fact]
    public void A_follower_refuses_requests_while_it_receives_a_snapshot()
    {
        TestCluster cluster = WithOneBehind(seed: 9, pieceBytes: 3);
        cluster.Heal();
        cluster.Until(() => cluster[Behind].Replica.Core.IsCatchingUpBySnapshot, atMostTicks: 10_000);

        cluster.Do(Behind, Ask.Publish("orders", "refused"u8)).Outcome.ShouldBe(RequestOutcome.NotReady);
        cluster[Behind].AskQueues().Result.Outcome.ShouldBe(RequestOutcome.NotReady);

        cluster.Until(() => cluster[Behind].Replica.AppliedIndex == cluster.Leader!.Replica.AppliedIndex, atMostTicks: 20_000);
        cluster.Do(Behind, Ask.Publish("orders", "accepted"u8)).Reply.Refusal.ShouldBe(Refusal.None);
    }

    /// <summary>The snapshot does not contain results. With a key the request can be sent again to get its result.</summary>
    [Fact]
    public void Only_requests_without_a_key_that_a_received_snapshot_contains_have_an_unknown_outcome()
    {
        PendingOperation? contained = null, containedWithKey = null, later = null;
        TestCluster cluster = WithOneBehind(seed: 5, pieceBytes: 1024 * 1024, before: cluster =>
        {
            // Only this server receives the entry before its links are cut.
            foreach (TestNode other in cluster.Nodes.Where(node => node.Id != Behind))
            {
                other.DiskIsHeld = true;
            }

            LogIndex last = cluster.Leader!.Replica.Core.Log.Last.Index;
            contained = cluster.Submit(Behind, Ask.Publish("orders", "once"u8));
            containedWithKey = cluster.Submit(Behind, Ask.Publish("orders", "once"u8, "a key"));
            cluster.Until(() => cluster[Behind].Replica.Core.Log.Last.Index > last);
            cluster.Settle();
            cluster.Loss = 1;
            later = cluster.Submit(Behind, Ask.Publish("orders", "once"u8));
            cluster.Settle();
            cluster.Loss = 0;
        });
        long before = cluster.Leader!.Replica.Machine.MessageCount;
        (contained!.HasEnded, containedWithKey!.HasEnded, later!.HasEnded).ShouldBe((false, false, false));

        cluster.Heal();
        cluster.Until(() => cluster[Behind].Reports.OfType<SnapshotInstalled>().Any());
        contained.Result.Outcome.ShouldBe(RequestOutcome.OutcomeUnknown);
        cluster.Until(() => containedWithKey.HasEnded && later.HasEnded);

        containedWithKey.Result.Reply.IsDuplicate.ShouldBeTrue();
        later.Result.IsDone().ShouldBeTrue();
        cluster.Leader!.Replica.Machine.MessageCount.ShouldBe(before + 1);
    }

    /// <summary>
    /// The cluster has ended the run of the server, so the request waits for a new run. But then no leader can be reached.
    /// </summary>
    [Fact]
    public void A_request_that_a_received_snapshot_may_contain_is_never_reported_as_not_done()
    {
        PendingOperation? request = null;
        TestCluster cluster = WithOneBehind(seed: 5, pieceBytes: 1024 * 1024, before: cluster =>
        {
            foreach (TestNode other in cluster.Nodes.Where(node => node.Id != Behind))
            {
                other.DiskIsHeld = true;
            }

            LogIndex last = cluster.Leader!.Replica.Core.Log.Last.Index;
            request = cluster.Submit(Behind, Ask.Publish("orders", "once"u8, "a key"));
            cluster.Until(() => cluster[Behind].Replica.Core.Log.Last.Index > last);
            cluster.Settle();
        });
        TestNode behind = cluster[Behind];
        cluster.Until(() => cluster.Leader!.Replica.Machine.LastRunOf(Behind)!.Value.HasEnded);
        behind.DiskIsHeld = true;
        cluster.Heal();
        cluster.Until(() => behind.Replica.Core.IsCatchingUpBySnapshot);
        cluster.Isolate(Behind);
        behind.DiskIsHeld = false;
        cluster.Until(() => request!.HasEnded, atMostTicks: 20_000);

        behind.Reports.OfType<SnapshotInstalled>().ShouldNotBeEmpty();
        request!.Result.Outcome.ShouldBe(RequestOutcome.OutcomeUnknown);
    }

    /// <summary>The transfer is tried again about once a second.</summary>
    [Fact]
    public void A_snapshot_that_cannot_be_received_is_reported_once_a_minute()
    {
        var cluster = new TestCluster(seed: 11, nodes: 1);
        TestNode node = cluster.StartAndElect();
        var snapshot = new LogPosition(new LogIndex(7), new Term(1));
        var piece = new SnapshotPiece(default, default, snapshot, 0, default, IsLast: false);
        var failed = new SnapshotPieceFailedInput(piece, "No space left on device");
        node.Reports.Clear();
        for (int second = 0; second < 150; second++)
        {
            node.Handle(failed);
            cluster.Pass(100);
        }

        node.Reports.Count.ShouldBe(3);
        node.Reports.ShouldAllBe(report => ((SnapshotNotStored)report).Reason == "No space left on device");
    }

    [Fact]
    public void A_snapshot_without_the_bodies_that_its_state_needs_is_refused()
    {
        ulong id = 77;
        using ReplicaFolder from = FolderOfALeader(seed: 6, () => ++id, out SimulatedDisk leaderDisk);
        var lacking = new LiveBodies();
        LogPosition snapshot = from.Restored!.Metadata.Last;
        foreach (EntryPart part in from.Restored.Live.In(new LogIndex(1), snapshot.Index).Skip(1))
        {
            lacking.Add(part.Entry, part.Offset, part.Length);
        }

        SnapshotPiece piece = WholeSnapshot(leaderDisk, snapshot, lacking, from);
        var files = new SimulatedDisk(5);
        using ReplicaFolder to = ReplicaFolder.Open(files, new NodeId(9), TestNode.WalOptions, () => ++id, null);
        var inputs = new List<ReplicaInput>();
        using var disk = new DiskWorkers(files, to);

        disk.Do([new SnapshotPieceWrite(piece)], inputs);

        inputs[^1].ShouldBeOfType<SnapshotPieceFailedInput>().Reason.ShouldContain("bodies");
        files.List().ShouldNotContain(name => IsOfInstall(name));
        piece = WholeSnapshot(leaderDisk, snapshot, from.Restored.Live, from);
        disk.Do([new SnapshotPieceWrite(piece)], inputs);
        inputs.OfType<SnapshotInstalledInput>().ShouldHaveSingleItem().State.Machine.StateHash
            .ShouldBe(from.Restored.Machine.StateHash);
        to.Log.FirstIndex.ShouldBe(snapshot.Index.Next);
    }

    [Fact]
    public void A_snapshot_with_a_message_that_no_entry_can_contain_is_refused()
    {
        ulong id = 77;
        using ReplicaFolder from = FolderOfALeader(seed: 7, () => ++id, out _);
        QueueEngine machine = WithMessageBeyondItsEntry();
        var bad = new SimulatedDisk(6);
        SnapshotMetadata metadata = from.Restored!.Metadata with { StateHash = machine.StateHash };
        using SnapshotStore store = SnapshotStore.Open(bad);
        store.Begin(metadata, machine.Capture().Encode(1_000));
        store.Step(int.MaxValue, out _).ShouldBeTrue();
        var inputs = new List<ReplicaInput>();
        var files = new SimulatedDisk(5);
        using ReplicaFolder to = OpenFolder(files);
        using var disk = new DiskWorkers(files, to);

        disk.Do([new SnapshotPieceWrite(WholeSnapshot(bad, metadata.Last, new LiveBodies(), from))], inputs);

        inputs[^1].ShouldBeOfType<SnapshotPieceFailedInput>().Reason.ShouldContain("a message that cannot be in entry 4");
    }

    /// <summary>
    /// A state with a message that does not fit into its entry, because the previous message leaves too little space.
    /// </summary>
    private static QueueEngine WithMessageBeyondItsEntry()
    {
        const int Bytes = MessageContent.MaxBodyBytes;
        var orders = QueueName.Of("orders");
        var writer = new BatchWriter { MaxBytes = int.MaxValue };
        ulong batches = 0;
        ReadOnlyMemory<byte>[] entries =
        [
            BatchWriter.Alone(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMessageBytes, Bytes))),
            BatchWriter.Alone(new OpenRun(1, 0, 5)),
            Batch(Request.Encode(new DeclareQueue(orders, QueueSettings.Default))),
            Batch(
                Request.Encode(new Publish(MessageContent.For(
                    QueueName.Of("missing"), new byte[LogEntry.MaxPayloadBytes - Bytes]))),
                Request.Encode(new Publish(MessageContent.For(orders, new byte[Bytes])))),
        ];
        var machine = new QueueEngine();
        for (int i = 0; i < entries.Length; i++)
        {
            machine.Apply(new CommittedEntry((ulong)i + 1, 0, entries[i]), new EngineResults());
        }

        machine.MessageCount.ShouldBe(1);
        return machine;

        byte[] Batch(params byte[][] requests)
        {
            requests.ShouldAllBe(request => writer.TryAdd(request));
            return writer.Complete(1, ++batches);
        }
    }

    [Fact]
    public void A_snapshot_with_an_invalid_configuration_is_refused()
    {
        ulong id = 77;
        using ReplicaFolder from = FolderOfALeader(seed: 7, () => ++id, out _);
        SnapshotMetadata valid = from.Restored!.Metadata;
        LogEntry bootstrap = valid.Configurations[0];
        LogEntry unreadable = bootstrap with
        {
            Index = bootstrap.Index.Next,
            Kind = EntryKind.Membership,
            Payload = new byte[] { 1, 1, 2 },
        };
        LogEntry[][] wrong =
        [
            [bootstrap, unreadable],
            [unreadable],
            [bootstrap with { Kind = EntryKind.Membership }],
            [bootstrap, bootstrap],
            [bootstrap with { Payload = new byte[9] }],
        ];
        foreach (LogEntry[] configurations in wrong)
        {
            var bad = new SimulatedDisk(6);
            using SnapshotStore store = SnapshotStore.Open(bad);
            store.Begin(valid with { Configurations = configurations }, from.Restored.Machine.Capture().Encode(1_000));
            store.Step(int.MaxValue, out _).ShouldBeTrue();
            SnapshotPiece piece = WholeSnapshot(bad, valid.Last, from.Restored.Live, from);
            var inputs = new List<ReplicaInput>();
            var files = new SimulatedDisk(5);
            using ReplicaFolder to = ReplicaFolder.Open(files, new NodeId(9), TestNode.WalOptions, () => ++id, null);
            using var disk = new DiskWorkers(files, to);

            disk.Do([new SnapshotPieceWrite(piece)], inputs);

            inputs[^1].ShouldBeOfType<SnapshotPieceFailedInput>();
            to.Log.FirstIndex.Value.ShouldBe(1UL);
        }
    }

    [Fact]
    public void A_snapshot_with_an_unsupported_cluster_version_is_dropped_when_its_metadata_arrives()
    {
        ulong id = 77;
        using ReplicaFolder from = FolderOfALeader(seed: 7, () => ++id, out _);
        SnapshotMetadata valid = from.Restored!.Metadata;
        LogEntry bootstrap = valid.Configurations[0];
        LogEntry raise = bootstrap with
        {
            Index = bootstrap.Index.Next,
            Kind = EntryKind.Membership,
            Payload = BootstrapEntry.Decode(bootstrap.Payload).Members.WithVersion(99).Encode(),
        };
        var raised = new SimulatedDisk(6);
        using SnapshotStore store = SnapshotStore.Open(raised);
        store.Begin(valid with { Configurations = [bootstrap, raise] }, from.Restored.Machine.Capture().Encode(1_000));
        store.Step(int.MaxValue, out _).ShouldBeTrue();
        SnapshotPiece whole = WholeSnapshot(raised, valid.Last, from.Restored.Live, from);
        SnapshotPiece first = whole with { Data = whole.Data[..512], IsLast = false };
        var files = new SimulatedDisk(5);
        using ReplicaFolder to = ReplicaFolder.Open(files, new NodeId(9), TestNode.WalOptions, () => ++id, null);
        using var disk = new DiskWorkers(files, to);
        var inputs = new List<ReplicaInput>();

        disk.Do([new SnapshotPieceWrite(first)], inputs);

        inputs[^1].ShouldBeOfType<SnapshotPieceFailedInput>().Reason.ShouldEndWith(
            $"that the leader sent: the cluster is at version 99, and this program understands {ClusterVersions.OfThisProgram}: "
            + "run a newer raftmq on this node");
        files.List().ShouldNotContain(name => IsOfInstall(name));
    }

    [Fact]
    public void If_there_is_no_space_for_a_snapshot_the_reason_says_how_much_is_needed()
    {
        using DiskWorkers disk = FullDiskFor(out SnapshotPiece piece, out SimulatedDisk files, out ReplicaFolder to);
        var inputs = new List<ReplicaInput>();

        disk.Do([new SnapshotPieceWrite(piece)], inputs);

        inputs[^1]
            .ShouldBeOfType<SnapshotPieceFailedInput>()
            .Reason.ShouldContain("the snapshot needs space beside the current data");
        files.List().ShouldNotContain(name => IsOfInstall(name));
    }

    [Fact]
    public void An_installation_that_runs_out_of_space_at_any_step_leaves_no_file_and_can_be_repeated()
    {
        using DiskWorkers disk = FullDiskFor(out SnapshotPiece piece, out SimulatedDisk files, out ReplicaFolder to);
        var inputs = new List<ReplicaInput>();

        for (int attempt = 0; attempt < 1_000 && !inputs.OfType<SnapshotInstalledInput>().Any(); attempt++)
        {
            inputs.OfType<SnapshotPieceFailedInput>().Count().ShouldBe(attempt);
            files.List().ShouldNotContain(name => IsOfInstall(name));
            files.CapacityBytes += TestNode.WalOptions.SegmentBytes / 4;
            disk.Do([new SnapshotPieceWrite(piece)], inputs);
        }

        to.Log.LastIndex.ShouldBe(piece.Snapshot.Index);
    }

    [Fact]
    public void A_snapshot_replaces_writes_that_wait_for_space_but_not_their_term_and_vote()
    {
        using DiskWorkers disk = FullDiskFor(out SnapshotPiece piece, out SimulatedDisk files, out ReplicaFolder to);
        LogPosition snapshot = piece.Snapshot;
        var inputs = new List<ReplicaInput>();
        byte[] payload = new byte[TestNode.WalOptions.MaxPayloadBytes];
        LogEntry large = new(new LogIndex(1), new Term(1), EntryKind.Command, new LogTime(1), payload);
        LogEntry[] larges = [.. Enumerable.Range(1, 40).Select(index => large with { Index = new LogIndex((ulong)index) })];
        disk.Do([new LogWrite(1, new WalWrite(null, null, larges), null)], inputs);
        inputs.ShouldBeEmpty("there is no space for them");
        files.CapacityBytes = files.UsedBytes + (4 * TestNode.WalOptions.SegmentBytes);
        var state = new HardState(new Term(3), new ServerId(new NodeId(2), 2));

        disk.Do([new SnapshotPieceWrite(piece), new LogWrite(2, new WalWrite(state, null, []), null)], inputs);

        inputs[0].ShouldBeOfType<PersistedInput>().WriteId.ShouldBe(2UL);
        inputs[1].ShouldBeOfType<SnapshotInstalledInput>().State.Metadata.Last.ShouldBe(snapshot);
        to.Log.LastIndex.ShouldBe(snapshot.Index);
        LogEntry next = large with { Index = snapshot.Index.Next, Payload = new byte[10] };
        disk.Do([new LogWrite(3, new WalWrite(null, null, [next]), null)], inputs);
        inputs[^1].ShouldBeOfType<PersistedInput>().WriteId.ShouldBe(3UL);
        files.Crash();
        using ReplicaFolder again = OpenFolder(files);
        again.Recovered.HardState.ShouldBe(state);
        again.Log.LastIndex.ShouldBe(snapshot.Index.Next);
    }

    [Fact]
    public void The_received_part_of_an_interrupted_snapshot_is_deleted()
    {
        TestCluster cluster = WithOneBehind(seed: 8, pieceBytes: 3);
        cluster.Heal();
        TestNode follower = cluster[Behind];
        cluster.Until(
            () => follower.Replica.Core.IsReceivingSnapshot && follower.Disk.List().Any(IsOfInstall),
            atMostTicks: 10_000);

        cluster.Isolate(Behind);

        cluster.Until(
            () => !follower.Replica.Core.IsReceivingSnapshot && !follower.Disk.List().Any(IsOfInstall),
            atMostTicks: 20_000);
        cluster.Heal();
        cluster.Until(() => cluster[Behind].Replica.AppliedIndex == cluster.Leader!.Replica.AppliedIndex, atMostTicks: 20_000);
    }

    private static ReplicaFolder FolderOfALeader(int seed, Func<ulong> drawId, out SimulatedDisk disk)
    {
        TestNode leader = WithOneBehind(seed, pieceBytes: 1024 * 1024).Leader!;
        leader.Kill();
        disk = leader.Disk;
        return ReplicaFolder.Open(disk, new NodeId(leader.Id), TestNode.WalOptions, drawId, null);
    }

    /// <summary>Creates a full disk, and a snapshot for it in one piece.</summary>
    private static DiskWorkers FullDiskFor(out SnapshotPiece piece, out SimulatedDisk files, out ReplicaFolder folder)
    {
        ulong id = 77;
        using ReplicaFolder from = FolderOfALeader(seed: 6, () => ++id, out SimulatedDisk leaderDisk);
        LogPosition snapshot = from.Restored!.Metadata.Last;
        piece = WholeSnapshot(leaderDisk, snapshot, from.Restored.Live, from);
        files = new SimulatedDisk(5);
        folder = OpenFolder(files);
        files.CapacityBytes = files.UsedBytes + 100;
        return new DiskWorkers(files, folder);
    }

    private static ReplicaFolder OpenFolder(SimulatedDisk files)
    {
        ulong id = 177;
        return ReplicaFolder.Open(files, new NodeId(9), TestNode.WalOptions, () => ++id, null);
    }

    private static bool IsOfInstall(string name) => name.StartsWith("install", StringComparison.Ordinal);

    private static SnapshotPiece WholeSnapshot(SimulatedDisk disk, LogPosition snapshot, LiveBodies live, ReplicaFolder folder)
    {
        using var source = new SnapshotSource(disk, snapshot, live, folder.ReadParts);
        source.TryRead(0, int.MaxValue, out ReadOnlyMemory<byte> data, out bool isLast).ShouldBeTrue();
        isLast.ShouldBeTrue();
        return new SnapshotPiece(new ServerId(new NodeId(1), 1), new Term(1), snapshot, 0, data, IsLast: true);
    }

    private static void Publish(TestCluster cluster, uint node, string message)
    {
        QueueRequest publish = Ask.Publish("orders", Encoding.UTF8.GetBytes(message));
        cluster.Do(node, publish).Reply.Refusal.ShouldBe(Refusal.None);
    }

    /// <summary>
    /// Creates three replicas. The third misses 300 messages, of which 50 are popped, and their log entries are deleted on the
    /// others.
    /// </summary>
    private static TestCluster WithOneBehind(int seed, int pieceBytes, Action<TestCluster>? before = null)
    {
        var cluster = new TestCluster(
            seed, nodes: 3, options => options with
            {
                SnapshotLogBytes = 2_000,
                RequestTimeoutMilliseconds = 60_000,
                Raft = options.Raft with { TailBytes = 0, MaxSnapshotPieceBytes = pieceBytes },
            });
        cluster.StartAndElect();
        cluster.Until(() => cluster.Leader!.Id != Behind || HandsOver(cluster));
        cluster.Do(Behind, Ask.Create("orders"));
        before?.Invoke(cluster);
        cluster.Isolate(Behind);
        foreach (TestNode node in cluster.Nodes)
        {
            node.DiskIsHeld = false;
        }

        cluster.Until(() => cluster.Leader is { Id: not Behind, Replica.Core.HasCommittedInOwnTerm: true });
        uint leader = cluster.Leader!.Id;
        for (int i = 0; i < 300; i++)
        {
            Publish(cluster, leader, "message " + i);
            if (i % 6 == 5)
            {
                cluster.Do(leader, Ask.Pop("orders")).Messages.ShouldHaveSingleItem();
            }

            if (i == 150)
            {
                cluster.PassSnapshotTimeout();
            }
        }

        cluster.Pass(20);
        cluster[Behind].Replica.AppliedIndex.ShouldBeLessThan(cluster.Leader!.Replica.Core.Log.Base.Index);
        return cluster;
    }

    private static bool HandsOver(TestCluster cluster)
    {
        cluster.Leader!.Replica.Core.TransferLeadership(null);
        return false;
    }
}
