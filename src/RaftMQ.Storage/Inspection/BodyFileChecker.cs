namespace RaftMQ.Storage.Inspection;

/// <summary>
/// Checks the order of the records in a body file (FORMAT.md). A copy contains parts of entries and ends with a sync mark. A
/// former segment contains every entry of its range, because a segment with truncated entries is always copied, never renamed.
/// </summary>
/// <param name="isCopy">Whether the file is a copy of parts of entries, and not a former segment.</param>
internal sealed class BodyFileChecker(LogIndex first, LogIndex last, bool isCopy)
{
    private LogIndex _last = first.Previous;
    private int _lastEnd;
    private bool _isPositionUnknown;
    private bool _isMarked;

    /// <summary>The number of entries that the file contains, completely or in part.</summary>
    public long Entries { get; private set; }

    /// <summary>
    /// The error to report if the file has no more records, or null if the file may end after the records added so far.
    /// </summary>
    public string? EndError =>
        isCopy && !_isMarked ? "the file is incomplete: the mark at its end is missing"
        : isCopy || _isPositionUnknown || _last == last ? null
        : $"the file ends with entry {_last}, but by its name it should end with entry {last}";

    /// <summary>
    /// Call this after damaged or missing records were skipped. The next record then need not follow the previous record.
    /// </summary>
    public void MarkPositionUnknown() => _isPositionUnknown = true;

    /// <summary>Adds a complete record.</summary>
    /// <returns>Why the record is out of order, or null.</returns>
    public string? Add(in RecordHeader record)
    {
        string? error = record.Type switch
        {
            _ when _isMarked => "a record follows the mark at the end of the file",
            not (RecordType.Part or RecordType.SyncedMark) when isCopy =>
                "this file is a copy of entry parts, but has another kind of record",
            RecordType.Part when !isCopy => "this file is a former log segment, but has only a part of an entry",
            RecordType.Entry or RecordType.Part => AddEntry(record),
            _ => null,
        };
        _isMarked |= isCopy && record.Type == RecordType.SyncedMark;
        return error;
    }

    private string? AddEntry(in RecordHeader record)
    {
        var index = new LogIndex(record.Index);
        bool isSame = isCopy && index == _last;
        bool isWithin = first <= index && index <= last;
        bool follows = isSame
            ? record.PartOffset >= _lastEnd
            : index > _last && (isCopy || _isPositionUnknown || index == _last.Next);
        string? error = (isWithin, follows) switch
        {
            (false, _) => $"entry {index} is outside the range in the file's name",
            (_, true) => null,
            _ when isSame => $"two parts of entry {index} overlap or are in the wrong order",
            _ => $"entry {index} does not follow entry {_last}",
        };
        Entries += isSame ? 0 : 1;
        (_last, _lastEnd, _isPositionUnknown) = (index, record.PartOffset + record.Length, false);
        return error;
    }
}
