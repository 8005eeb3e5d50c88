using RaftMQ.Amqp.Channels;
using RaftMQ.Amqp.Wire;

namespace RaftMQ.Amqp.Connections;

/// <summary>
/// Closes the connection of a client that does not complete a publish in time. Its parts use memory
/// that all clients share. A timer counts ticks, so that no publish has to read a clock.
/// </summary>
internal sealed class SlowPublishes : IDisposable
{
    private const int TicksPerLimit = 10;

    private readonly FrameReader _frames;
    private readonly ClientSession _session;
    private readonly ChannelTable _channels;
    private readonly int _limitMs;
    private readonly Timer _timer;

    /// <param name="frames">What comes from the client.</param>
    /// <param name="session">The connection.</param>
    /// <param name="channels">Its open channels.</param>
    /// <param name="limitMs">See <see cref="AmqpOptions.PublishMs"/>.</param>
    public SlowPublishes(FrameReader frames, ClientSession session, ChannelTable channels, int limitMs)
    {
        (_frames, _session, _channels, _limitMs) = (frames, session, channels, limitMs);
        _timer = new Timer(_ => OnTick(), null, limitMs / TicksPerLimit, limitMs / TicksPerLimit);
    }

    public void Dispose() => _timer.Dispose();

    private void OnTick()
    {
        if (!_frames.WaitsForClient)
        {
            return;
        }

        foreach (AmqpChannel channel in _channels.All)
        {
            if (channel.CountPublishTick() > TicksPerLimit)
            {
                _session.Close(new AmqpException(
                    ReplyCode.FrameError,
                    $"a message on channel {channel.Number} is not complete after {_limitMs} ms; "
                    + "send it faster, or send smaller ones"));
                return;
            }
        }
    }
}
