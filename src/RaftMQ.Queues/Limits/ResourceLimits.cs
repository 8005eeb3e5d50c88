namespace RaftMQ.Queues.Limits;

/// <summary>
/// The limits of a virtual host or a user, or a change of these limits. In a change, null removes a limit. Immutable.
/// </summary>
public sealed class ResourceLimits : IEquatable<ResourceLimits>
{
    private readonly NumberedValues _values;

    private ResourceLimits(NumberedValues values) => _values = values;

    /// <summary>No limit, or no change.</summary>
    public static ResourceLimits None { get; } = new([]);

    /// <summary>The values that a limit may have. A limit of 0 forbids any use of the resource.</summary>
    public static ValueRange Range { get; } = new(0, EngineLimits.Highest, MayBeNull: true);

    /// <summary>The resources that have a value here, in the order of <see cref="Resource"/>.</summary>
    public IEnumerable<Resource> Resources => _values.Keys.Select(number => (Resource)number);

    /// <summary>The limit of a resource; null for none.</summary>
    public long? this[Resource resource] =>
        _values.Count > 0 && _values.TryGetValue((byte)resource, out long? value) ? value : null;

    /// <summary>A copy with a new value for one resource.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is outside <see cref="Range"/>.</exception>
    public ResourceLimits With(Resource resource, long? value)
    {
        NumberedValues values = Copy(_values);
        values.Set((byte)resource, value, RangeOf((byte)resource));
        return new ResourceLimits(values);
    }

    public ResourceLimits After(ResourceLimits change) =>
        new(Copy(_values.Where(pair => !change._values.ContainsKey(pair.Key)).Concat(change._values)
            .Where(pair => pair.Value is not null)));

    public bool Equals(ResourceLimits? other) => other is not null && _values.SequenceEqual(other._values);

    public override bool Equals(object? obj) => Equals(obj as ResourceLimits);

    public override int GetHashCode() => _values.Count;

    /// <summary>For example <c>maxQueues=10, maxBytes=none</c>.</summary>
    public override string ToString() => string.Join(", ", Resources.Select(resource =>
        $"{ResourceRow.Of(resource).LimitName}={(this[resource] is { } value ? $"{value}" : "none")}"));

    internal void Write(PayloadWriter writer) => _values.Write(writer);

    internal static ResourceLimits Read(ref PayloadReader reader) =>
        NumberedValues.Read(ref reader, RangeOf) is { Count: > 0 } values ? new ResourceLimits(values) : None;

    private static ValueRange RangeOf(byte number) => number > 0 && number <= ResourceRow.All.Count ? Range : ValueRange.Empty;

    private static NumberedValues Copy(IEnumerable<KeyValuePair<byte, long?>> pairs)
    {
        var values = new NumberedValues();
        foreach ((byte number, long? value) in pairs)
        {
            values.Add(number, value);
        }

        return values;
    }
}
