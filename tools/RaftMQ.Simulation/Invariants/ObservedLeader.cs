using RaftMQ.Consensus;

namespace RaftMQ.Simulation.Invariants;

/// <summary>
/// One term of a leader: which followers responded and when, the log times that the leader used, and its commits.
/// </summary>
/// <param name="tick">The tick at which the leadership started.</param>
/// <param name="memoryTicks">For how many ticks commits are remembered.</param>
internal sealed class ObservedLeader(Term term, long tick, int memoryTicks)
{
    private readonly Dictionary<ServerId, long> _heardAtTick = [];
    private readonly Queue<LogIndex> _committedAtTicks = new();
    private readonly long _beginsAtTick = tick;
    private (long StampMs, long EarliestMs, long LatestMs)? _firstStamp;
    private long _firstStampAfterTick = tick;

    public Term Term { get; } = term;

    /// <summary>Records that the leader has handled a response to a message of this term.</summary>
    public void RecordResponse(ServerId server, long atTick) => _heardAtTick[server] = atTick;

    /// <summary>The commit index <paramref name="ticks"/> ticks ago; zero in the first ticks of the term.</summary>
    public LogIndex CommittedBefore(int ticks) =>
        _committedAtTicks.Count >= ticks ? _committedAtTicks.ElementAt(_committedAtTicks.Count - ticks) : LogIndex.Zero;

    /// <summary>
    /// Records a tick. The first log time of the leader may already include the time up to the next tick. So the first tick after
    /// this log time raises the upper bound of the clock reading that belongs to the log time.
    /// </summary>
    public void Tick(long ticks, long monotonicMs, LogIndex committed)
    {
        _committedAtTicks.Enqueue(committed);
        if (_committedAtTicks.Count > memoryTicks)
        {
            _committedAtTicks.Dequeue();
        }

        if (ticks - _firstStampAfterTick == 1 && _firstStamp is { } first)
        {
            _firstStamp = first with { LatestMs = monotonicMs };
        }
    }

    /// <summary>
    /// Whether a majority has responded within <paramref name="withinTicks"/>, or the term began within this time.
    /// </summary>
    public bool HasMajority(Membership membership, ServerId self, long now, int withinTicks)
    {
        if (now - _beginsAtTick <= withinTicks)
        {
            return true;
        }

        return Majorities.IsMajority(
            membership, voter => voter == self || (_heardAtTick.TryGetValue(voter, out long at) && now - at <= withinTicks));
    }

    /// <summary>Records a jump of log time. Later log times are compared with the new time.</summary>
    public void Jump(long ticks, long stampMs, long earliestMs, long latestMs) =>
        (_firstStampAfterTick, _firstStamp) = (ticks, (stampMs, earliestMs, latestMs));

    /// <summary>
    /// Whether a log time matches the monotonic clock: log time advances at between half and twice the speed of the clock.
    /// </summary>
    /// <param name="earliestMs">
    /// The lower bound of the time at which the log time was read: the clock at the second-to-last tick.
    /// </param>
    /// <param name="latestMs">The upper bound of the time at which the log time was read: the clock at the last tick.</param>
    public bool IsInTime(long stampMs, long earliestMs, long latestMs)
    {
        _firstStamp ??= (stampMs, earliestMs, latestMs);
        long stamped = stampMs - _firstStamp.Value.StampMs;
        return stamped >= (earliestMs - _firstStamp.Value.LatestMs) / 2
            && stamped <= 2 * (latestMs - _firstStamp.Value.EarliestMs);
    }
}
