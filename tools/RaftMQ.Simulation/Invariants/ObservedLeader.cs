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
    /// Records a tick. The leader computes its first log time from a clock reading whose exact value is not known here, and which
    /// may be as late as the next tick. So the first tick after that log time raises the upper bound for the reading.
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
    /// The earliest monotonic time at which the leader can have computed the log time: the time of the second-to-last tick.
    /// </param>
    /// <param name="latestMs">
    /// The latest monotonic time at which the leader can have computed the log time: the time of the last tick.
    /// </param>
    public bool IsInTime(long stampMs, long earliestMs, long latestMs)
    {
        _firstStamp ??= (stampMs, earliestMs, latestMs);
        long stamped = stampMs - _firstStamp.Value.StampMs;
        return stamped >= (earliestMs - _firstStamp.Value.LatestMs) / 2
            && stamped <= 2 * (latestMs - _firstStamp.Value.EarliestMs);
    }
}
