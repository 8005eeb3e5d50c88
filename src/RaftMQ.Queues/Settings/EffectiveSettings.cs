using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Settings;

namespace RaftMQ.Queues;

/// <summary>
/// Derives the effective settings of a queue, which all rules read, from its declaration and policies (docs/decisions/0035).
/// </summary>
public static class EffectiveSettings
{
    private static readonly QueueSettings Classic = DefaultsOf(QueueType.Classic, defaults => defaults.Classic);
    private static readonly QueueSettings Quorum = DefaultsOf(QueueType.Quorum, defaults => defaults.Quorum);
    private static readonly QueueSettings Stream = Classic with { Type = QueueType.Stream };

    /// <summary>The settings of a queue without arguments and policies.</summary>
    public static QueueSettings DefaultsOf(QueueType type) => type == QueueType.Classic ? Classic
        : type == QueueType.Quorum ? Quorum
        : type == QueueType.Stream ? Stream
        : QueueSettings.Default;

    /// <summary>The settings of a queue under the policies that apply to it.</summary>
    public static QueueSettings Of(QueueDeclaration queue, Policy? policy, Policy? operatorPolicy) =>
        policy is null && operatorPolicy is null ? queue.Settings : Merge(queue, policy, operatorPolicy);

    /// <summary>The keys of a policy and an operator policy together, as RabbitMQ shows them for a queue.</summary>
    public static FieldTable DefinitionOf(Policy? policy, Policy? operatorPolicy)
    {
        Dictionary<string, Field> fields = RabbitKey.Index(policy?.Definition ?? default);
        foreach ((string name, Field field) in RabbitKey.Index(operatorPolicy?.Definition ?? default))
        {
            (RabbitKey key, SettingRow? row) = SettingTable.Keys.First(each => each.Key.Name == name);
            bool keeps = row is { IsLimit: true } && fields.TryGetValue(name, out Field first)
                && row.Lower(key.Values.Read(KeyValues.Of(field)), key.Values.Read(KeyValues.Of(first)))
                    != key.Values.Read(KeyValues.Of(field));
            fields[name] = keeps ? fields[name] : field;
        }

        return FieldTable.Join(fields.Values);
    }

    /// <summary>Like <see cref="Of"/>, but bypasses the settings that the declaration has cached.</summary>
    internal static QueueSettings Merge(QueueDeclaration queue, Policy? policy, Policy? operatorPolicy)
    {
        (QueueType type, SettingChanges own) = (queue.Type, queue.Own);
        var merged = new SettingChanges();
        foreach (SettingRow row in SettingTable.Rows)
        {
            if (MayVary(row, type) && TryMerge(row, queue, policy, operatorPolicy, out long? value))
            {
                merged.Put(row.Setting, value);
            }
        }

        if (type == QueueType.Stream)
        {
            return merged.ApplyTo(Stream);
        }

        // RabbitMQ merges the exchange and the routing key separately.
        DeadLetterTarget? target = own.DeadLetters ?? policy?.Settings.DeadLetters;
        if (type != QueueType.Native && target is { RoutingKey: null } && policy?.DeadLetterRoutingKey is { } routingKey)
        {
            target = target with { RoutingKey = routingKey };
        }

        // If no overflow mode is set, the default depends on the API that set the length limit. With /v1, a full queue refuses
        // publishes. With RabbitMQ's APIs, a full queue drops old messages.
        bool refusesByDefault = HasLimit(queue.Changes)
            || (policy?.Kind == PolicyKind.Native && HasLimit(policy.Settings.Where(setting => !own.Names(setting))))
            || (type == QueueType.Native && !HasLimit(policy?.Settings) && !HasLimit(operatorPolicy?.Settings));
        long overflow = merged.TryGet(QueueSetting.Overflow, out long? named) ? named!.Value
            : refusesByDefault ? (long)QueueOverflow.Reject
            : SettingTable.DropHead;
        merged.Put(QueueSetting.Overflow, (long)OverflowOf(overflow, type, hasTarget: target is not null));
        QueueSettings settings = merged.SetDeadLetters(target).ApplyTo(DefaultsOf(type));

        if (settings is { Type: QueueType.Quorum, DeadLetterStrategy: DeadLetterStrategy.AtLeastOnce }
            && (settings.Overflow != QueueOverflow.Reject || target is null))
        {
            settings = settings with { DeadLetterStrategy = DeadLetterStrategy.AtMostOnce };
        }

        bool needsFailures = settings is { Type: QueueType.Classic } and ({ MaxFailures: > 0 } or { RetryDelayMs: > 0 });
        return needsFailures && !merged.Names(QueueSetting.CountedFailures)
            ? settings with { CountedFailures = FailureCounting.AllReturns }
            : settings;
    }

