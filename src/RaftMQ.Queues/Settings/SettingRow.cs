namespace RaftMQ.Queues.Settings;

/// <summary>Which value wins if an argument and a policy both set the same setting.</summary>
public enum SettingMerge
{
    /// <summary>The value of the argument.</summary>
    Argument,

    /// <summary>The lower value. Null means no limit, so it counts as the highest value.</summary>
    Lower,

    /// <summary>The lower value. 0 means no limit, so it counts as the highest value.</summary>
    LowerAboveZero,

    /// <summary>The value of the policy in a quorum queue, and that of the argument in the other types.</summary>
    PolicyInQuorumQueue,
}

/// <summary>
/// One setting of a queue. The value is always a number: 0 or 1 for a flag, and an index into <see cref="Words"/> for a choice.
/// </summary>
/// <param name="Range">The allowed values. Only null for the dead-letter target, which is not a number.</param>
public sealed record SettingRow(
    QueueSetting Setting, ValueRange Range, Func<QueueSettings, long?> Get, Func<QueueSettings, long?, QueueSettings> With)
{
    /// <summary>The name in JSON, for example <c>maxFailures</c>.</summary>
    public string Name { get; } = char.ToLowerInvariant($"{Setting}"[0]) + $"{Setting}"[1..];

    /// <summary>The description of the setting for users, in one or two sentences.</summary>
    public required string Help { get; init; }

    /// <summary>The names of the values, if the setting is a choice.</summary>
    public ImmutableArray<string> Words { get; init; } = [];

    /// <summary>The queue types that have the setting. The other types keep its default.</summary>
    public Targets Types { get; init; } = Targets.Queues;

    /// <summary>A setting that this setting depends on, and the test for whether it is missing.</summary>
    public (string What, Func<QueueSettings, bool> IsMissing)? Needs { get; init; }

    /// <summary>Which value wins if both an argument and a policy have one.</summary>
    public SettingMerge Merge { get; init; }

    /// <summary>The arguments and policy keys for this setting.</summary>
    public ImmutableArray<RabbitKey> Keys { get; init; } = [];

    public bool IsFlag => Words.IsEmpty && Range is { Min: 0, Max: 1 };

    /// <summary>Whether the setting is a limit, so that the lowest value wins.</summary>
    public bool IsLimit => Merge is SettingMerge.Lower or SettingMerge.LowerAboveZero;

    public bool IsOf(QueueType type) => Types.HasFlag(RabbitKey.TargetOf(type));

    /// <summary>Whether this value of a limit means "unlimited".</summary>
    public bool IsNoLimit(long? value) => value is null || (value == 0 && Merge == SettingMerge.LowerAboveZero);

    internal bool IsLower(long? one, long? other) => !IsNoLimit(one) && (IsNoLimit(other) || one < other);
}
