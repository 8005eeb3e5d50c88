using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Views;

namespace RaftMQ.Queues.Tests.State;

/// <summary>The books and the recent drops name the reason for each message that has left.</summary>
public sealed class DropSampleTests
{
    private static readonly QueueSettings Plain = new();

    private readonly TestEngine _test = new();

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
        Drop drop = _test.Engine.DropsOf(0).ShouldHaveSingleItem();
        (drop.Reason, drop.Count, drop.LastMs - drop.FirstMs).ShouldBe((DropReason.DeadLetterLost, 6, 11));
        drop.DeadLetter.ShouldBe(new(DeathReason.Expired, DeadLetterTarget.Queue(target), hadRoute));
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

    [Fact]
    public void The_drops_of_temporary_queues_do_not_push_out_those_of_a_lasting_queue()
    {
        for (int i = 0; i <= DropSample.MaxOfHost; i++)
        {
            _test.Declare($"q{i}", Plain with { MaxMessages = 0, AutoDelete = i > 0 });
            Publish($"q{i}", 1);
        }

        Drops()[^2..].ShouldBe(["q2 OverLimit 1", "q0 OverLimit 1"]);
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

    [Fact]
    public void Changing_routing_keys_do_not_push_out_the_drops_of_another_source()
    {
        _test.Declare("a", Plain with { MaxMessages = 0 });
        Publish("a", 1);

        _test.DoTogether([.. Enumerable.Range(0, 500).Select(i => Request.Encode(TestEngine.Message($"key{i}", "m")))]);

        _test.Engine.DropsOf(0).Select(drop => $"{drop.RoutingKey}")
            .ShouldBe([.. Enumerable.Range(1, DropSample.MaxOfSource).Select(i => $"key{500 - i}"), "a"]);
    }

    [Fact]
    public void The_sample_is_bounded_and_a_flood_replaces_only_entries_of_its_own_virtual_host()
    {
        var sample = new DropSample();
        Add(host: 1, sources: 3);
        Add(host: 2, sources: 1_000);
        (sample.Of(1).Count(), sample.Of(2).Count()).ShouldBe((3, DropSample.MaxOfHost));

        for (uint host = 3; host <= 500; host++)
        {
            Add(host, sources: 100);
        }

        sample.Of(1).Count().ShouldBe(3);
        Enumerable.Range(1, 500).Sum(host => sample.Of((uint)host).Count()).ShouldBeLessThanOrEqualTo(DropSample.MaxEntries);

        for (uint host = 501; host <= DropSample.MaxEntries + 1; host++)
        {
            Add(host, sources: 2);
        }

        sample.Of(1).ShouldHaveSingleItem();

        void Add(uint host, int sources)
        {
            for (int i = 0; i < sources; i++)
            {
                sample.Add(QueueName.Of($"q{i}", host), DropReason.Refused, default(MessageContent), entry: 1, nowMs: 1);
            }
        }
    }

    [Fact]
    public void A_drop_like_the_one_before_allocates_nothing()
    {
        var sample = new DropSample();
        (QueueName source, var content) = (QueueName.Of("a"), MessageContent.For(QueueName.Of("key"), new byte[9]));
        sample.Add(source, DropReason.Unroutable, content, entry: 1, nowMs: 1);
        long before = GC.GetAllocatedBytesForCurrentThread();

        for (int i = 0; i < 1_000; i++)
        {
            sample.Add(source, DropReason.Unroutable, content, entry: 1, nowMs: 1);
        }

        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBe(0);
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

    private string[] Drops() => [.. _test.Engine.DropsOf(0).Select(drop => $"{drop.Source} {drop.Reason} {drop.Count}")];
}