    /// <summary>The first setting that the changes would alter, although its value is fixed for this type; or none.</summary>
    public static QueueSetting FirstFixed(SettingChanges changes, QueueType type)
    {
        SettingChanges ofFixed = changes.Where(setting => !MayVary(SettingTable.Of(setting), type));
        return ofFixed.IsEmpty ? QueueSetting.None : DefaultsOf(type).FirstDifference(ofFixed.ApplyTo(DefaultsOf(type)));
    }

    internal static bool HasLimit(SettingChanges? settings) => settings is not null
        && ((settings.TryGet(QueueSetting.MaxMessages, out long? messages) && messages is not null)
            || (settings.TryGet(QueueSetting.MaxBytes, out long? bytes) && bytes is not null));

    internal static bool IsRetention(QueueSetting setting, QueueType type) =>
        type == QueueType.Stream && setting is QueueSetting.TimeToLiveMs or QueueSetting.MaxBytes;

    private static bool MayVary(SettingRow row, QueueType type) =>
        type == QueueType.Stream ? row.IsOfStreams : row.Setting != QueueSetting.Stream;

    /// <returns>False if neither the queue nor a policy sets the value.</returns>
    private static bool TryMerge(
        SettingRow row, QueueDeclaration queue, Policy? policy, Policy? operatorPolicy, out long? value)
    {
        (long? ofPolicy, long? ofOperator) = (null, null);
        bool isOwn = queue.Own.TryGet(row.Setting, out value);
        bool isInPolicy = policy?.Settings.TryGet(row.Setting, out ofPolicy) == true;
        bool isInOperator = operatorPolicy?.Settings.TryGet(row.Setting, out ofOperator) == true;

        // A policy of /v1 does not override a value that the queue sets itself.
        isInPolicy &= !isOwn || policy?.Kind != PolicyKind.Native;

        // In RabbitMQ, the retention of a policy replaces the argument of a stream, even if the policy keeps more. A value of /v1
        // is not replaced, so that an operator can always free space.
        isOwn &= !isInPolicy || !IsRetention(row.Setting, queue.Type) || queue.Changes.Names(row.Setting);
        if (row.IsLimit)
        {
            value = !isInPolicy ? value : isOwn ? row.Lower(value, ofPolicy) : ofPolicy;
            value = !isInOperator ? value : isOwn || isInPolicy ? row.Lower(value, ofOperator) : ofOperator;
        }
        else if (!isOwn || (row.Merge == SettingMerge.PolicyInQuorumQueue && queue.Type == QueueType.Quorum))
        {
            value = isInOperator ? ofOperator : isInPolicy ? ofPolicy : value;
        }

        return isOwn || isInPolicy || isInOperator;
    }

    /// <summary>
    /// Translates an overflow mode to the mode that a queue of this type uses. A quorum queue does not support
    /// <c>reject-publish-dlx</c>, and drops its head instead.
    /// </summary>
    private static QueueOverflow OverflowOf(long mode, QueueType type, bool hasTarget) => (mode, type) switch
    {
        (SettingTable.DropHead, _) or ((long)QueueOverflow.RejectAndDeadLetter, QueueType.Quorum) =>
            hasTarget ? QueueOverflow.DeadLetterOldest : QueueOverflow.DropOldest,
        ((long)QueueOverflow.RejectAndDeadLetter, QueueType.Classic) when !hasTarget => QueueOverflow.Reject,
        _ => (QueueOverflow)mode,
    };

    private static QueueSettings DefaultsOf(QueueType type, Func<(long Classic, long Quorum), long> choose) =>
        SettingTable.Rows.Aggregate(
            new QueueSettings { Type = type },
            (settings, row) => row.Defaults is { } defaults ? row.With(settings, choose(defaults)) : settings);
}
