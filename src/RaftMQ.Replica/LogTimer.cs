namespace RaftMQ.Replica;

/// <summary>
/// Proposes an entry when something is due in the queues: the end of a lease, a delay or a time to live. Only these entries make
/// anything expire, so expiry happens at the same point of the log on every node. The timer has only one entry in flight, so a
/// million messages that are due together do not delay other requests. It proposes one entry for each tick, and a few more while
/// work is left over. After an entry with many dead letters the timer pauses.
/// </summary>
/// <param name="headers">
/// Supplies the entries that carry the routes of dead letters. The timer alternates between these entries and the entries that
/// advance the time.
/// </param>
internal sealed class LogTimer(ReplicaContext context, ClockSync clocks, DeadLetterHeaderSource headers)
{
    private const int MaxEntriesPerTick = 5;

    private readonly Cooldown _cooldown = new();
    private LogPosition _proposed;
    private long? _proposedMs;
    private bool _mayPropose;
    private bool _wasTimeLast;
    private int _entriesOfTick;

    private bool WasCostly => context.LeaderEntryWork > context.Machine.Limits.MaxWorkPerEntry / 4;

    /// <summary>Whether the entry of this tick is applied, and the next entry may follow at once.</summary>
    private bool MayContinue => _entriesOfTick is > 0 and < MaxEntriesPerTick && !context.IsInFlight(_proposed) && !WasCostly;

    public void OnTick()
    {
        if (_proposedMs is { } proposedMs && !context.IsInFlight(_proposed))
        {
            _proposedMs = null;
            if (WasCostly)
            {
                _cooldown.Begin(proposedMs);
            }
        }

        _cooldown.OnTick(context.NowMs, context.Options.Raft.TickMilliseconds);
        _mayPropose = !context.IsInFlight(_proposed) && !_cooldown.IsActive;
        _entriesOfTick = 0;
    }

    /// <inheritdoc cref="SkipTimeInput"/>
    public void SkipTo(long timeMs)
    {
        clocks.SkipTo(timeMs);

        // A test has skipped time and waits for the entry, so propose it now and not at the next tick.
        _mayPropose = !context.IsInFlight(_proposed);
    }

    /// <summary>Proposes the entry if this node leads and something is due.</summary>
    /// <param name="isWanted">Whether an entry is wanted although nothing is due.</param>
    public void Update(bool isWanted = false)
    {
        if (!(_mayPropose || MayContinue) || !context.MayPropose)
        {
            return;
        }

        var advance = new AdvanceTime
        {
            ServingSinceMs = clocks.ServingSinceMs,
            OutageMs = clocks.OutageMs,
            Step = clocks.DueStep,
        };
        bool isDue = _mayPropose
            ? isWanted || clocks.WantsEntry || context.Machine.NextAdvanceMs <= context.Clock.Now.Milliseconds
            : context.Machine.NextAdvanceMs <= context.Machine.LastTimeMs;
        byte[]? entry = _wasTimeLast || !isDue ? headers.NextEntry() : null;
        bool isTime = entry is null && isDue;
        entry = isTime ? BatchWriter.Alone(advance) : entry;
        if (entry is null)
        {
            return;
        }

        ProposeResult result = context.Core.Propose(context.Clock.Now, entry);
        if (result.Outcome == ProposeOutcome.Proposed)
        {
            (_proposed, _proposedMs, _mayPropose, _wasTimeLast) = (result.Position, context.NowMs, false, isTime);
            _entriesOfTick++;
            if (isTime)
            {
                clocks.OnProposed(advance);
            }
        }
    }
}
