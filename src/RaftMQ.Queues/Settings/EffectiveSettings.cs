namespace RaftMQ.Queues.Settings;

/// <summary>The layer that has given a setting its value, from the lowest to the highest.</summary>
public enum SettingOrigin
{
    /// <summary>The default of the queue's type.</summary>
    Default,

    /// <summary>See <see cref="SettingTable.Presets"/>.</summary>
    Preset,

    /// <summary>An argument or a flag of the declaration.</summary>
    Argument,

    Policy,

    /// <summary>See <see cref="SettingLayers.Overrides"/>.</summary>
    Override,

    OperatorPolicy,
}

/// <summary>Everything that decides the settings of a queue.</summary>
public sealed record SettingLayers(QueueDeclaration Declaration)
{
    /// <summary>The values that were set above the declaration and the policy. Never modify this object.</summary>
    public SettingChanges Overrides { get; init; } = SettingChanges.None;

    public Policy? Policy { get; init; }

    public Policy? OperatorPolicy { get; init; }

    /// <summary>These layers with more overrides, or fewer. A setting that the type of the queue lacks is not stored.</summary>
    public SettingLayers With(SettingChanges overrides, IReadOnlyList<QueueSetting>? removed = null) => this with
    {
        Overrides = Overrides.Then(overrides, row => row.IsOf(Declaration.Type) && removed?.Contains(row.Setting) != true),
    };

    /// <summary>These layers with the policies that a queue of this name would get.</summary>
    /// <param name="policies">The policies of its virtual host.</param>
    public SettingLayers Under(IEnumerable<Policy> policies, Utf8Text name)
    {
        long steps = 0;
        Policy[] matching = [.. policies.Where(each => each.Matches(RabbitKey.TargetOf(Declaration.Type), name, ref steps))];
        Array.Sort(matching, PolicyTable.Compare);
        return this with
        {
            Policy = Array.Find(matching, each => !each.IsOperator),
            OperatorPolicy = Array.Find(matching, each => each.IsOperator),
        };
    }

    /// <summary>A fast test for equal layers. It compares the policies by reference, which is enough within one state.</summary>
    internal bool IsSameAs(SettingLayers other) => ReferenceEquals(Policy, other.Policy)
        && ReferenceEquals(OperatorPolicy, other.OperatorPolicy) && Overrides.Equals(other.Overrides)
        && Declaration.Equals(other.Declaration);

    /// <summary>Computes the effective settings. Queues with only a declaration share the result.</summary>
    public QueueSettings ToSettings() => this is { Overrides.IsEmpty: true, Policy: null, OperatorPolicy: null }
        ? Declaration.Settings
        : new EffectiveSettings(this).Values;

    /// <summary>Computes the effective settings with the defaults of a cluster version.</summary>
    public QueueSettings ToSettings(ClusterFeatures features) =>
        features.ParksWithoutLimit || new EffectiveSettings(this).OriginOf(QueueSetting.MaxParked) != SettingOrigin.Default
            ? ToSettings()
            : ToSettings() with { MaxParked = 10_000 };

    /// <summary>
    /// These layers after a second declaration of the queue. RabbitMQ does not compare the arguments that only RaftMQ knows, so
    /// their new values apply. An argument that is left out keeps its value, and an override still wins.
    /// </summary>
    /// <param name="changes">The settings that get a new value; empty if the layers stay as they are.</param>
    public SettingLayers After(QueueDeclaration received, out SettingChanges changes)
    {
        changes = new SettingChanges();
        Dictionary<string, Field> arguments = RabbitKey.Index(Declaration.Arguments);
        foreach ((SettingRow row, Field argument, long? value) in received.OwnArguments())
        {
            if (!Declaration.Keys.Settings.TryGet(row.Setting, out long? present) || present != value)
            {
                changes.Set(row.Setting, value);
                arguments[Encoding.UTF8.GetString(argument.Name.Span)] = argument;
            }
        }

        return changes.IsEmpty ? this : this with { Declaration = Declaration.With(FieldTable.Join(arguments.Values)) };
    }

