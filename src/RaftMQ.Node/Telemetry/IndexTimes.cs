namespace RaftMQ.Node.Telemetry;

/// <summary>Remembers the times at which an index of the log, such as the commit index, has changed.</summary>
/// <param name="capacity">The number of changes to remember.</param>
internal sealed class IndexTimes(int capacity)
{
    private readonly (ulong Index, long Time)[] _moves = new (ulong, long)[capacity];
    private long _count;

    public ulong Last { get; private set; }

    /// <summary>Records a new value of the index. The value falls if the log is truncated.</summary>
    /// <param name="time">When the index moved; 0 if that is unknown.</param>
    public void Record(ulong index, long time)
    {
        Last = index;
        _moves[_count++ % capacity] = (index, time);
    }

    /// <summary>
    /// The time at which the index reached an entry; 0 if the index is still lower. If that change is too old to be remembered,
    /// returns the time of the oldest remembered change.
    /// </summary>
    public long TimeOf(ulong entry)
    {
        long time = 0;
        for (long i = _count - 1; i >= Math.Max(0, _count - capacity) && _moves[i % capacity].Index >= entry; i--)
        {
            time = _moves[i % capacity].Time;
        }

        return time;
    }
}
