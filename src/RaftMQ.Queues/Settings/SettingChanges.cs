using RaftMQ.Queues.Entries;

namespace RaftMQ.Queues.Settings;

/// <summary>New values for some settings of a queue. The other settings stay as they are.</summary>
public sealed class SettingChanges
{
    private readonly NumberedValues _values;
    private bool _namesDeadLetters;

    /// <summary>No change.</summary>
    public SettingChanges()
        : this([])
    {
    }

    private SettingChanges(NumberedValues values) => _values = values;

    /// <summary>Whether this object changes no setting.</summary>
    public bool IsEmpty => _values.Count == 0 && !_namesDeadLetters;

    /// <summary>The new dead-letter target; null if the target is removed or stays unchanged.</summary>
    public DeadLetterTarget? DeadLetters { get; private set; }

    /// <summary>The number of settings that this object changes.</summary>
    internal int Count => _values.Count + (_namesDeadLetters ? 1 : 0);

    /// <summary>The changes that turn the defaults of the queue type into these settings.</summary>
    public static SettingChanges To(QueueSettings settings)
    {
        var changes = new SettingChanges();
        QueueSettings defaults = EffectiveSettings.DefaultsOf(settings.Type);
        foreach (SettingRow row in SettingTable.Rows.Where(row => row.Get(settings) != row.Get(defaults)))
        {
            changes.Set(row.Setting, row.Get(settings));
        }

        return settings.DeadLetters is null ? changes : changes.SetDeadLetters(settings.DeadLetters);
    }

    /// <summary>Changes one setting, and returns this object.</summary>
    /// <param name="setting">Any setting except the dead-letter target.</param>
    /// <param name="value">Encoded as <see cref="SettingRow"/> describes.</param>
    /// <exception cref="ArgumentOutOfRangeException">The row of the setting does not allow the value.</exception>
    public SettingChanges Set(QueueSetting setting, long? value)
    {
        _values.Set((byte)setting, value, QueueSettings.RangeOf(setting));
        return this;
    }

    /// <summary>Changes the dead-letter target, and returns this object. Null removes the target.</summary>
    public SettingChanges SetDeadLetters(DeadLetterTarget? target)
    {
        (_namesDeadLetters, DeadLetters) = (true, target);
        return this;
    }

    /// <summary>Whether a setting is among the changes.</summary>
    public bool Names(QueueSetting setting) =>
        setting == QueueSetting.DeadLetters ? _namesDeadLetters : _values.ContainsKey((byte)setting);

    /// <summary>The new values, for logs and tests.</summary>
    public override string ToString() => string.Join(
        ", ",
        _values
            .Select(pair => $"{(QueueSetting)pair.Key} = {pair.Value}")
            .Concat(_namesDeadLetters ? [$"DeadLetters = {DeadLetters}"] : []));

    /// <summary>
    /// Applies the changes. Returns the same object if nothing changes, so that most queues share their defaults.
    /// </summary>
    public QueueSettings ApplyTo(QueueSettings settings)
    {
        foreach ((byte number, long? value) in _values)
        {
            SettingRow row = SettingTable.Of((QueueSetting)number);
            settings = row.Get(settings) == value ? settings : row.With(settings, value);
        }

        return _namesDeadLetters && settings.DeadLetters != DeadLetters ? settings with { DeadLetters = DeadLetters } : settings;
    }

    internal bool TryGet(QueueSetting setting, out long? value) => _values.TryGetValue((byte)setting, out value);

    /// <summary>
    /// Sets a value without checking its range. The value may be <see cref="SettingTable.DropHead"/>, which is never encoded.
    /// </summary>
    internal void Put(QueueSetting setting, long? value) => _values[(byte)setting] = value;

    /// <summary>A new object with these changes, followed by the later changes.</summary>
    internal SettingChanges Then(SettingChanges later)
    {
        SettingChanges both = Where((_, _) => true, _namesDeadLetters);
        foreach ((byte number, long? value) in later._values)
        {
            both._values[number] = value;
        }

        return later._namesDeadLetters ? both.SetDeadLetters(later.DeadLetters) : both;
    }

    /// <summary>A new object with the changes that pass a filter.</summary>
    internal SettingChanges Where(Func<QueueSetting, bool> keeps) =>
        Where((setting, _) => keeps(setting), _namesDeadLetters && keeps(QueueSetting.DeadLetters));

    /// <summary>A copy without the changes that remove a limit, so that a policy can set those limits.</summary>
    internal SettingChanges WithoutNulls(QueueType type) =>
        Where((setting, value) => (value ?? EffectiveSettings.DefaultsOf(type)[setting]) is not null, DeadLetters is not null);

    /// <summary>
    /// Adapts settings of <c>/v1</c> for RabbitMQ clients. In RabbitMQ, a full queue drops old messages by default. So if the
    /// queue refuses publishes instead, the result states the overflow mode explicitly.
    /// </summary>
    internal SettingChanges ForRabbitMq()
    {
        SettingChanges changes = Where(setting => setting != QueueSetting.Overflow);
        long mode = _values.GetValueOrDefault((byte)QueueSetting.Overflow) ?? (long)QueueOverflow.Reject;
        return EffectiveSettings.HasLimit(this)
            && (QueueOverflow)mode is QueueOverflow.Reject or QueueOverflow.RejectAndDeadLetter
            ? changes.Set(QueueSetting.Overflow, mode)
            : changes;
    }

    internal void Write(PayloadWriter writer)
    {
        _values.Write(writer);
        writer.Flag(_namesDeadLetters);
        if (_namesDeadLetters)
        {
            writer.Flag(DeadLetters is not null);
            DeadLetters?.Write(writer);
        }
    }

    internal static SettingChanges Read(ref PayloadReader reader)
    {
        var changes = new SettingChanges(
            NumberedValues.Read(ref reader, number => QueueSettings.RangeOf((QueueSetting)number)));
        return reader.Flag() ? changes.SetDeadLetters(reader.Flag() ? DeadLetterTarget.Read(ref reader) : null) : changes;
    }

    private SettingChanges Where(Func<QueueSetting, long?, bool> keeps, bool keepsDeadLetters)
    {
        var changes = new SettingChanges();
        foreach ((byte number, long? value) in _values.Where(pair => keeps((QueueSetting)pair.Key, pair.Value)))
        {
            changes._values[number] = value;
        }

        return keepsDeadLetters ? changes.SetDeadLetters(DeadLetters) : changes;
    }
}
