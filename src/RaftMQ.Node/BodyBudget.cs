namespace RaftMQ.Node;

/// <summary>
/// Limits the memory of messages on their way from or to clients. Small ones are not counted, because the number of connections
/// and channels limits them.
/// </summary>
/// <param name="limit">The most bytes.</param>
public sealed class BodyBudget(long limit)
{
    /// <summary>Only messages that are larger together are counted.</summary>
    public const int SmallBytes = 4 * 1024;

    private long _usedBytes;

    /// <summary>The most bytes.</summary>
    public long Limit => limit;

    /// <summary>The bytes in use.</summary>
    public long UsedBytes => Volatile.Read(ref _usedBytes);

    /// <summary>How many bytes are counted for the messages of one request.</summary>
    public static long CountedBytes(long bytes) => bytes > SmallBytes ? bytes : 0;

    /// <summary>Reserves more for one request, if that fits. A single request always fits.</summary>
    public bool TryRaise(long from, long to)
    {
        long sum = Interlocked.Add(ref _usedBytes, to - from);
        if (sum <= limit || sum == to)
        {
            return true;
        }

        Interlocked.Add(ref _usedBytes, from - to);
        return false;
    }

    /// <summary>Releases bytes.</summary>
    public void Release(long bytes) => Interlocked.Add(ref _usedBytes, -bytes);
}
