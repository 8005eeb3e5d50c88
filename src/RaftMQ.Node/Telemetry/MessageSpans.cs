using System.Text;
using System.Text.Json;

namespace RaftMQ.Node.Telemetry;

/// <summary>
/// Adds the spans of this node to the trace of a message, if its publisher has sampled the trace. The spans are created after the
/// message was handled, from recorded times, so the replica's thread does no work for them.
/// </summary>
public static class MessageSpans
{
    private const string Destination = "messaging.destination.name";

    private static readonly Stage[] Stages = Enum.GetValues<Stage>();
    /// <summary>
    /// How many messages get spans. A client that samples every message must not slow down the node. With eight spans for each
    /// message, the spans of one second fit into the exporter's queue of 2,048.
    /// </summary>
    private const int MessagesPerSecond = 200;

    private static readonly RateLimit Publishes = new(MessagesPerSecond, TimeSpan.FromSeconds(1), Scheduler.Current.Stopwatch);
    private static readonly RateLimit Deliveries = new(MessagesPerSecond, TimeSpan.FromSeconds(1), Scheduler.Current.Stopwatch);

    /// <summary>Records the span for a message that is sent to a client.</summary>
    public static void RecordDelivery(QueueName queue, in MessageContent content, string protocol)
    {
        if (!Signals.Spans.HasListeners())
        {
            return;
        }

        using Activity? span = Start("deliver", "receive", ActivityKind.Producer, queue.Utf8, content, Deliveries, default);
        span?.SetTag(Signals.Protocol, protocol);
    }

    /// <summary>Records a span for each message that a receive request returns to a client.</summary>
    public static void RecordDeliveries(QueueName queue, IReadOnlyList<ReceivedMessage> messages, string protocol)
    {
        for (int i = 0; Signals.Spans.HasListeners() && i < messages.Count; i++)
        {
            RecordDelivery(queue, messages[i].Content, protocol);
        }
    }

    /// <summary>Records the spans for the publishes of a request that has its result.</summary>
    internal static void RecordPublishes(PendingOperation operation, in PublishTimes times)
    {
        QueueRequest request = operation.Request;
        if (!Publishes.HasMore || !TraceHeaders.MayBeSampled(request.Encoded.Span))
        {
            return;
        }

        IEnumerable<Publish> publishes = request switch
        {
            PublishListRequest => RequestList.Read(request.Encoded).Select(each => (Publish)each.ReadOperation()),
            { Kind: OperationKind.Transaction } => ((Transaction)Request.Decode(request.Encoded)).Publishes,
            _ => [(Publish)Request.Decode(request.Encoded)],
        };
        OperationResult result = operation.Result;
        foreach ((int place, Publish publish) in publishes.Index())
        {
            Refusal refusal = place < result.Published.Count ? result.Published[place].Refusal : result.Reply.Refusal;
            string? error = result.Outcome != RequestOutcome.Replied ? result.Outcome.ToString()
                : refusal != Refusal.None ? refusal.ToString() : null;
            RecordPublish(publish.Content, times, error);
        }
    }

    private static void RecordPublish(in MessageContent content, in PublishTimes times, string? error)
    {
        long confirmed = Scheduler.Current.Stopwatch.GetTimestamp();
        DateTime now = Scheduler.Current.Stopwatch.GetUtcNow().UtcDateTime;
        ReadOnlyMemory<byte> destination = content.Exchange.IsEmpty ? content.RoutingKey : content.Exchange;
        using Activity? span = Start(
            "publish", "send", ActivityKind.Server, destination, content, Publishes, TimeOf(times.Arrived));
        if (span is not { IsAllDataRequested: true })
        {
            return;
        }

        span.SetTag("error.type", error is null ? null : JsonNamingPolicy.KebabCaseLower.ConvertName(error));
        span.SetStatus(error is null ? ActivityStatusCode.Unset : ActivityStatusCode.Error);
        span.SetEndTime(now);
        foreach (Stage stage in Stages)
        {
            if (times.Of(stage, confirmed) is var (begin, end))
            {
                using Activity? child = Signals.Spans.StartActivity(
                    StageMetrics.NameOf(stage), ActivityKind.Internal, span.Context, startTime: TimeOf(begin));
                child?.SetEndTime(TimeOf(end));
            }
        }

        DateTime TimeOf(long timestamp) => now - Scheduler.Current.Stopwatch.GetElapsedTime(timestamp, confirmed);
    }

    /// <summary>Starts a span as the semantic conventions for messaging describe it.</summary>
    private static Activity? Start(
        string operation, string type, ActivityKind kind, ReadOnlyMemory<byte> destination, in MessageContent content,
        RateLimit limit, DateTimeOffset start)
    {
        if (!TraceHeaders.MayBeSampled(content.Properties.Span) || !limit.TryTake(out _)
            || !MessageProperties.TryRead(content.Properties, out MessageProperties properties)
            || TraceHeaders.SampledContextOf(properties) is not { } parent)
        {
            return null;
        }

        string name = Encoding.UTF8.GetString(destination.Span);
        return Signals.Spans.StartActivity($"{operation} {name}", kind, parent, [Signals.MessagingSystem], startTime: start)
            ?.SetTag("messaging.operation.name", operation)
            .SetTag("messaging.operation.type", type)
            .SetTag(Destination, name)
            .SetTag("messaging.rabbitmq.destination.routing_key", Encoding.UTF8.GetString(content.RoutingKey.Span))
            .SetTag("messaging.message.id", properties.MessageId)
            .SetTag("messaging.message.conversation_id", properties.CorrelationId)
            .SetTag("messaging.message.body.size", content.Body.Length);
    }
}
