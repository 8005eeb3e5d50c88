namespace RaftMQ.Consensus;

/// <summary>The index of a log entry. The first entry has index 1 (Figure 2).</summary>
public readonly record struct LogIndex(ulong Value) : IComparable<LogIndex>
{
    /// <summary>The index before the first entry.</summary>
    public static readonly LogIndex Zero = new(0);

    public LogIndex Next => new(Value + 1);

    /// <summary>The previous index. Must not be called on <see cref="Zero"/>.</summary>
    public LogIndex Previous
    {
        get
        {
            Invariant.Require(Value > 0, "there is no index before 0");
            return new(Value - 1);
        }
    }

    public static LogIndex Min(LogIndex a, LogIndex b) => a < b ? a : b;

    public static LogIndex Max(LogIndex a, LogIndex b) => a > b ? a : b;

    public int CompareTo(LogIndex other) => Value.CompareTo(other.Value);

    public override string ToString() => Value.ToString(System.Globalization.CultureInfo.InvariantCulture);

    public static bool operator <(LogIndex a, LogIndex b) => a.Value < b.Value;

    public static bool operator >(LogIndex a, LogIndex b) => a.Value > b.Value;

    public static bool operator <=(LogIndex a, LogIndex b) => a.Value <= b.Value;

    public static bool operator >=(LogIndex a, LogIndex b) => a.Value >= b.Value;

    public static LogIndex operator +(LogIndex index, ulong count) => new(index.Value + count);
}

public static class LogIndexSearch
{
    /// <summary>Binary search: the position of the last item that begins at or before an index, or -1.</summary>
    /// <param name="firstOf">Returns the index at which an item begins. The items are sorted by this index.</param>
    public static int LastAtOrBefore<T>(this List<T> items, LogIndex index, Func<T, LogIndex> firstOf)
    {
        int low = 0;
        int high = items.Count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            (low, high) = firstOf(items[middle]) <= index ? (middle + 1, high) : (low, middle);
        }

        return low - 1;
    }
}
