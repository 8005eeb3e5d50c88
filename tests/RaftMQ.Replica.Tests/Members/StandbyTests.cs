using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;
using RaftMQ.Queues;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.VirtualHosts;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Members;

/// <summary>Three voters, and node 4 as their standby (src/RaftMQ.Replica/README.md#standbys).</summary>
public sealed class StandbyTests
{
    private static readonly NodeId Four = new(4);

    private TestCluster _cluster = null!;

    private TestNode Leader => _cluster.Leader!;

    private TestNode Standby => _cluster[4];

    private long LagMs => Leader.Replica.Standbys.Single().LagMs ?? long.MaxValue;

    [Fact]
    public void A_standby_gets_the_log_and_never_becomes_a_voter_or_opens_a_run()
    {
        Start();
        Publish(10);

        _cluster.Do(4, Ask.Publish("orders", "refused"u8)).Outcome.ShouldBe(RequestOutcome.NoLeader);
        _cluster.Pass(1_000);

        (Standby.Replica.IsStandby, Standby.IsCutOff, LagMs).ShouldBe((true, true, 0));
        Standby.Replica.Machine.StateHash.ShouldBe(Leader.Replica.Machine.StateHash);
        Leader.Replica.Core.Membership!.Voters.Count.ShouldBe(3);
        Leader.Replica.Machine.LastRunOf(4).ShouldBeNull();
        Standby.Reports.OfType<NodeCutOff>().ShouldBeEmpty();
    }

    [Fact]
    public void A_leader_and_its_standby_commit_nothing_and_the_standby_never_campaigns()
    {
        Start();
        TestNode leader = Leader;
        LogIndex committed = leader.Replica.Core.CommitIndex;
        Array.ForEach([.. _cluster.Nodes.Where(node => node != leader && node != Standby)], node => node.Kill(isNoticed: false));

        leader.Submit(Ask.Publish("orders", "lonely"u8));
        List<PeerMessage> sent = _cluster.SentDuring(() => _cluster.Pass(1_000));

        Standby.Replica.Core.DurableIndex.ShouldBeGreaterThan(committed);
        leader.Replica.Core.CommitIndex.ShouldBe(committed);
        sent.OfType<RaftPeerMessage>().Where(each => each.Message is RequestVote)
            .ShouldAllBe(each => each.From.Node != Four && each.To.Node != Four);
        Standby.Replica.Leader.ShouldBeNull();
        Standby.Reports.OfType<StandbyContactChanged>().ShouldBe([new StandbyContactChanged(HearsLeader: false)]);
    }

    [Theory, Slow]
    [InlineData("dead")]
    [InlineData("cut off")]
    [InlineData("slow")]
    [InlineData("full")]
    [InlineData("short of heap")]
    public void A_faulty_standby_delays_no_confirm_and_fills_no_disk_and_catches_up_later(string fault)
    {
        Start(options => options with { SnapshotLogBytes = 60_000 });
        Term term = Leader.Replica.Core.CurrentTerm;
        LimitDisksOfVoters(segments: 12);
        Action disturb = fault switch
        {
            "dead" => () => Standby.Kill(),
            "cut off" => () => _cluster.Isolate(4),
            "slow" => () => Standby.DiskIsHeld = true,
            "full" => () => Standby.Disk.CapacityBytes = Standby.Disk.UsedBytes,
            _ => () => Standby.Handle(new HeapPressureInput(HeadroomBytes: 0)),
        };
        disturb();

        Churn(300);

        Leader.Replica.Core.CurrentTerm.ShouldBe(term);
        (Standby.DiskIsHeld, Standby.Disk.CapacityBytes) = (false, long.MaxValue);
        _cluster.Heal();
        _cluster.StartAll();
        _cluster.Until(() => Standby.Replica.AppliedIndex == Leader.Replica.AppliedIndex && LagMs == 0);
    }

    [Fact]
    public void A_snapshot_that_trickles_to_a_standby_does_not_fill_the_disk_of_the_leader()
    {
        Start(options => options with { SnapshotLogBytes = 60_000, Raft = options.Raft with { MaxSnapshotPieceBytes = 10 } });
        LimitDisksOfVoters(segments: 16);
        Standby.Kill();
        _cluster.Do(Leader.Id, Ask.Create("backlog"));
        _cluster.Do(Leader.Id, Ask.Publish("backlog", new byte[10_000]));
        Churn(100);
        Leader.Replica.Core.Log.Base.Index.ShouldBeGreaterThan(new LogIndex(100));
        Standby.Start();
        Standby.DiskIsHeld = true;
        _cluster.Until(() => Standby.Replica.Core.IsReceivingSnapshot);

        for (int piece = 0; piece < 100; piece++)
        {
            Standby.DoDiskWork();
            Churn(3);
        }

        Standby.Reports.OfType<SnapshotInstalled>().ShouldBeEmpty();
        Leader.Replica.Core.Peers.Single(peer => peer.Server.Node == Four).Mode.ShouldBe(PeerMode.Snapshot);
    }

