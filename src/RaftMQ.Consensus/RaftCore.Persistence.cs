namespace RaftMQ.Consensus;

/// <summary>
/// Tracks which state is durable on this server (Figure 2, "persistent state"). Writes complete in order. After a truncation, a
/// pending write counts only up to the truncation point.
/// </summary>
public sealed partial class RaftCore
{
    private Queue<PendingWrite> _pendingWrites = new();
    private Term _durableTerm;
    private LogIndex _durableIndex;
    private LogIndex _lastSentToDisk;
    private LogIndex _appliedIndex;

    /// <summary>A write that was sent to the disk and is not yet durable.</summary>
    /// <param name="Term">The current term when the write was created.</param>
    /// <param name="Last">The end of the log when the write was created.</param>
    /// <param name="DurableUpTo">
    /// The last entry of the current log that this write makes durable. Lower than <see cref="Last"/> after a truncation.
    /// </param>
    private readonly record struct PendingWrite(Term Term, LogPosition Last, LogIndex DurableUpTo);

    /// <summary>Call this when the write with this term and last entry is durable. All earlier writes are durable too.</summary>
    public void OnPersisted(Term term, LogPosition last)
    {
        bool found = false;
        while (!found && _pendingWrites.TryDequeue(out PendingWrite write))
        {
            found = write.Term == term && write.Last == last;
            _durableTerm = write.Term;
            _durableIndex = LogIndex.Max(_durableIndex, write.DurableUpTo);
        }

        Invariant.Require(found, "the disk confirms only writes that it was given");
        if (Role == Role.Candidate && !_isPreVote && _durableTerm == CurrentTerm && VotedFor == _options.Self)
        {
            CountVote(_options.Self);
        }
        else if (Role == Role.Leader)
        {
            CommitByCounting();
            ReleaseUncommitted();
        }
        else
        {
            CommitAsFollower();
        }
    }

    /// <summary>The highest index that is durable on this server.</summary>
    public LogIndex DurableIndex => _durableIndex;

    /// <summary>
    /// Call this when the entries up to this index are applied. Applied and durable entries may be evicted from memory when
    /// <see cref="RaftOptions.TailBytes"/> is exceeded.
    /// </summary>
    /// <param name="index">The last applied entry. It may be uncommitted only as <see cref="LeadsAlone"/> allows.</param>
    /// <param name="now">The current log time, which gives the age of the entries.</param>
    public void OnApplied(LogIndex index, LogTime now)
    {
        _appliedIndex = index;
        var last = LogIndex.Min(index, _durableIndex);
        _log.EvictUpTo(last, _options.TailBytes);
        _log.EvictUpTo(last, _options.IdleTailBytes, untilMs: now.Milliseconds - RaftOptions.LargeTailMs);
    }

    private void LimitPendingWrites(LogIndex last)
    {
        if (_pendingWrites.Count > 0)
        {
            _pendingWrites = new Queue<PendingWrite>(
                _pendingWrites.Select(write => write with { DurableUpTo = LogIndex.Min(write.DurableUpTo, last) }));
        }
    }
}
