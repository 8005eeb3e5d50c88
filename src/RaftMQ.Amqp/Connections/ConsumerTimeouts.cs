using RaftMQ.Amqp.Channels;
using RaftMQ.Queues;

namespace RaftMQ.Amqp.Connections;

/// <summary>
/// Closes a channel that leaves a message unacknowledged for longer than the <see cref="QueueSettings.ConsumerTimeoutMs"/> of
/// its queue. The setting counts as it is at the check, so a new policy also ends a consumer that hangs already.
/// </summary>
internal static class ConsumerTimeouts
{
    /// <summary>A check reads all unacknowledged messages. So the next one comes a tick later for so many of them.</summary>
    private const int MessagesPerTick = 20_000;

    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);

    /// <summary>Checks the channels of a connection until it has ended.</summary>
    public static async Task RunAsync(ClientSession session, ChannelTable channels, ListedClient client, CancellationToken ended)
    {
        using var timer = new PeriodicTimer(Tick);
        using CancellationTokenRegistration stop = ended.Register(timer.Dispose);
        int idleTicks = 0;
        while (await timer.WaitForNextTickAsync(CancellationToken.None))
        {
            if (idleTicks-- > 0)
            {
                continue;
            }

            // While a pause keeps the node from reading, acknowledgements may wait in the socket.
            long readSinceMs = session.Pause.LastUnreadMs;
            List<(ushort Channel, uint Queue, long AgeMs)> oldest = [];
            int messages = 0;
            foreach (AmqpChannel channel in channels.All)
            {
                channel.GrantWithheldCredit();
                messages += channel.Unsettled.Count;
                oldest.AddRange(channel.Unsettled.OldestOfEachQueue()
                    .Select(each => (channel.Number, each.Key, Environment.TickCount64 - Math.Max(each.Value, readSinceMs))));
            }

            idleTicks = messages / MessagesPerTick;
            oldest.RemoveAll(each => each.AgeMs < Tick.TotalMilliseconds);
            if (oldest.Count > 0)
            {
                await CloseLateAsync(session, client, oldest, ended);
            }
        }
    }

    private static async Task CloseLateAsync(
        ClientSession session, ListedClient client, List<(ushort Channel, uint Queue, long AgeMs)> oldest,
        CancellationToken ended)
    {
        long?[] Read(QueueEngine state) => [.. oldest.Select(each => state.SettingsOf(each.Queue)?.ConsumerTimeoutMs)];

        long?[] timeouts = (await session.Queues.ReadLocalAsync(Read, ended)).Value ?? [];
        foreach (((ushort channel, _, long ageMs), long? timeoutMs) in oldest.Zip(timeouts))
        {
            if (ageMs > timeoutMs)
            {
                // The first two sentences are RabbitMQ's. People search for them.
                client.CloseChannel(
                    channel,
                    $"delivery acknowledgement on channel {channel} timed out. Timeout value used: {timeoutMs} ms. "
                    + "Acknowledge earlier, or raise x-consumer-timeout or the policy key consumer-timeout");
            }
        }
    }
}