    [Fact, Slow]
    public void A_standby_does_not_take_the_disk_share_of_a_virtual_host_with_a_backlog()
    {
        Start(options => options with { SnapshotLogBytes = 4_000, Raft = options.Raft with { MaxSnapshotPieceBytes = 10 } });
        _cluster.Do(Leader.Id, QueueRequest.Of(new CreateVirtualHost(Utf8Text.Of("other"))));
        Standby.Kill();
        _cluster.Do(Leader.Id, Ask.Create("backlog"));
        for (int i = 0; i < 400; i++)
        {
            _cluster.Do(Leader.Id, Ask.Publish("backlog", new byte[10_000]));
        }

        foreach (TestNode voter in _cluster.Nodes.Where(node => node != Standby))
        {
            voter.Disk.CapacityBytes = voter.Disk.UsedBytes + 2_000_000;
        }

        Standby.Start();
        Standby.DiskIsHeld = true;
        _cluster.Until(() => Standby.Replica.Core.IsReceivingSnapshot);

        for (int piece = 0; piece < 200; piece++)
        {
            Standby.DoDiskWork();
            Churn(3);
        }
    }

    [Fact]
    public void The_leader_keeps_its_log_for_a_standby_that_is_away_for_minutes()
    {
        Start(options => options with { SnapshotLogBytes = 400_000 });
        _cluster.Isolate(4);

        for (int i = 0; i < 6; i++)
        {
            Churn(15);
            _cluster.PassSnapshotTimeout();
        }

        _cluster.Heal();
        _cluster.Until(() => Standby.Replica.AppliedIndex == Leader.Replica.AppliedIndex);
        Standby.Reports.OfType<SnapshotInstalled>().ShouldBeEmpty();
    }

    [Fact]
    public void The_lag_is_the_age_of_the_oldest_command_that_the_standby_has_not_stored()
    {
        Start();
        _cluster.Pass(500);
        Standby.DiskIsHeld = true;
        _cluster.Pass(500);
        LagMs.ShouldBe(0);

        Publish(1);
        _cluster.Pass(300);
        Publish(1);
        _cluster.Pass(200);
        LagMs.ShouldBeInRange(5_000, 5_200);

        Standby.DiskIsHeld = false;
        _cluster.Pass(3);
        LagMs.ShouldBe(0);
    }

    [Fact]
    public void A_silent_standby_counts_its_silence_also_in_an_idle_cluster_and_a_new_leader_does_not_guess()
    {
        Start(options => options with { IdleAfterMilliseconds = 2_000 });
        _cluster.Until(() => Leader.Replica.IsClusterIdle);
        for (int tick = 0; tick < 1_000; tick++)
        {
            _cluster.Pass();
            (Leader.Replica.IsClusterIdle, LagMs).ShouldBe((true, 0));
        }

        Standby.Kill();
        _cluster.Pass(6_000);
        Leader.Replica.IsClusterIdle.ShouldBeTrue();
        LagMs.ShouldBeInRange(59_500, 61_500);

        _cluster.Change(new LeadershipTransfer(null));
        _cluster.Pass(10);
        Leader.Replica.Standbys.Single().LagMs.ShouldBeNull();
    }

    [Fact]
    public void A_new_leader_does_not_guess_the_lag_of_a_standby_that_has_a_link_but_does_not_respond()
    {
        Start();
        _cluster.Changes = message => message.From.Node == Four ? [] : [message];

        _cluster.Change(new LeadershipTransfer(null));
        _cluster.Pass(10);

        Leader.Replica.Core.Peers.ShouldContain(peer => peer.Server.Node == Four);
        Leader.Replica.Standbys.Single().LagMs.ShouldBeNull();
    }

    [Fact]
    public void A_member_that_names_another_cluster_is_reported_for_a_minute()
    {
        Start();
        var other = new ClusterId(7);

        Leader.Handle(new PeerMetInput(Standby.Replica.Identity with { Cluster = other }, null));

        _cluster.Pass(5_000);
        Leader.Replica.InOtherClusters[Four].ShouldBe(other);
        _cluster.Pass(1_100);
        Leader.Replica.InOtherClusters.ShouldBeEmpty();
    }

