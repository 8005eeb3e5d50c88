namespace RaftMQ.Node;

/// <summary>
/// Limits the memory of messages on their way from or to clients. Small messages are not counted, because the limits on
/// connections and channels already bound their memory.
/// </summary>
public sealed class BodyBudget(long limit)
{
    /// <summary>The size up to which the messages of one request, taken together, do not count against the budget.</summary>
    public const int SmallBytes = 4 * 1024;

    private long _usedBytes;

    /// <summary>The size of the budget in bytes.</summary>
    public long Limit => limit;

    /// <summary>The reserved bytes.</summary>
    public long UsedBytes => Volatile.Read(ref _usedBytes);

    /// <summary>How many bytes are counted for the messages of one request.</summary>
    public static long CountedBytes(long bytes) => bytes > SmallBytes ? bytes : 0;

    /// <summary>
    /// Raises the reservation of one request, if the budget allows it. If no other request has a reservation, the request may
    /// exceed the budget.
    /// </summary>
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

    /// <summary>Returns reserved bytes to the budget.</summary>
    public void Release(long bytes) => Interlocked.Add(ref _usedBytes, -bytes);
}
