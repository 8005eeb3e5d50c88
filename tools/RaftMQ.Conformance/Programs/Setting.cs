namespace RaftMQ.Conformance.Programs;

/// <summary>The places in which RabbitMQ 4.2 accepts a setting.</summary>
[Flags]
internal enum Places
{
    ClassicArgument = 1,
    QuorumArgument = 2,
    Policy = 4,
    OperatorPolicy = 8,
    StreamArgument = 16,
    Argument = ClassicArgument | QuorumArgument,
    Everywhere = Argument | Policy | OperatorPolicy,
}

/// <summary>A queue argument or policy key of RabbitMQ 4.2.</summary>
/// <param name="Key">The policy key. The name of the queue argument is this key with the prefix <c>x-</c>.</param>
/// <param name="Feature">The feature that a program must have to use the setting.</param>
/// <param name="Valid">Typical valid values, separated by spaces. A value that is listed twice is chosen more often.</param>
/// <param name="Odd">Unusual values: at and beyond the bounds, or of a wrong type.</param>
internal sealed record Setting(string Key, Feature Feature, Places Places, string Valid, string Odd)
{
    /// <summary>
    /// The short TTL or expiry time that test programs use, in milliseconds. All other durations in a program are 0 or at least
    /// one hour. The runner waits longer than this time after each step, so a short timer always expires within its step.
    /// </summary>
    public const int ShortTimeMs = 20;

    private const string OddCounts = "-1 two \"2\" 1.5 true null [1] 4294967296 9007199254740993";
    private const string OddTimes = "-1 soon \"3600000\" 1.5 true null 4294967296 315360000000 315360000001";
    private const string OddWords = "nonsense \"\" 1 true null";

    /// <summary>The settings of classic and quorum queues.</summary>
    public static IReadOnlyList<Setting> All { get; } =
    [
        new("max-length", Feature.Lengths, Places.Everywhere, "0 1 1 2 2 3 2:I 1:b 3:s", OddCounts),
        new("max-length-bytes", Feature.Bytes, Places.Everywhere, "0 5 10 20 25 30:I", OddCounts),
        new("overflow", Feature.Overflow, Places.Everywhere,
            "drop-head reject-publish reject-publish reject-publish-dlx", OddWords),
        new("message-ttl", Feature.Times, Places.Everywhere, $"0 0 {ShortTimeMs} {ShortTimeMs}:I 3600000", OddTimes),
        new("expires", Feature.Expiry, Places.Everywhere, "3600000 7200000:I", "0 " + OddTimes),
        new("dead-letter-exchange", Feature.DeadLetters, Places.Argument | Places.Policy,
            "e0 e0 e0 e1 \"\" missing", "1 true null"),
        new("dead-letter-routing-key", Feature.DeadLetters, Places.Argument | Places.Policy, "a b a.b q0 q1 q2 \"\"", "1 null"),
        new("dead-letter-strategy", Feature.Strategy, Places.QuorumArgument | Places.Policy,
            "at-least-once at-least-once at-most-once", OddWords),
        new("delivery-limit", Feature.DeliveryLimit, Places.Everywhere & ~Places.ClassicArgument, "0 1 1 2 2:I -1", OddCounts),
        new("max-priority", Feature.Priorities, Places.ClassicArgument, "0 1 2 5 5:b 10:I 20 255", "256 " + OddCounts),
        new("single-active-consumer", Feature.SingleActive, Places.Argument, "true true true false", "1 yes \"true\" null"),
        new("consumer-timeout", Feature.Inert, Places.Argument | Places.Policy, "3600000 7200000", "-1 soon 1.5"),
        new("queue-mode", Feature.Inert, Places.ClassicArgument | Places.Policy, "default lazy", OddWords),
        new("queue-version", Feature.Inert, Places.Everywhere & ~Places.QuorumArgument, "1 2", "0 3 two \"2\" true"),
        new("queue-leader-locator", Feature.Inert, Places.Argument | Places.Policy, "client-local balanced",
            "random least-leaders " + OddWords),
        new("queue-master-locator", Feature.Inert, Places.ClassicArgument | Places.Policy, "client-local min-masters",
            "random " + OddWords),
        new("max-in-memory-length", Feature.Inert, Places.Everywhere & ~Places.ClassicArgument, "0 1 100", OddCounts),
        new("max-in-memory-bytes", Feature.Inert, Places.Everywhere & ~Places.ClassicArgument, "0 1 100", OddCounts),
        new("quorum-initial-group-size", Feature.Inert, Places.QuorumArgument, "1 3 5", "0 -1 two 1.5"),
        new("target-group-size", Feature.Inert, Places.Policy | Places.OperatorPolicy, "1 3", "0 -1 two"),
        new("alternate-exchange", Feature.Alternates, Places.Policy, "e0 e1 e2 missing", "1 true \"\""),
        new("unknown", Feature.Inert, Places.Argument, "1 text", "null [1] {a=1}"),
    ];

    /// <summary>The settings of streams. No program reaches a retention, because RabbitMQ removes only whole segments.</summary>
    public static IReadOnlyList<Setting> OfStreams { get; } =
    [
        .. new (string Key, string Valid, string Odd)[]
        {
            ("max-age", "20Y 1Y 1M 7D 1h 60m 3600s", "0s 1d 1.5h \"5\" 5 20Y soon"),
            ("max-length-bytes", "20000000000 100000000:I", OddCounts),
            ("stream-max-segment-size-bytes", "100000000 3000000000", "-1 3000000001 two"),
            ("stream-filter-size-bytes", "16 32:b 255", "15 256 two"),
            ("initial-cluster-size", "1 3", "0 -1 two"),
            ("queue-leader-locator", "client-local balanced", OddWords),
        }.Select(each => new Setting(each.Key, Feature.Inert, Places.StreamArgument | Places.Policy, each.Valid, each.Odd)),
    ];

    /// <summary>
    /// Whether a value is a duration that expires within one step. The value may be a string, because the property
    /// <c>expiration</c> of a message is a string.
    /// </summary>
    public static bool IsShortTime(object? value) =>
        (value is string text && long.TryParse(text, out long parsed) ? parsed : (value as TypedInteger)?.Value ?? value)
        is long and >= 0L and <= (long)ShortTimeMs;
}