    [Fact]
    public void A_small_standby_is_reported_and_does_not_lower_the_memory_limit()
    {
        Start();
        Leader.Replica.Standbys.Single().LacksMemory.ShouldBeFalse();
        Standby.Kill();
        Standby.MemoryBudgetBytes = 1_000;
        Standby.Start();

        _cluster.Until(() => Leader.Replica.Standbys.Single().LacksMemory);

        _cluster.Pass(100);
        Leader.Replica.Machine.Limits.MaxMemoryBytes.ShouldBe(EngineLimits.Highest);
    }

    [Fact]
    public void A_standby_that_lost_its_disk_is_a_standby_again()
    {
        Start();
        Publish(5);
        Standby.Kill();
        Standby.Wipe();
        Standby.Start();

        _cluster.Pass(500);

        (Standby.Replica.IsStandby, Standby.Replica.Machine.MessageCount).ShouldBe((true, 5));
    }

    [Fact]
    public void The_run_of_a_voter_ends_if_the_voter_comes_back_as_a_standby()
    {
        Start();
        TestNode former = _cluster.Nodes.First(node => node != Leader);
        _cluster.Do(former.Id, Ask.Publish("orders", "opens a run"u8));

        _cluster.Change(new MemberRemoval(new NodeId(former.Id)));
        _cluster.Change(new MemberAddition(TestCluster.MemberOf(former.Id) with { IsStandby = true }));

        _cluster.Until(() => former.Replica.IsStandby && Leader.Replica.Machine.LastRunOf(former.Id)!.Value.HasEnded);
    }

    [Fact]
    public void A_promoted_standby_replaces_the_leader_and_has_every_message()
    {
        Start();
        Publish(5);
        uint leaves = Leader.Id;

        _cluster.Change(new StandbyPromotion(Four, new NodeId(leaves)));
        _cluster.Until(() => _cluster.Votes([.. _cluster.Nodes.Select(node => node.Id).Except([leaves])]) && !Standby.IsCutOff);

        _cluster.Until(() => Leader is { } leader && leader.Id != leaves);
        _cluster.Do(4, Ask.Pop("orders")).Messages.Count.ShouldBe(1);
        Standby.Replica.Machine.MessageCount.ShouldBe(4);
        RefusalOf(new StandbyPromotion(Four, new NodeId(leaves))).ShouldBeNull();
    }

    [Fact]
    public void Changes_that_confuse_standbys_and_voters_are_refused()
    {
        Start();
        (NodeId one, NodeId nine) = (new(1), new(9));

        RefusalOf(new LeadershipTransfer(Four)).ShouldBe(new NotAVoter(Four));
        RefusalOf(new StandbyPromotion(nine, null)).ShouldBe(new NotAMember(nine));
        RefusalOf(new StandbyPromotion(Four, nine)).ShouldBe(new NotAVoter(nine));
        RefusalOf(new StandbyPromotion(Four, Four)).ShouldBe(new SelfReplacement(Four));
        RefusalOf(new StandbyPromotion(new NodeId(2), one)).ShouldBeOfType<MemberDoesNotReplace>();
        RefusalOf(new MemberAddition(TestCluster.MemberOf(4))).ShouldBe(new MemberIsStandby(Four));
        RefusalOf(new MemberReplacement(nine, TestCluster.MemberOf(4))).ShouldBe(new MemberIsStandby(Four));
        RefusalOf(new MemberReplacement(Four, TestCluster.MemberOf(9))).ShouldBe(new NotAVoter(Four));
        RefusalOf(new MemberAddition(TestCluster.MemberOf(1) with { IsStandby = true })).ShouldBe(new MemberIsNoStandby(one));
        RefusalOf(new MemberAddition(TestCluster.MemberOf(4) with { IsStandby = true })).ShouldBeNull();
        RefusalOf(new MemberMove(Four, "far:1", "far:2")).ShouldBeNull();
        Leader.Replica.Core.IsStandby(Four).ShouldBeTrue();

        for (uint id = 5; id <= 10; id++)
        {
            RefusalOf(new MemberAddition(TestCluster.MemberOf(id) with { IsStandby = true }))
                .ShouldBe(id <= 9 ? null : new TooManyMembers(9));
        }
    }

