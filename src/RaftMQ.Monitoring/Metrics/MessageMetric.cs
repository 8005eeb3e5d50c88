namespace RaftMQ.Monitoring.Metrics;

/// <summary>A metric that is reported both as a total of all queues and for each single queue.</summary>
/// <param name="Values">The series of the metric. If there are several, a label tells them apart.</param>
internal sealed record MessageMetric(Metric Total, Metric OfQueue, params MessageMetric.Value[] Values)
{
    public static IReadOnlyList<MessageMetric> All { get; } =
    [
        new(
            MetricTable.Messages, MetricTable.QueueMessages,
            new(c => c.Ready - c.InStreams, "ready"), new(c => c.Held, "held"), new(c => c.Delayed, "delayed"),
            new(c => c.Parked, "parked"), Rare(c => c.Blocked, "blocked"), Rare(c => c.InStreams, "stored")),
        new(MetricTable.MessageSize, MetricTable.QueueMessageSize, new Value(c => c.Bytes)),
        new(MetricTable.Consumers, MetricTable.QueueConsumers, new Value(c => c.Consumers)),
        new(MetricTable.Published, MetricTable.QueuePublished, new Value(c => c.Counters.Published)),
        new(MetricTable.Delivered, MetricTable.QueueDelivered, new Value(c => c.Delivered)),
        new(MetricTable.Redelivered, MetricTable.QueueRedelivered, Rare(c => c.Redelivered)),
        new(MetricTable.Accepted, MetricTable.QueueAccepted, new Value(c => c.Counters.Accepted)),
        new(
            MetricTable.Removed, MetricTable.QueueRemoved,
            [.. Enum.GetValues<Departure>().Skip(1).Select(why => Rare(c => c.Counters[why], NameOf(why)))]),
    ];

    private static Value Rare(Func<MessageCounts, long> of, params string[] labels) => new(of, labels) { IsRare = true };

    private static string NameOf(Departure why) => JsonNamingPolicy.KebabCaseLower.ConvertName($"{why}");

    /// <param name="Labels">The values of the labels of <see cref="Total"/>.</param>
    public sealed record Value(Func<MessageCounts, long> Of, params string[] Labels)
    {
        /// <summary>Whether the value is 0 for most queues. The metrics of single queues then omit the value 0.</summary>
        public bool IsRare { get; init; }
    }
}
