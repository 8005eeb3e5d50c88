using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Policies;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Disk;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Replica.Tests.Capacity;

/// <summary>On a full disk, writes wait until there is space again. Nothing is half done.</summary>
public sealed class FullDiskTests
{
    private const int SegmentBytes = 32 * 1024;

    [Fact]
    public void Writes_without_space_wait_in_order_and_are_written_when_there_is_space()
    {
        var inputs = new List<ReplicaInput>();
        (SimulatedDisk files, ReplicaFolder folder, DiskWorkers disk) = Open(inputs);
        files.CapacityBytes = 2 * SegmentBytes;

        DiskWork[] work = [.. WritesAt(1, 20)];
        disk.Do(work[..15], inputs);
        disk.Do(work[15..], inputs);
        disk.WorkInBackground(isTick: true, inputs);
        disk.WorkInBackground(isTick: true, inputs);

        ulong[] persisted = [.. inputs.OfType<PersistedInput>().Select(input => input.WriteId)];
        persisted.Length.ShouldBe(2, "the first write, and those that fit");
        persisted[1].ShouldBeInRange(3UL, 15UL);
        inputs[^1].ShouldBeOfType<DiskSpaceInput>().Space.ShouldBe(WalSpace.Exhausted);
        folder.Log.LastIndex.Value.ShouldBe(persisted[1] - 1);

        inputs.Clear();
        files.CapacityBytes = long.MaxValue;
        for (int i = 0; i < 10; i++)
        {
            disk.WorkInBackground(isTick: true, inputs);
        }

        inputs.OfType<PersistedInput>().Last().WriteId.ShouldBe(21UL);
        inputs.OfType<DiskSpaceInput>().Last().Space.ShouldBe(WalSpace.Ample);
        folder.Log.LastIndex.Value.ShouldBe(20UL);
    }

