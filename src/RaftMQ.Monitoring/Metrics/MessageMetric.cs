namespace RaftMQ.Monitoring.Metrics;

/// <summary>A metric that is reported both as a total of all queues and for each single queue.</summary>
/// <param name="Name">The name after <c>raftmq.</c> or <c>raftmq.queue.</c>.</param>
/// <param name="Values">The series of the metric. If there are several, an attribute tells them apart.</param>
internal sealed record MessageMetric(string Name, string Unit, string Help, params MessageMetric.Value[] Values)
{
    private const string Message = "{message}";

    public static IReadOnlyList<MessageMetric> All { get; } =
    [
        new(
            "messages", Message, "Messages by their state",
            new(c => c.Ready - c.InStreams, State("ready")), new(c => c.Held, State("held")),
            new(c => c.Delayed, State("delayed")), new(c => c.Parked, State("parked")),
            new(c => c.Blocked, State("blocked")) { IsRare = true }, new(c => c.InStreams, State("stored")) { IsRare = true }),
        new("messages.size", "By", "Size of the messages", new Value(c => c.Bytes)),
        new("consumers", "{consumer}", "AMQP consumers", new Value(c => c.Consumers)),
        Counter("messages.published", "Messages that came into a queue", new Value(c => c.Counters.Published)),
        Counter("messages.delivered", "Deliveries, including redeliveries", new Value(c => c.Delivered)),
        Counter("messages.redelivered", "Deliveries of a message that was delivered before",
            new Value(c => c.Redelivered) { IsRare = true }),
        Counter("messages.accepted", "Messages that a consumer has acked", new Value(c => c.Counters.Accepted)),
        Counter(
            "messages.removed", "Messages that left a queue without being acked",
            [.. Enum.GetValues<Departure>().Skip(1).Select(why => new Value(c => c.Counters[why], Reason(why)))]) with
        {
            IsRare = true,
        },
    ];

    public bool IsCounter { get; init; }

    /// <summary>Whether the value is 0 for most queues. The metrics of single queues then omit series with the value 0.</summary>
    public bool IsRare { get; init; }

    private static MessageMetric Counter(string name, string help, params Value[] values) =>
        new(name, Message, help, values) { IsCounter = true };

    private static KeyValuePair<string, object?> State(string state) => new("state", state);

    private static KeyValuePair<string, object?> Reason(Departure why) =>
        new("reason", JsonNamingPolicy.KebabCaseLower.ConvertName($"{why}"));

    public sealed record Value(Func<MessageCounts, long> Of, params KeyValuePair<string, object?>[] Tags)
    {
        /// <inheritdoc cref="MessageMetric.IsRare"/>
        public bool IsRare { get; init; }
    }
}
