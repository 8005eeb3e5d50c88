namespace RaftMQ.Storage.Wal;

/// <summary>
/// The terms of all entries, stored as ranges of equal terms. So the size depends on the number of elections, not on the length
/// of the log.
/// </summary>
internal sealed class TermRanges
{
    private List<TermRange> _ranges = [];

    /// <summary>The first entry, or <see cref="LastIndex"/> plus one if there is none.</summary>
    public LogIndex First { get; private set; } = new(1);

    public LogIndex LastIndex { get; private set; }

    public Term LastTerm => _ranges.Count == 0 ? Term.Zero : _ranges[^1].Term;

    public IReadOnlyList<TermRange> Ranges => _ranges;

    /// <summary>Sets the index of the first entry. The log must be empty.</summary>
    public void StartAt(LogIndex first)
    {
        Invariant.Require(_ranges.Count == 0 && first > LogIndex.Zero, "the first index is set only in an empty log");
        (First, LastIndex) = (first, first.Previous);
    }

    public void Clear() => _ranges.Clear();

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Append(LogPosition position) => Append(position.Index, position.Index, position.Term);

    /// <summary>Adds consecutive entries of one term.</summary>
    public void Append(LogIndex first, LogIndex last, Term term)
    {
        Invariant.Require(first == LastIndex.Next && first <= last, "the log has no gaps");
        Invariant.Require(term >= LastTerm, "terms never decrease in the log");
        if (_ranges.Count == 0 || _ranges[^1].Term != term)
        {
            _ranges.Add(new TermRange(first, term));
        }

        LastIndex = last;
    }

    public void TruncateFrom(LogIndex index)
    {
        Invariant.Require(index > LogIndex.Zero && index <= LastIndex.Next, "only entries that exist are truncated");
        while (_ranges.Count > 0 && _ranges[^1].First >= index)
        {
            _ranges.RemoveAt(_ranges.Count - 1);
        }

        LastIndex = index.Previous;
        First = LogIndex.Min(First, index);
    }

    /// <summary>Removes the entries before this index.</summary>
    public void ReleaseBefore(LogIndex first)
    {
        Invariant.Require(first <= LastIndex.Next, "only entries that exist are released");
        if (first > First)
        {
            _ranges = From(first);
            First = first;
        }
    }

    /// <summary>Returns the terms of the entries from <paramref name="first"/> on.</summary>
    public List<TermRange> From(LogIndex first)
    {
        var ranges = new List<TermRange>();
        for (int i = 0; i < _ranges.Count; i++)
        {
            LogIndex end = i + 1 < _ranges.Count ? _ranges[i + 1].First : LastIndex.Next;
            if (end > first)
            {
                ranges.Add(_ranges[i] with { First = LogIndex.Max(first, _ranges[i].First) });
            }
        }

        return ranges;
    }

    /// <summary>
    /// Whether the log has an entry with this index and term. False for an entry that was truncated and replaced, because the new
    /// entry has another term.
    /// </summary>
    public bool Holds(LogPosition position) => TermAt(position.Index) == position.Term;

    /// <summary>Returns the term of the entry at an index, or null if there is none.</summary>
    public Term? TermAt(LogIndex index) =>
        index < First || index > LastIndex ? null : _ranges[_ranges.LastAtOrBefore(index, range => range.First)].Term;
}
