using System.Text;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Groups;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Statistics;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Queues.Tests.DeadLetters;

/// <summary>A delayed exchange holds its messages, and routes them when they are due.</summary>
public sealed class DelayedExchangeTests
{
    private static readonly ExchangeSettings Plain = new(ExchangeType.Fanout);
    private static readonly ExchangeSettings Delayed = Plain with { IsDelayed = true };

    private readonly TestEngine _test = new();

    public DelayedExchangeTests() => Declare("later", Delayed);

    private long Waiting => _test.Engine.FindExchange(0, Utf8Text.Of("later"))!.Messages;

    [Fact]
    public void The_bindings_of_the_due_time_route_and_no_queue_knows_the_message_before()
    {
        Subscribe("early");
        Publish("b", 200);
        Publish("a", 100);
        Publish("now", -100);
        (BodiesIn("early"), Waiting, _test.Engine.QueueCount).ShouldBe(("now", 2, 1));
        _test.Do(new DeleteQueue(QueueName.Of("early")));
        Subscribe("later");

        _test.Wait(99);
        BodiesIn("later").ShouldBe("");
        _test.Wait(101);

        (BodiesIn("later"), Waiting).ShouldBe(("a b", 0));
    }

    [Fact]
    public void A_message_waits_once_however_it_came_and_whatever_follows()
    {
        Declare("second", Delayed);
        Declare("front", Plain);
        Declare("unbound", Plain with { Alternate = Utf8Text.Of("later") });
        BindExchange("front", "later");
        BindExchange("later", "second");
        BindExchange("second", "later");
        Subscribe("q", exchange: "second");
        Subscribe("beside", exchange: "front");
        _test.Declare("later", QueueSettings.Default with { TimeToLiveMs = 1, DeadLetters = new(Utf8Text.Of("later"), null) });
        Publish("binding", 100, "front");
        Publish("alternate", 100, "unbound");
        _test.Do(Message("dead", 100, exchange: "", key: "later"));
        _test.Wait(2);
        BringHeaders(100);
        (BodiesIn("q"), BodiesIn("beside"), Waiting).ShouldBe(("", "binding", 3));

        _test.Wait(100);

        (BodiesIn("q"), BodiesIn("beside"), _test.Engine.MessageCount).ShouldBe(("binding alternate dead", "binding", 4));
    }

    [Fact]
    public void A_message_without_a_route_goes_to_the_alternate_exchange_or_is_counted()
    {
        Declare("x", Delayed with { Alternate = Utf8Text.Of("amq.fanout") });
        Subscribe("rest", exchange: "amq.fanout");
        _test.Do(Message("lost", 100) with { MustRoute = true }).Refusal.ShouldBe(Refusal.None);
        Publish("kept", 100, "x");
        (BodiesIn("rest"), _test.Engine.Unroutable).ShouldBe(("", 0));

        _test.Wait(100);

        (BodiesIn("rest"), _test.Engine.Unroutable, _test.Engine.MessageCount).ShouldBe(("kept", 1, 1));
    }

    [Fact]
    public void A_full_queue_blocks_no_other_message_and_causes_no_duplicate()
    {
        Subscribe("full", QueueSettings.Default with { MaxMessages = 10 });
        Subscribe("free");
        string[] bodies = [.. Enumerable.Range(0, 50).Select(number => $"{number}")];
        _test.DoTogether([.. bodies.Select(body => Request.Encode(Message(body, 100)))]);
        _test.Wait(100);
        Publish("last", 100);
        _test.Wait(5_000);
        (BodiesIn("free"), Waiting).ShouldBe(($"{string.Join(' ', bodies)} last", 41));

        _test.Do(new ChangeQueue(QueueName.Of("full"), new SettingChanges().Set(QueueSetting.MaxMessages, 99)));
        _test.Wait(1_000);

        (BodiesIn("full"), _test.Queue("free").Ready, Waiting).ShouldBe((BodiesIn("free"), 51, 0));
    }

    [Fact]
    public void A_virtual_host_that_is_full_of_waiting_messages_still_delivers_them()
    {
        Subscribe("work");
        Subscribe("other");
        Subscribe("latest", QueueSettings.Default with { MaxMessages = 2, Overflow = QueueOverflow.DropOldest });
        _test.Do(new ChangeVirtualHostLimits(0, ResourceLimits.None.With(Resource.Messages, 20)));
        Enumerable.Range(0, 20).ToList().ForEach(number => Publish($"{number}", 100));

        for (int second = 0; second < 15; second++)
        {
            _test.Wait(1_000);
            _test.Engine.MessageCount.ShouldBeLessThanOrEqualTo(21 + 2, "a twentieth more, and the copies of one message");
            _test.Do(new PurgeQueue(QueueName.Of("work")));
            _test.Do(new PurgeQueue(QueueName.Of("other")));
        }

        (_test.Queue("work").Counters[Departure.Purged], BodiesIn("latest"), Waiting).ShouldBe((20, "18 19", 0));
    }

