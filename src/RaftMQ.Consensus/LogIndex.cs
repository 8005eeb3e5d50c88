namespace RaftMQ.Consensus;

/// <summary>The index of a log entry. The first entry has index 1 (Figure 2).</summary>
public readonly record struct LogIndex(ulong Value) : IComparable<LogIndex>
{
    /// <summary>The index before the first entry.</summary>
    public static readonly LogIndex Zero = new(0);

    /// <summary>The next index.</summary>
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

    /// <summary>The lower of two indexes.</summary>
    public static LogIndex Min(LogIndex a, LogIndex b) => a < b ? a : b;

    /// <summary>The higher of two indexes.</summary>
    public static LogIndex Max(LogIndex a, LogIndex b) => a > b ? a : b;

    /// <inheritdoc/>
    public int CompareTo(LogIndex other) => Value.CompareTo(other.Value);

    /// <inheritdoc/>
    public override string ToString() => Value.ToString(System.Globalization.CultureInfo.InvariantCulture);

    /// <summary>Compares two indexes.</summary>
    public static bool operator <(LogIndex a, LogIndex b) => a.Value < b.Value;

    /// <summary>Compares two indexes.</summary>
    public static bool operator >(LogIndex a, LogIndex b) => a.Value > b.Value;

    /// <summary>Compares two indexes.</summary>
    public static bool operator <=(LogIndex a, LogIndex b) => a.Value <= b.Value;

    /// <summary>Compares two indexes.</summary>
    public static bool operator >=(LogIndex a, LogIndex b) => a.Value >= b.Value;

    /// <summary>Adds <paramref name="count"/> to an index.</summary>
    public static LogIndex operator +(LogIndex index, ulong count) => new(index.Value + count);
}
