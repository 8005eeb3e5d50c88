namespace RaftMQ.Storage.Wal;

/// <summary>
/// The rules for the order of log records, shared by recovery and inspection. The log has no gaps. The terms of the entries and
/// the stored term never decrease.
/// </summary>
internal static class RecordOrder
{
    /// <summary>Returns why a record may not come next in the log, or null if it may.</summary>
    /// <param name="record">A complete record.</param>
    /// <param name="last">The last entry. Null if unknown because the first segments were deleted.</param>
    /// <param name="currentTerm">The stored term.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static string? Validate(in RecordHeader record, LogPosition? last, Term currentTerm)
    {
        switch (record.Type)
        {
            case RecordType.Entry:
                var position = new LogPosition(new LogIndex(record.Index), new Term(record.Term));
                bool follows = position.Index > LogIndex.Zero
                    && (last is not { } before || (position.Index == before.Index.Next && position.Term >= before.Term));
                return follows && position.Term <= currentTerm ? null : $"entry {position} does not follow entry {last}";
            case RecordType.Truncation:
                return record.Index > 0 && (last is not { } end || record.Index <= end.Index.Value)
                    ? null
                    : "a truncation of entries that do not exist";
            case RecordType.HardState:
                return record.Term >= currentTerm.Value ? null : "the stored term decreases";
            case RecordType.Part:
                return $"the log contains only a part of entry {record.Index}";
            default:
                return null;
        }
    }
}
