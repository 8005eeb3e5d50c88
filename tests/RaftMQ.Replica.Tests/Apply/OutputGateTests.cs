using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.VirtualHosts;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Apply;

/// <summary>What a single node shows while its disk is syncing, and after a crash at that moment.</summary>
public sealed class OutputGateTests
{
    private static readonly QueueName Orders = QueueName.Of("orders");
    private static readonly QueueName Other = QueueName.Of("other");
    private static readonly QueueSettings Quorum = QueueSettings.Default with { Type = QueueType.Quorum };

    private TestCluster _cluster = null!;

    public OutputGateTests() => Start();

    private TestNode Node => _cluster[1];

    [Fact]
    public void A_message_of_a_classic_queue_is_delivered_before_the_sync_and_confirmed_after_it()
    {
        TestConsumer consumer = Consume(Orders);

        PendingOperation publish = WhileSyncing(QueueRequest.Of(PublishTo(Orders)));

        consumer.Events.ShouldBe(["m"]);
        Node.HasCompleted(publish).ShouldBeFalse();
        Sync();
        Node.HasCompleted(publish).ShouldBeTrue();
        consumer.Events.ShouldBe(["m"]);
    }

    [Theory]
    [InlineData("quorum queue")]
    [InlineData("groups")]
    [InlineData("another protocol")]
    [InlineData("request key")]
    [InlineData("deduplication id")]
    [InlineData("transaction")]
    [InlineData("dead letter")]
    [InlineData("due message")]
    [InlineData("redrive")]
    [InlineData("changed settings")]
    public void Any_other_delivery_waits_for_the_sync(string cause)
    {
        Declare(Other, cause switch
        {
            "quorum queue" => Quorum,
            "groups" => QueueSettings.Default with { MaxPerGroup = 1, GroupByRoutingKey = true },
            _ => QueueSettings.Default with { DeadLetterStrategy = DeadLetterStrategy.Park },
        });
        QueueRequest request = Prepare(cause);
        EarlyDeliveries early = cause == "another protocol" ? EarlyDeliveries.None : EarlyDeliveries.All;
        TestConsumer consumer = Consume(Other, new TestConsumer(1, 1) { EarlyDeliveries = early });

        Node.DiskIsHeld = true;
        if (cause == "changed settings")
        {
            Node.Submit(QueueRequest.Of(new ChangeQueue(Other, new SettingChanges().Set(QueueSetting.MaxFailures, 3))));
        }

        Node.Submit(request);
        _cluster.Pass(30);

        Node.Replica.Machine.FindQueue(Other)!.Held.ShouldBe(1, "the entry is applied");
        consumer.Events.ShouldBeEmpty();
        Sync();
        consumer.Events.ShouldBe(["m"]);
    }

    [Fact]
    public void A_message_of_a_transaction_leaves_early_once_the_transaction_is_durable()
    {
        TestConsumer consumer = Consume(Orders, prefetch: 1);
        _cluster.Do(1, QueueRequest.Of(new Transaction([], [PublishTo(Orders, "1"), PublishTo(Orders, "2")])));

        WhileSyncing(Ask.Accept(consumer.Deliveries));

        consumer.Events.ShouldBe(["1", "2"]);
    }

    [Fact]
    public void A_delivery_does_not_overtake_the_start_of_its_consumer()
    {
        _cluster.Do(1, QueueRequest.Of(PublishTo(Orders)));
        var consumer = new TestConsumer(1, 1);

        Node.DiskIsHeld = true;
        consumer.Subscribe(Node, Orders);
        _cluster.Settle();

        consumer.Events.ShouldBeEmpty();
        Sync();
        consumer.Events.ShouldBe(["subscribed", "m"]);
    }

