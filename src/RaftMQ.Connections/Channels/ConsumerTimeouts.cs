using RaftMQ.Broker.Consumers;
using RaftMQ.Queues.Settings;

namespace RaftMQ.Connections.Channels;

/// <summary>
/// Closes a channel if one of its <see cref="ConsumerClocks"/> exceeds <see cref="QueueSettings.ConsumerTimeoutMs"/>. Each check
/// reads the current setting, so a new policy also ends a consumer that hangs already. A settlement in a transaction counts
/// only when it is committed.
/// </summary>
public sealed class ConsumerTimeouts<TChannel>(ConnectedSession session, ChannelDispatcher<TChannel> channels)
    where TChannel : class, IClientChannel
{
    /// <summary>
    /// The number of unsettled messages that delays the next check by one second. A check reads all unsettled messages, so checks
    /// must be less frequent when there are many.
    /// </summary>
    private const int MessagesPerSkippedCheck = 20_000;

    private readonly ConsumerClocks _clocks = new();
    private int _skippedChecks;

    /// <summary>Call this once a second. It also resumes the consumers that were paused while memory was scarce.</summary>
    public Task CheckAsync(CancellationToken ended)
    {
        if (_skippedChecks-- > 0)
        {
            return Task.CompletedTask;
        }

        int messages = 0;
        long settledMs = 0;
        foreach (TChannel channel in channels.Open)
        {
            channel.GrantWithheldPrefetch();
            messages += channel.Unsettled.Count + channel.Uncommitted.Count();
            settledMs = Math.Max(settledMs, channel.Unsettled.SettledMs);
        }

        _skippedChecks = messages / MessagesPerSkippedCheck;
        if (messages == 0)
        {
            return Task.CompletedTask;
        }

        // While the node does not execute the client's frames, acknowledgements may wait among them. That time does not count.
        List<OldestMessage> oldest = _clocks.Read(
            from channel in channels.Open
            from message in channel.Unsettled.All.Concat(channel.Uncommitted)
            select (channel.Number, message),
            settledMs,
            session.ClientTimeMs);
        return oldest.Count == 0 ? Task.CompletedTask : CloseLateChannelsAsync(oldest, ended);
    }

    private async Task CloseLateChannelsAsync(List<OldestMessage> oldest, CancellationToken ended)
    {
        Dictionary<ushort, Dictionary<QueueName, StatedTimeout>> own = oldest.Select(each => each.Channel).Distinct()
            .ToDictionary(number => number, number => channels.Find(number)!.StatedTimeouts());
        long?[] timeouts = await session.Consumers.ReadTimeoutsMsAsync(
            [.. oldest.Select(each => each.Message.Queue)], [.. oldest.Select(each => own[each.Channel])], ended);
        foreach (((ushort channel, UnsettledMessage message, long ageMs), long? timeoutMs) in oldest.Zip(timeouts))
        {
            if (ageMs > timeoutMs)
            {
                // The first two sentences of the error text are the same as in RabbitMQ, because users search for that text.
                channels.RequestClose(channel, new ChannelCloseReason(
                    $"delivery acknowledgement on channel {channel} timed out. Timeout value used: {timeoutMs} ms. "
                    + "Acknowledge earlier, or raise x-consumer-timeout or the policy key consumer-timeout")
                {
                    Late = message,
                });
            }
        }
    }
}
