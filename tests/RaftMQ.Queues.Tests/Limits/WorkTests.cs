using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Policies;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Statistics;
using RaftMQ.Queues.Tests.Settings;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Queues.Tests.Limits;

/// <summary>Work is counted, and bounded for each request and each entry.</summary>
public sealed class WorkTests
{
    private static readonly Publish Broadcast = new(new MessageContent("amq.fanout"u8.ToArray(), default, default));

    private readonly TestEngine _test = new();

    [Fact]
    public void An_entry_is_cut_after_its_work_and_the_batches_in_flight_are_skipped()
    {
        BindQueues(10);
        Set(EngineLimit.MaxWorkPerEntry, 1_000);
        byte[] request = Request.Encode(Broadcast);
        ulong number = _test.Engine.FindRun(_test.Run)!.Value.LastBatch + 1;

        _test.DoTogether(request, request, request, request);
        (_test.Results.IsCut, _test.Results.Requests.Count).ShouldBe((true, 2));

        IsSkipped(number + 1).ShouldBeTrue();
        IsSkipped(number + Batch.MaxInFlight).ShouldBeTrue();
        _test.Queue("q0").Ready.ShouldBe(2);
        IsSkipped(number + Batch.MaxInFlight + 1).ShouldBeFalse();

        bool IsSkipped(ulong batch)
        {
            var writer = new BatchWriter();
            writer.TryAdd(request);
            _test.Apply(writer.Complete(_test.Run, batch));
            return _test.Results.IsSkipped;
        }
    }

    [Theory, Slow]
    [InlineData("queue")]
    [InlineData("exchange")]
    [InlineData("last queue of an auto-delete exchange")]
    public void Very_many_bindings_stop_routing_at_once_and_are_removed_by_later_entries(string deleted)
    {
        const int Bindings = 100;
        var (source, inner, queue) = (Utf8Text.Of("source"), Utf8Text.Of("inner"), Utf8Text.Of("q"));
        FieldTable large = FieldTable.Of([KeyValuePair.Create("a", (object?)new string('x', 15_000))]);
        var publish = new Publish(new MessageContent(source.Bytes, default, default));
        Declare();
        _test.Do(new Bind(0, inner, queue, default));
        for (int i = 0; i < Bindings; i++)
        {
            bool isToQueue = deleted == "queue";
            _test.Do(new Bind(0, source, isToQueue ? queue : inner, Utf8Text.Of($"{i}"))
            {
                Arguments = large,
                ToExchange = !isToQueue,
            });
        }

        _test.Do(publish).Published.QueueCount.ShouldBe(1);
        _ = deleted == "exchange" ? _test.Do(new DeleteExchange(0, source)) : _test.Do(new DeleteQueue(QueueName.Of("q")));
        Declare();

        _test.Engine.Used(Resource.Bindings).ShouldBeGreaterThanOrEqualTo(Bindings);
        _test.Engine.Bindings().ShouldNotContain(binding => binding.Exchange == source);
        _test.Do(publish).Published.QueueCount.ShouldBe(0);
        _test.Wait(1_000);
        _test.Engine.Used(Resource.Bindings).ShouldBe(_test.Engine.Bindings().Count());

        // The inner exchange is deleted with its last binding, even if that is a dead binding.
        _test.Engine.Used(Resource.Exchanges).ShouldBe(deleted == "queue" ? 1 : 2);

        void Declare()
        {
            _test.Declare("q");
            _test.Do(new DeclareExchange(0, source, new ExchangeSettings(ExchangeType.Fanout)));
            _test.Do(new DeclareExchange(0, inner, new ExchangeSettings(ExchangeType.Fanout) { AutoDelete = true }));
        }
    }

    [Fact]
    public void Expensive_dead_letters_of_many_virtual_hosts_are_spread_over_several_entries()
    {
        var target = new DeadLetterTarget(Utf8Text.Of("amq.fanout"), null);
        for (int i = 0; i < 10; i++)
        {
            uint host = _test.Do(new CreateVirtualHost(Utf8Text.Of($"host{i}"))).Declared.Id;
            var (jobs, dead) = (QueueName.Of("jobs", host), QueueName.Of("dead", host));
            _test.Do(new DeclareQueue(jobs, QueueSettings.Default with { DeadLetters = target, TimeToLiveMs = 100 }));
            _test.Do(new DeclareQueue(dead, QueueSettings.Default));
            _test.Do(new Bind(host, target.Exchange, Utf8Text.Of("dead"), default));
            _test.Do(new Publish(MessageContent.For(jobs, default)) { VirtualHost = host });
        }

        Set(EngineLimit.MaxWorkPerEntry, 100);
        _test.Now += 200;
        _test.Apply(BatchWriter.Alone(default(AdvanceTime)));

        _test.Engine.Totals().Counters[Departure.DeadLettered].ShouldBeInRange(1, 4);
        for (int tick = 0; tick < 20; tick++)
        {
            _test.Wait(1);
        }

        _test.Engine.Totals().Counters[Departure.DeadLettered].ShouldBe(10);
    }

