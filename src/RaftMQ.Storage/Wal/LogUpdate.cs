namespace RaftMQ.Storage.Wal;

/// <summary>
/// A list of the changes that a <see cref="LogWriter"/> has written. The <see cref="WriteAheadLog"/> needs these updates to read
/// entries and to delete old segments. The writer and the log share nothing else, so each may run on its own thread.
/// </summary>
public sealed class LogUpdate
{
    /// <summary>Whether the writer has used a spare segment, which the log should replace soon.</summary>
    public bool HasNewSegment => Changes.Exists(static change => change is SegmentBegun);

    internal List<LogChange> Changes { get; } = [];

    internal int BytesLeft { get; set; }
}

internal closed record LogChange;

/// <summary>Consecutive entries of one term were written to one segment.</summary>
internal sealed record EntriesWritten(IndexPoint Place, Term Term) : LogChange
{
    /// <summary>
    /// The index of the last entry. The writer increases this index for each further entry, instead of allocating one object per
    /// entry. The index is final once the writer has returned the update.
    /// </summary>
    public LogIndex Last { get; set; } = Place.Index;
}

/// <summary>Entries were removed from the end of the log.</summary>
/// <param name="From">The first removed entry.</param>
/// <param name="Segment">
/// The segment that contains the truncation. The removed entries are in this segment or in earlier ones.
/// </param>
internal sealed record EntriesTruncated(LogIndex From, int Segment) : LogChange;

/// <summary>The oldest spare segment became the current segment.</summary>
internal sealed record SegmentBegun(SegmentHeader Header) : LogChange;
