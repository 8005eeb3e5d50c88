namespace RaftMQ.Queues.Settings;

/// <summary>The values that a setting or a limit may have.</summary>
/// <param name="MayBeNull">Whether null is also allowed, which means no limit.</param>
public readonly record struct ValueRange(long Min, long Max, bool MayBeNull = false)
{
    internal static readonly ValueRange Empty = new(0, -1);

    public bool Contains(long? value) => value is { } number ? number >= Min && number <= Max : MayBeNull;
}
