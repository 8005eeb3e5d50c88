using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Policies;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Tests.Settings;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Queues.Tests.Limits;

/// <summary>The replicated limit on the size of the state: what is refused at the limit, and what still works.</summary>
public sealed class MemoryLimitTests
{
    private const long LimitBytes = 60_000;

    private readonly TestEngine _test = new();

    public static MatrixTheoryData<string, EngineLimit> Growths => new(
        ["queue", "exchange", "binding", "policy", "setting", "id", "transaction"],
        [EngineLimit.MaxMemoryBytes, EngineLimit.MemoryCeilingBytes]);

    [Fact]
    public void Publishes_are_refused_at_the_limit_until_messages_are_accepted()
    {
        _test.Declare("jobs");
        RequestResult refused = Fill("jobs");

        (refused.Refusal, refused.Resource, refused.Limit).ShouldBe((Refusal.LimitReached, Resource.MemoryBytes, LimitBytes));
        _test.Engine.MemoryBytes.ShouldBeInRange(LimitBytes * 8 / 10, LimitBytes * 9 / 10);
        _test.Settle(_test.Receive("jobs")[0], SettleOutcome.Accept);
        _test.Publish("jobs", "one more").Refusal.ShouldBe(Refusal.None);
    }

    [Theory]
    [MemberData(nameof(Growths))]
    public void A_lower_limit_or_a_ceiling_stops_all_growth(string growth, EngineLimit limit)
    {
        _test.Declare("jobs", QueueSettings.Default with { DeduplicationWindowMs = 1_000 });
        _test.Do(new ChangeLimits(new LimitChanges().Set(limit, 1_000)));

        RequestResult result = _test.Do<IOperation>(growth switch
        {
            "queue" => new DeclareQueue(QueueName.Of("more"), QueueSettings.Default),
            "exchange" => new DeclareExchange(0, Utf8Text.Of("more"), new ExchangeSettings(ExchangeType.Fanout)),
            "binding" => new Bind(0, Utf8Text.Of("amq.topic"), Utf8Text.Of("jobs"), Utf8Text.Of("a.b")),
            "policy" => new SetPolicy(Written.Policy("max-length=5")),
            "setting" =>
                new ChangeQueue(QueueName.Of("jobs"), new SettingChanges().SetDeadLetters(DeadLetterTarget.Queue("dead"))),
            "id" => TestEngine.Message("jobs", "m") with { Id = "id"u8.ToArray() },
            _ => new Transaction([], [TestEngine.Message("jobs", "m")]),
        });

        (result.Refusal, result.Resource).ShouldBe((Refusal.LimitReached, Resource.MemoryBytes));
    }

    [Fact]
    public void Above_a_lowered_limit_consumers_subscribe_receive_and_free_memory()
    {
        _test.Declare("jobs");
        Fill("jobs");
        SetLimit(LimitBytes / 2);
        long before = _test.Engine.MemoryBytes;

        _test.Subscribe("jobs", consumer: 1, prefetch: 20);
        Delivery[] delivered = [.. _test.Results.Deliveries];
        delivered = [.. delivered, .. _test.Receive("jobs", max: 20, key: "receive")];
        Array.ForEach(delivered, delivery => _test.Settle(delivery, SettleOutcome.Accept).ShouldBe(SettleResult.Done));

        delivered.Length.ShouldBe(40);
        _test.Engine.MemoryBytes.ShouldBeLessThan(before);
        _test.Do(new PurgeQueue(QueueName.Of("jobs"))).Purged.Messages.ShouldBePositive();
    }

