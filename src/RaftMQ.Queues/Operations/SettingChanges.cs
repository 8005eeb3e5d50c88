using RaftMQ.Queues.Entries;

namespace RaftMQ.Queues.Operations;

/// <summary>New values for some settings of a queue. The others stay as they are.</summary>
public sealed class SettingChanges
{
    private static readonly SettingChanges None = new();

    private readonly NumberedValues _values;
    private (bool IsSet, DeadLetterTarget? Value) _deadLetters;

    /// <summary>No change.</summary>
    public SettingChanges()
        : this([])
    {
    }

    private SettingChanges(NumberedValues values) => _values = values;

    /// <summary>Whether no setting is named.</summary>
    public bool IsEmpty => _values.Count == 0 && !_deadLetters.IsSet;

    /// <summary>Changes one setting.</summary>
    /// <param name="setting">Which.</param>
    /// <param name="value">Its new value, as <see cref="QueueSettings"/> has it; 0 for false and 1
    /// for true.</param>
    /// <returns>These changes.</returns>
    /// <exception cref="ArgumentOutOfRangeException"><see cref="QueueSettings.RangeOf"/> does not
    /// allow the value.</exception>
    public SettingChanges Set(QueueSetting setting, long? value)
    {
        _values.Set((byte)setting, value, QueueSettings.RangeOf(setting));
        return this;
    }

    /// <summary>Changes where dead letters go.</summary>
    /// <param name="target">The target, or null for none.</param>
    /// <returns>These changes.</returns>
    public SettingChanges SetDeadLetters(DeadLetterTarget? target)
    {
        _deadLetters = (true, target);
        return this;
    }

    /// <summary>The new values, for logs and tests.</summary>
    public override string ToString() => string.Join(
        ", ",
        _values
            .Select(pair => $"{(QueueSetting)pair.Key} = {pair.Value}")
            .Concat(_deadLetters.IsSet ? [$"DeadLetters = {_deadLetters.Value}"] : []));

    /// <summary>
    /// The changes that lead from the default settings to these. The caller only reads them.
    /// </summary>
    public static SettingChanges To(QueueSettings settings)
    {
        // Most queues have the default settings. This halves the time that the state's hash takes.
        if (ReferenceEquals(settings, QueueSettings.Default))
        {
            return None;
        }

        var changes = new SettingChanges();
        for (QueueSetting setting = QueueSetting.None + 1; setting <= QueueSettings.Last; setting++)
        {
            if (settings[setting] != QueueSettings.Default[setting])
            {
                changes.Set(setting, settings[setting]);
            }
        }

        return settings.DeadLetters is null ? changes : changes.SetDeadLetters(settings.DeadLetters);
    }

    /// <summary>Settings with these changes.</summary>
    public QueueSettings ApplyTo(QueueSettings settings)
    {
        foreach ((byte number, long? value) in _values)
        {
            settings = settings.With((QueueSetting)number, value);
        }

        return _deadLetters.IsSet ? settings with { DeadLetters = _deadLetters.Value } : settings;
    }

    /// <summary>These changes without the values that some settings have already.</summary>
    internal SettingChanges Except(QueueSettings settings)
    {
        var changes = new SettingChanges();
        foreach ((byte number, long? value) in _values)
        {
            if (value != settings[(QueueSetting)number])
            {
                changes.Set((QueueSetting)number, value);
            }
        }

        return _deadLetters.IsSet && _deadLetters.Value != settings.DeadLetters
            ? changes.SetDeadLetters(_deadLetters.Value)
            : changes;
    }

    internal void Write(PayloadWriter writer)
    {
        _values.Write(writer);
        writer.Flag(_deadLetters.IsSet);
        if (_deadLetters.IsSet)
        {
            writer.Flag(_deadLetters.Value is not null);
            _deadLetters.Value?.Write(writer);
        }
    }

    internal static SettingChanges Read(ref PayloadReader reader)
    {
        var changes = new SettingChanges(
            NumberedValues.Read(ref reader, number => QueueSettings.RangeOf((QueueSetting)number)));
        return reader.Flag() ? changes.SetDeadLetters(reader.Flag() ? DeadLetterTarget.Read(ref reader) : null) : changes;
    }
}
