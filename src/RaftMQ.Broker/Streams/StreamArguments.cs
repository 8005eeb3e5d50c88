namespace RaftMQ.Broker.Streams;

/// <summary>What a consumer of a stream asks for, with <c>basic.consume</c> or in the filters of a link.</summary>
public sealed record StreamArguments
{
    /// <summary>The argument with the start of a consumer, and the header with the offset of a delivery.</summary>
    public const string Offset = "x-stream-offset";

    public const int MaxFilterValues = 1_000;

    /// <summary>The most fields that one filter of properties may compare. The limits of filters are RabbitMQ's.</summary>
    public const int MaxFilterFields = 16;

    public const int MaxExpressionCharacters = 4_096;

    /// <summary>Also bounds the depth of the recursion that parses and evaluates an expression.</summary>
    public const int MaxExpressionTokens = 200;

    private const string Filter = "x-stream-filter";
    private const string MatchUnfiltered = "x-stream-match-unfiltered";
    private const string Tracking = "x-stream-automatic-offset-tracking";
    private const string Priority = "x-priority";
    private const int FilterValueBytes = 64;

    public static StreamArguments None { get; } = new();

    /// <summary>The memory of the decoded filter, in bytes.</summary>
    public int MemoryBytes =>
        (Values?.Sum(value => FilterValueBytes + value.Bytes.Length) ?? 0) + (Condition?.MemoryBytes ?? 0);

    internal StreamStart Start { get; private init; }

    /// <summary>The name under which the cluster stores the consumer's offset; null for none.</summary>
    internal Utf8Text? Reader { get; private init; }

    internal bool HasFilter => Values is not null || Condition is not null;

    /// <summary>Whether the filter needs no bodies. A condition does, to tell if a message has its original sections.</summary>
    internal bool FiltersOnlyByHeader => Values is not null && Condition is null;

    private HashSet<Utf8Text>? Values { get; init; }

    private bool MatchesUnfiltered { get; init; }

    private IMessageCondition? Condition { get; init; }

    /// <param name="values">The wanted values of the header <c>x-stream-filter-value</c>; null for all messages.</param>
    /// <param name="matchesUnfiltered">Whether a message without that header passes <paramref name="values"/>.</param>
    /// <param name="condition">What a message must meet in addition; null for nothing.</param>
    public static StreamArguments Of(
        StreamStart start, IEnumerable<Utf8Text>? values, bool matchesUnfiltered, IMessageCondition? condition) =>
        new() { Start = start, Values = values?.ToHashSet(), MatchesUnfiltered = matchesUnfiltered, Condition = condition };

    /// <summary>The first of the arguments that only a stream accepts; null if there is none.</summary>
    public static string? FirstIn(FieldTable arguments) =>
        Array.Find([Offset, Filter, MatchUnfiltered], name => QueueArguments.Find(arguments, name) is not null);

    /// <summary>Whether the arguments have a consumer priority, which a stream refuses.</summary>
    public static bool HasPriority(FieldTable arguments) => QueueArguments.Find(arguments, Priority) is not null;

    /// <summary>Whether the arguments ask for a stored offset. RabbitMQ ignores this argument, so it is never refused.</summary>
    public static bool HasTracking(FieldTable arguments) => QueueArguments.Find(arguments, Tracking) is not null;

    /// <summary>Names an argument that has no effect, with advice for the user; null if there is none.</summary>
    /// <param name="consumerTag">The tag that the client has chosen; empty for none.</param>
    public static string? WithoutEffect(FieldTable arguments, bool isStream, string consumerTag) =>
        QueueArguments.Find(arguments, Tracking) switch
        {
            not null when !isStream => Tracking + " (it needs a stream)",
            { Type: not 't' } => Tracking + " (use true or false)",
            { } tracking when tracking.ToObject() is true && consumerTag.Length == 0 =>
                Tracking + " (set a consumer tag, which names the stored offset)",
            _ when QueueArguments.Find(arguments, Filter) is { Type: not ('S' or 'A') } => Filter + " (use a text or a list)",
            _ when QueueArguments.Find(arguments, MatchUnfiltered) is { Type: not 't' } =>
                MatchUnfiltered + " (use true or false)",
            _ => null,
        };

