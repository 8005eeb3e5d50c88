using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using Microsoft.Extensions.Time.Testing;
using RaftMQ.Consensus;
using RaftMQ.Node.Telemetry;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Node.Tests.Telemetry;

/// <summary>The spans that a node adds to the trace of a message.</summary>
public sealed class MessageSpansTests : IDisposable
{
    private const string Trace = "4bf92f3577b34da6a3ce929d0e0e4736";
    private const string Sampled = $"00-{Trace}-00f067aa0ba902b7-01";
    private const string NotSampled = $"00-{Trace}-00f067aa0ba902b7-00";

    private static readonly TimeSpan Stall = TimeSpan.FromMilliseconds(50);

    private readonly ConcurrentQueue<Activity> _spans = new();
    private readonly ActivityListener _listener;

    public MessageSpansTests() => ActivitySource.AddActivityListener(_listener = new ActivityListener
    {
        ShouldListenTo = source => source.Name == Signals.Name,
        Sample = (ref _) => ActivitySamplingResult.AllDataAndRecorded,
        ActivityStopped = _spans.Enqueue,
    });

    public void Dispose() => _listener.Dispose();

    [Fact]
    public async Task A_slow_disk_of_the_follower_shows_in_replicate_and_commit()
    {
        await using var cluster = new NodeCluster(2, options => options with
        {
            Replica = options.Replica with { Raft = options.Replica.Raft with { ElectionTimeoutTicks = 100 } },
        });
        uint leader = await cluster.StartAllAsync();
        (RaftNode follower, LockedDisk slow) = (cluster[3 - leader], cluster.Disk(3 - leader));
        await cluster[leader].SubmitAsync(Ask.Declare("jobs"), CancellationToken.None);
        await NodeCluster.EventuallyAsync(() => follower.Status.LastLog == cluster[leader].Status.LastLog);

        Task<OperationResult> published;
        lock (slow.Gate)
        {
            LogPosition before = follower.Status.LastLog;
            published = cluster[leader].SubmitAsync(QueueRequest.Of(Message(Sampled)), CancellationToken.None).AsTask();
            SpinWait.SpinUntil(() => follower.Status.LastLog != before, NodeCluster.Patience).ShouldBeTrue();
            SpinWait.SpinUntil(() => published.IsCompleted, Stall + Stall).ShouldBeFalse();
        }

        await published;

        Activity publish = Span("publish jobs");
        (publish.TraceId.ToString(), publish.ParentSpanId.ToString()).ShouldBe((Trace, "00f067aa0ba902b7"));
        _spans.Where(span => span.ParentSpanId == publish.SpanId).Select(span => span.OperationName)
            .ShouldBe(["queue", "append", "sync", "replicate", "commit", "apply", "confirm"]);
        Span("replicate").Duration.ShouldBeGreaterThan(Stall);
        Span("commit").Duration.ShouldBeGreaterThan(Stall);
        string[] inOrder = ["queue", "append", "commit", "apply", "confirm"];
        inOrder.Sum(stage => Span(stage).Duration.TotalMilliseconds).ShouldBe(publish.Duration.TotalMilliseconds, 0.01);
    }

    [Fact]
    public async Task Only_sampled_messages_of_a_list_or_a_transaction_get_spans_and_a_refusal_is_an_error()
    {
        await using var cluster = new NodeCluster(1);
        RaftNode node = cluster[await cluster.StartAllAsync()];
        await node.SubmitAsync(Ask.Declare("jobs"), CancellationToken.None);
        var list = new RequestList();
        list.Add(Message(NotSampled));
        list.Add(Message(Sampled, queue: "missing"));
        list.Add(Message(Sampled));

        await node.SubmitAsync(QueueRequest.Of(list), CancellationToken.None);
        await node.SubmitAsync(QueueRequest.Of(new Transaction([], [Message(null), Message(Sampled)])), CancellationToken.None);

        _spans.Where(span => span.Kind == ActivityKind.Server)
            .Select(span => $"{span.OperationName}:{span.GetTagItem("error.type")}")
            .ShouldBe(["publish missing:no-route", "publish jobs:", "publish jobs:"]);
    }

