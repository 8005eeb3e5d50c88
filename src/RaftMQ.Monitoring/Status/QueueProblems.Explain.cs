namespace RaftMQ.Monitoring.Status;

// Explains one queue in detail. QueueProblems.cs finds the worst of all queues.
public static partial class QueueProblems
{
    internal const string Unused = "the queue is empty: no message has reached it yet";

    private const int MaxBindings = 5;
    private const int MaxReaders = 5;

    /// <summary>Says why messages of a queue are not received, in one line for each reason, and what to do.</summary>
    public static IEnumerable<string> Explain(QueueFacts facts)
    {
        if (facts.Info is not { } info)
        {
            return [$"there is no queue {facts.Queue}; create it: raftmq queue create {facts.Argument}"];
        }

        IEnumerable<string?> findings = info.NextOffset is not null ? OfStream(facts, info) :
        [
            info.Paused == true ? ResumeAdvice(facts.Argument) : Ready(facts.Argument, info),
            Held(facts, info),
            Delayed(facts, info),
            Blocked(facts.Argument, info),
            .. facts.Blocking.Select(message =>
                $"the group \"{message.Group}\" waits for message {message.Id}, which {message.Why}"),
            Parked(facts.Argument, info),
            info is { Ready: 0, Held: 0, Delayed: 0, Blocked: 0, Parked: 0 } ? Empty(info) : null,
            Bindings(facts),
            DeadLetters(facts, info),
            Full(facts.Argument, info),
        ];
        return findings.Prepend(info.Diagnosis?.Text).Concat(Layers(facts.Argument, info)).Append(IdleArguments(info))
            .OfType<string>().Distinct();
    }

    /// <summary>Where the settings send dead letters: to a queue, to an exchange, or nowhere.</summary>
    public static (string? Queue, string? Exchange) DeadLetterTargetOf(QueueResponse info) =>
        SettingOf(info, "deadLetterQueue") is { } queue ? (queue, null) : (null, SettingOf(info, "deadLetterExchange"));

    private static IEnumerable<string?> OfStream(QueueFacts facts, QueueResponse info) =>
    [
        info.Ready == 0 ? $"the stream is empty; the next message gets the offset {info.NextOffset}"
            : $"the stream keeps {Plural.Of(info.Ready, "message")}, at the offsets {info.FirstOffset} to {info.NextOffset - 1}; "
                + $"an AMQP consumer without x-stream-offset gets only new ones; to read them: raftmq read {facts.Argument}",
        Retention(facts.Argument, info),
        .. (info.Offsets ?? []).OrderByDescending(reader => reader.Lag).Take(MaxReaders).Select(reader => Reader(reader, info)),
        info.Offsets?.Count > MaxReaders ? $"to see all readers: raftmq queue offsets list {facts.Argument}" : null,
        Bindings(facts),
    ];

    private static string Retention(string queue, QueueResponse info)
    {
        string[] limits =
        [
            .. from name in (string[])["timeToLiveMs", "maxBytes", "maxMessages"]
               where SettingOf(info, name) is not null
               select $"{JsonNamingPolicy.KebabCaseLower.ConvertName(name)} {SettingOf(info, name)}",
        ];
        return limits.Length == 0 ? $"the stream has no retention; {RetentionAdvice(queue)}"
            : $"its retention ({string.Join(", ", limits)}) has removed {Plural.Of(info.Expired + info.Dropped, "message")}";
    }

    private static string Reader(OffsetResponse reader, QueueResponse info) =>
        $"the reader \"{reader.Reader}\" is {(reader.Lag == 0 ? "at the end" : $"{Plural.Of(reader.Lag, "message")} behind")}"
        + (reader.Lag - info.Ready is > 0 and long missed ? $"; the stream has removed {missed:N0} of them" : "");

    private static string? Blocked(string queue, QueueResponse info) =>
        info.Blocked == 0 ? null
        : $"{Plural.Of(info.Blocked, "message")} blocked by other messages of the same group (max-per-group "
            + $"{SettingOf(info, "maxPerGroup")}); to see what blocks them: raftmq peek {queue} --state blocking";

