using System.Text;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;

namespace RaftMQ.Queues.Tests.Keys;

/// <summary>Batches of runs, and retried requests.</summary>
public sealed class KeyedRequestsTests
{
    private readonly TestEngine _engine = new();

    [Fact]
    public void A_batch_takes_effect_once_and_only_after_the_one_before()
    {
        _engine.Declare("a");
        byte[] second = Batch(_engine.Run, 2, "2");
        byte[] third = Batch(_engine.Run, 3, "3");

        _engine.Apply(third);
        _engine.Results.IsSkipped.ShouldBeTrue("a gap");
        _engine.Apply(second);
        _engine.Apply(second);
        _engine.Results.IsSkipped.ShouldBeTrue("a copy");
        _engine.Apply(third);
        _engine.Results.IsSkipped.ShouldBeFalse();

        _engine.Queue("a").Ready.ShouldBe(2);
        _engine.Engine.LastRunOf(1)!.Value.LastBatch.ShouldBe(3UL);
    }

    [Fact]
    public void The_end_of_a_run_returns_its_messages_without_a_delay_and_skips_its_late_batches()
    {
        _engine.Declare("a");
        _engine.Publish("a", "1");
        _engine.Subscribe("a", consumer: 1, prefetch: 1);
        uint ended = _engine.Run;
        uint other = _engine.OpenRun(node: 2, former: 0);
        _engine.Run = other;
        ulong next = _engine.Subscribe("a", consumer: 1, prefetch: 1);

        _engine.EndRun(ended);

        Delivery delivery = _engine.Results.Deliveries.ShouldHaveSingleItem();
        delivery.Holder.ShouldBe(next);
        delivery.Message.Failures.ShouldBe(1);
        _engine.Apply(Batch(ended, 4, "late"));
        _engine.Results.IsSkipped.ShouldBeTrue();
    }

    [Fact]
    public void A_batch_of_an_unknown_run_is_skipped()
    {
        _engine.Declare("a");
        uint former = _engine.Run;
        uint current = _engine.OpenRun(node: 1, former);

        foreach (uint unknown in new[] { former, current + 1 })
        {
            _engine.Apply(Batch(unknown, 1, "1"));
            _engine.Results.IsSkipped.ShouldBeTrue($"run {unknown}");
        }

        _engine.Queue("a").Ready.ShouldBe(0);
        _engine.Engine.LiveRuns.ShouldHaveSingleItem().Id.ShouldBe(current);
    }

    [Fact]
    public void A_late_OpenRun_of_a_dead_process_does_nothing()
    {
        uint first = _engine.Run;
        uint second = _engine.OpenRun(node: 1, former: first);
        _engine.Engine.LastRunOf(1)!.Value.Id.ShouldBe(second);

        _engine.OpenRun(node: 1, former: first);

        _engine.Results.Requests[0].Refusal.ShouldBe(Refusal.NotLastRun);
        _engine.Engine.LastRunOf(1)!.Value.Id.ShouldBe(second);
    }

    [Fact]
    public void The_end_of_a_session_deletes_its_exclusive_queues_and_tells_nobody_of_it()
    {
        _engine.Declare("a", owner: 1);
        _engine.Subscribe("a", consumer: 1, prefetch: 1, session: 1);
        _engine.Do(new Receive(QueueName.Of("a"), 1, 1_000)).Refusal.ShouldBe(Refusal.Locked);

        _engine.Do(new EndSession(1));

        _engine.Engine.FindQueue(QueueName.Of("a")).ShouldBeNull();
        _engine.Results.EndedConsumers.ShouldBeEmpty();
    }

    [Fact]
    public void A_deleted_queue_ends_its_consumers()
    {
        _engine.Declare("a");
        ulong consumer = _engine.Subscribe("a", consumer: 1, prefetch: 1);

        _engine.Do(new DeleteQueue(QueueName.Of("a")) { IfUnused = true }).Refusal.ShouldBe(Refusal.InUse);
        _engine.Do(new DeleteQueue(QueueName.Of("a")));

        _engine.Results.EndedConsumers.ShouldBe([new ConsumerEnd(consumer, 1)]);
        _engine.Do(new SetPrefetch(1, 5)).Refusal.ShouldBe(Refusal.NoSuchConsumer);
    }

    [Fact]
    public void A_repeated_publish_is_stored_once_and_gets_the_first_result()
    {
        _engine.Declare("a");
        RequestResult first = _engine.Publish("a", "1", key: "k");

        RequestResult second = _engine.Publish("a", "1", key: "k");

        second.ShouldBe(first with { IsDuplicate = true });
        _engine.Publish("a", "2", key: "k").Refusal.ShouldBe(Refusal.KeyReused);
        _engine.Do(TestEngine.Message("a", "1") with { Priority = 1 }, "k").Refusal.ShouldBe(Refusal.KeyReused);
        _engine.Queue("a").Ready.ShouldBe(1);
    }

