using RaftMQ.Consensus;

namespace RaftMQ.Simulation.Invariants;

/// <summary>
/// One term of a leader: which followers answered and when, the log times that it used, and its
/// commits.
/// </summary>
/// <param name="term">The term.</param>
/// <param name="tick">The tick at which it started.</param>
/// <param name="memoryTicks">For how many ticks commits are remembered.</param>
internal sealed class ObservedLeader(Term term, long tick, int memoryTicks)
{
    private readonly Dictionary<ServerId, long> _heardAtTick = [];
    private readonly Queue<LogIndex> _committedAtTicks = new();
    private readonly long _beginsAtTick = tick;
    private (long StampMs, long EarliestMs, long LatestMs)? _firstStamp;
    private long _firstStampAfterTick = tick;

    public Term Term { get; } = term;

    /// <summary>The leader handles an answer to a message of this term.</summary>
    public void RecordResponse(ServerId server, long atTick) => _heardAtTick[server] = atTick;

    /// <summary>The commit index so many ticks ago; zero in the first ticks of the term.</summary>
    public LogIndex CommittedBefore(int ticks) =>
        _committedAtTicks.Count >= ticks ? _committedAtTicks.ElementAt(_committedAtTicks.Count - ticks) : LogIndex.Zero;

    /// <summary>
    /// A tick. The time before the first tick after the first log time may be counted in that log
    /// time already.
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
    /// Whether a majority has responded within so many ticks, or the term is younger.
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

    /// <summary>Log time has jumped. Later times are compared with this one.</summary>
    public void Jump(long ticks, long stampMs, long earliestMs, long latestMs) =>
        (_firstStampAfterTick, _firstStamp) = (ticks, (stampMs, earliestMs, latestMs));

    /// <summary>
    /// Whether a log time fits the monotonic clock: it advances at between half and twice the speed
    /// of the clock.
    /// </summary>
    /// <param name="stampMs">The log time.</param>
    /// <param name="earliestMs">The clock at the tick before the last one. The log time is not
    /// older.</param>
    /// <param name="latestMs">The clock at the last tick. The log time is not newer.</param>
    public bool IsInTime(long stampMs, long earliestMs, long latestMs)
    {
        _firstStamp ??= (stampMs, earliestMs, latestMs);
        long stamped = stampMs - _firstStamp.Value.StampMs;
        return stamped >= (earliestMs - _firstStamp.Value.LatestMs) / 2
            && stamped <= 2 * (latestMs - _firstStamp.Value.EarliestMs);
    }
}
