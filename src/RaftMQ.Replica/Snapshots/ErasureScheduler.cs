namespace RaftMQ.Replica.Snapshots;

/// <summary>
/// Removes the bytes of all messages that have left the state from this node's disk, when an operator asks for that
/// (src/RaftMQ.Storage/README.md#erasure). <see cref="DiskErasure"/> is the disk's part.
/// <code>
/// off ──asked──▶ the disk ends its segments ──▶ wants a snapshot ──▶ the disk compacts ──▶ off
/// </code>
/// </summary>
internal sealed class ErasureScheduler(ReplicaContext context)
{
    private LogIndex _wanted;

    /// <summary>The entry that was applied when the running erasure began; null while none runs.</summary>
    private LogIndex? _running;

    /// <summary>The last entry of the ended segments, while the disk waits for a snapshot with it.</summary>
    private LogIndex? _awaited;

    /// <summary>The applied entry at the last request, until a later entry is applied.</summary>
    private LogIndex? _askedAt;

    /// <summary>The files have no message that had left the state at this entry.</summary>
    public LogIndex ErasedUpTo { get; private set; }

    /// <summary>A snapshot needs an entry after the last snapshot. So a leader appends one for each request.</summary>
    public bool WantsEntry => _askedAt == context.Applied.Index;

    /// <summary>The log may have been truncated since the segments have ended.</summary>
    public bool WantsSnapshot => _awaited is { } last && context.Applied.Index >= LogIndex.Min(last, context.Core.Log.Last.Index);

    /// <summary>Whether the disk waits for the deletion of the older snapshot.</summary>
    public bool IsCompacting { get; private set; }

    public void OnAsked(ErasureInput request)
    {
        _wanted = LogIndex.Max(_wanted, request.UpTo);
        _askedAt = context.Applied.Index;
    }

    public void Update()
    {
        if (_running is null && _wanted > ErasedUpTo && context.Applied.Index >= _wanted && !context.Machine.IsCleaningUp)
        {
            _running = context.Applied.Index;
            context.Ports.AskDisk(new ErasureBegin());
        }
    }

    public void OnSegmentsEnded(SegmentsEndedInput ended) => _awaited = ended.Last;

    public void OnSnapshotTaken() => (_awaited, IsCompacting) = (null, true);

    public void OnEnded(ErasureEndedInput ended)
    {
        Invariant.Require(_running is not null, "only a requested erasure ends");
        ErasedUpTo = ended.IsComplete ? _running.Value : ErasedUpTo;

        // After a failure, the next request begins again. That paces the attempts.
        _wanted = ended.IsComplete ? _wanted : LogIndex.Zero;
        _running = null;
        _awaited = null;
        IsCompacting = false;
    }

    /// <summary>The received files may have erased bytes between their messages.</summary>
    public void OnSnapshotInstalled() => ErasedUpTo = LogIndex.Zero;
}
