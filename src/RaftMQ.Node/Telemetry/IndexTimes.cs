namespace RaftMQ.Node.Telemetry;

/// <summary>Remembers when an index of the log, such as the commit index, has moved.</summary>
/// <param name="capacity">How many moves it remembers.</param>
internal sealed class IndexTimes(int capacity)
{
    private readonly (ulong Index, long Time)[] _moves = new (ulong, long)[capacity];
    private long _count;

    /// <summary>The current index.</summary>
    public ulong Last { get; private set; }

    /// <summary>The index has moved. It falls if the log is truncated.</summary>
    /// <param name="index">The new index.</param>
    /// <param name="time">When the index moved; 0 if that is unknown.</param>
    public void Record(ulong index, long time)
    {
        Last = index;
        _moves[_count++ % capacity] = (index, time);
    }

    /// <summary>
    /// When the index reached an entry; 0 if it has not. If that move is forgotten, the time of the oldest known move.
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