    /// <summary>Why ready messages are not delivered: either no client receives, or the consumers are busy.</summary>
    private static string? Ready(string queue, QueueResponse info)
    {
        bool isSingle = SettingOf(info, "singleActiveConsumer") == "true";
        string why = info switch
        {
            { Consumers: 0, Type: not "classic" } when isSingle =>
                ", and no subscribed consumer; only an AMQP consumer gets them (single-active-consumer); subscribe one, or "
                + $"allow other clients: raftmq queue set {queue} --single-active-consumer false",
            { Consumers: 0 } => $", and no subscribed consumer; to get one: raftmq receive {queue}",
            { Held: > 0, Accepted: 0 } =>
                "; the consumers hold as many as their prefetch allows, and have never accepted one: check that they "
                + $"acknowledge; to see them: raftmq queue consumers {queue}",
            { Consumers: > 1 } when isSingle =>
                $"; only one of {info.Consumers} consumers gets messages (single-active-consumer), and it has as many as it "
                + "accepts at a time",
            _ => $"; {(info.Consumers == 1 ? "the only consumer" : $"each of the {info.Consumers} consumers")} has as many "
                + "as it accepts at a time: start more consumers, or raise their prefetch; if the same messages stay held, a "
                + $"consumer hangs: raftmq queue consumers {queue}",
        };
        return info.Ready == 0 ? null : $"{Plural.Of(info.Ready, "message")} ready{why}";
    }

    private static string? Held(QueueFacts facts, QueueResponse info) =>
        info.Held == 0 ? null
        : $"{Plural.Of(info.Held, "message")} received and not settled yet; "
            + (facts.FirstReturn is { } time ? $"if nobody settles them, the first returns at {time}"
                : "they return when their consumers settle them or disconnect");

    private static string? Delayed(QueueFacts facts, QueueResponse info)
    {
        string first = facts.FirstReady is { } time ? $"; the first is ready at {time}" : "";
        return info.Delayed == 0 ? null : $"{Plural.Of(info.Delayed, "message")} delayed{first}";
    }

    private static string? Parked(string queue, QueueResponse info) =>
        info.Parked == 0 ? null
        : $"{Plural.Of(info.Parked, "message")} parked, because {WhyParked(info)}; to see them: "
            + $"raftmq peek {queue} --state parked; when the cause is fixed: raftmq queue redrive {queue}";

    /// <summary>
    /// Lists the possible causes for parked messages, given the queue's settings. A peek shows the cause for each message.
    /// </summary>
    private static string WhyParked(QueueResponse info) => DeadLetterTargetOf(info) switch
    {
        (not null, _) => "the queue for dead letters was missing or full, or they would have gone round in a cycle",
        (_, not null) => "the exchange for dead letters was missing, had no route for them, led to a full queue or to more "
            + "than 16 queues, or they would have gone round in a cycle",
        _ => "they have failed too often or were rejected",
    };

    private static string Empty(QueueResponse info) => info switch
    {
        { Published: 0 } => Unused,
        { Expired: > 0 } => $"the queue is empty; {Plural.Of(info.Expired, "message")} removed after their time to live",
        { Dropped: > 0 } => $"the queue is empty; {Plural.Of(info.Dropped, "message")} removed, because the queue was full",
        _ => $"the queue is empty: nothing is left of {Plural.Of(info.Published, "message")}",
    };

    /// <summary>Lists the bindings, because a wrong routing key causes no error: the message is silently dropped.</summary>
    private static string? Bindings(QueueFacts facts)
    {
        IEnumerable<string> bindings = facts.Bindings.Take(MaxBindings)
            .Select(binding => $"{binding.Exchange} with \"{binding.RoutingKey}\"");
        string more = facts.Bindings.Count > MaxBindings ? " and more" : "";
        return facts.Bindings.Count == 0 ? null
            : $"it is bound to {string.Join(", ", bindings)}{more}; compare that with what the publishers send, because a "
                + "message that matches no binding is dropped (raftmq_messages_unroutable_total in /metrics counts them)";
    }

