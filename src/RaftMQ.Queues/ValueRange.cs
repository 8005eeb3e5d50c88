namespace RaftMQ.Queues;

/// <summary>The values that a setting or a limit may have.</summary>
/// <param name="Min">The lowest allowed value.</param>
/// <param name="Max">The highest allowed value.</param>
/// <param name="MayBeNull">Whether null is also allowed, which means no limit.</param>
public readonly record struct ValueRange(long Min, long Max, bool MayBeNull = false)
{
    /// <summary>No value is allowed.</summary>
    internal static readonly ValueRange Empty = new(0, -1);

    /// <summary>Whether a value is allowed.</summary>
    public bool Contains(long? value) => value is { } number ? number >= Min && number <= Max : MayBeNull;
}
