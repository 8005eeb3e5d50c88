namespace RaftMQ.Server.Processes;

/// <summary>
/// Limits how long the stop of a node may stall. A stop makes progress while the disk completes writes. Reads do not count: a
/// node that still reads its log at a start has nothing to save.
/// </summary>
/// <param name="countWrites">Returns the number of completed writes to the data folder.</param>
/// <param name="isRewriting">Returns whether the node writes its deleted files again.</param>
internal sealed class StopWatchdog(Func<long> countWrites, Func<bool> isRewriting, ServiceManager manager, TimeProvider clock)
{
    // An ordinary stop needs less in total. Clients get one and a half seconds to leave. The node itself stops within about three
    // seconds. One second is for sending the last responses, and one for the remaining work.
    public static readonly TimeSpan StallLimit = TimeSpan.FromSeconds(6.5);

    /// <summary>The deleted files may be the last copy, and one sync of a large file can take minutes.</summary>
    public static readonly TimeSpan RewriteStallLimit = TimeSpan.FromMinutes(10);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>The same as <c>TimeoutStopSec</c> in the unit. So systemd ends only a process that does not run at all.</summary>
    private static readonly TimeSpan Extension = TimeSpan.FromSeconds(15);

    /// <returns>Null if the stop has ended; otherwise the time for which it has made no progress.</returns>
    public async Task<TimeSpan?> WaitAsync(Task stopping)
    {
        (long Writes, bool IsRewriting) seen = (countWrites(), isRewriting());
        long progressAt = clock.GetTimestamp();
        while (true)
        {
            await stopping.AtMost(PollInterval, clock);
            if (stopping.IsCompleted)
            {
                return null;
            }

            (long Writes, bool IsRewriting) now = (countWrites(), isRewriting());
            progressAt = now == seen ? progressAt : clock.GetTimestamp();
            seen = now;
            TimeSpan limit = now.IsRewriting ? RewriteStallLimit : StallLimit;
            if (clock.GetElapsedTime(progressAt) >= limit)
            {
                return limit;
            }

            // A manager that does not read must not delay the watchdog.
            _ = manager.ExtendTimeoutAsync(Extension);
        }
    }
}
