namespace RaftMQ.Transport.Links;

/// <summary>
/// Closes stalled connections. One timer checks all connections, so that reads and writes need no timers. A timeout may fire
/// late, by at most a quarter of its duration.
/// </summary>
internal sealed class ConnectionWatchdog(PeerTimeouts timeouts)
{
    private readonly ConcurrentDictionary<PeerConnection, byte> _connections = [];

    public TimeProvider Clock => timeouts.Clock;

    public int Count => _connections.Count;

    public void Add(PeerConnection connection) => _connections.TryAdd(connection, 0);

    public void Remove(PeerConnection connection) => _connections.TryRemove(connection, out _);

    /// <summary>Closes all connections when the network stops.</summary>
    public void CloseAll()
    {
        foreach (PeerConnection connection in _connections.Keys)
        {
            connection.Close("this node is stopping");
        }
    }

    public async Task RunAsync(CancellationToken stopping)
    {
        TimeSpan shortest = timeouts.Handshake < timeouts.Stall ? timeouts.Handshake : timeouts.Stall;
        using var timer = new PeriodicTimer(shortest / 4, timeouts.Clock);

        // A cancelled wait would create a stack trace. The first one takes 30 ms in the native program.
        using CancellationTokenRegistration registration = stopping.Register(timer.Dispose);
        while (await timer.WaitForNextTickAsync(CancellationToken.None).ConfigureAwait(false))
        {
            foreach (PeerConnection connection in _connections.Keys)
            {
                connection.CloseIfStalled(timeouts);
            }
        }
    }
}