    /// <summary>
    /// The tenant fills its share with waiting messages. Its consumers get all of them, although the other host then grows, and
    /// the limit of the tenant is halved.
    /// </summary>
    [Theory]
    [InlineData(2, null)]
    [InlineData(4, 100L)]
    [FullData(10, null)]
    [FullData(30, 150L)]
    public void Due_messages_leave_space_for_other_virtual_hosts(int queues, long? ownLimit)
    {
        uint other = _test.Do(new CreateVirtualHost(Utf8Text.Of("other"))).Declared.Id;
        _test.Do(new DeclareQueue(QueueName.Of("q", other), QueueSettings.Default));
        _test.Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMessages, 200)));
        _test.Do(new ChangeVirtualHostLimits(0, ResourceLimits.None.With(Resource.Messages, ownLimit ?? 1_000)));
        string[] names = [.. Enumerable.Range(0, queues).Select(number => $"{number}")];
        Array.ForEach(names, name => Subscribe(name));
        _test.DoTogether([.. Enumerable.Repeat(Request.Encode(Message("m", 100)), 200)]);
        long published = Waiting;

        _test.Wait(100);

        _test.DoTogether([.. Enumerable.Repeat(Request.Encode(TestEngine.Message("q", "m") with { VirtualHost = other }), 9)]);
        _test.Results.Requests.ShouldAllBe(result => result.Refusal == Refusal.None);
        _test.Do(new ChangeVirtualHostLimits(0, ResourceLimits.None.With(Resource.Messages, ownLimit / 2 ?? 1_000)));
        for (int second = 0; second < published && Waiting > 0; second++)
        {
            _test.DoTogether([.. names.Select(name => Request.Encode(new PurgeQueue(QueueName.Of(name))))]);
            _test.Wait(1_000);
        }

        _test.Queue("0").Counters.Published.ShouldBe(published);
    }

    [Fact]
    public void Priority_group_deduplication_and_time_to_live_act_in_the_final_queue()
    {
        Subscribe("q", QueueSettings.Default with { MaxPriority = 5, MaxPerGroup = 1, DeduplicationWindowMs = 9_000 });
        _test.Do(Message("first", 100, group: "g") with { Id = "i"u8.ToArray() });
        _test.Do(Message("again", 100) with { Id = "i"u8.ToArray() });
        _test.Do(Message("blocked", 100, group: "g"));
        _test.Do(Message("urgent", 100) with { Priority = 5, TimeToLiveMs = 50 });

        _test.Wait(1_000);
        _test.Wait(50);
        (BodiesIn("q"), _test.Queue("q").Blocked).ShouldBe(("urgent first blocked", 1));
        _test.Wait(1);

        BodiesIn("q").ShouldBe("first blocked");
    }

    [Fact]
    public void A_refused_transaction_leaves_nothing_in_the_exchange()
    {
        _test.Do(new Transaction([], [Message("a", 100), Message("b", 100, "missing")])).Refusal.ShouldBe(Refusal.NoSuchExchange);
        _test.Do(new Transaction([], [Message("c", 100), Message("d", 100)]));

        Waiting.ShouldBe(2);
    }

    [Fact]
    public void Messages_outlive_an_auto_delete_exchange_and_its_successor_routes_them()
    {
        long exchanges = _test.Engine.Used(Resource.Exchanges);
        Declare("x", Delayed with { AutoDelete = true });
        Subscribe("q", exchange: "x");
        Publish("a", 100, "x");
        Publish("b", 200, "x");
        _test.Do(new DeleteQueue(QueueName.Of("q")));
        Declare("x", Delayed with { AutoDelete = true });
        Subscribe("q", exchange: "x");
        _test.Wait(100);
        BodiesIn("q").ShouldBe("a");

        _test.Do(new DeleteQueue(QueueName.Of("q")));
        _test.Wait(100);

        (_test.Engine.Unroutable, _test.Engine.Used(Resource.Exchanges)).ShouldBe((1, exchanges));
    }

    [Fact]
    public void A_virtual_host_with_waiting_messages_is_not_empty_and_its_deletion_counts_them()
    {
        uint host = _test.Do(new CreateVirtualHost(Utf8Text.Of("h"))).Declared.Id;
        _test.Do(new DeclareExchange(host, Utf8Text.Of("later"), Delayed));
        _test.Do(Message("a", 100) with { VirtualHost = host });
        Publish("b", 100);

        _test.Do(new DeleteVirtualHost(Utf8Text.Of("h")) { IfEmpty = true }).Refusal.ShouldBe(Refusal.NotEmpty);
        _test.Do(new DeleteVirtualHost(Utf8Text.Of("h")));
        _test.Do(new DeleteExchange(0, Utf8Text.Of("later")) { DeletesMessages = true });

        (_test.Engine.CountsOfDeleted.Counters[Departure.Deleted], _test.Engine.MessageCount).ShouldBe((2, 0));
    }

    [Theory, Slow(Tier.Full)]
    [InlineData(null)]
    [InlineData(10L)]
    public void A_million_due_messages_are_bounded_work_for_each_entry_and_each_second(long? maxMessages)
    {
        const int Count = 1_000_000;
        (var engine, var results, long nowMs) = (new QueueEngine(), new EngineResults(), 1_000_000);
        Apply(BatchWriter.Alone(new OpenRun(1, 0, 1)));
        Send(
            Request.Encode(new DeclareExchange(0, Utf8Text.Of("later"), Delayed)),
            Request.Encode(new DeclareQueue(QueueName.Of("q"), QueueSettings.Default with { MaxMessages = maxMessages })),
            Request.Encode(new Bind(0, Utf8Text.Of("later"), Utf8Text.Of("q"), default)));
        byte[][] publishes = [.. Enumerable.Repeat(Request.Encode(Message("m", 100)), 1_000)];
        for (int i = 0; i < Count / publishes.Length; i++)
        {
            Send(publishes);
        }

        Advance(100).ShouldBe(Count);
        engine.FindQueue(QueueName.Of("q"))!.Ready.ShouldBe(maxMessages ?? Count);
        Enumerable.Range(0, 5).Sum(_ => Advance(1_000)).ShouldBeLessThanOrEqualTo(50_000);
        engine.MessageCount.ShouldBe(Count);

        int Advance(long milliseconds)
        {
            int attempts = 0;
            for (nowMs += milliseconds; engine.NextAdvanceMs <= nowMs; attempts += results.DeadLetters.Count)
            {
                Apply(BatchWriter.Alone(default(AdvanceTime)));
                results.DeadLetters.Count.ShouldBeLessThanOrEqualTo(engine.Limits.WorkPerAdvance / 2);
                results.Work.ShouldBeLessThanOrEqualTo(engine.Limits.MaxWorkPerEntry);
                results.DeadLetters.RemoveAll(outcome => outcome == DeadLetterOutcome.NoWorkLeft);
            }

            return attempts;
        }

        void Send(params byte[][] requests)
        {
            var writer = new BatchWriter { MaxBytes = int.MaxValue };
            Array.ForEach(requests, request => writer.TryAdd(request).ShouldBeTrue());
            Apply(writer.Complete(1, engine.FindRun(1)!.Value.LastBatch + 1));
        }

        void Apply(byte[] entry) => engine.Apply(new CommittedEntry(engine.LastIndex + 1, nowMs, entry), results);
    }

    private static Publish Message(string body, long delayMs, string exchange = "later", string key = "", string? group = null) =>
        new(new MessageContent(Utf8Text.Of(exchange).Bytes, Utf8Text.Of(key).Bytes, Encoding.UTF8.GetBytes(body))
        {
            Properties = new MessageProperties
            {
                Headers = FieldTable.Of([new("x-delay", delayMs), new(group is null ? "other" : MessageGroup.Header, group)]),
            }.Encode(),
        });

    private void Publish(string body, long delayMs, string exchange = "later") =>
        _test.Do(Message(body, delayMs, exchange)).Refusal.ShouldBe(Refusal.None);

    private void BringHeaders(long delayMs) => _test.Apply(_test.Engine.EntryToSend(
    [
        .. _test.Engine.DeadLettersWithoutHeaders(0, 0)
            .Select(letter => new DeadLetterHeaders(letter.Queue, letter.Position, Message("", delayMs).Content.Properties)),
    ]));

    private void Declare(string exchange, ExchangeSettings settings) =>
        _test.Do(new DeclareExchange(0, Utf8Text.Of(exchange), settings)).Refusal.ShouldBe(Refusal.None);

    private void BindExchange(string source, string target) =>
        _test.Do(new Bind(0, Utf8Text.Of(source), Utf8Text.Of(target), default) { ToExchange = true });

    private void Subscribe(string queue, QueueSettings? settings = null, string exchange = "later")
    {
        _test.Declare(queue, settings);
        _test.Do(new Bind(0, Utf8Text.Of(exchange), Utf8Text.Of(queue), default)).Refusal.ShouldBe(Refusal.None);
    }

    private string BodiesIn(string queue) =>
        string.Join(' ', _test.Engine.Messages(QueueName.Of(queue)).Select(stored => _test.BodyOf(stored.Message)));
}