    [Fact]
    public void A_follower_that_accepts_no_entries_refuses_commands_because_it_could_not_respond_to_them()
    {
        var cluster = new TestCluster(seed: 61, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        TestNode follower = cluster.Nodes.First(node => node != leader);
        cluster.Do(leader.Id, Ask.Create("orders"));
        cluster.Settle();
        follower.Handle(new DiskSpaceInput(WalSpace.Exhausted, 0, BudgetBytes: 77));

        OperationResult refused = cluster.Do(follower.Id, Ask.Publish("orders", "refused"u8));
        refused.Outcome.ShouldBe(RequestOutcome.DiskFull);
        refused.Limit.ShouldBe(new LimitReached(NodeLimit.DiskBudget, 77), "the limit is its own, not the leader's");
        cluster.Do(leader.Id, Ask.Publish("orders", "accepted"u8)).Reply.Refusal.ShouldBe(Refusal.None);
        leader.Replica.Machine.MessageCount.ShouldBe(1);

        follower.Handle(new DiskSpaceInput(WalSpace.Ample, 1 << 20));
        cluster.Do(follower.Id, Ask.Publish("orders", "accepted again"u8)).Reply.Refusal.ShouldBe(Refusal.None);
    }

    [Fact]
    public void While_all_disks_are_full_every_node_refuses_publishes_and_nothing_else()
    {
        var cluster = new TestCluster(seed: 60, nodes: 3);
        cluster.StartAndElect();
        cluster.Do(1, Ask.Create("orders"));
        foreach (TestNode node in cluster.Nodes)
        {
            cluster.Do(node.Id, Ask.Publish("orders", "kept"u8)).IsDone().ShouldBeTrue();
        }

        SetSpace(WalSpace.ReserveOnly, freeBytes: 0);
        foreach (TestNode node in cluster.Nodes)
        {
            cluster.Do(node.Id, Ask.Publish("orders", "refused"u8)).Outcome.ShouldBe(RequestOutcome.DiskFull);
            cluster.Do(node.Id, Ask.Pop("orders")).Text().ShouldBe("kept");
        }

        cluster.Until(() => cluster.Leader!.Replica.Machine.MessageCount == 0, atMostTicks: 10);
        SetSpace(WalSpace.Ample, freeBytes: 1 << 20);
        foreach (TestNode node in cluster.Nodes)
        {
            cluster.Do(node.Id, Ask.Publish("orders", "accepted"u8)).IsDone().ShouldBeTrue();
        }

        void SetSpace(WalSpace space, long freeBytes)
        {
            foreach (TestNode node in cluster.Nodes)
            {
                node.Handle(new DiskSpaceInput(space, freeBytes));
            }

            cluster.Pass(10);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_policy_that_lowers_the_retention_of_a_stream_frees_a_full_disk(bool isOperator)
    {
        var cluster = new TestCluster(seed: 27, nodes: 1);
        TestNode node = cluster.StartAndElect();
        cluster.Do(1, QueueRequest.Of(new DeclareQueue(QueueName.Of("s"), EffectiveSettings.DefaultsOf(QueueType.Stream))));
        node.Disk.CapacityBytes = node.Disk.UsedBytes + (10 * TestNode.WalOptions.SegmentBytes);
        cluster.Until(() => !Publishes() && !node.Replica.Core.AcceptsPublishes);
        var head = new Policy(0, Utf8Text.Of("p"), Utf8Text.Of("s"), 0, PolicyScope.Streams) { IsOperator = isOperator };
        Policy policy = head.Define(FieldTable.Of([new("max-length-bytes", 9_000L)]), out _)!;

        cluster.Do(1, QueueRequest.Of(new SetPolicy(policy))).IsDone().ShouldBeTrue();

        cluster.Until(Publishes);
        node.Replica.Machine.MessageCount.ShouldBe(1);

        bool Publishes() => cluster.Do(1, Ask.Publish("s", new byte[8_000])).IsDone();
    }

    [Fact]
    public void A_full_disk_refuses_a_policy_that_is_too_large_for_the_reserve()
    {
        var cluster = new TestCluster(seed: 27, nodes: 1);
        cluster.StartAndElect().Handle(new DiskSpaceInput(WalSpace.ReserveOnly, 0));
        var head = new Policy(0, Utf8Text.Of("p"), Utf8Text.Of("s"), 0, PolicyScope.All);
        var definition = FieldTable.Of(Enumerable.Repeat(KeyValuePair.Create("max-length", (object?)1L), 200));

        Policy policy = head.Define(definition, out _)!;

        cluster.Do(1, QueueRequest.Of(new SetPolicy(policy))).Outcome.ShouldBe(RequestOutcome.DiskFull);
    }

    [Fact]
    public void A_leader_does_not_propose_more_than_fits_on_its_disk()
    {
        var cluster = new TestCluster(seed: 27, nodes: 1);
        TestNode node = cluster.StartAndElect();
        cluster.Do(1, Ask.Create("orders"));
        // Space for a snapshot and the reserve, and for no further segment.
        node.Disk.CapacityBytes = node.Disk.UsedBytes + TestNode.WalOptions.SegmentBytes + 100_000;
        cluster.Do(1, Ask.Publish("orders", "small"u8)).IsDone().ShouldBeTrue();

        PendingOperation[] requests = [.. Enumerable.Range(0, 20)
            .Select(_ => cluster.Submit(1, Ask.Publish("orders", new byte[10_000])))];
        cluster.Until(() => Array.TrueForAll(requests, request => request.HasEnded), atMostTicks: 10);

        requests.Count(request => request.Result.Outcome == RequestOutcome.Replied).ShouldBeInRange(1, 6);
        requests.Count(request => request.Result.Outcome == RequestOutcome.DiskFull).ShouldBeInRange(14, 19);
    }

    [Fact]
    public void A_leader_without_disk_reserve_refuses_pops_too()
    {
        var cluster = new TestCluster(seed: 29, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        cluster.Do(leader.Id, Ask.Create("orders"));
        cluster.Do(leader.Id, Ask.Publish("orders", "kept"u8));

        leader.Handle(new DiskSpaceInput(Storage.Wal.WalSpace.Exhausted, 0));

        cluster.Do(leader.Id, Ask.Pop("orders")).Outcome.ShouldBe(RequestOutcome.DiskFull);
        leader.Replica.Machine.MessageCount.ShouldBe(1);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void After_the_reserve_the_rest_of_the_log_is_for_an_administrator_who_cleans_up(int nodes)
    {
        var cluster = new TestCluster(seed: 29, nodes);
        TestNode leader = cluster.StartAndElect();
        cluster.Do(leader.Id, Ask.Create("orders"));
        cluster.Do(leader.Id, Ask.Publish("orders", "kept"u8));
        foreach (TestNode node in cluster.Nodes)
        {
            node.Handle(new DiskSpaceInput(WalSpace.Exhausted, 0) { HasRoomForCleanup = true });
        }

        QueueRequest purge = QueueRequest.Of(new PurgeQueue(QueueName.Of("orders"))) with { User = "ada" };
        cluster.Do(leader.Id, purge).Outcome.ShouldBe(RequestOutcome.DiskFull);
        cluster.Do(leader.Id, Ask.Publish("orders", "no"u8) with { IsOfAdmin = true }).Outcome.ShouldBe(RequestOutcome.DiskFull);
        cluster.Do(leader.Id, purge with { IsOfAdmin = true }).IsComplete.ShouldBeTrue();
        leader.Replica.Machine.MessageCount.ShouldBe(0);
    }

    [Fact]
    public void The_allowance_of_a_full_disk_is_renewed_by_free_space_and_not_by_an_election()
    {
        var cluster = new TestCluster(seed: 29, nodes: 3, options => options with { ExemptBytes = 20_000 });
        cluster.StartAndElect();
        TestNode client = cluster.Follower;
        int names = 0;
        cluster.Do(client.Id, Ask.Create("orders"));
        FillDisks();
        DeclareUntilRefused().ShouldBeInRange(2, 50);

        cluster.Isolate(client.Id);
        cluster.Until(() => client.Replica.Core.Leader is null);
        cluster.Pass(200);
        cluster.Heal();
        cluster.Pass(200);
        DeclareUntilRefused().ShouldBe(0);

        cluster.Nodes.ToList().ForEach(node => node.Disk.CapacityBytes = long.MaxValue);
        cluster.Until(() =>
        {
            cluster.Nodes.ToList().ForEach(node => node.RestDisk());
            return !client.Replica.Space.IsFull;
        });
        FillDisks();
        DeclareUntilRefused().ShouldBeInRange(2, 50);

        void FillDisks()
        {
            cluster.Nodes.ToList().ForEach(node => node.Disk.CapacityBytes = node.Disk.UsedBytes);
            cluster.Until(() => !cluster.Do(client.Id, Ask.Publish("orders", new byte[2_000])).IsComplete
                && client.Replica.Space.IsFull);
        }

        int DeclareUntilRefused() => Enumerable.Range(0, 100).Select(_ => Ask.Create($"q{names++}"))
            .Select(create => create with { User = "ada", Stores = create.Stores.OfConnectedClient(create.Encoded.Length) })
            .TakeWhile(create => cluster.Do(client.Id, create).IsComplete).Count();
    }

    [Fact]
    public void Publishes_that_are_applied_after_the_disk_has_become_full_leave_the_allowance_to_consumers()
    {
        var cluster = new TestCluster(seed: 29, nodes: 3, options => options with { ExemptBytes = 8_000 });
        TestNode leader = cluster.StartAndElect();
        cluster.Do(leader.Id, Ask.Create("orders"));
        cluster.Loss = 1;
        PendingOperation late = leader.Submit(Ask.Publish("orders", new byte[10_000]));
        cluster.Pass();
        foreach (TestNode node in cluster.Nodes)
        {
            node.Handle(new DiskSpaceInput(WalSpace.ReserveOnly, 0));
        }

        cluster.Pass();
        cluster.Loss = 0;
        cluster.Until(() => late.HasEnded);
        leader.Handle(new DiskSpaceInput(WalSpace.ReserveOnly, 0));
        QueueRequest create = Ask.Create("mine") with { User = "ada" };

        OperationResult result = cluster.Do(leader.Id, create with { Stores = create.Stores.OfConnectedClient(100) });

        (late.Result.IsComplete, result.Outcome).ShouldBe((true, RequestOutcome.Replied));
    }

    [Fact]
    public void A_leader_without_disk_reserve_delays_the_batches_of_others()
    {
        var cluster = new TestCluster(seed: 29, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        cluster.Do(cluster.Follower.Id, Ask.Create("orders"));
        cluster.Do(leader.Id, Ask.Publish("orders", "kept"u8));
        leader.Handle(new DiskSpaceInput(WalSpace.Exhausted, 0));

        PendingOperation pop = cluster.Follower.Submit(Ask.Pop("orders"));
        cluster.Settle();
        pop.HasEnded.ShouldBeFalse();
        leader.Handle(new DiskSpaceInput(WalSpace.Ample, 1 << 20));
        cluster.Settle();

        pop.Result.Text().ShouldBe("kept");
    }

    [Fact]
    public void A_follower_without_disk_reserve_accepts_no_entries_but_votes()
    {
        var cluster = new TestCluster(seed: 34, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        TestNode follower = cluster.Follower;
        TestNode third = cluster.Nodes.Single(node => node != leader && node != follower);
        cluster.Settle();
        LogPosition last = follower.Replica.Core.Log.Last;
        follower.Handle(new DiskSpaceInput(Storage.Wal.WalSpace.Exhausted, 0));

        cluster.Do(leader.Id, Ask.Create("orders")).IsDone().ShouldBeTrue();
        cluster.Pass(5);
        follower.Replica.Core.Log.Last.ShouldBe(last);

        leader.Kill();
        cluster.Until(() => cluster.Leader == third);
        follower.Handle(new DiskSpaceInput(Storage.Wal.WalSpace.Ample, 1 << 20));
        cluster.Until(() => follower.Replica.Core.Log.Last == third.Replica.Core.Log.Last);
    }

    [Fact]
    public void A_follower_with_an_exhausted_disk_receives_heartbeats_without_entries()
    {
        var cluster = new TestCluster(seed: 63, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        TestNode full = cluster.Nodes.First(node => node != leader);
        cluster.Do(leader.Id, Ask.Create("orders"));
        cluster.Pass(10);
        full.Handle(new DiskSpaceInput(WalSpace.Exhausted, 0));
        LogPosition last = full.Replica.Core.Log.Last;
        for (int i = 0; i < 100; i++)
        {
            cluster.Do(leader.Id, Ask.Publish("orders", new byte[1_000]));
        }

        List<PeerMessage> sent = cluster.SentDuring(() => cluster.Pass(100));

        AppendEntries[] heartbeats =
        [
            .. sent.OfType<RaftPeerMessage>().Select(message => message.Message).OfType<AppendEntries>()
                .Where(append => append.To == full.Replica.Identity.Server),
        ];
        heartbeats.Length.ShouldBeGreaterThanOrEqualTo(15);
        heartbeats.ShouldAllBe(append => append.Entries.Length == 0);
        full.Replica.Core.Log.Last.ShouldBe(last);
        full.Replica.Core.Leader.ShouldBe(leader.Replica.Identity.Server);

        full.Handle(new DiskSpaceInput(WalSpace.Ample, 1 << 20));
        cluster.Until(() => full.Replica.AppliedIndex == leader.Replica.AppliedIndex, atMostTicks: 20);
        full.Replica.Machine.StateHash.ShouldBe(leader.Replica.Machine.StateHash);
    }

    /// <summary>The majority may need this follower.</summary>
    [Fact]
    public void A_follower_with_an_exhausted_disk_acknowledges_and_applies_the_entries_that_it_has()
    {
        var cluster = new TestCluster(seed: 64, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        TestNode[] others = [.. cluster.Nodes.Where(node => node != leader)];
        (TestNode full, TestNode gone) = (others[0], others[1]);
        gone.Kill();
        cluster.Do(leader.Id, Ask.Create("orders"));
        cluster.Pass(10);

        // The acknowledgement is lost. The disk is full when the entry is sent again, together with an entry that the follower
        // does not have.
        full.DiskIsHeld = true;
        PendingOperation published = cluster.Submit(leader.Id, Ask.Publish("orders", "stored, not acknowledged"u8));
        cluster.Settle();
        cluster.Loss = 1;
        full.DiskIsHeld = false;
        cluster.Settle();
        full.Handle(new DiskSpaceInput(WalSpace.Exhausted, 0));
        cluster.Submit(leader.Id, Ask.Publish("orders", "not stored"u8));
        cluster.Settle();
        full.LoseLink(leader);
        leader.LoseLink(full);
        cluster.Loss = 0;
        published.HasEnded.ShouldBeFalse();

        cluster.Until(() => published.HasEnded && full.Replica.AppliedIndex == leader.Replica.AppliedIndex, atMostTicks: 20);
        full.Replica.AppliedIndex.ShouldBe(full.Replica.Core.Log.Last.Index);
        published.Result.IsDone().ShouldBeTrue();
    }

    [Fact]
    public void Reads_on_a_follower_with_an_exhausted_disk_end_with_not_ready()
    {
        var cluster = new TestCluster(seed: 65, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        TestNode full = cluster.Nodes.First(node => node != leader);
        cluster.Do(leader.Id, Ask.Create("orders"));
        cluster.Pass(10);
        full.Handle(new DiskSpaceInput(WalSpace.Exhausted, 0));
        cluster.Do(leader.Id, Ask.Publish("orders", "not stored"u8));

        PendingRead<string[]>[] reads = [.. Enumerable.Range(0, 20_000).Select(_ => full.AskQueues())];
        cluster.Pass(10);
        full.Replica.ReadsToServe.ShouldBe(20_000);
        cluster.Until(() => reads.All(read => read.HasEnded), atMostTicks: 600);

        reads.ShouldAllBe(
            read => read.Result.Outcome == RequestOutcome.NotReady, "there is a leader, but this node cannot apply its entries");
        full.Replica.ReadsToServe.ShouldBeLessThanOrEqualTo(16_384);
        full.Handle(new DiskSpaceInput(WalSpace.Ample, 1 << 20));
        PendingRead<string[]> read = full.AskQueues();
        cluster.Until(() => read.HasEnded, atMostTicks: 20);
        read.Result.Value!.ShouldBe(["orders"]);
    }

    [Fact]
    public void Nodes_whose_disks_are_full_alternately_do_not_pass_leadership_back_and_forth()
    {
        var cluster = new TestCluster(seed: 62, nodes: 3);
        cluster.StartAndElect();
        TestNode? full = null;
        int transfers = 0;
        for (int tick = 0; tick < 450; tick++)
        {
            if (cluster.Leader is { } leader && leader != full)
            {
                full?.Handle(new DiskSpaceInput(WalSpace.Ample, 1 << 20));
                leader.Handle(new DiskSpaceInput(WalSpace.ReserveOnly, 0));
                transfers += full is null ? 0 : 1;
                full = leader;
            }

            cluster.Pass();
        }

        transfers.ShouldBeInRange(1, 3, "each at most once in five seconds");
    }

    [Fact]
    public void The_free_space_is_reported_together_with_a_saved_snapshot()
    {
        var inputs = new List<ReplicaInput>();
        (SimulatedDisk files, ReplicaFolder folder, DiskWorkers disk) = Open(inputs);
        while (disk.WorkInBackground(isTick: false, inputs))
        {
        }

        files.CapacityBytes = files.UsedBytes + (4 * SegmentBytes);
        long before = folder.Log.FreeBytes;
        disk.Do([new LogWrite(2, new WalWrite(null, null, [EntryAt(1)]), null)], inputs);

        inputs.Clear();
        disk.Do([EmptySnapshot.At(1)], inputs);
        while (!inputs.OfType<SnapshotSavedInput>().Any())
        {
            disk.WorkInBackground(isTick: false, inputs);
        }

        long after = inputs.OfType<DiskSpaceInput>().Last().FreeBytes;
        after.ShouldBe(folder.Log.FreeBytes);
        after.ShouldBeLessThan(before);
    }

    [Fact]
    public void Waiting_writes_are_written_under_load_too_when_there_is_space()
    {
        var inputs = new List<ReplicaInput>();
        (SimulatedDisk files, ReplicaFolder folder, DiskWorkers disk) = Open(inputs);
        files.CapacityBytes = 2 * SegmentBytes;
        disk.Do([.. WritesAt(1, 20)], inputs);
        disk.WorkInBackground(isTick: false, inputs);
        inputs[^1].ShouldBeOfType<DiskSpaceInput>().Space.ShouldBe(WalSpace.Exhausted);
        files.CapacityBytes = long.MaxValue;

        disk.Do([], inputs);
        disk.WorkInBackground(isTick: false, inputs);

        folder.Log.LastIndex.Value.ShouldBe(20UL);
        inputs.OfType<PersistedInput>().Last().WriteId.ShouldBe(21UL);
    }

    [Fact]
    public void A_snapshot_is_written_only_if_all_its_entries_are_in_the_log()
    {
        var inputs = new List<ReplicaInput>();
        (SimulatedDisk files, ReplicaFolder folder, DiskWorkers disk) = Open(inputs);
        disk.Do([.. WritesAt(1, 20), EmptySnapshot.At(20)], inputs);
        while (disk.WorkInBackground(isTick: false, inputs))
        {
        }

        inputs.OfType<SnapshotSavedInput>().ShouldHaveSingleItem().Bytes
            .ShouldBeGreaterThan(0, "writes are written before a snapshot that was requested with them");

        files.CapacityBytes = files.UsedBytes;
        inputs.Clear();
        disk.Do([.. WritesAt(21, 60), EmptySnapshot.At(80)], inputs);
        folder.Log.LastIndex.Value.ShouldBeLessThan(80UL);

        inputs.OfType<SnapshotSavedInput>().ShouldHaveSingleItem().Bytes.ShouldBe(0);
    }

    /// <summary>Opens a folder whose log has one write and no entry.</summary>
    private static (SimulatedDisk Files, ReplicaFolder Folder, DiskWorkers Disk) Open(List<ReplicaInput> inputs)
    {
        var files = new SimulatedDisk(1);
        ulong lastId = 0;
        var options = new WalOptions { SegmentBytes = SegmentBytes, MaxPayloadBytes = 8 * 1024, SpareSegments = 1 };
        ReplicaFolder folder = ReplicaFolder.Open(files, new NodeId(1), options, () => ++lastId, null);
        var disk = new DiskWorkers(files, folder);
        disk.Do([new LogWrite(1, new WalWrite(new HardState(new Term(1), null), null, []), null)], inputs);
        return (files, folder, disk);
    }

    /// <summary>Returns writes with one entry each.</summary>
    private static IEnumerable<LogWrite> WritesAt(int first, int count) =>
        Enumerable.Range(first, count).Select(i => new LogWrite((ulong)i + 1, new WalWrite(null, null, [EntryAt(i)]), null));

    private static LogEntry EntryAt(int index) =>
        new(new LogIndex((ulong)index), new Term(1), EntryKind.Command, new LogTime(index), new byte[3_000]);
}
