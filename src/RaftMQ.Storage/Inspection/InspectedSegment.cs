namespace RaftMQ.Storage.Inspection;

public sealed record InspectedSegment
{
    public required string Name { get; init; }

    /// <summary>The sequence number in the file name; 1 for the first segment.</summary>
    public required ulong Sequence { get; init; }

    /// <summary>The random segment id. Null if the header is damaged, which makes the whole segment unreadable.</summary>
    public ulong? Id { get; init; }

    public long FileBytes { get; init; }

    /// <summary>The offset of the first byte after the last complete record.</summary>
    public int UsedBytes { get; init; }

    /// <summary>The number of complete records of all types.</summary>
    public long Records { get; init; }

    /// <summary>The index of the first entry, or null if there is none. The entry may have been truncated later.</summary>
    public LogIndex? FirstIndex { get; init; }

    /// <summary>The index of the last entry, or null if there is none.</summary>
    public LogIndex? LastIndex { get; init; }
}
