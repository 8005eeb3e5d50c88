namespace RaftMQ.Server.Hosting;

/// <summary>Tells systemd that the node has started (sd_notify(3)). So <c>systemctl restart</c> fails if it does not.</summary>
internal static class ServiceManager
{
    /// <summary>A node without a leader for so long waits for other nodes, which may be started only after it.</summary>
    private static readonly TimeSpan LeaderWait = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Call this when the node has read its data.</summary>
    /// <param name="starting">The last steps of the start.</param>
    /// <param name="ending">Completes when the node ends, or is asked to stop.</param>
    public static async Task NotifyWhenStartedAsync(RaftNode node, Task starting, Task ending)
    {
        if (Environment.GetEnvironmentVariable("NOTIFY_SOCKET") is not { Length: > 0 } path)
        {
            return;
        }

        long ledAt = TimeProvider.System.GetTimestamp();
        while (!starting.IsCompleted && !ending.IsCompleted && TimeProvider.System.GetElapsedTime(ledAt) < LeaderWait)
        {
            await Task.WhenAny(starting, ending).AtMost(PollInterval, TimeProvider.System);

            // A newcomer may receive data for an hour. Its cluster does not rely on it yet.
            ledAt = node.Status is { Leader: not null, Phase: NodePhase.Member } ? TimeProvider.System.GetTimestamp() : ledAt;
        }

        if (!ending.IsCompleted && !starting.IsFaulted)
        {
            using var socket = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
            var manager = new UnixDomainSocketEndPoint(path[0] == '@' ? $"\0{path[1..]}" : path);
            await socket.SendToAsync("READY=1"u8.ToArray(), manager);
        }
    }
}