    [Theory]
    [InlineData("amq.fanout")]
    [InlineData("amq.headers")]
    [InlineData("amq.topic")]
    public void A_publish_that_takes_too_much_work_is_refused_also_if_its_route_is_cached(string exchange)
    {
        FieldTable headers = FieldTable.Of(Enumerable.Range(0, 50).Select(i => KeyValuePair.Create($"h{i}", (object?)true)));
        _test.Declare("q");
        for (int i = 0; i < 20; i++)
        {
            string key = string.Concat(Enumerable.Repeat("#.", i)) + "#";
            _test.Declare($"q{i}");
            _test.Do(new Bind(0, Utf8Text.Of(exchange), Utf8Text.Of(exchange == "amq.fanout" ? $"q{i}" : "q"), Utf8Text.Of(key))
            {
                Arguments = exchange == "amq.headers" ? headers : default,
            });
        }

        var publish = new Publish(new MessageContent(Utf8Text.Of(exchange).Bytes, "a.b.c.d.e.f.g.h"u8.ToArray(), default)
        {
            Properties = new MessageProperties { Headers = headers }.Encode(),
        });
        _test.Do(publish).Refusal.ShouldBe(Refusal.None);
        Set(EngineLimit.MaxWorkPerRequest, 500);

        RequestResult refused = _test.Do(publish);

        (refused.Refusal, refused.Limit).ShouldBe((Refusal.TooMuchWork, 500));
    }

    [Fact]
    public void The_publishes_of_a_transaction_share_the_work_of_one_request()
    {
        BindQueues(10);
        Set(EngineLimit.MaxWorkPerRequest, 1_000);

        _test.Do(new Transaction([], [Broadcast, Broadcast])).Refusal.ShouldBe(Refusal.None);
        _test.Do(new Transaction([], [.. Enumerable.Repeat(Broadcast, 10)])).Refusal.ShouldBe(Refusal.TooMuchWork);
    }

    [Fact]
    public void A_policy_that_matches_too_many_queues_is_refused()
    {
        BindQueues(20);
        Set(EngineLimit.MaxWorkPerRequest, 500);

        _test.Do(PolicyFor("^q1$")).Refusal.ShouldBe(Refusal.None);
        _test.Do(PolicyFor("")).Refusal.ShouldBe(Refusal.TooMuchWork);

        static SetPolicy PolicyFor(string pattern) => new(Written.Policy("max-length=5", pattern));
    }

    [Fact]
    public void Dead_letters_go_to_any_number_of_queues_a_few_in_each_entry()
    {
        BindQueues(20);
        var target = new DeadLetterTarget(Utf8Text.Of("amq.fanout"), null);
        uint jobs = _test.Declare("jobs", QueueSettings.Default with { DeadLetters = target });
        _test.DoTogether([.. Enumerable.Range(0, 5).Select(i => Request.Encode(TestEngine.Message("jobs", $"{i}")))]);
        Set(EngineLimit.MaxWorkPerEntry, 4_000);
        Receipt[] receipts = [.. _test.Receive("jobs", max: 5).Select(delivery => TestEngine.ReceiptOf(delivery))];

        _test.Do(new Settle(jobs, SettleOutcome.Reject, ReceiptList.Of(receipts)));
        (_test.Queue("q19").Ready, _test.Queue("jobs").Delayed).ShouldBe((2, 3));
        _test.Wait(1);
        _test.Queue("q19").Ready.ShouldBe(4);
        _test.Wait(1);

        _test.Receive("q19", max: 5).Select(letter => _test.BodyOf(letter.Message)).ShouldBe(["0", "1", "2", "3", "4"]);
    }

    [Fact]
    public void A_backlog_of_expired_messages_does_not_delay_what_is_due_in_another_virtual_host()
    {
        var calm = QueueName.Of("calm", _test.Do(new CreateVirtualHost(Utf8Text.Of("other"))).Declared.Id);
        _test.Declare("backlog", QueueSettings.Default with { TimeToLiveMs = 10 });
        _test.Do(new DeclareQueue(calm, QueueSettings.Default));
        _test.DoTogether([.. Enumerable.Repeat(Request.Encode(TestEngine.Message("backlog", "m")), 50)]);
        _test.Do(new Publish(MessageContent.For(calm, default)) { VirtualHost = calm.VirtualHost, DelayMs = 500 });
        Set(EngineLimit.WorkPerAdvance, 8);

        _test.Now += 1_000;
        _test.Apply(BatchWriter.Alone(default(AdvanceTime)));

        (_test.Engine.FindQueue(calm)!.Ready, _test.Queue("backlog").Ready).ShouldBe((1, 48));
    }

    [Fact]
    public void A_long_topic_pattern_counts_as_several_bindings()
    {
        _test.Declare("q");
        _test.Do(new Bind(0, Utf8Text.Of("amq.topic"), Utf8Text.Of("q"), Utf8Text.Of(new string('.', 32))));

        _test.Engine.Used(Resource.Bindings).ShouldBe(3);
    }

    private void Set(EngineLimit limit, long value) => _test.Do(new ChangeLimits(new LimitChanges().Set(limit, value)));

    private void BindQueues(int count)
    {
        for (int i = 0; i < count; i++)
        {
            _test.Declare($"q{i}");
            _test.Do(new Bind(0, Utf8Text.Of("amq.fanout"), Utf8Text.Of($"q{i}"), default));
        }
    }
}
