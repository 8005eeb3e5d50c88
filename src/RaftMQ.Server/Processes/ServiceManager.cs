namespace RaftMQ.Server.Processes;

/// <summary>
/// Talks to systemd (sd_notify(3)). The node says when it has started, so <c>systemctl restart</c> fails if it does not. The node
/// also asks for more time while its start or its stop makes progress. So the timeouts of the unit limit stalls, and not the
/// total time: a transfer of a snapshot begins again after a restart, and would otherwise never end on a slow link.
/// </summary>
/// <param name="path">The socket of systemd; null or empty if there is none.</param>
internal sealed class ServiceManager(string? path, TimeProvider clock)
{
    /// <summary>How long a start may make no progress. The same as <c>TimeoutStartSec</c> in the unit.</summary>
    private static readonly TimeSpan StartStallLimit = TimeSpan.FromMinutes(5);

    /// <summary>A node without a leader for so long waits for other nodes, which may be started only after it.</summary>
    private static readonly TimeSpan LeaderWait = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ExtensionInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan SendTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    public static ServiceManager OfProcess() => new(Environment.GetEnvironmentVariable("NOTIFY_SOCKET"), TimeProvider.System);

    /// <summary>Reports the progress of a start, and then its end.</summary>
    /// <param name="files">The data folder.</param>
    /// <param name="starting">The last steps of the start.</param>
    /// <param name="ending">Completes when the node ends, or is asked to stop.</param>
    public async Task ReportStartAsync(Func<NodeStatus> status, PhysicalFileSystem files, Task starting, Task ending)
    {
        if (string.IsNullOrEmpty(path))
        {
            return;
        }

        long neededAt = clock.GetTimestamp();
        long extendedAt = neededAt;
        (long Reads, long Writes, LogIndex Applied) reported = default;
        while (!starting.IsCompleted && !ending.IsCompleted && clock.GetElapsedTime(neededAt) < LeaderWait)
        {
            await Task.WhenAny(starting, ending).AtMost(PollInterval, clock);
            NodeStatus now = status();

            // A newcomer may receive data for an hour. Its cluster does not rely on it yet.
            bool isNeeded = now is { Phase: NodePhase.Recovering } or { Leader: not null, Phase: NodePhase.Member };
            neededAt = isNeeded ? clock.GetTimestamp() : neededAt;

            // Other reads are no progress, because a node checks its files in the background for ever.
            long reads = now.Phase == NodePhase.Recovering || now.IsCatchingUp ? files.Reads : reported.Reads;
            if (reported != (reads, files.Writes, now.AppliedIndex) && clock.GetElapsedTime(extendedAt) >= ExtensionInterval)
            {
                reported = (reads, files.Writes, now.AppliedIndex);
                extendedAt = clock.GetTimestamp();
                await ExtendTimeoutAsync(StartStallLimit);
            }
        }

        if (!ending.IsCompleted && !starting.IsFaulted)
        {
            await SendAsync("READY=1");
        }
    }

    /// <summary>Asks systemd not to end the present start or stop within this time. No timeout becomes shorter.</summary>
    public Task ExtendTimeoutAsync(TimeSpan time) => SendAsync($"EXTEND_TIMEOUT_USEC={(long)time.TotalMicroseconds}");

    private async Task SendAsync(string message)
    {
        if (string.IsNullOrEmpty(path))
        {
            return;
        }

        try
        {
            using var socket = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
            using var limit = new CancellationTokenSource(SendTimeout, clock);
            var manager = new UnixDomainSocketEndPoint(path[0] == '@' ? $"\0{path[1..]}" : path);
            await socket.SendToAsync(System.Text.Encoding.ASCII.GetBytes(message), manager, limit.Token);
        }
        catch (Exception failure) when (failure is SocketException or ArgumentException or OperationCanceledException)
        {
            // The node works without its manager, which then applies its own timeout.
        }
    }
}
