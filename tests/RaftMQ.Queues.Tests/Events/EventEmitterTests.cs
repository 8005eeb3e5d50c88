using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Events;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Statistics;

namespace RaftMQ.Queues.Tests.Events;

/// <summary>The books and the events name the reason for each message that has left.</summary>
public sealed class EventEmitterTests : IEventSink
{
    private static readonly QueueSettings Plain = new();

    private readonly TestEngine _test = new();
    private readonly List<QueueEvent> _events = [];

    public EventEmitterTests() => _test.Results.Events = this;

    private IEnumerable<QueueEvent> Dropped => _events.Where(each => each.Kind == EventKind.Dropped);

    [Fact]
    public void Each_way_to_leave_a_queue_has_its_own_line_in_the_books()
    {
        _test.Declare("other");
        _test.Declare("a", Plain with { MaxMessages = 20 });
        Publish("a", 21);
        Settle("a", 2, SettleOutcome.Accept);
        Settle("a", 3, SettleOutcome.Discard);
        Change("a", 4, MessageAction.Delete);
        Change("a", 5, MessageAction.Move);
        _test.Do(new PurgeQueue(QueueName.Of("a")));
        _test.Do(TestEngine.Message("a", "short") with { TimeToLiveMs = 1 });
        _test.Wait(2);
        Publish("a", 7);

        Books("a").ShouldBe("29 = 7 + Accepted 2, Moved 5, Expired 1, OverLimit 1, Rejected 3, Purged 6, Deleted 4");
        _test.Do(new DeleteQueue(QueueName.Of("a")));
        _test.Engine.CountsOfDeleted.Counters[Departure.Deleted].ShouldBe(4 + 7);
        Drops().ShouldBe(["a QueueDeleted 7", "a Expired 1", "a Purged 6", "a Deleted 4", "a Rejected 3", "a OverLimit 1"]);
    }

    [Theory]
    [InlineData("missing", false)]
    [InlineData("full", true)]
    public void A_lost_dead_letter_counts_under_the_cause_of_its_death(string target, bool hadRoute)
    {
        _test.Declare("full", Plain with { MaxMessages = 0, Overflow = QueueOverflow.Reject });
        _test.Declare("a", Plain with { MaxMessages = 5, TimeToLiveMs = 10, DeadLetters = DeadLetterTarget.Queue(target) });
        Publish("a", 6);
        Settle("a", 2, SettleOutcome.Discard);

        _test.Wait(11);

        Books("a").ShouldBe("6 = 0 + Expired 3, OverLimit 1, Rejected 2");
        Drops().ShouldBe(["a DeadLetterLost 6"]);
        Dropped.Select(drop => (drop.Cause, $"{drop.Target}", drop.HadRoute)).Distinct().ShouldBe(
            from cause in (EventCause[])[EventCause.QueueFull, EventCause.Rejected, EventCause.Expired]
            select (cause, target, hadRoute));
    }

    [Fact]
    public void Dead_letters_that_arrive_and_the_retention_of_a_stream_are_no_drops()
    {
        _test.Declare("failed");
        _test.Declare("a", Plain with { DeadLetters = DeadLetterTarget.Queue("failed") });
        _test.Declare("log", Plain with { Type = QueueType.Stream, MaxMessages = 3, TimeToLiveMs = 10 });
        Publish("a", 4);
        Publish("log", 5);
        Settle("a", 3, SettleOutcome.Discard);

        _test.Wait(11);

        (Books("a"), Books("log")).ShouldBe(("4 = 1 + DeadLettered 3", "5 = 0 + Retention 5"));
        Drops().ShouldBeEmpty();
    }

    [Fact]
    public void A_full_queue_that_misses_a_dead_letter_records_it_although_another_queue_gets_it()
    {
        var fanout = Utf8Text.Of("amq.fanout");
        _test.Declare("full", Plain with { MaxMessages = 0, Overflow = QueueOverflow.Reject });
        _test.Declare("free");
        Array.ForEach(["full", "free"], queue => _test.Do(new Bind(0, fanout, Utf8Text.Of(queue), default)));
        _test.Declare("a", Plain with { DeadLetters = new(fanout, null) });
        Publish("a", 2);

        Settle("a", 2, SettleOutcome.Discard);

        Books("a").ShouldBe("2 = 0 + DeadLettered 2");
        Drops().ShouldBe(["full Refused 2"]);
    }

    [Theory]
    [InlineData("sms", 0, false)]
    [InlineData("sms", 1, true)]
    [InlineData("amq.gen-1", 0, true)]
    public void Only_the_loss_of_a_private_queue_is_routine(string name, uint owner, bool isRoutine)
    {
        _test.Declare(name, Plain with { AutoDelete = true }, owner);
        Publish(name, 3);
        _test.Subscribe(name, consumer: 1, prefetch: 1);

        _test.Do(new Cancel(Consumer: 1, ReturnHeld: true));

        QueueEvent loss = Dropped.ShouldHaveSingleItem();
        (loss.Count, loss.Cause, loss.IsRoutine).ShouldBe((3, EventCause.LastConsumerLeft, isRoutine));
    }