    [Fact]
    public void The_engine_tells_whether_it_remembers_a_key()
    {
        _engine.Declare("a");
        _engine.Publish("a", "1", key: "k");

        _engine.Engine.HasRequestKey("k"u8).ShouldBeTrue();
        _engine.Engine.HasRequestKey("other"u8).ShouldBeFalse();
        _engine.Engine.RequestKeyCount.ShouldBe(1);

        _engine.Now += _engine.Engine.Limits.IdempotencyKeyWindowMs;
        _engine.Publish("a", "2");
        _engine.Engine.HasRequestKey("k"u8).ShouldBeFalse("log time has reached the end of its window");
    }

    [Fact]
    public void A_key_is_known_for_exactly_its_window_and_its_memory_is_given_back()
    {
        _engine.Declare("a");
        long window = _engine.Engine.Limits.IdempotencyKeyWindowMs;
        _engine.Publish("a", "1", key: "k");
        _engine.Wait(window - 1);
        _engine.Publish("a", "1", key: "k").IsDuplicate.ShouldBeTrue();

        _engine.Wait(1);
        _engine.Publish("a", "1", key: "k").IsDuplicate.ShouldBeFalse();

        _engine.Wait(2 * window);
        _engine.Engine.RequestKeyCount.ShouldBe(0);
        _engine.Engine.NextAdvanceMs.ShouldBe(long.MaxValue, "nothing is left to forget");
    }

    [Fact]
    public void A_full_key_table_refuses_only_requests_with_keys_and_reports_the_correct_wait()
    {
        _engine.Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxKeys, 2)));
        _engine.Declare("a");
        _engine.Publish("a", "1", key: "1");
        _engine.Publish("a", "2", key: "2");

        RequestResult refused = _engine.Publish("a", "3", key: "3");
        (refused.Refusal, refused.Resource).ShouldBe((Refusal.LimitReached, Resource.IdempotencyKeys));
        _engine.Publish("a", "3").Refusal.ShouldBe(Refusal.None);

        // The waiting time may be longer than announced only by the tick at which time advances.
        _engine.Wait(_engine.Engine.Limits.IdempotencyKeyWindowMs / 4);
        _engine.Wait(refused.RetryAfterMs - (_engine.Engine.Limits.IdempotencyKeyWindowMs / 4));
        _engine.Publish("a", "3", key: "3").Refusal.ShouldBe(Refusal.None);
    }

    [Fact]
    public void A_repeated_take_gets_what_the_first_one_still_holds()
    {
        _engine.Declare("a");
        _engine.Publish("a", "1");
        _engine.Publish("a", "2");
        _engine.Publish("a", "3");
        Delivery[] first = _engine.Receive("a", max: 2, key: "k");
        _engine.Settle(first[0], SettleOutcome.Accept);

        Delivery[] second = _engine.Receive("a", max: 2, key: "k");

        second.ShouldBe([first[1]]);
        _engine.Settle(first[1], SettleOutcome.Accept);
        _engine.Receive("a", max: 2, key: "k").ShouldHaveSingleItem("the key counts as new");
        _engine.Delivered().ShouldBe(["3"]);
    }

    [Fact]
    public void A_queue_that_deduplicates_stores_an_id_once_in_its_window()
    {
        _engine.Declare("a", QueueSettings.Default with { DeduplicationWindowMs = 1_000 });
        Publish publish = TestEngine.Message("a", "1") with { Id = Encoding.UTF8.GetBytes("order 7") };
        RequestResult first = _engine.Do(publish);

        _engine.Do(publish).ShouldBe(new RequestResult { IsDuplicate = true, Published = new(first.Published.Id, 0) });

        _engine.Wait(1_000);
        _engine.Do(publish).Published.QueueCount.ShouldBe(1);
        _engine.Queue("a").Ready.ShouldBe(2);
    }

    [Fact]
    public void The_packing_of_requests_into_entries_does_not_change_their_results()
    {
        var other = new TestEngine();
        byte[][] requests =
        [
            Request.Encode(new DeclareQueue(QueueName.Of("a"), QueueSettings.Default)),
            Request.Encode(new Subscribe(QueueName.Of("a"), 1, 1, 2)),
            Request.Encode(TestEngine.Message("a", "1")),
            Request.Encode(TestEngine.Message("missing", "2") with { MustRoute = true }),
            Request.Encode(TestEngine.Message("a", "3")),
            Request.Encode(new EndSession(1)),
        ];

        _engine.DoTogether(requests);
        string[] together = _engine.Delivered();
        Refusal[] refusals = [.. _engine.Results.Requests.Select(result => result.Refusal)];

        var deliveries = new List<string>();
        for (int i = 0; i < requests.Length; i++)
        {
            other.DoTogether(requests[i]);
            deliveries.AddRange(other.Delivered());
            other.Results.Requests.ShouldHaveSingleItem().Refusal.ShouldBe(refusals[i]);
        }

        deliveries.ShouldBe(together);
        other.Queue("a").ShouldBe(_engine.Queue("a"));
    }

    private static byte[] Batch(uint run, ulong number, string body)
    {
        var writer = new BatchWriter();
        writer.TryAdd(Request.Encode(TestEngine.Message("a", body))).ShouldBeTrue();
        return writer.Complete(run, number);
    }
}
