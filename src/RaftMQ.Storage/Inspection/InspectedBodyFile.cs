namespace RaftMQ.Storage.Inspection;

public enum BodyFileKind
{
    /// <summary>The header is damaged, so the kind is unknown.</summary>
    Unreadable,

    /// <summary>A former log segment that was renamed.</summary>
    Segment,

    /// <summary>A file with parts of entries that were copied from segments or other body files.</summary>
    Copy,
}

/// <summary>A file with bodies of waiting messages whose log entries were deleted.</summary>
public sealed record InspectedBodyFile
{
    public required string Name { get; init; }

    /// <summary>The first entry of the range in the file name.</summary>
    public required LogIndex First { get; init; }

    /// <summary>The last entry of the range in the file name.</summary>
    public required LogIndex Last { get; init; }

    public BodyFileKind Kind { get; init; }

    public long FileBytes { get; init; }

    /// <summary>The number of readable entries.</summary>
    public long Entries { get; init; }

    public bool IsSound { get; init; }

    /// <summary>
    /// The name of the file that has replaced this file, because its range contains this file's range. Null if this file is
    /// valid. The next start deletes a replaced file.
    /// </summary>
    public string? Within { get; init; }
}