    [Theory]
    [InlineData(true, true, 1_000, 1)]
    [InlineData(true, true, 300_000, 0)]
    [InlineData(true, false, 1_000, 0)]
    [InlineData(false, true, 1_000, 0)]
    public void Deliveries_without_ack_are_a_loss_if_the_connection_breaks_soon(
        bool autoAck, bool breaks, int afterMs, int losses)
    {
        _test.Declare("a");
        _test.Do(new Subscribe(QueueName.Of("a"), Consumer: 1, Session: 1, Prefetch: 9) { AutoAck = autoAck });
        Publish("a", 3);
        _test.Wait(afterMs);

        _test.Do(new EndSession(1) { HasBroken = breaks });

        Drops().ShouldBe(Enumerable.Repeat("a Unconfirmed 3", losses));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_end_of_an_exclusive_queue_is_no_routine_drop_if_a_dead_letter_waits_in_it(bool isRejected)
    {
        QueueSettings settings = Plain with
        {
            DeadLetters = new(default, Utf8Text.Of("missing")),
            DeadLetterStrategy = DeadLetterStrategy.AtLeastOnce,
        };
        _test.Declare("a", settings, owner: 1);
        _test.Subscribe("a", consumer: 1, prefetch: 1);
        Publish("a", 1);
        _test.Settle(_test.Results.Deliveries[0], isRejected ? SettleOutcome.Reject : SettleOutcome.Release);

        _test.Do(new EndSession(1));

        Drops().ShouldBe(["a QueueDeleted 1"]);
        Dropped.Single().IsRoutine.ShouldBe(!isRejected);
    }

    [Fact]
    public void Lost_results_are_a_drop_of_the_queue_of_their_inputs_but_leave_its_books_alone()
    {
        uint queue = _test.Declare("a");
        Publish("a", 2);
        Settle("a", 2, SettleOutcome.Accept);

        _test.Do(new ReportLostResults(queue, 2));
        _test.Do(new ReportLostResults(queue + 1, 3));

        Drops().ShouldBe(["a ResultLost 2"]);
        Books("a").ShouldBe("2 = 0 + Accepted 2");
    }

    [Fact]
    public void An_event_names_the_sender_of_its_own_request_and_nobody_for_what_the_queue_does_by_itself()
    {
        _test.Declare("a");
        _test.Subscribe("a", consumer: 1, prefetch: 9);
        var batch = new BatchWriter();
        byte[] publish = Request.Encode(TestEngine.Message("a", "m"));
        batch.TryAdd(publish, "shop", new ClientLabel("checkout", "10.0.3.7"));
        batch.TryAdd(publish, "shop", new ClientLabel(new string('ä', 200), "10.0.3.8"));
        batch.TryAdd(publish, "admin");
        _events.Clear();

        _test.Apply(batch.Complete(_test.Run, number: 3));

        _events.Select(each => $"{each.Kind} {each.Sender.User} {each.Sender.Client} {each.Sender.Address}".TrimEnd()).ShouldBe(
        [
            "Published shop checkout 10.0.3.7", "Enqueued", "Delivered",
            $"Published shop {new string('ä', 48)}… 10.0.3.8", "Enqueued", "Delivered",
            "Published admin", "Enqueued", "Delivered",
        ]);
    }

    [Fact]
    public void An_exchange_counts_what_it_has_routed_dropped_and_returned()
    {
        _test.Declare("a");
        Publish("a", 4);
        Publish("typo", 3);
        _test.Do(TestEngine.Message("typo", "m") with { MustRoute = true });

        ExchangeCounters counters = _test.Engine.StatisticsOf(0, default)!.Value.Counters;

        (counters.Published, counters.Routed, counters.Unroutable, counters.Returned).ShouldBe((8, 4, 3, 1));
        Drops().ShouldBe([" Returned 1", " Unroutable 3"]);
    }

    [Theory]
    [InlineData("a", false)]
    [InlineData("amq.topic", true)]
    [InlineData("", true)]
    public void Muted_warnings_are_part_of_the_snapshot(string name, bool isExchange)
    {
        _test.Declare("a");
        QueueName subject = QueueName.Of(name) with { IsOfExchange = isExchange };
        _test.Do(new MuteWarnings(subject, 0b1_0110, IsMuted: true));
        ulong before = _test.Engine.StateHash;
        _test.Do(new MuteWarnings(subject, 0b0_0100, IsMuted: false));

        QueueEngine restored = QueueEngine.Restore(
            _test.Engine.Capture().Encode(1_024).Select(chunk => new ReadOnlyMemory<byte>(chunk.ToArray())),
            _test.Engine.StateHash, _test.Engine.Features);

        (isExchange ? restored.ViewOf(0, Utf8Text.Of(name)).Muted : restored.ViewOf(subject)!.Value.Muted).ShouldBe(0b1_0010u);
        restored.StateHash.ShouldNotBe(before);
    }

    void IEventSink.Record(in QueueEvent happened) => _events.Add(happened);

    private void Publish(string queue, int count)
    {
        for (int i = 0; i < count; i++)
        {
            _test.Publish(queue, "m");
        }
    }

    private void Settle(string queue, int count, SettleOutcome outcome) =>
        Array.ForEach(_test.Receive(queue, count), delivery => _test.Settle(delivery, outcome));

    private void Change(string queue, int count, MessageAction action)
    {
        foreach (StoredMessage stored in _test.Engine.Messages(QueueName.Of(queue)).Take(count).ToArray())
        {
            var handle = new MessageHandle(_test.Queue(queue).Id, stored.Position);
            _test.Do(new ChangeMessage(QueueName.Of(queue), handle, action, Utf8Text.Of("other")));
        }
    }

    private string Books(string queue)
    {
        MessageCounts counts = _test.Engine.CountsOf(QueueName.Of(queue))!.Value;
        IEnumerable<string> left =
            Enum.GetValues<Departure>().Where(why => counts.Counters[why] > 0).Select(why => $"{why} {counts.Counters[why]}");
        return $"{counts.Counters.Published} = {counts.Total} + {string.Join(", ", left)}";
    }

    /// <summary>The sum for each queue and reason, the latest first.</summary>
    private string[] Drops() =>
    [
        .. from drop in Dropped.Reverse()
           group drop.Count by $"{drop.Subject} {drop.Reason}" into same
           select $"{same.Key} {same.Sum()}",
    ];
}
