namespace RaftMQ.Queues.Limits;

/// <summary>New values for some limits. The other limits stay as they are.</summary>
public sealed class LimitChanges
{
    private readonly NumberedValues _values;

    public LimitChanges()
        : this([])
    {
    }

    private LimitChanges(NumberedValues values) => _values = values;

    /// <summary>
    /// The changes that turn the default limits into these limits. The first entry of a cluster sets the limits this way.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException"><see cref="EngineLimits.RangeOf"/> does not allow a value.</exception>
    public static LimitChanges To(EngineLimits limits)
    {
        var changes = new LimitChanges();
        for (EngineLimit limit = EngineLimit.None + 1; limit <= EngineLimits.Last; limit++)
        {
            if (limits[limit] != EngineLimits.Default[limit])
            {
                changes.Set(limit, limits[limit]);
            }
        }

        return changes;
    }

    /// <summary>Changes one limit.</summary>
    /// <exception cref="ArgumentOutOfRangeException"><see cref="EngineLimits.RangeOf"/> does not allow the value.</exception>
    public LimitChanges Set(EngineLimit limit, long value)
    {
        _values.Set((byte)limit, value, EngineLimits.RangeOf(limit));
        return this;
    }

    public override string ToString() => string.Join(", ", _values.Select(pair => $"{(EngineLimit)pair.Key} = {pair.Value}"));

    internal EngineLimits ApplyTo(EngineLimits limits)
    {
        foreach ((byte number, long? value) in _values)
        {
            limits = limits.With((EngineLimit)number, value!.Value);
        }

        return limits;
    }

    internal void Write(PayloadWriter writer) => _values.Write(writer);

    internal static LimitChanges Read(ref PayloadReader reader) =>
        new(NumberedValues.Read(ref reader, number => EngineLimits.RangeOf((EngineLimit)number)));
}