    private static string? DeadLetters(QueueFacts facts, QueueResponse info)
    {
        (string? queue, string? exchange) = DeadLetterTargetOf(info);
        const string Consequence = "so messages that fail too often stay here, parked";
        return (queue, exchange) switch
        {
            (not null, _) when facts.DeadLetterQueue is null =>
                $"the queue for dead letters, {queue}, does not exist, {Consequence}; create it: "
                + $"raftmq queue create {Quoted(queue)}{facts.HostOption}",
            (not null, _) when IsFull(facts.DeadLetterQueue) && RefusesWhenFull(facts.DeadLetterQueue) =>
                $"the queue for dead letters, {queue}, is full, {Consequence}; receive messages from it, or raise its limit",
            (null, not null) when !facts.HasDeadLetterExchange =>
                $"the exchange for dead letters, {exchange}, does not exist, {Consequence}; create it: "
                + $"raftmq exchange create {Quoted(exchange)}{facts.HostOption}",
            _ => null,
        };
    }

    private static string? Full(string queue, QueueResponse info) =>
        info.Diagnosis?.State != "full" ? null
        : $"to make room, receive messages, or raise the limit: raftmq queue set {queue} "
            + $"--{(IsFullOfBytes(info) || SettingOf(info, "maxMessages") is null ? "max-bytes" : "max-messages")} N";

    private static string? IdleArguments(QueueResponse info) =>
        info.Diagnosis?.IdleArguments is not { } names ? null
        : $"these have no effect here: {string.Join(", ", names)}";

    /// <summary>Names the values that the queue has got after its declaration.</summary>
    private static IEnumerable<string> Layers(string queue, QueueResponse info) =>
        from layer in ((string Origin, string Who)[])
        [
            ("policy", $"the policy {info.Policy} sets"),
            ("override", $"these overrides apply (remove them with raftmq queue unset {queue})"),
            ("operator-policy", $"the operator policy {info.OperatorPolicy} sets"),
        ]
        let values = (info.Diagnosis?.Origins ?? new Dictionary<string, string>()).Where(each => each.Value == layer.Origin)
            .Select(each => $"{JsonNamingPolicy.KebabCaseLower.ConvertName(each.Key)} {SettingOf(info, each.Key) ?? "none"}")
        where values.Any()
        select $"{layer.Who}: {string.Join(", ", values)}";

    private static bool RefusesWhenFull(QueueResponse info) => SettingOf(info, "overflow") is null or "reject";

    private static bool IsFull(QueueResponse info) =>
        IsFullOfBytes(info) || info.Ready + info.Delayed + info.Blocked >= (long?)info.Settings.GetValueOrDefault("maxMessages");

    /// <summary>
    /// Whether the queue has reached <c>maxBytes</c>. The reported size includes held and parked messages, but the limit does not
    /// count them. So the method can tell only if the queue has no such messages.
    /// </summary>
    private static bool IsFullOfBytes(QueueResponse info) =>
        info.Held + info.Parked == 0 && info.Bytes >= (long?)info.Settings.GetValueOrDefault("maxBytes");

    private static string? SettingOf(QueueResponse info, string name) => info.Settings.GetValueOrDefault(name)?.ToString();
}

/// <summary>The facts that are needed to explain why the messages of a queue are not received.</summary>
public sealed record QueueFacts(string Queue)
{
    /// <summary>
    /// The text to append to a command: a space and the option <c>--vhost</c>. Empty for the default virtual host.
    /// </summary>
    public string HostOption { get; init; } = "";

    /// <summary>The counts and the settings of the queue; null if the queue does not exist.</summary>
    public QueueResponse? Info { get; init; }

    /// <summary>When the first held message returns if nobody settles it, as text; null if no message has a lease.</summary>
    public string? FirstReturn { get; init; }

    /// <summary>When the first delayed message is ready, as text.</summary>
    public string? FirstReady { get; init; }

    /// <summary>The first messages that block their groups.</summary>
    public IReadOnlyList<PeekedMessageResponse> Blocking { get; init; } = [];

    /// <summary>The queue for dead letters, if the settings name a queue that exists.</summary>
    public QueueResponse? DeadLetterQueue { get; init; }

    /// <summary>Whether the settings name an exchange for dead letters that exists.</summary>
    public bool HasDeadLetterExchange { get; init; }

    /// <summary>The bindings of a queue that has never had a message; otherwise empty.</summary>
    public IReadOnlyList<BindingResponse> Bindings { get; init; } = [];

    /// <summary>The queue as the argument of a command.</summary>
    internal string Argument => QueueProblems.Quoted(Queue) + HostOption;
}