    /// <inheritdoc cref="EffectiveSettings.LongestRetryDelayMs"/>
    public long LongestRetryDelayMs(ClusterFeatures features) =>
        new EffectiveSettings(this) { Features = features }.LongestRetryDelayMs;

    /// <summary>The keys of both policies together, as RabbitMQ shows them for a queue.</summary>
    public FieldTable ToPolicyDefinition()
    {
        Dictionary<string, Field> fields = RabbitKey.Index(Policy?.Definition ?? default);
        foreach ((string name, Field field) in RabbitKey.Index(OperatorPolicy?.Definition ?? default))
        {
            (RabbitKey key, SettingRow? row) = SettingTable.Keys.First(each => each.Key.Name == name);

            // These two keys have no row in the table. They are limits, so they merge like the time to live.
            row = key == SettingTable.RetryMin || key == SettingTable.RetryMax ? SettingTable.Of(QueueSetting.TimeToLiveMs) : row;
            bool keeps = row is { IsLimit: true } && fields.TryGetValue(name, out Field first)
                && row.IsLower(key.Values.Read(KeyValues.Of(first)), key.Values.Read(KeyValues.Of(field)));
            fields[name] = keeps ? fields[name] : field;
        }

        return FieldTable.Join(fields.Values);
    }
}

/// <summary>
/// The effective settings of a queue, and the origin of each: a pure function (src/RaftMQ.Queues/README.md#settings).
/// </summary>
public sealed class EffectiveSettings
{
    private const long ConsumerTimeoutMs = 30 * 60_000;

    private static readonly QueueSettings Classic = new();
    private static readonly QueueSettings Stream = new() { Type = QueueType.Stream, ConsumerTimeoutMs = ConsumerTimeoutMs };
    private static readonly QueueSettings Quorum = Stream with { Type = QueueType.Quorum, MaxFailures = 21 };

    private readonly SettingOrigin[] _origins = new SettingOrigin[SettingTable.Rows.Length + 1];
    private readonly SettingLayers _layers;

    /// <summary>What RabbitMQ would ignore among the arguments and policy keys, each with the reason.</summary>
    private readonly List<string> _ignored = [];

    /// <summary>Applies the layers, from the lowest to the highest.</summary>
    public EffectiveSettings(SettingLayers layers)
    {
        (_layers, Values) = (layers, DefaultsOf(layers.Declaration.Type));
        Apply(layers.Declaration.HasPresets ? SettingTable.Presets : null, SettingOrigin.Preset);
        QueueSettings preset = Values;
        MergeArgumentsAndPolicies();
        if (Values.Type == QueueType.Quorum)
        {
            TranslateDelayedRetry();
            IgnoreAsRabbitMq(preset);
        }

        Apply(layers.Overrides, SettingOrigin.Override);
        Apply(
            layers.OperatorPolicy?.Keys.Settings, SettingOrigin.OperatorPolicy,
            (row, cap) => row.IsLimit && (OriginOf(row.Setting) == SettingOrigin.Default || row.IsLower(cap, row.Get(Values))));
        bool hasLengthCap = layers.OperatorPolicy?.Settings is { } caps
            && (caps.Names(QueueSetting.MaxMessages) || caps.Names(QueueSetting.MaxBytes));
        if (OriginOf(QueueSetting.MaxParked) is var origin and not SettingOrigin.Default
            && (origin == SettingOrigin.Preset || !hasLengthCap))
        {
            Values = Values with { LimitsApplyToParked = false };
        }
    }

    public QueueSettings Values { get; private set; }

    /// <summary>Whether somebody has set <see cref="QueueSettings.MaxRetryDelayMs"/>.</summary>
    public bool HasOwnMaxRetryDelay => OriginOf(QueueSetting.MaxRetryDelayMs) > SettingOrigin.Preset;

    /// <summary>The cluster's version. It decides <see cref="LongestRetryDelayMs"/>, and never changes the values.</summary>
    public ClusterFeatures Features { get; init; } = ClusterFeatures.Newest;

