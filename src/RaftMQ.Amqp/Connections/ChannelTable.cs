using System.Collections.Concurrent;
using RaftMQ.Amqp.Channels;
using RaftMQ.Amqp.Wire;
using RaftMQ.Queues;

namespace RaftMQ.Amqp.Connections;

/// <summary>
/// The open channels of a connection. Only the reader of the frames changes them. Any thread may
/// read them.
/// </summary>
/// <param name="session">The connection.</param>
/// <param name="maxChannels">The most channels of this connection.</param>
internal sealed class ChannelTable(ClientSession session, int maxChannels)
{
    private const int KeptCapacity = 128;

    private readonly ConcurrentDictionary<ushort, AmqpChannel> _channels = new(concurrencyLevel: 1, capacity: 1);

    /// <summary>The channels that have had frames since what they collected was sent.</summary>
    private readonly List<AmqpChannel> _used = [];

    public IEnumerable<AmqpChannel> All => _channels.Select(open => open.Value);

    /// <summary>Handles a frame whose channel is not 0.</summary>
    /// <exception cref="AmqpException">The frame closes the connection.</exception>
    public async ValueTask HandleAsync(Frame frame)
    {
        if (!_channels.TryGetValue(frame.Channel, out AmqpChannel? channel))
        {
            await OpenAsync(frame);
            return;
        }

        if (_used.Count == 0 || _used[^1] != channel)
        {
            _used.Add(channel);
        }

        if (!await channel.HandleAsync(frame))
        {
            _channels.TryRemove(frame.Channel, out _);
            channel.Memory.Close();
            session.Limits.Remove(session, Resource.Channels);
        }
    }

    /// <inheritdoc cref="AmqpChannel.SendCollectedAsync"/>
    public async ValueTask SendCollectedAsync()
    {
        foreach (AmqpChannel channel in _used)
        {
            await channel.SendCollectedAsync();
        }

        _used.Clear();
        _used.Capacity = Math.Min(_used.Capacity, KeptCapacity);
    }

    /// <summary>Sends what the client has settled, although the reader is within a frame.</summary>
    public void SendSettlements()
    {
        foreach (AmqpChannel channel in All)
        {
            channel.SendSettlements();
        }
    }

    /// <summary>Closes channels for an operator, or after a consumer timeout.</summary>
    /// <param name="reasons">The numbers of the channels, and why.</param>
    public async Task CloseAsync(IReadOnlyDictionary<ushort, string> reasons)
    {
        foreach ((ushort number, string reason) in reasons)
        {
            if (!session.HasEnded && _channels.TryGetValue(number, out AmqpChannel? channel))
            {
                // Clients would take connection-forced (320) as the end of the whole connection.
                await channel.EndAsync();
                channel.Close(new AmqpException(ReplyCode.PreconditionFailed, reason), AmqpMethod.None);
            }
        }
    }

    private async ValueTask OpenAsync(Frame frame)
    {
        AmqpMethod method = ArgumentReader.MethodOf(frame);
        if (method == AmqpMethod.ChannelCloseOk)
        {
            // Both sides have closed the channel at the same time.
            return;
        }

        if (method != AmqpMethod.ChannelOpen)
        {
            throw new AmqpException(ReplyCode.ChannelError, $"channel {frame.Channel} is not open") { Method = method };
        }

        if (_channels.Count >= maxChannels)
        {
            throw new AmqpException(ReplyCode.NotAllowed, $"{maxChannels} channels are open, the limit of a connection");
        }

        await session.Limits.AddAsync(session, Resource.Channels);
        var channel = new AmqpChannel(frame.Channel, session);
        _channels[frame.Channel] = channel;
        channel.Reply(AmqpMethod.ChannelOpenOk, writer => writer.Long(0));
    }
}
