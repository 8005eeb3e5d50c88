namespace RaftMQ.Node;

/// <summary>
/// A period in which this node may serve client connections. The period lasts as long as leaders keep confirming that they hear
/// this node. A connection belongs to one period and must be closed when that period ends, because the cluster may then give the
/// connection's messages to other consumers (docs/decisions/0031). All public members are thread-safe.
/// </summary>
public sealed class ConnectionLease(TimeProvider clock)
{
    /// <summary>
    /// The time that is added to the timer, so that the timer never fires before the period ends. Timers use a coarser clock than
    /// the replica.
    /// </summary>
    private const int TimerMarginMs = 20;

    // Never disposed: its timer ends by itself, and connections may still use its token.
    private readonly CancellationTokenSource _ended = new(Timeout.InfiniteTimeSpan, clock);
    private readonly TaskCompletionSource<ConnectionLease> _next = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _untilMs = long.MaxValue;

    /// <summary>
    /// Whether the period has ended. The property reads the clock, so it is correct even right after the process was paused. Once
    /// true, the value stays true.
    /// </summary>
    public bool HasEnded
    {
        get
        {
            if (clock.NowMs() >= Volatile.Read(ref _untilMs))
            {
                End();
            }

            return _ended.IsCancellationRequested;
        }
    }

    public CancellationToken Ended => _ended.Token;

    /// <summary>
    /// Completes with the next period, when a leader confirms contact with this node again after this period has ended.
    /// </summary>
    public Task<ConnectionLease> Next => _next.Task;

    /// <summary>Ends the period now. The connections are closed by other threads.</summary>
    public void End() => _ = _ended.CancelAsync();

    /// <summary>
    /// Sets the end of the period to <paramref name="untilMs"/>. If this period has ended already and that time is in the future,
    /// starts the next period. Only the replica thread calls this method.
    /// </summary>
    /// <param name="untilMs">See <see cref="Replica.QueueReplica.ServesUntilMs"/>.</param>
    /// <returns>This period, or the next one.</returns>
    internal ConnectionLease Continue(long untilMs)
    {
        if (untilMs == _untilMs && !_ended.IsCancellationRequested)
        {
            return this;
        }

        long leftMs = Math.Max(0, untilMs - clock.NowMs());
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

        ConnectionLease next = new ConnectionLease(clock).Continue(untilMs);
        _next.SetResult(next);
        return next;
    }
}