    [Fact]
    public void A_ceiling_refuses_no_consumer_and_no_receive_with_a_key()
    {
        _test.Declare("jobs");
        for (int i = 0; i < 50; i++)
        {
            _test.Publish("jobs", "m");
        }

        _test.Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.MemoryCeilingBytes, 0)));

        for (uint i = 1; i <= 50; i++)
        {
            _test.Subscribe("jobs", consumer: i, prefetch: 0);
            _test.Settle(_test.Receive("jobs", key: $"{i}")[0], SettleOutcome.Accept).ShouldBe(SettleResult.Done);
        }

        _test.Engine.MessageCount.ShouldBe(0);
    }

    [Fact]
    public void Consumers_and_keys_cannot_grow_the_state_without_a_bound()
    {
        _test.Declare("jobs");
        SetLimit(LimitBytes);
        var jobs = QueueName.Of("jobs");

        FirstRefusal(i => _test.Do(new Subscribe(jobs, (uint)i + 1, 1, 0))).Resource.ShouldBe(Resource.MemoryBytes);
        FirstRefusal(i => _test.Do(new PurgeQueue(jobs), $"key {i}")).Resource.ShouldBe(Resource.MemoryBytes);
        _test.Engine.MemoryBytes.ShouldBeLessThan(LimitBytes);
    }

    [Fact]
    public void When_publishes_are_refused_a_dead_letter_still_moves_and_a_transaction_still_replaces_a_message()
    {
        _test.Declare("dead");
        _test.Declare("jobs", QueueSettings.Default with { DeadLetters = DeadLetterTarget.Queue("dead") });
        Fill("jobs");
        Delivery[] two = _test.Receive("jobs", max: 2);

        _test.Settle(two[0], SettleOutcome.Reject);
        var accept = new Settle(two[1].Queue, SettleOutcome.Accept, ReceiptList.Of(TestEngine.ReceiptOf(two[1])));

        _test.Queue("dead").Ready.ShouldBe(1);
        _test.Do(new Transaction([accept], [TestEngine.Message("jobs", "output")])).Refusal.ShouldBe(Refusal.None);
    }

    [Fact]
    public void Dead_letters_that_do_not_fit_wait_in_their_queue_and_go_on_in_order()
    {
        _test.Declare("dead");
        _test.Declare("jobs", QueueSettings.Default with { DeadLetters = DeadLetterTarget.Queue("dead"), TimeToLiveMs = 100 });
        _test.Publish("jobs", "first");
        _test.Publish("jobs", "second");
        SetLimit(1_000);

        _test.Wait(5_000);
        (_test.Queue("jobs").Delayed, _test.Queue("jobs").Parked, _test.Queue("dead").Ready).ShouldBe((2, 0, 0));
        SetLimit(LimitBytes);
        _test.Wait(1_000);

        Delivery[] letters = _test.Receive("dead", max: 5);
        letters.Select(letter => _test.BodyOf(letter.Message)).ShouldBe(["first", "second"]);
        letters.ShouldAllBe(letter => letter.Origin!.Deaths[0].Reason == DeathReason.Expired);
    }

    [Fact]
    public void A_queue_does_not_expire_while_a_dead_letter_waits_in_it()
    {
        _test.Declare("due");
        _test.Declare("delay", new() { DeadLetters = DeadLetterTarget.Queue("due"), TimeToLiveMs = 100, ExpiresUnusedMs = 200 });
        _test.Publish("delay", "later");
        SetLimit(1_000);

        _test.Wait(5_000);
        SetLimit(LimitBytes);
        _test.Wait(1_000);

        _test.Queue("due").Ready.ShouldBe(1);
        _test.Engine.FindQueue(QueueName.Of("delay")).ShouldBeNull();
    }

    [Fact]
    public void A_retry_cycle_that_has_filled_the_memory_drains_when_its_worker_accepts_again()
    {
        _test.Declare("work", QueueSettings.Default with { DeadLetters = DeadLetterTarget.Queue("retry") });
        _test.Declare("retry", QueueSettings.Default with { DeadLetters = DeadLetterTarget.Queue("work"), TimeToLiveMs = 100 });
        Fill("work");

        Array.ForEach(_test.Receive("work", max: 1_000), delivery => _test.Settle(delivery, SettleOutcome.Reject));
        _test.Queue("work").Delayed.ShouldBePositive();
        for (int second = 0; second < 100; second++)
        {
            _test.Wait(1_000);
            Array.ForEach(_test.Receive("work", max: 1_000), delivery => _test.Settle(delivery, SettleOutcome.Accept));
        }

        _test.Engine.MessageCount.ShouldBe(0);
    }

    [Fact]
    public void A_full_virtual_host_leaves_memory_for_another_one()
    {
        _test.Declare("jobs");
        uint other = _test.Do(new CreateVirtualHost(Utf8Text.Of("other"))).Declared.Id;
        Fill("jobs").Scope.ShouldBe(LimitScope.VirtualHostShare);

        var replies = QueueName.Of("replies", other);
        _test.Do(new DeclareQueue(replies, QueueSettings.Default)).Refusal.ShouldBe(Refusal.None);
        _test.Do(new Publish(MessageContent.For(replies, "m"u8.ToArray())) { VirtualHost = other })
            .Published.QueueCount.ShouldBe(1);
    }

    [Fact]
    public void An_origin_counts_until_the_last_message_of_its_run_has_left()
    {
        _test.Declare("jobs");
        _test.Do(new Bind(0, Utf8Text.Of("amq.fanout"), Utf8Text.Of("jobs"), default));
        long empty = _test.Engine.MemoryBytes;
        var sizes = new List<long>();
        for (int i = 0; i < 3; i++)
        {
            _test.Do(new Publish(new MessageContent("amq.fanout"u8.ToArray(), "key"u8.ToArray(), default)));
            sizes.Add(_test.Engine.MemoryBytes);
        }

        (sizes[1] - sizes[0]).ShouldBeLessThan(sizes[0] - empty);
        _test.Receive("jobs", max: 3).Select(delivery =>
        {
            _test.Settle(delivery, SettleOutcome.Accept);
            return _test.Engine.MemoryBytes;
        }).ShouldBe([sizes[1], sizes[0], empty]);
    }

    private void SetLimit(long bytes) => _test.Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMemoryBytes, bytes)));

    private RequestResult Fill(string queue)
    {
        SetLimit(LimitBytes);
        return FirstRefusal(_ => _test.Publish(queue, "m"));
    }

    private static RequestResult FirstRefusal(Func<int, RequestResult> request) =>
        Enumerable.Range(0, 1_000).Select(request).First(result => result.Refusal != Refusal.None);
}
