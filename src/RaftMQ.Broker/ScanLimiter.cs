using System.Diagnostics;
using RaftMQ.Queues;

namespace RaftMQ.Broker;

/// <summary>
/// Limits scans: reads whose time on the replica's thread grows with the state. Scans run one at a time, with a pause after
/// each. They wait and are never refused, and users take turns.
/// </summary>
internal sealed class ScanLimiter
{
    /// <summary>Scans get at most a third of the replica's time.</summary>
    private const int PausePerWork = 2;

    /// <summary>Timers cannot measure shorter pauses, so short pauses are added up.</summary>
    private static readonly TimeSpan _shortestPause = TimeSpan.FromMilliseconds(10);

    /// <summary>Caps the pause: a scan also seems long if the process was suspended during the scan.</summary>
    private static readonly TimeSpan _longestPause = TimeSpan.FromSeconds(1);

    private readonly Turns _turns = new(1, 1);

    /// <summary>Only the scan that has the turn uses this field.</summary>
    private TimeSpan _owedPause;

    /// <summary>Waits for the user's turn, and then lets <paramref name="read"/> run the scan on the replica's thread.</summary>
    public async Task<TResult> RunAsync<TFound, TResult>(
        string user, Func<QueueEngine, TFound> scan, Func<Func<QueueEngine, TFound>, ValueTask<TResult>> read,
        CancellationToken cancellation)
    {
        await _turns.EnterAsync(user, cancellation);
        var work = new TaskCompletionSource<TimeSpan>(TaskCreationOptions.RunContinuationsAsynchronously);
        _ = PauseAndLeaveAsync(user, work.Task);
        try
        {
            return await read(state =>
            {
                long began = Stopwatch.GetTimestamp();
                TFound found = scan(state);
                work.TrySetResult(Stopwatch.GetElapsedTime(began));
                return found;
            });
        }
        finally
        {
            work.TrySetResult(TimeSpan.Zero);
        }
    }

    private async Task PauseAndLeaveAsync(string user, Task<TimeSpan> work)
    {
        _owedPause += await work * PausePerWork;
        if (_owedPause >= _shortestPause)
        {
            await Task.Delay(_owedPause < _longestPause ? _owedPause : _longestPause);
            _owedPause = TimeSpan.Zero;
        }

        _turns.Leave(user);
    }
}
