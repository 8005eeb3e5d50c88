namespace RaftMQ.Connections;

/// <summary>The periodic checks of an open connection. They run until the timers are disposed.</summary>
public sealed class ConnectionTimers : IAsyncDisposable
{
    private readonly ClientConnection _connection;
    private readonly CancellationTokenSource _ended = new();
    private readonly List<Task> _loops = [];

    /// <param name="eachSecond">The protocol's own check, if any. Its token is cancelled when the timers are disposed.</param>
    public ConnectionTimers(ClientConnection connection, Func<CancellationToken, Task>? eachSecond = null)
    {
        _connection = connection;
        _loops.Add(RepeatAsync(eachSecond is null ? Traffic.Interval : TimeSpan.FromSeconds(1), () =>
        {
            connection.Traffic.OnTick();
            return eachSecond?.Invoke(_ended.Token) ?? Task.CompletedTask;
        }));
    }

    /// <summary>
    /// Closes the connection if the client sends nothing for more than <paramref name="maxSilentTicks"/>. A tick in which the
    /// client waits for the node does not count: many clients cannot send while they wait. While a full outbox stops the
    /// reader, a client shows that it is alive by reading.
    /// </summary>
    /// <param name="heartbeat">Is sent to the client at each tick, unless it is empty.</param>
    public void KeepAlive(TimeSpan tick, int maxSilentTicks, ReadOnlyMemory<byte> heartbeat, string reasonOfAbort)
    {
        int reads = _connection.Input.Reads;
        long sentBytes = _connection.Outbox.SentBytes;
        int silentTicks = 0;
        _loops.Add(RepeatAsync(tick, () =>
        {
            if (!heartbeat.IsEmpty)
            {
                _connection.Outbox.Send(heartbeat);
            }

            bool isAwaited = _connection.IsClientsTurn && !_connection.Input.WaitsForMemory
                && _connection.Memory.BytesOf(MemoryUse.Paused) == 0;
            bool isAlive = reads != _connection.Input.Reads
                || (!_connection.Outbox.HasSpace && sentBytes != _connection.Outbox.SentBytes);
            silentTicks = isAwaited && !isAlive ? silentTicks + 1 : 0;
            reads = _connection.Input.Reads;
            sentBytes = _connection.Outbox.SentBytes;
            if (silentTicks > maxSilentTicks)
            {
                _connection.CloseAsSilent(reasonOfAbort);
            }

            return Task.CompletedTask;
        }));
    }

    public async ValueTask DisposeAsync()
    {
        await _ended.CancelAsync();
        await Task.WhenAll(_loops);
        _ended.Dispose();
    }

    private async Task RepeatAsync(TimeSpan period, Func<Task> check)
    {
        using var timer = new PeriodicTimer(period, _connection.Clock);
        using CancellationTokenRegistration stop = _ended.Token.Register(timer.Dispose);
        while (await timer.WaitForNextTickAsync(CancellationToken.None))
        {
            await check();
        }
    }
}