    /// <summary>Reads the arguments of a consumer. As in RabbitMQ, filter arguments of a wrong type are ignored.</summary>
    /// <param name="what">How an error names the stream.</param>
    /// <param name="consumerTag">The tag that the client has chosen; empty for none.</param>
    /// <exception cref="ProblemException">An argument has a value that is not allowed.</exception>
    public static StreamArguments Read(string what, FieldTable arguments, string consumerTag)
    {
        if (HasPriority(arguments))
        {
            throw Invalid(Priority, "leave it out, because each consumer of a stream gets all messages");
        }

        return new StreamArguments
        {
            Start = QueueArguments.Find(arguments, Offset) is not { } offset ? default : StartOf(offset)
                ?? throw Invalid(Offset,
                    "use first, last, next, an interval such as 1h, an offset as an integer, or an AMQP timestamp"),
            Values = QueueArguments.Find(arguments, Filter) is not { Type: 'S' or 'A' } filter ? null : ValuesOf(filter)
                ?? throw Invalid(Filter, $"use a text, or a list of 1 to {MaxFilterValues} texts"),
            MatchesUnfiltered = QueueArguments.Find(arguments, MatchUnfiltered)?.ToObject() is true,
            Reader = QueueArguments.Find(arguments, Tracking)?.ToObject() is true && consumerTag.Length > 0
                ? Utf8Text.Of(consumerTag) : null,
        };

        ProblemException Invalid(string name, string advice) =>
            QueueArguments.Refused($"invalid arg '{name}' for {what}", advice);
    }

    /// <summary>Whether a message passes the filters.</summary>
    /// <inheritdoc cref="IMessageCondition.IsMetAsync" path="/param"/>
    internal ValueTask<bool> MatchesAsync(in ReceivedMessage message, long dateMs) =>
        !HasWantedValue(message.Content) ? new(false) : Condition?.IsMetAsync(message, dateMs) ?? new(true);

    private static StreamStart? StartOf(Field field) => (field.Type, field.ToObject()) switch
    {
        ('T', long seconds and >= 0) => StreamStart.AtTime(Math.Min(seconds, Message.MaxTimeMs) * 1_000),
        (_, long offset) => offset < 0 ? StreamStart.First : StreamStart.AtOffset(offset),
        ('S' or 'x', _) => StreamStart.Parse($"{new Utf8Text(field.Value)}"),
        _ => null,
    };

    private static HashSet<Utf8Text>? ValuesOf(Field field) => field.ToObject() switch
    {
        string => [new Utf8Text(field.Value)],
        List<object?> { Count: <= MaxFilterValues } list when list.Exists(value => value is string) =>
            [.. list.OfType<string>().Select(Utf8Text.Of)],
        _ => null,
    };

    /// <summary>As in RabbitMQ, a message with an empty value also counts as unfiltered.</summary>
    private bool HasWantedValue(in MessageContent content) => Values is null
        || (MessageProperties.FindHeader(content.Properties, "x-stream-filter-value"u8) is { Type: 'S' or 'x' } header
            ? Values.Contains(new Utf8Text(header.Value)) || (header.Value.IsEmpty && MatchesUnfiltered)
            : MatchesUnfiltered);
}

/// <summary>A filter that a protocol has compiled. It runs on the client's node, in the time slices of its tenant.</summary>
public interface IMessageCondition
{
    int MemoryBytes { get; }

    /// <summary>Calls <see cref="TimeSlices.YieldAsync"/> between the parts whose time grows with the message.</summary>
    /// <param name="dateMs">The current date, in milliseconds since 1970.</param>
    ValueTask<bool> IsMetAsync(ReceivedMessage message, long dateMs);
}
