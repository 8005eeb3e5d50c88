namespace RaftMQ.Queues.Settings;

/// <summary>Values for some settings of a queue: one layer of <see cref="SettingLayers"/>, or new overrides.</summary>
public sealed class SettingChanges : IEquatable<SettingChanges>
{
    /// <summary>The dead-letter target is no number. If it is named, it has the value null here.</summary>
    private readonly NumberedValues _values;

    public SettingChanges()
        : this([])
    {
    }

    private SettingChanges(NumberedValues values) => _values = values;

    public bool IsEmpty => _values.Count == 0;

    /// <summary>The dead-letter target; null if there is none, or if this object does not name it.</summary>
    public DeadLetterTarget? DeadLetters { get; private set; }

    /// <summary>The settings that this object names, with their values, in the order of the table.</summary>
    public IEnumerable<(SettingRow Row, long? Value)> Values =>
        _values.Select(pair => (SettingTable.Of((QueueSetting)pair.Key), pair.Value));

    /// <summary>A shared object without values. Never modify it.</summary>
    internal static SettingChanges None { get; } = new();

    internal int Count => _values.Count;

    /// <summary>The bytes of the names in the dead-letter target.</summary>
    internal int TextBytes =>
        DeadLetters is { } target ? target.Exchange.Bytes.Length + (target.RoutingKey?.Bytes.Length ?? 0) : 0;

    /// <summary>The overrides that give these settings to a queue of their type with the presets.</summary>
    public static SettingChanges To(QueueSettings settings)
    {
        var changes = new SettingChanges();
        QueueSettings presets = QueueDeclaration.WithPresets(settings.Type).Settings;
        foreach (SettingRow row in SettingTable.Rows.Where(row => row.Get(settings) != row.Get(presets)))
        {
            changes.Set(row.Setting, row.Get(settings));
        }

        return settings.DeadLetters is null ? changes : changes.SetDeadLetters(settings.DeadLetters);
    }

    /// <summary>Sets one value, and returns this object.</summary>
    /// <param name="setting">Any setting except the dead-letter target.</param>
    /// <param name="value">Encoded as <see cref="SettingRow"/> describes.</param>
    /// <exception cref="ArgumentOutOfRangeException">The row of the setting does not allow the value.</exception>
    public SettingChanges Set(QueueSetting setting, long? value)
    {
        _values.Set((byte)setting, value, QueueSettings.RangeOf(setting));
        return this;
    }

    public SettingChanges SetDeadLetters(DeadLetterTarget? target)
    {
        DeadLetters = target;
        return Set(QueueSetting.DeadLetters, null);
    }

    public bool Names(QueueSetting setting) => _values.ContainsKey((byte)setting);

    /// <summary>Whether a setting that this object names has the same value in the settings.</summary>
    public bool AgreesWith(QueueSettings settings, QueueSetting setting) =>
        setting == QueueSetting.DeadLetters ? DeadLetters == settings.DeadLetters : _values[(byte)setting] == settings[setting];

    public QueueSettings ApplyTo(QueueSettings settings) => Values.Aggregate(
        Names(QueueSetting.DeadLetters) ? settings with { DeadLetters = DeadLetters } : settings,
        (changed, each) => each.Row.With(changed, each.Value));

    public bool Equals(SettingChanges? other) =>
        other is not null && DeadLetters == other.DeadLetters && _values.SequenceEqual(other._values);

    public override bool Equals(object? obj) => Equals(obj as SettingChanges);

    public override int GetHashCode() => Count;

    public override string ToString() => string.Join(", ", Values.Select(each =>
        $"{each.Row.Setting} = {(each.Row.Setting == QueueSetting.DeadLetters ? DeadLetters : (object?)each.Value)}"));

    internal bool TryGet(QueueSetting setting, out long? value) => _values.TryGetValue((byte)setting, out value);

    /// <summary>
    /// A new object with these values, overwritten by the later values. Only the settings that pass the filter are kept.
    /// </summary>
    internal SettingChanges Then(SettingChanges later, Func<SettingRow, bool> keeps)
    {
        var both = new SettingChanges();
        foreach ((SettingRow row, long? value) in Values.Concat(later.Values).Where(each => keeps(each.Row)))
        {
            both._values[(byte)row.Setting] = value;
        }

        both.DeadLetters = !both.Names(QueueSetting.DeadLetters) ? null
            : (later.Names(QueueSetting.DeadLetters) ? later : this).DeadLetters;
        return both.IsEmpty ? None : both;
    }

    internal void Write(PayloadWriter writer)
    {
        _values.Write(writer);
        writer.Flag(DeadLetters is not null);
        DeadLetters?.Write(writer);
    }

    internal static SettingChanges Read(ref PayloadReader reader)
    {
        var changes = new SettingChanges(
            NumberedValues.Read(ref reader, number => QueueSettings.RangeOf((QueueSetting)number)));
        return reader.Flag() ? changes.SetDeadLetters(DeadLetterTarget.Read(ref reader)) : changes;
    }
}
