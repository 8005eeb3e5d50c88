using System.Collections.Immutable;

namespace RaftMQ.Queues;

/// <summary>Which value holds if a queue and a policy of the management API both have one.</summary>
public enum SettingMerge
{
    /// <summary>The value of the queue.</summary>
    Queue,

    /// <summary>The lower value. Null is the highest.</summary>
    Lower,

    /// <summary>The lower value. 0 means no limit, so it is the highest.</summary>
    LowerAboveZero,

    /// <summary>The value of the policy in a quorum queue, and the value of the queue in the other types.</summary>
    PolicyInQuorumQueue,
}

/// <summary>One setting of a queue. Its value is a number: 0 or 1 for a flag, and the index for a word.</summary>
/// <param name="Setting">Its id.</param>
/// <param name="Range">The allowed values. Empty for the dead-letter target, which is no number.</param>
/// <param name="Get">Reads the value.</param>
/// <param name="With">Copies settings with another value.</param>
public sealed record SettingRow(
    QueueSetting Setting, ValueRange Range, Func<QueueSettings, long?> Get, Func<QueueSettings, long?, QueueSettings> With)
{
    /// <summary>The name in JSON, for example <c>maxFailures</c>.</summary>
    public string Name { get; } = char.ToLowerInvariant($"{Setting}"[0]) + $"{Setting}"[1..];

    /// <summary>One or two sentences for users.</summary>
    public required string Help { get; init; }

    /// <summary>The names of the values, if the setting is a choice.</summary>
    public ImmutableArray<string> Words { get; init; } = [];

    /// <summary>The defaults of RabbitMQ's types; null if they equal the one in <see cref="QueueSettings.Default"/>.</summary>
    public (long Classic, long Quorum)? Defaults { get; init; }

    /// <summary>Which of two values holds.</summary>
    public SettingMerge Merge { get; init; }

    /// <summary>The arguments and policy keys that set it.</summary>
    public ImmutableArray<RabbitKey> Keys { get; init; } = [];

    /// <summary>Whether the value is true or false.</summary>
    public bool IsFlag => Words.IsEmpty && Range is { Min: 0, Max: 1 };

    /// <summary>Whether the setting is a limit, of which the lowest holds.</summary>
    internal bool IsLimit => Merge is SettingMerge.Lower or SettingMerge.LowerAboveZero;

    /// <summary>The stricter of two limits.</summary>
    internal long? Lower(long? one, long? other) => IsNoLimit(one) || (!IsNoLimit(other) && other < one) ? other : one;

    private bool IsNoLimit(long? value) => value is null || (value == 0 && Merge == SettingMerge.LowerAboveZero);
}
