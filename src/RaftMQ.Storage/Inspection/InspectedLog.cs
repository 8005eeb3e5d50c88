namespace RaftMQ.Storage.Inspection;

/// <summary>A summary of a log, up to its end or to the first damage.</summary>
public sealed record InspectedLog
{
    /// <summary>Whether nothing in the log is damaged.</summary>
    public bool IsWhole { get; init; }

    public HardState HardState { get; init; }

    /// <summary>
    /// The index before the first entry of the log. Zero if the log begins with entry 1; otherwise the index of a deleted entry
    /// that a snapshot covers. If the log is empty, its next entry follows this index.
    /// </summary>
    public LogIndex BeginsAfter { get; init; }

    /// <summary>The first entry, or zero if there is none.</summary>
    public LogPosition First { get; init; }

    /// <summary>The last entry, or zero if there is none.</summary>
    public LogPosition Last { get; init; }

    /// <summary>The time of the last entry, in the log or in the oldest snapshot.</summary>
    public LogTime LastTime { get; init; }

    /// <summary>
    /// The cluster id from the bootstrap entry, in the log or in a snapshot. None if there is no bootstrap entry.
    /// </summary>
    public ClusterId Cluster { get; init; }

    /// <summary>The configuration at the end of the log, from the log or a snapshot. Null if there is none.</summary>
    public Membership? Membership { get; init; }

    /// <summary>The index of <see cref="Membership"/>, or zero.</summary>
    public LogIndex MembershipIndex { get; init; }

    /// <summary>The number of entries that were written, by kind. Includes entries that were truncated later.</summary>
    public EntryCounts Written { get; init; }

    public long Truncations { get; init; }

    public ulong TruncatedEntries { get; init; }

    /// <summary>
    /// Whether the last record is a sync mark. If so, the log was idle when the node stopped, and all records were durable.
    /// </summary>
    public bool EndsWithMark { get; init; }

    /// <summary>The number of readable entries after the first damage. No other property includes these entries.</summary>
    public long EntriesAfterDamage { get; init; }
}

/// <summary>The number of entries of each kind.</summary>
/// <param name="PayloadBytes">The size of all payloads.</param>
public readonly record struct EntryCounts(long Bootstraps, long NoOps, long Commands, long Memberships, long PayloadBytes)
{
    public long Total => Bootstraps + NoOps + Commands + Memberships;

    internal EntryCounts With(EntryKind kind, int payloadBytes)
    {
        EntryCounts counts = this with { PayloadBytes = PayloadBytes + payloadBytes };
        return kind switch
        {
            EntryKind.Bootstrap => counts with { Bootstraps = Bootstraps + 1 },
            EntryKind.NoOp => counts with { NoOps = NoOps + 1 },
            EntryKind.Command => counts with { Commands = Commands + 1 },
            EntryKind.Membership => counts with { Memberships = Memberships + 1 },
            _ => throw new InvariantViolatedException("only entries of a known kind are counted"),
        };
    }
}
