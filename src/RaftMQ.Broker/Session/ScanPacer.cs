namespace RaftMQ.Broker.Session;

/// <summary>
/// Spreads scans over time. A scan is a read whose time on the replica's thread grows with the state. Users take turns, and each
/// turn includes a pause after its scan. Scans wait and are never refused.
/// </summary>
internal sealed class ScanPacer
{
    /// <summary>
    /// The pause after a scan, as a multiple of the scan's duration. So scans get at most a third of the replica's time.
    /// </summary>
    private const int PausePerWork = 2;

    /// <summary>
    /// The minimum pause. Timers cannot measure less, so shorter pauses are added up until they reach this value.
    /// </summary>
    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(10);

    /// <summary>
    /// The maximum pause. Without it, a process that was suspended during a scan would cause a very long pause.
    /// </summary>
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);

    private readonly FairSemaphore _turns = new(1, 1);

    /// <summary>The sum of the pauses that are not taken yet. Needs no lock, because only the current scan uses it.</summary>
    private TimeSpan _owedPause;

    /// <summary>Waits for the user's turn, and then lets <paramref name="read"/> run the scan on the replica's thread.</summary>
    /// <param name="isLast">Whether a step is the last one. All <see cref="Steps"/> of a scan share one turn.</param>
    public async Task<TResult> RunAsync<TFound, TResult>(
        string user, Func<QueueEngine, TFound> scan, Func<Func<QueueEngine, TFound>, ValueTask<TResult>> read,
        Predicate<TFound>? isLast, CancellationToken cancellation)
    {
        IDisposable turn = await _turns.TakeAsync(user, cancellation);
        var work = new TaskCompletionSource<TimeSpan>(TaskCreationOptions.RunContinuationsAsynchronously);
        _ = PauseAndLeaveAsync(turn, work.Task);
        TimeSpan spent = TimeSpan.Zero;
        try
        {
            return await read(state =>
            {
                long began = TimeProvider.System.GetTimestamp();
                TFound found = scan(state);
                spent += TimeProvider.System.GetElapsedTime(began);
                if (isLast?.Invoke(found) ?? true)
                {
                    work.TrySetResult(spent);
                }

                return found;
            });
        }
        finally
        {
            work.TrySetResult(spent);
        }
    }

    private async Task PauseAndLeaveAsync(IDisposable turn, Task<TimeSpan> work)
    {
        _owedPause += await work * PausePerWork;
        if (_owedPause >= ShortestPause)
        {
            await Task.Delay(_owedPause < LongestPause ? _owedPause : LongestPause, TimeProvider.System);
            _owedPause = TimeSpan.Zero;
        }

        turn.Dispose();
    }
}
