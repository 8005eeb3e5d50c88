using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Statistics;
using RaftMQ.Queues.Tests.Mqtt;
using RaftMQ.Queues.Tests.Settings;
using RaftMQ.Queues.Trash;
using static RaftMQ.Queues.Tests.Mqtt.MqttRequests;

namespace RaftMQ.Queues.Tests.Trash;

/// <summary>What the engine drops unasked goes to the trash, and can come back.</summary>
public sealed class RoutineDropsTests
{
    private const long HourMs = 3_600_000;

    private static readonly QueueName Orders = QueueName.Of("orders");
    private static readonly Utf8Text Later = Utf8Text.Of("later");

    private readonly TestEngine _test = new();

    /// <summary>The oldest first.</summary>
    private TrashInfo[] Entries => [.. _test.Engine.TrashOf(0).Reverse()];

    [Fact]
    public void Dead_letters_without_a_route_share_an_entry_for_an_hour()
    {
        DeclareWithMistypedTarget();

        Reject("1", "2");
        _test.Wait(HourMs);
        Reject("3");
        _test.Wait(1);
        Reject("4");

        Entries.Select(entry => (entry.Removal.Cause, entry.Messages))
            .ShouldBe([(TrashCause.Undeliverable, 3), (TrashCause.Undeliverable, 1)]);
        _test.Queue("orders").Counters[Departure.Rejected].ShouldBe(4);
        Restore(Entries[0]).Restored.ShouldBe(new(3, IsComplete: true));
        _test.Bodies(Orders).ShouldBe(["1", "2", "3"]);
    }

    [Theory]
    [InlineData("")]
    [InlineData("message-ttl=1")]
    [InlineData("max-length=0")]
    public void A_loss_that_somebody_has_asked_for_does_not_go_to_the_trash(string arguments)
    {
        _test.Do(new DeclareQueue(Orders, Written.Queue(QueueType.Classic, arguments)));
        _test.Publish("orders", "m");
        _test.Wait(2);

        Array.ForEach(_test.Receive("orders"), delivery => _test.Settle(delivery, SettleOutcome.Discard));

        _test.Bodies(Orders).ShouldBeEmpty();
        Entries.ShouldBeEmpty();
    }

    [Fact]
    public void A_due_message_without_a_route_is_routed_after_its_restore()
    {
        DelayWithoutRoute();
        TrashInfo first = Entries.ShouldHaveSingleItem();

        // A restore that comes too early must end, although the message is dropped again.
        Restore(first);
        _test.Wait(1);
        Entries.Select(entry => entry.Messages).ShouldBe([0, 1]);

        _test.Declare("orders");
        _test.Do(new Bind(0, Later, Utf8Text.Of("orders"), default));
        Restore(Entries[1]);
        _test.Wait(1);
        _test.Bodies(Orders).ShouldBe(["due"]);
    }

    [Fact]
    public void Dead_letters_that_wait_in_a_temporary_queue_outlive_it()
    {
        const string Arguments = "queue-type=quorum dead-letter-exchange=faild dead-letter-strategy=at-least-once "
            + "overflow=reject-publish";
        var temporary = new QueueDeclaration(QueueType.Quorum, Written.Table(Arguments, "x-"), durable: true, autoDelete: true);
        _test.Do(new DeclareQueue(Orders, temporary));
        Reject("waits");

        _test.Do(new DeleteQueue(Orders));

        TrashInfo entry = Entries.ShouldHaveSingleItem();
        (entry.Removal.Cause, entry.Messages).ShouldBe((TrashCause.QueueEnded, 1));
    }

    [Theory]
    [InlineData(1UL, Refusal.None)]
    [InlineData(2UL, Refusal.Locked)]
    public void The_messages_of_an_expired_session_return_only_to_a_session_of_the_same_user(ulong user, Refusal refusal)
    {
        _test.Do(Connect("d", 1));
        _test.Do(Filter("d", 1, "t"));
        _test.Do(new EndSession(1));
        _test.Do(Message("t", "command"));
        _test.Wait(60_001);
        _test.Engine.FindSession(QueueOf("d")).ShouldBeNull();
        _test.Do(Connect("d", 2) with { User = user });

        Restore(Entries.ShouldHaveSingleItem()).Refusal.ShouldBe(refusal);

        _test.Delivered().ShouldBe(refusal == Refusal.None ? ["command"] : []);
    }

    [Fact]
    public void A_will_without_a_subscriber_and_a_session_that_its_client_ends_leave_no_entry()
    {
        _test.Do(Connect("d", 1, prefetch: 1) with { ExpiryMs = 0, Will = Message("state", "offline") });
        _test.Do(Filter("d", 1, "t"));
        _test.Do(Message("t", "unread"));

        _test.Do(new EndSession(1));
        _test.Wait(1);

        Entries.ShouldBeEmpty();
    }

    [Fact]
    public void A_refused_publish_reaches_no_subscriber_and_returns_only_into_a_queue()
    {
        _test.Declare("orders");
        _test.Do(Connect("bridge", 1));
        _test.Do(Filter("bridge", 1, "t"));

        _test.Do(Message("t", "refused") with { Session = 1, GoesToTrash = true }).Published.QueueCount.ShouldBe(0);

        TrashInfo entry = Entries.ShouldHaveSingleItem();
        Restore(entry).Refusal.ShouldBe(Refusal.Locked);
        _test.Do(new RestoreTrash(entry.Id, entry.Removal.Queue, Utf8Text.Of("orders")));
        _test.Bodies(Orders).ShouldBe(["refused"]);
    }

    [Fact]
    public void Routine_drops_are_evicted_before_an_older_purge_and_leave_no_notice()
    {
        DeclareWithMistypedTarget();
        _test.Publish("orders", "purged");
        _test.Do(new PurgeQueue(Orders));
        long ofPurge = _test.Engine.TrashUse.DiskBytes;
        Reject("dropped");
        Entries.Length.ShouldBe(2);

        _test.Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxTrashBytes, ofPurge + 1)));
        _test.Wait(1);

        TrashInfo left = Entries.ShouldHaveSingleItem();
        (left.Removal.Cause, left.State, _test.Engine.TrashCounters.Evicted).ShouldBe((TrashCause.Purged, TrashState.Kept, 1));
    }

    [Fact]
    public void Cluster_version_3_only_drops()
    {
        var old = new TestEngine(version: 3);
        old.Do(new DeclareQueue(Orders, Written.Queue(QueueType.Classic, "dead-letter-exchange=faild")));
        old.Publish("orders", "m");

        old.Settle(old.Receive("orders")[0], SettleOutcome.Discard);

        old.Engine.TrashOf(0).ShouldBeEmpty();
    }

    private void DeclareWithMistypedTarget() =>
        _test.Do(new DeclareQueue(Orders, Written.Queue(QueueType.Classic, "dead-letter-exchange=faild")));

    private void Reject(params string[] bodies)
    {
        foreach (string body in bodies)
        {
            _test.Publish("orders", body);
            _test.Settle(_test.Receive("orders")[0], SettleOutcome.Discard);
        }
    }

    private void DelayWithoutRoute()
    {
        _test.Do(new DeclareExchange(0, Later, new ExchangeSettings(ExchangeType.Fanout) { IsDelayed = true }));
        _test.Do(new Publish(new MessageContent(Later.Bytes, default, "due"u8.ToArray())) { DelayMs = 5 });
        _test.Wait(5);
    }

    private RequestResult Restore(TrashInfo entry) => _test.Do(new RestoreTrash(entry.Id, entry.Removal.Queue));
}