    /// <summary>
    /// The maximum of a retry delay. The default maximum cuts neither a delay nor a growth that somebody has set.
    /// </summary>
    public long LongestRetryDelayMs
    {
        get
        {
            if (HasOwnMaxRetryDelay || !Features.KeepsRetryDelays)
            {
                return Values.MaxRetryDelayMs;
            }

            bool hasOwnGrowth = OriginOf(QueueSetting.RetryFactor) > SettingOrigin.Preset && Values.RetryFactor != 1;
            return hasOwnGrowth ? EngineLimits.MaxDelayMs : Math.Max(Values.MaxRetryDelayMs, Values.RetryDelayMs);
        }
    }

    /// <summary>The arguments and settings that have no effect, each with a text for the user.</summary>
    public IEnumerable<string> Idle =>
    [
        .. _layers.Declaration.ArgumentsWithoutEffect(),
        .. _layers.Declaration.OwnArgumentsWithInvalidValues(),
        .. _ignored,
        .. SettingTable.Rows.Where(IsIdle).Select(TextOfIdle),
    ];

    /// <summary>The settings of a queue that has nothing but its type.</summary>
    public static QueueSettings DefaultsOf(QueueType type) =>
        type == QueueType.Classic ? Classic : type == QueueType.Quorum ? Quorum : Stream;

    public SettingOrigin OriginOf(QueueSetting setting) => _origins[(int)setting];

    /// <summary>
    /// The first override that has no effect after a change: the queue type lacks the setting, or the value needs another
    /// setting. Null if all have an effect. An older override is reported only if it had an effect before.
    /// </summary>
    public SettingRow? FirstIdleAfter(SettingChanges change)
    {
        var after = new EffectiveSettings(_layers.With(change)) { Features = Features };
        return SettingTable.Rows.FirstOrDefault(row => (change.Names(row.Setting), row.IsOf(Values.Type)) switch
        {
            (true, true) => after.IsIdle(row),
            (true, false) => !change.AgreesWith(after.Values, row.Setting),
            _ => OriginOf(row.Setting) == SettingOrigin.Override && after.IsIdle(row) && !IsIdle(row),
        });
    }

    /// <summary>Whether the setting has an explicit value that has no effect.</summary>
    private bool IsIdle(SettingRow row) => OriginOf(row.Setting) > SettingOrigin.Preset
        && row.Needs?.IsMissing(Values with { MaxRetryDelayMs = LongestRetryDelayMs }) == true;

    /// <summary>A retry delay above its maximum still delays, so only its excess has no effect.</summary>
    private string TextOfIdle(SettingRow row) => row.Setting == QueueSetting.RetryDelayMs
        && Values is { MaxRetryDelayMs: > 0, DelayedReturns: not DelayedReturns.Disabled }
            ? $"the part of {row.Name} above {Values.MaxRetryDelayMs} ms (maxRetryDelayMs caps each delay)"
            : $"{row.Name} (it needs {row.Needs!.Value.What})";

    private static long? Lowest(IEnumerable<KeySettings?> layers, Func<KeySettings, long?> get) =>
        layers.OfType<KeySettings>().Min(get);

    private void MergeArgumentsAndPolicies()
    {
        Apply(_layers.Declaration.Keys.Settings, SettingOrigin.Argument);
        Apply(_layers.Policy?.Keys.Settings, SettingOrigin.Policy, WinsAsPolicy);
        Apply(
            _layers.OperatorPolicy?.Keys.Settings, SettingOrigin.OperatorPolicy,
            (row, value) => !row.IsLimit && WinsAsPolicy(row, value));

        // RabbitMQ merges the exchange and the routing key of the dead letters separately.
        if (Values.DeadLetters is { RoutingKey: null } target && _layers.Policy?.Keys.DeadLetterRoutingKey is { } routingKey)
        {
            Values = Values with { DeadLetters = target with { RoutingKey = routingKey } };
        }
    }

    /// <summary>Whether the value of a policy replaces the present value, as in RabbitMQ.</summary>
    private bool WinsAsPolicy(SettingRow row, long? value) => (OriginOf(row.Setting), Values.Type) switch
    {
        (not SettingOrigin.Argument, _) => true,

        // As in RabbitMQ, the retention of a policy wins even if it is longer.
        (_, QueueType.Stream) when row.Setting is QueueSetting.TimeToLiveMs or QueueSetting.MaxBytes => true,
        (_, QueueType.Quorum) when row.Merge == SettingMerge.PolicyInQuorumQueue => true,
        _ => row.IsLimit && row.IsLower(value, row.Get(Values)),
    };