    [Fact]
    public void The_folder_of_a_standby_recovers_all_messages_up_to_its_last_entry_and_names_its_time()
    {
        Start();
        _cluster.Pass(500);
        Publish(5);
        long dateMs = Leader.Clocks.WallMs;
        _cluster.Isolate(4);
        _cluster.Pass(500);
        Publish(5);
        Standby.Kill();

        using ReplicaFolder folder = ReplicaFolder.Open(Standby.Disk, Four, TestNode.WalOptions, _cluster.DrawId, null);
        MinorityRecovery found = MinorityRecovery.Read(folder, null)!;

        found.Machine.MessageCount.ShouldBe(5);
        found.LastDateMs.ShouldBeInRange(dateMs - 100, dateMs + 100);
    }

    [Fact]
    public void The_folder_of_a_standby_recovers_a_transaction_wholly_or_not_at_all()
    {
        Start();
        _cluster.Do(Leader.Id, Ask.Create("invoices"));
        Publish(2);
        MoveOne("first");
        _cluster.Isolate(4);
        MoveOne("second");
        Standby.Kill();

        using ReplicaFolder folder = ReplicaFolder.Open(Standby.Disk, Four, TestNode.WalOptions, _cluster.DrawId, null);
        QueueEngine found = MinorityRecovery.Read(folder, null)!.Machine;

        (CountOf(Leader.Replica.Machine, "orders"), CountOf(Leader.Replica.Machine, "invoices")).ShouldBe((0, 2));
        (CountOf(found, "orders"), CountOf(found, "invoices")).ShouldBe((1, 1));

        // The test node accepts received messages by itself, unless the request has a key.
        void MoveOne(string key)
        {
            Settle accept = _cluster.Do(Leader.Id, Ask.Pop("orders", key)).ToSettle(SettleOutcome.Accept);
            var invoice = new Publish(MessageContent.For(QueueName.Of("invoices"), new byte[1]));
            OperationResult result = _cluster.Do(Leader.Id, QueueRequest.Of(new Transaction([accept], [invoice])));
            result.Reply.Refusal.ShouldBe(Refusal.None);
            _cluster.Pass(10);
        }

        static long CountOf(QueueEngine engine, string name) =>
            engine.FindQueue(QueueName.Of(name)) is { } queue ? queue.Ready + queue.Held : -1;
    }

    private void Start(Func<ReplicaOptions, ReplicaOptions>? configure = null)
    {
        _cluster = new TestCluster(seed: 67, nodes: 4, configure, initialMembers: 3);
        Array.ForEach([_cluster[1], _cluster[2], _cluster[3]], node => node.Start());
        _cluster.Until(() => _cluster.Votes(1, 2, 3) && _cluster.Leader is not null);
        _cluster.Do(Leader.Id, Ask.Create("orders"));
        _cluster.Change(new MemberAddition(TestCluster.MemberOf(4) with { IsStandby = true }));
        Standby.Start();
        _cluster.Until(() => Standby.Replica.IsStandby && Standby.Replica.AppliedIndex == Leader.Replica.AppliedIndex);
        _cluster.Pass();
    }

    private void LimitDisksOfVoters(int segments)
    {
        foreach (TestNode voter in _cluster.Nodes.Where(node => node != Standby))
        {
            voter.Disk.CapacityBytes = segments * TestNode.WalOptions.SegmentBytes;
        }
    }

    /// <summary>Each publish must be confirmed without any time passing.</summary>
    private void Publish(int messages, int bytes = 10)
    {
        for (int i = 0; i < messages; i++)
        {
            PendingOperation publish = Leader.Submit(Ask.Publish("orders", new byte[bytes]));
            _cluster.Settle();
            (publish.HasEnded && publish.Result.IsDone()).ShouldBeTrue($"{publish.Result.Outcome}");
        }
    }

    /// <summary>Publishes and consumes messages of 5 KB, ten each second.</summary>
    private void Churn(int messages)
    {
        for (int i = 0; i < messages; i++)
        {
            Publish(1, bytes: 5_000);
            _cluster.Do(Leader.Id, Ask.Pop("orders")).Messages.Count.ShouldBe(1);
            _cluster.Pass(10);
        }
    }

    private ChangeRefusal? RefusalOf(ClusterChange change)
    {
        PendingChange asked = Leader.Change(change);
        _cluster.Until(() => asked.HasEnded);
        asked.Result.Outcome.ShouldBe(asked.Reason is null ? ChangeOutcome.Done : ChangeOutcome.Refused);
        return asked.Reason;
    }
}
