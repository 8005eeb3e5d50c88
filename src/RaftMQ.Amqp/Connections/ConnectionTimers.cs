namespace RaftMQ.Amqp.Connections;

/// <summary>The periodic checks of an open connection: heartbeats, slow publishes and consumer timeouts.</summary>
internal sealed class ConnectionTimers : IAsyncDisposable
{
    /// <summary>The maximum number of ticks without input from the client. Four ticks are two heartbeat intervals.</summary>
    private const int MaxSilentTicks = 4;

    private const int TicksPerPublishLimit = 10;

    /// <summary>
    /// The number of unsettled messages that delays the next check for consumer timeouts by one tick. A check reads all unsettled
    /// messages, so checks must be less frequent when there are many.
    /// </summary>
    private const int MessagesPerTimeoutTick = 20_000;

    private static readonly TimeSpan TimeoutTick = TimeSpan.FromSeconds(1);
    private static readonly byte[] Heartbeat = [(byte)FrameType.Heartbeat, 0, 0, 0, 0, 0, 0, Frame.End];

    private readonly AmqpConnection _connection;
    private readonly FrameReader _frames;
    private readonly CancellationTokenSource _ended = new();
    private readonly ITimer _slowPublishes;
    private readonly Task _loops;

    /// <param name="heartbeatSeconds">The negotiated interval; 0 for no heartbeats.</param>
    public ConnectionTimers(AmqpConnection connection, FrameReader frames, int heartbeatSeconds)
    {
        (_connection, _frames) = (connection, frames);
        var publishTick = TimeSpan.FromMilliseconds(connection.Options.PublishMs / TicksPerPublishLimit);
        _slowPublishes = connection.Clock.CreateTimer(_ => CheckSlowPublishes(), null, publishTick, publishTick);
        _loops = Task.WhenAll(heartbeatSeconds == 0 ? Task.CompletedTask : BeatAsync(heartbeatSeconds), WatchConsumersAsync());
    }

    public async ValueTask DisposeAsync()
    {
        await _ended.CancelAsync();
        await _loops;
        await _slowPublishes.DisposeAsync();
        _ended.Dispose();
    }

    private async Task BeatAsync(int seconds)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(seconds / 2.0), _connection.Clock);
        using CancellationTokenRegistration stop = _ended.Token.Register(timer.Dispose);
        (int reads, int silent) = (_frames.Reads, 0);
        while (await timer.WaitForNextTickAsync(CancellationToken.None))
        {
            _connection.Outbox.Send(Heartbeat);
            silent = _frames.WaitsForClient && reads == _frames.Reads ? silent + 1 : 0;
            reads = _frames.Reads;
            if (silent > MaxSilentTicks)
            {
                _connection.Abort(
                    $"missed heartbeats from client, timeout: {seconds}s; the network has failed, or the client is too busy "
                    + "to send heartbeats");
                return;
            }
        }
    }

    /// <summary>
    /// Closes the connection if a publish is not complete in time, because its parts use memory that all clients share.
    /// The timer counts ticks, so that no publish has to read a clock.
    /// </summary>
    private void CheckSlowPublishes()
    {
        if (_frames.WaitsForClient
            && _frames.Channels.FirstOrDefault(channel => channel.CountPublishTick() > TicksPerPublishLimit) is { } slow)
        {
            _connection.Close(new AmqpException(
                ReplyCode.FrameError,
                $"a message on channel {slow.Number} is not complete after {_connection.Options.PublishMs} ms; "
                + "send it faster, or send smaller ones"));
        }
    }

    /// <summary>
    /// Closes a channel that leaves a message unsettled beyond the queue's <see cref="QueueSettings.ConsumerTimeoutMs"/>.
    /// Each check reads the current setting, so a new policy also ends a consumer that hangs already.
    /// </summary>
    private async Task WatchConsumersAsync()
    {
        using var timer = new PeriodicTimer(TimeoutTick, _connection.Clock);
        using CancellationTokenRegistration stop = _ended.Token.Register(timer.Dispose);
        int idleTicks = 0;
        while (await timer.WaitForNextTickAsync(CancellationToken.None))
        {
            _connection.Traffic.OnTick();
            if (idleTicks-- > 0)
            {
                continue;
            }

            // While publishes are paused, the node may stop reading the socket, and acknowledgements may wait in the socket. So
            // the age of a message counts only from the time at which the node began to read again.
            long readSinceMs = _connection.Session.LastUnreadMs;
            List<(ushort Channel, uint Queue, long AgeMs)> oldest = [];
            int messages = 0;
            foreach (AmqpChannel channel in _frames.Channels)
            {
                channel.GrantWithheldPrefetch();
                messages += channel.Unsettled.Count;
                oldest.AddRange(channel.Unsettled.OldestOfEachQueue()
                    .Select(each => (channel.Number, each.Key, _connection.Clock.NowMs() - Math.Max(each.Value, readSinceMs))));
            }

            idleTicks = messages / MessagesPerTimeoutTick;
            oldest.RemoveAll(each => each.AgeMs < TimeoutTick.TotalMilliseconds);
            if (oldest.Count > 0)
            {
                await CloseLateChannelsAsync(oldest);
            }
        }
    }

    private async Task CloseLateChannelsAsync(List<(ushort Channel, uint Queue, long AgeMs)> oldest)
    {
        long?[] timeouts =
            await _connection.Session.Consumers.ReadTimeoutsMsAsync([.. oldest.Select(each => each.Queue)], _ended.Token);
        foreach (((ushort channel, _, long ageMs), long? timeoutMs) in oldest.Zip(timeouts))
        {
            if (ageMs > timeoutMs)
            {
                // The first two sentences of the error text are the same as in RabbitMQ, because users search for that text.
                _frames.RequestClose(
                    channel,
                    $"delivery acknowledgement on channel {channel} timed out. Timeout value used: {timeoutMs} ms. "
                    + "Acknowledge earlier, or raise x-consumer-timeout or the policy key consumer-timeout");
            }
        }
    }
}
