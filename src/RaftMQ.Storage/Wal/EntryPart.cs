namespace RaftMQ.Storage.Wal;

/// <summary>
/// A byte range in the payload of a log entry. One entry may contain many messages, and each message is a part.
/// </summary>
/// <param name="Offset">Where the part begins in the payload, in bytes.</param>
/// <param name="Length">The length in bytes; may be 0.</param>
public readonly record struct EntryPart(LogIndex Entry, int Offset, int Length)
{
    /// <summary>The first byte after the part.</summary>
    public int End => Offset + Length;

    /// <summary>Whether the index is valid and the part lies within the largest possible payload.</summary>
    public bool IsPossible =>
        Entry > LogIndex.Zero && Offset >= 0 && Length >= 0 && Offset <= LogEntry.MaxPayloadBytes - Length;
}

/// <summary>Reads parts of entries from the log or from body files.</summary>
/// <param name="wanted">The parts, ascending by entry and offset.</param>
/// <param name="into">
/// Receives the bytes of the parts, in the same order. If the limit is reached, the remaining parts are not read.
/// </param>
/// <param name="maxBytes">The approximate maximum number of bytes to read from the disk. At least one part is read.</param>
public delegate void PartReader(IReadOnlyList<EntryPart> wanted, List<ReadOnlyMemory<byte>> into, int maxBytes);
