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
    private long? _offsetMs;
    private int _readings;

    public Term Term { get; } = term;

    /// <summary>Whether the leader has appended a command in this term.</summary>
    public bool HasStamped { get; private set; }

    /// <summary>The leader's monotonic clock when it began to lead, or earlier.</summary>
    public required long BeganMs { get; init; }

    /// <summary>Records that the leader has handled a response to a message of this term.</summary>
    public void RecordResponse(ServerId server, long atTick) => _heardAtTick[server] = atTick;

    /// <summary>The commit index <paramref name="ticks"/> ticks ago; zero in the first ticks of the term.</summary>
    public LogIndex CommittedBefore(int ticks) =>
        _committedAtTicks.Count >= ticks ? _committedAtTicks.ElementAt(_committedAtTicks.Count - ticks) : LogIndex.Zero;

    public void Tick(LogIndex committed)
    {
        _readings++;
        _committedAtTicks.Enqueue(committed);
        if (_committedAtTicks.Count > memoryTicks)
        {
            _committedAtTicks.Dequeue();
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

    /// <summary>Whether log time has advanced exactly as far as the monotonic clock since the first command.</summary>
    /// <param name="monotonicMs">The last reading of the leader's monotonic clock.</param>
    public bool IsInTime(long stampMs, long monotonicMs)
    {
        // A node that has just taken a time from another node does not count the interval up to its next reading.
        _offsetMs = _readings == 0 ? null : _offsetMs ?? stampMs - monotonicMs;
        HasStamped = true;
        return _offsetMs is null || stampMs - monotonicMs == _offsetMs;
    }
}