    [Theory]
    [InlineData("")]
    [InlineData(NotSampled)]
    [InlineData(Sampled + "-more")]
    [InlineData("00-00000000000000000000000000000000-00f067aa0ba902b7-01")]
    [InlineData($"00-{Trace}-0000000000000000-01")]
    [InlineData($"ff-{Trace}-00f067aa0ba902b7-01")]
    [InlineData($"00-{Trace}-00F067AA0BA902B7-01")]
    [InlineData($"00\n{Trace}-00f067aa0ba902b7-01")]
    [InlineData($"00-{Trace}-00f067aa0ba902b7-z1")]
    [InlineData(17L)]
    public void A_context_that_is_invalid_or_not_sampled_gets_no_span(object parent)
    {
        MessageSpans.RecordDelivery(QueueName.Of("jobs"), Message(parent).Content, "http");

        _spans.ShouldBeEmpty();
    }

    [Fact]
    public void Cut_properties_get_no_span_and_a_long_or_odd_state_is_left_out()
    {
        MessageContent whole = Message(Sampled).Content;
        for (int length = 0; length < whole.Properties.Length; length++)
        {
            MessageSpans.RecordDelivery(default, whole with { Properties = whole.Properties[..length] }, "http");
        }

        foreach (string state in (string[])["a=b", "a=b\r\nc", "a=" + new string('b', 511)])
        {
            MessageSpans.RecordDelivery(default, Message(Sampled, state).Content, "http");
        }

        _spans.Select(span => span.TraceStateString).ShouldBe(["a=b", null, null]);
    }

    [Fact]
    public void A_message_that_is_not_sampled_costs_no_allocation()
    {
        Publish message = Message(NotSampled);
        var publish = new PendingOperation(QueueRequest.Of(message));
        long Allocated()
        {
            long before = GC.GetAllocatedBytesForCurrentThread();
            PublishTimes times = StageTimer.OnArrived(publish);
            StageTimer.OnConfirmed(publish, times with { IsFirstOfBatch = true });
            MessageSpans.RecordDelivery(default, message.Content, "amqp");
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }

        Enumerable.Range(0, 10).Min(_ => Allocated()).ShouldBe(0);
    }

    [Fact]
    public void Only_some_messages_of_each_second_get_spans()
    {
        var clock = new FakeTimeProvider();
        var budget = new RaftMQ.Node.Limits.RateLimit(200, TimeSpan.FromSeconds(1), clock);

        for (int second = 0; second < 2; second++, clock.Advance(TimeSpan.FromSeconds(1)))
        {
            budget.HasMore.ShouldBeTrue();
            Enumerable.Range(0, 1_000).Count(each => budget.TryTake(out _)).ShouldBe(200);
            budget.HasMore.ShouldBeFalse();
        }
    }

    [Fact]
    public void An_entry_has_the_time_at_which_the_index_reached_it_last()
    {
        var times = new IndexTimes(capacity: 4);
        times.Record(3, 100);
        times.Record(6, 200);
        times.Record(4, 300);
        times.Record(7, 400);

        ((ulong[])[3, 4, 5, 7, 8]).Select(times.TimeOf).ShouldBe([100, 200, 400, 400, 0]);
        times.Record(8, 500);
        times.TimeOf(3).ShouldBe(200, "the oldest move that is remembered");
    }

    private static Publish Message(object? parent, string? state = null, string queue = "jobs")
    {
        FieldTable headers = FieldTable.Of([new("tracestate", state), new("traceparent", parent)]);
        var properties = new MessageProperties { Headers = headers };
        MessageContent content = MessageContent.For(QueueName.Of(queue), Encoding.UTF8.GetBytes("body"));
        return new Publish(content with { Properties = properties.Encode() }) { MustRoute = true };
    }

    private Activity Span(string name) => _spans.Single(span => span.OperationName == name);
}
