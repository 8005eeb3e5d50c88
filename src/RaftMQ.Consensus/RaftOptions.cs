namespace RaftMQ.Consensus;

/// <summary>The settings of a <see cref="RaftCore"/>. Times are in ticks.</summary>
public sealed record RaftOptions
{
    /// <summary>The default of <see cref="TailBytes"/> and of <see cref="IdleTailBytes"/>.</summary>
    public const long SmallTailBytes = 8 * 1024 * 1024;

    /// <summary>
    /// How long an entry stays in the tail beyond <see cref="IdleTailBytes"/>, in milliseconds of log time. So only a fast log
    /// has a large tail, and an idle node releases it.
    /// </summary>
    public const int LargeTailMs = 2_000;

    public required ServerId Self { get; init; }

    /// <summary>The seed for random election timeouts. Use a different seed for each start.</summary>
    public required ulong Seed { get; init; }

    /// <summary>The duration of a tick in milliseconds, 1 to 1,000. Messages state times in milliseconds.</summary>
    public int TickMilliseconds { get; init; } = 10;

    /// <summary>
    /// The lower limit of the adaptive timeout <see cref="RaftCore.ElectionTimeoutTicks"/>. At least 4 times
    /// <see cref="HeartbeatTicks"/>.
    /// </summary>
    public int ElectionTimeoutTicks { get; init; } = 20;

    /// <summary>
    /// The maximum election timeout that this server announces as a leader. At least <see cref="ElectionTimeoutTicks"/>.
    /// </summary>
    public int MaxElectionTimeoutTicks { get; init; } = 500;

    /// <summary>
    /// The election timeout that a new process announces if it leads at once, until it has measured short response times. A new
    /// process is slow while it loads and compiles its code. 0 for no longer timeout.
    /// </summary>
    public int ColdStartTimeoutTicks { get; init; }

    /// <summary>
    /// The length of the time window in which the leader tracks the longest response time of each peer. A measured response time
    /// is forgotten after one to two windows. At least 1.
    /// </summary>
    public int WaitWindowTicks { get; init; } = 3_000;

    /// <summary>
    /// The leader forgets a long response time early if, for this number of ticks, all responses were at least four times faster.
    /// At least 1.
    /// </summary>
    public int RecoveryTicks { get; init; } = 400;

    /// <summary>Ticks between the leader's heartbeats. At least 1.</summary>
    public int HeartbeatTicks { get; init; } = 5;

    /// <summary>The maximum size of all payloads in one AppendEntries, in bytes. A larger entry is sent alone.</summary>
    public int MaxAppendBytes { get; init; } = 256 * 1024;

    /// <summary>The maximum number of entries in one AppendEntries.</summary>
    public int MaxAppendEntries { get; init; } = 1024;

    /// <summary>The maximum number of non-empty AppendEntries in flight per follower.</summary>
    public int MaxInFlightAppends { get; init; } = 16;

    /// <summary>The maximum number of payload bytes in flight per follower.</summary>
    public long MaxInFlightBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>The maximum number of uncommitted payload bytes on a leader. At this limit, proposals are refused.</summary>
    public long MaxUncommittedBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>The maximum number of uncommitted entries on a leader.</summary>
    public int MaxUncommittedEntries { get; init; } = 65_536;

    /// <summary>
    /// How many bytes of applied and durable entries are kept in memory for followers that are a little behind. An entry needs
    /// about 100 bytes besides its payload. Older entries are loaded from disk. Beyond <see cref="IdleTailBytes"/>, an entry is
    /// kept for <see cref="LargeTailMs"/> at most.
    /// </summary>
    public long TailBytes { get; init; } = SmallTailBytes;

    /// <summary>The part of <see cref="TailBytes"/> that stays in memory however old its entries are.</summary>
    public long IdleTailBytes { get; init; } = SmallTailBytes;

    /// <summary>
    /// The maximum size of a piece of a snapshot in bytes, 1 to <see cref="Messages.InstallSnapshot.MaxDataBytes"/>.
    /// </summary>
    public int MaxSnapshotPieceBytes { get; init; } = 1024 * 1024;

    /// <summary>
    /// How long a snapshot transfer may stall before it is aborted. At least 1; the default is 50 times the shortest election
    /// timeout. The disk must be able to store a piece in this time. The installation after the last piece may take longer.
    /// </summary>
    public int SnapshotTimeoutTicks
    {
        get => field > 0 ? field : 50 * ElectionTimeoutTicks;
        init;
    }

    /// <summary>The maximum number of reads that wait for a confirmation of leadership.</summary>
    public int MaxPendingReads { get; init; } = 65_536;

    /// <summary>Converts a duration to whole ticks. The result is rounded down, and is at least 1.</summary>
    public int TicksOf(int milliseconds) => Math.Max(1, milliseconds / TickMilliseconds);
}