    /// <summary>Translates the delayed retry of RabbitMQ 4.3 into our settings for the retry delay.</summary>
    private void TranslateDelayedRetry()
    {
        KeySettings?[] layers = [_layers.Declaration.Keys, _layers.Policy?.Keys, _layers.OperatorPolicy?.Keys];
        (long? minMs, long? maxMs) = (Lowest(layers, keys => keys.RetryMinMs), Lowest(layers, keys => keys.RetryMaxMs));
        SettingOrigin ofType = OriginOf(QueueSetting.DelayedReturns);
        if (minMs is null || Values.DelayedReturns is DelayedReturns.AllButDisconnects or DelayedReturns.Disabled)
        {
            bool isIdle = (minMs ?? maxMs) is not null && Values.DelayedReturns != DelayedReturns.Disabled;
            _ignored.AddRange(
                isIdle ? ["delayed-retry-min or delayed-retry-max (delays need delayed-retry-type and delayed-retry-min)"] : []);
            return;
        }

        SettingOrigin ofMin = OriginOfLowest(keys => keys.RetryMinMs == minMs);
        SettingOrigin ofMax = maxMs is null ? ofMin : OriginOfLowest(keys => keys.RetryMaxMs == maxMs);
        Set(QueueSetting.RetryDelayMs, minMs, ofMin);
        Set(QueueSetting.MaxRetryDelayMs, maxMs ?? minMs, ofMax);
        Set(QueueSetting.RetryFactor, null, ofType);

        // Only a program for RabbitMQ 4.3 sets these keys, and 4.3 does not count basic.nack.
        if (OriginOf(QueueSetting.CountedFailures) == SettingOrigin.Default)
        {
            Set(QueueSetting.CountedFailures, (long)FailureCounting.AllButNacks, ofType);
        }

        SettingOrigin OriginOfLowest(Predicate<KeySettings> hasIt) =>
            ((SettingOrigin[])[SettingOrigin.Argument, SettingOrigin.Policy, SettingOrigin.OperatorPolicy])
                [Array.FindIndex(layers, keys => keys is not null && hasIt(keys))];
    }

    /// <summary>A quorum queue of RabbitMQ accepts two values that it does not obey. They count as not set.</summary>
    private void IgnoreAsRabbitMq(QueueSettings preset)
    {
        SettingOrigin below = _layers.Declaration.HasPresets ? SettingOrigin.Preset : SettingOrigin.Default;
        if (Values.Overflow == QueueOverflow.RejectAndDeadLetter)
        {
            Set(QueueSetting.Overflow, (long)preset.Overflow, below);
            _ignored.Add("reject-publish-dlx (it needs a classic queue)");
        }

        if (Values is { DeadLetterStrategy: DeadLetterStrategy.AtLeastOnce, Overflow: not QueueOverflow.Reject })
        {
            Set(QueueSetting.DeadLetterStrategy, (long)preset.DeadLetterStrategy, below);
            _ignored.Add("at-least-once (it needs the overflow reject-publish as an argument or in a policy)");
        }
    }

    private void Apply(SettingChanges? layer, SettingOrigin origin, Func<SettingRow, long?, bool>? wins = null)
    {
        foreach ((SettingRow row, long? value) in layer?.Values ?? [])
        {
            if (row.IsOf(Values.Type) && wins?.Invoke(row, value) != false)
            {
                Set(row.Setting, value, origin);
                Values = row.Setting == QueueSetting.DeadLetters ? Values with { DeadLetters = layer!.DeadLetters } : Values;
            }
        }
    }

    private void Set(QueueSetting setting, long? value, SettingOrigin origin)
    {
        _origins[(int)setting] = origin;
        Values = Values[setting] == value ? Values : SettingTable.Of(setting).With(Values, value);
    }
}
