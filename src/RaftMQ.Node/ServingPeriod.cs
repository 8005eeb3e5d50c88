namespace RaftMQ.Node;

/// <summary>
/// A time in which leaders have confirmed without a gap that they hear this node. A connection belongs to one period and must be
/// closed when that period ends, because the cluster may then give its consumers away (docs/decisions/0031). All public members
/// may be used by any thread.
/// </summary>
public sealed class ServingPeriod
{
    /// <summary>Timers use a coarser clock. They must not fire before the end.</summary>
    private const int TimerMarginMs = 20;

    // Never disposed: its timer ends by itself, and connections may still use its token.
    private readonly CancellationTokenSource _ended = new();
    private readonly TaskCompletionSource<ServingPeriod> _next = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _untilMs = long.MaxValue;

    /// <summary>
    /// Reads the clock, so the value is right at once after a pause of the process. Once true, the value stays true.
    /// </summary>
    public bool HasEnded
    {
        get
        {
            if (ReplicaHost.MonotonicMs() >= Volatile.Read(ref _untilMs))
            {
                End();
            }

            return _ended.IsCancellationRequested;
        }
    }

    /// <summary>Is cancelled when the period has ended.</summary>
    public CancellationToken Ended => _ended.Token;

    /// <summary>Completes when a leader confirms the node after the end of this period.</summary>
    public Task<ServingPeriod> Next => _next.Task;

    /// <summary>Ends the period now. The connections are closed by other threads.</summary>
    public void End() => _ = _ended.CancelAsync();

    /// <summary>Extends the period to the replica's limit. Only the replica thread calls this.</summary>
    /// <param name="untilMs">See <see cref="Replica.QueueReplica.ServesUntilMs"/>.</param>
    /// <returns>This period, or the next one.</returns>
    internal ServingPeriod Continue(long untilMs)
    {
        if (untilMs == _untilMs && !_ended.IsCancellationRequested)
        {
            return this;
        }

        long leftMs = Math.Max(0, untilMs - ReplicaHost.MonotonicMs());
        if (!HasEnded)
        {
            Volatile.Write(ref _untilMs, untilMs);
            _ended.CancelAfter(untilMs == long.MaxValue ? Timeout.Infinite : (int)leftMs + TimerMarginMs);
            return this;
        }

        if (leftMs == 0)
        {
            return this;
        }

        ServingPeriod next = new ServingPeriod().Continue(untilMs);
        _next.SetResult(next);
        return next;
    }
}