    [Fact]
    public void A_waiting_delivery_holds_back_only_the_later_outputs_of_its_own_session()
    {
        var third = QueueName.Of("third");
        Declare(Other, Quorum);
        Declare(third, QueueSettings.Default);
        TestConsumer strict = Consume(Other);
        Consume(Orders, new TestConsumer(id: 2, session: 1) { Events = strict.Events });
        TestConsumer stranger = Consume(third, new TestConsumer(id: 3, session: 2));

        WhileSyncing(QueueRequest.Of(PublishTo(Other, "1")));
        WhileSyncing(QueueRequest.Of(PublishTo(Orders, "2")));
        WhileSyncing(QueueRequest.Of(Reply()));
        WhileSyncing(QueueRequest.Of(PublishTo(third, "3")));

        (strict.Events.Count, Node.Replies.Count).ShouldBe((0, 0));
        stranger.Events.ShouldBe(["3"]);
        Sync();
        WhileSyncing(QueueRequest.Of(PublishTo(Orders, "4")));
        strict.Events.ShouldBe(["1", "2", "4"]);
        Node.Replies.ShouldBe(["reply"]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_direct_reply_leaves_early_unless_it_is_in_a_transaction(bool isInTransaction)
    {
        WhileSyncing(isInTransaction ? QueueRequest.Of(new Transaction([], [Reply()])) : QueueRequest.Of(Reply()));

        Node.Replies.Count.ShouldBe(isInTransaction ? 0 : 1);
        Sync();
        Node.Replies.ShouldBe(["reply"]);
    }

    [Theory]
    [InlineData(QueueType.Classic, true, true)]
    [InlineData(QueueType.Classic, false, false)]
    [InlineData(QueueType.Quorum, true, false)]
    public void Only_a_get_from_a_classic_queue_completes_early(QueueType type, bool isGet, bool isEarly)
    {
        Declare(Other, QueueSettings.Default with { Type = type });
        _cluster.Do(1, QueueRequest.Of(PublishTo(Other)));

        PendingOperation receive = WhileSyncing(Lease(Other) with { EarlySession = isGet ? 1u : 0 });

        Node.HasCompleted(receive).ShouldBe(isEarly);
    }

    [Theory]
    [InlineData(ReadConsistency.Linearizable, false)]
    [InlineData(ReadConsistency.Local, false)]
    [InlineData(ReadConsistency.Uncommitted, true)]
    public void A_read_waits_for_the_entries_that_it_has_seen(ReadConsistency consistency, bool isEarly)
    {
        WhileSyncing(QueueRequest.Of(PublishTo(Orders)));
        var count = new PendingRead<long>(queues => queues.MessageCount) { Consistency = consistency };
        PendingRequest[] reads = [count, new PendingMessages(_ => [], consistency)];

        Array.ForEach(reads, read => Node.Handle(new RequestInput(read)));
        _cluster.Settle();

        reads.Select(Node.HasCompleted).ShouldBe([isEarly, isEarly]);
        Sync();
        reads.Select(Node.HasCompleted).ShouldBe([true, true]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_repeated_declaration_waits_only_if_its_object_may_not_be_durable(bool isNew)
    {
        var declaration = QueueRequest.Of(new DeclareQueue(isNew ? Other : Orders, QueueSettings.Default));
        WhileSyncing(isNew ? declaration : QueueRequest.Of(PublishTo(Orders)));

        PendingOperation repeated = WhileSyncing(declaration);

        (repeated.HasEnded, Node.HasCompleted(repeated)).ShouldBe((true, !isNew));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_standby_hears_only_of_commits_and_a_learner_ends_the_early_deliveries(bool isStandby)
    {
        _cluster = new TestCluster(seed: 1, nodes: 2, initialMembers: 1);
        Node.Start();
        _cluster.Until(() => Node.Replica.IsCaughtUp);
        Declare(Orders, QueueSettings.Default);
        _cluster.Change(new MemberAddition(TestCluster.MemberOf(2) with { IsStandby = isStandby }));
        if (isStandby)
        {
            _cluster[2].Start();
            _cluster.Until(() => _cluster[2].Replica.AppliedIndex == Node.Replica.AppliedIndex);
        }

        WhileSyncing(QueueRequest.Of(PublishTo(Orders)));
        _cluster.Pass(30);

        _cluster.Running.Select(node => node.Replica.Machine.MessageCount).ShouldBe(isStandby ? [1, 0] : [0]);
    }

    [Fact]
    public void Sessions_see_a_new_virtual_host_only_after_the_sync()
    {
        WhileSyncing(QueueRequest.Of(new CreateVirtualHost(Utf8Text.Of("shop"))));

        (Node.Replica.Machine.VirtualHosts().Count, Node.Replica.Definitions!.VirtualHosts.Count).ShouldBe((2, 1));
        Sync();
        Node.Replica.Definitions.VirtualHosts.Count.ShouldBe(2);
    }

    [Fact]
    public void A_snapshot_waits_for_the_log()
    {
        Start(options => options with { SnapshotLogBytes = 1 });
        _cluster.Pass(200);
        int before = Node.SnapshotsAsked;

        WhileSyncing(Ask.Publish("orders", new byte[10_000]));
        WhileSyncing(Lease(Orders));
        Node.Handle(new RequestInput(new PendingBackup()));
        _cluster.Settle();

        Node.SnapshotsAsked.ShouldBe(before);
        Sync();
        Node.SnapshotsAsked.ShouldBeGreaterThan(before);
    }

    [Fact]
    public void A_hung_disk_ends_the_waiting_requests_and_their_messages_return()
    {
        _cluster.Do(1, QueueRequest.Of(PublishTo(Orders)));
        PendingOperation receive = WhileSyncing(Lease(Orders));
        PendingRead<string[]> read = Node.AskQueues();

        _cluster.Until(() => Node.HasCompleted(receive) && Node.HasCompleted(read));

        (receive.Result.Outcome, read.Result.Outcome).ShouldBe((RequestOutcome.OutcomeUnknown, RequestOutcome.NotReady));
        receive.Result.Messages.ShouldBeEmpty();
        Node.Replica.AreRequestsStuck.ShouldBeTrue();
        Sync();
        _cluster.Until(() => Node.Replica.Machine.FindQueue(Orders)!.Ready == 1, atMostTicks: 100);
        Node.Replica.AreRequestsStuck.ShouldBeFalse();
    }

    [Fact]
    public void A_node_applies_early_only_what_its_log_can_take_on_a_full_disk()
    {
        TestConsumer consumer = Consume(Orders);

        for (int i = 0; i < 10; i++)
        {
            WhileSyncing(Ask.Publish("orders", new byte[10_000]));
        }

        consumer.Deliveries.Count.ShouldBeInRange(1, TestNode.WalOptions.SegmentBytes / 10_000);
        Sync();
        consumer.Deliveries.Count.ShouldBe(10);
    }

    [Theory]
    [InlineData("two voters")]
    [InlineData("as in the paper")]
    public void Other_nodes_apply_only_what_is_committed(string kind)
    {
        int nodes = kind == "two voters" ? 2 : 1;
        _cluster = new TestCluster(seed: 1, nodes, options => options with { CommitsAsInPaper = kind == "as in the paper" });
        TestNode leader = _cluster.StartAndElect();
        _cluster.Do(leader.Id, Ask.Create("orders"));

        leader.DiskIsHeld = true;
        leader.Submit(Ask.Publish("orders", "m"u8));
        _cluster.Settle();

        leader.Replica.Machine.MessageCount.ShouldBe(0);
    }

    [Fact]
    public void No_peer_can_replace_an_entry_that_was_applied_early()
    {
        WhileSyncing(QueueRequest.Of(PublishTo(Orders)));
        RaftCore core = Node.Replica.Core;
        LogPosition last = core.Log.Last;
        var term = new Term(core.CurrentTerm.Value + 1);
        var before = new LogPosition(last.Index.Previous, last.Term);
        LogEntry[] entries = [new LogEntry(last.Index, term, EntryKind.NoOp, Node.Replica.Now, default)];
        var append = new AppendEntries(
            new ServerId(new NodeId(2), 1), Node.Replica.Identity.Server, term, before, entries, LogIndex.Zero, 0, 0);

        core.Receive(append).ShouldNotBeNull();

        core.Log.Last.ShouldBe(last);
    }

    [Theory]
    [InlineData(QueueType.Classic, true, true)]
    [InlineData(QueueType.Classic, false, false)]
    [InlineData(QueueType.Quorum, true, false)]
    public void After_a_crash_the_older_messages_of_classic_queues_are_marked(QueueType type, bool crashes, bool isMarked)
    {
        Declare(Other, QueueSettings.Default with { Type = type, MaxFailures = 1 });
        _cluster.Do(1, QueueRequest.Of(PublishTo(Other, "old")));

        Restart(crashes);
        _cluster.Do(1, QueueRequest.Of(PublishTo(Other, "new")));

        // The watermark is part of the state, so it outlives an orderly restart.
        Restart(crashes: false);
        TestConsumer consumer = Consume(Other);
        consumer.Deliveries.Select(delivery => delivery.IsRedelivered).ShouldBe([isMarked, false]);
        consumer.Deliveries.ShouldAllBe(delivery => delivery.Message.Failures == 0 && !delivery.Message.IsRedelivered);
    }

    [Fact]
    public void After_an_orderly_stop_nothing_is_delivered_until_a_crash_would_mark_it()
    {
        _cluster.Do(1, QueueRequest.Of(PublishTo(Orders)));
        Restart(crashes: false);

        PendingOperation get = WhileSyncing(Lease(Orders) with { EarlySession = 1 });

        Node.HasCompleted(get).ShouldBeFalse();
        Sync();
        get.Result.Messages.ShouldHaveSingleItem().Delivery.IsRedelivered.ShouldBeFalse();
    }

    [Fact]
    public void An_orderly_stop_marks_nothing_while_a_learner_joins()
    {
        _cluster = new TestCluster(seed: 1, nodes: 2, initialMembers: 1);
        Node.Start();
        _cluster.Until(() => Node.Replica.IsCaughtUp);
        Declare(Orders, QueueSettings.Default);
        _cluster.Do(1, QueueRequest.Of(PublishTo(Orders)));
        _cluster.Change(new MemberAddition(TestCluster.MemberOf(2)));

        Restart(crashes: false);

        _cluster.Do(1, Lease(Orders)).Messages.ShouldHaveSingleItem().Delivery.IsRedelivered.ShouldBeFalse();
    }

    [Theory]
    [InlineData(300, 0)]
    [InlineData(410, 1)]
    public void A_best_effort_publish_is_written_after_400_ms_although_later_ones_keep_coming(int crashAfterMs, int kept)
    {
        Declare(Other, QueueSettings.Default);
        long crashMs = _cluster.NowMs + crashAfterMs;

        Node.Submit(Ask.ListOf(PublishTo(Orders)) with { IsBestEffort = true });
        _cluster.Settle();
        while (_cluster.NowMs < crashMs)
        {
            Node.Submit(Ask.ListOf(PublishTo(Other)) with { IsBestEffort = true });
            _cluster.Pass();
        }

        Restart(crashes: true);

        Node.Replica.Machine.FindQueue(Orders)!.Ready.ShouldBe(kept);
    }

    [Fact]
    public void A_crash_of_a_node_of_three_marks_nothing()
    {
        _cluster = new TestCluster(seed: 1, nodes: 3);
        _cluster.StartAndElect();
        Declare(Orders, QueueSettings.Default);
        _cluster.Do(1, QueueRequest.Of(PublishTo(Orders)));

        Node.Kill(isNoticed: false);
        Node.Start();
        _cluster.Until(() => Node.Replica.IsCaughtUp);

        _cluster.Do(1, Lease(Orders)).Messages.ShouldHaveSingleItem().Delivery.IsRedelivered.ShouldBeFalse();
    }

    private static Publish PublishTo(QueueName queue, string body = "m") => new(MessageContent.For(queue, Ask.Bytes(body)));

    private static Publish Reply() => PublishTo(QueueName.Of(DirectReply.KeyOf(node: 1, "caller")), "reply");

    /// <summary>Without a key, the test node accepts the message as soon as it has the result.</summary>
    private static ReceiveRequest Lease(QueueName queue, string key = "") =>
        QueueRequest.Of(new Receive(queue, 1, LeaseMs: 600_000), Ask.Bytes(key));

    private static QueueRequest Reject(ReceivedMessage message) =>
        QueueRequest.Of(new Settle(message.Delivery.Queue, SettleOutcome.Reject, ReceiptList.Of([message.Receipt])));

    /// <summary>Returns the request after which one message reaches the consumers of <see cref="Other"/>.</summary>
    private QueueRequest Prepare(string cause)
    {
        Publish publish = PublishTo(Other);
        QueueRequest request = cause switch
        {
            "request key" => QueueRequest.Of(publish, Ask.Bytes("key")),
            "deduplication id" => QueueRequest.Of(publish with { Id = Ask.Bytes("id") }),
            "transaction" => QueueRequest.Of(new Transaction([], [publish])),
            _ => QueueRequest.Of(publish),
        };
        switch (cause)
        {
            case "dead letter":
                var source = QueueName.Of("source");
                Declare(source, QueueSettings.Default with
                {
                    MaxMessages = 1,
                    Overflow = QueueOverflow.DropOldest,
                    DeadLetters = DeadLetterTarget.Queue("other"),
                });
                _cluster.Do(1, QueueRequest.Of(PublishTo(source)));
                request = QueueRequest.Of(PublishTo(source));
                break;
            case "due message":
                _cluster.Do(1, QueueRequest.Of(publish with { DelayMs = 200 }));
                request = QueueRequest.Of(PublishTo(Orders));
                break;
            case "redrive":
                _cluster.Do(1, request);
                _cluster.Do(1, Reject(_cluster.Do(1, Lease(Other, key: "held")).Messages[0]));
                request = QueueRequest.Of(new RedriveQueue(Other));
                break;
        }

        return request;
    }

    private void Start(Func<ReplicaOptions, ReplicaOptions>? configure = null)
    {
        _cluster = new TestCluster(seed: 1, nodes: 1, configure);
        _cluster.StartAndElect();
        Declare(Orders, QueueSettings.Default);
    }

    private void Restart(bool crashes)
    {
        if (!crashes)
        {
            Node.Handle(new StopInput(HandOver: true));
            _cluster.Settle();
        }

        Node.Kill();
        Node.Start();
        _cluster.Until(() => Node.Replica.IsCaughtUp);
    }

    private void Declare(QueueName queue, QueueSettings settings) =>
        _cluster.Do(1, QueueRequest.Of(new DeclareQueue(queue, settings))).IsComplete.ShouldBeTrue();

    private TestConsumer Consume(QueueName queue, TestConsumer? consumer = null, int prefetch = 100)
    {
        consumer ??= new TestConsumer(id: 1, session: 1);
        consumer.Subscribe(Node, queue, prefetch);
        _cluster.Until(() => consumer.Events.Remove("subscribed"));
        return consumer;
    }

    /// <summary>Submits a request, and lets the node do all that needs no disk.</summary>
    private PendingOperation WhileSyncing(QueueRequest request)
    {
        Node.DiskIsHeld = true;
        PendingOperation operation = Node.Submit(request);
        _cluster.Settle();
        return operation;
    }

    private void Sync()
    {
        Node.DiskIsHeld = false;
        _cluster.Settle();
    }
}
