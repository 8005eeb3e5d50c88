using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Batches;

namespace RaftMQ.Replica.Tests.Batches;

/// <summary>When a node sends its requests, and how often.</summary>
public sealed class BatchWindowTests
{
    private const int RetryMs = 100;

    private readonly List<(ulong Number, int Requests)> _sent = [];
    private readonly BatchWindow<TestRequest> _sender;

    public BatchWindowTests()
    {
        _sender = new BatchWindow<TestRequest>(
            entry =>
            {
                Batch.TryRead(entry, out Batch batch).ShouldBeTrue();
                _sent.Add((batch.Number, batch.Count));
            },
            BatchWriter.DefaultMaxBytes);
        _sender.Begin(run: 5);
    }

    [Fact]
    public void Waiting_requests_are_sent_together()
    {
        Add(3);
        _sender.Send(0);
        Add(2);
        _sender.Send(0);

        _sent.ShouldBe([(1, 3), (2, 2)]);
        Apply(1, 0).Count.ShouldBe(3);
        Apply(2, 0).Count.ShouldBe(2);
        _sender.HasSent.ShouldBeFalse();
    }

    [Fact]
    public void Requests_for_many_messages_are_spread_over_several_batches()
    {
        byte[] encoded = BatchCluster.PublishOf("a request", bytes: 10);
        for (int i = 0; i < 1_000; i++)
        {
            _sender.Waiting.Add(new TestRequest("", encoded) { Messages = 100 });
        }

        _sender.Waiting.Add(new TestRequest("", encoded) { Messages = 100_000 });
        _sender.Send(0);

        _sent.Select(batch => batch.Requests).ShouldBe([163, 163, 163, 163, 163, 163, 22, 1]);
    }

    [Fact]
    public void Requests_that_have_ended_are_left_out()
    {
        Add(1).HasEnded = true;
        _sender.Send(0);
        _sent.ShouldBeEmpty();
        (_sender.HasSent || _sender.Waiting.Count > 0).ShouldBeFalse();
    }

    [Fact]
    public void Requests_that_have_ended_take_no_memory_while_nothing_can_be_sent()
    {
        _sender.End();
        Add(1, bytes: 1_000).HasEnded = true;
        long left = Add(1, bytes: 10).Encoded.Length;

        _sender.Waiting.RemoveEnded(0);

        _sender.Waiting.Bytes.ShouldBe(left);
        _sender.Waiting.Count.ShouldBe(1);
    }

    [Fact]
    public void Sixty_four_batches_are_under_way_at_most()
    {
        for (int i = 0; i < 70; i++)
        {
            Add(1);
            _sender.Send(0);
        }

        _sent.Count.ShouldBe(64);
        Apply(1, 0);
        _sender.Send(0);
        _sent.Skip(64).ShouldBe([(65, 6)]);
    }

    [Fact]
    public void Eight_megabytes_are_under_way_at_most_or_one_larger_batch()
    {
        for (int i = 0; i < 4; i++)
        {
            Add(1, bytes: 9 * 1024 * 1024);
        }

        _sender.Send(0);
        _sent.Count.ShouldBe(1);
        Apply(1, 0);
        _sender.Send(0);
        _sent.Count.ShouldBe(2);
    }

    [Fact]
    public void A_large_batch_waits_until_nothing_else_is_under_way()
    {
        Add(1);
        _sender.Send(0);
        Add(1, bytes: 9 * 1024 * 1024);
        _sender.Send(0);
        _sent.Count.ShouldBe(1);

        Apply(1, 0);
        _sender.Send(0);
        _sent.Count.ShouldBe(2);
    }

    [Fact]
    public void Everything_is_sent_again_after_longer_and_longer_waits_until_a_batch_is_applied()
    {
        Add(1);
        _sender.Send(0);
        Add(1);
        _sender.Send(0);
        SentBetween(0, 1_000).ShouldBe([100, 100, 300, 300, 700, 700]);

        Apply(1, 1_000);
        SentBetween(1_000, 1_350).ShouldBe([1_100, 1_300]);
    }

    [Fact]
    public void A_large_batch_is_not_sent_again_while_it_may_still_be_on_a_slow_link()
    {
        Add(1, bytes: 2_000_000);
        _sender.Send(0);

        SentBetween(0, 1_200).ShouldHaveSingleItem().ShouldBe(RetryMs + 1_000);
    }

    private IReadOnlyList<BatchPart<TestRequest>> Apply(ulong number, long nowMs)
    {
        var results = new EngineResults { Batch = number };
        for (int i = _sent.Find(batch => batch.Number == number).Requests; i > 0; i--)
        {
            results.Add(default, work: 1);
        }

        return _sender.OnApplied(results, nowMs);
    }

    private List<long> SentBetween(long fromMs, long toMs)
    {
        var times = new List<long>();
        for (long now = fromMs; now < toMs; now += 10)
        {
            int before = _sent.Count;
            _sender.OnTick(now, RetryMs);
            times.AddRange(Enumerable.Repeat(now, _sent.Count - before));
        }

        return times;
    }

    private TestRequest Add(int count, int bytes = 10)
    {
        var last = new TestRequest("", BatchCluster.PublishOf("a message", bytes));
        for (int i = 1; i < count; i++)
        {
            _sender.Waiting.Add(new TestRequest("", BatchCluster.PublishOf("a message", bytes)));
        }

        _sender.Waiting.Add(last);
        return last;
    }
}
