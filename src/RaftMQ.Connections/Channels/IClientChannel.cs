using RaftMQ.Broker.Consumers;

namespace RaftMQ.Connections.Channels;

/// <summary>
/// A stream of frames that keeps its order within a connection: a channel of AMQP 0-9-1, or a session of AMQP 1.0. The
/// <see cref="ChannelDispatcher{TChannel}"/> awaits each asynchronous call before it makes the next one.
/// </summary>
public interface IClientChannel : IDisposable
{
    ushort Number { get; }

    UnsettledMessages Unsettled { get; }

    /// <summary>The messages that the channel's open transactions settle. The client holds them until it commits.</summary>
    IEnumerable<UnsettledMessage> Uncommitted => [];

    /// <summary>Submits the messages that the client has published or settled since the last call.</summary>
    ValueTask SendCollectedAsync();

    /// <summary>
    /// Submits the settlements that wait for no publish, and resumes the deliveries that were held back by too many unsettled
    /// messages.
    /// </summary>
    void SendSettlements();

    /// <summary>Resumes the consumers that were paused while memory was scarce, if memory allows.</summary>
    void GrantWithheldPrefetch();

    /// <summary>The timeouts that consumers have stated.</summary>
    Dictionary<QueueName, StatedTimeout> StatedTimeouts() => [];

    /// <summary>Ends the channel, and tells the client why.</summary>
    ValueTask CloseAsync(ChannelCloseReason reason);
}

/// <summary>A frame of one channel. Only the protocol reads its type and its payload.</summary>
/// <param name="Payload">Valid until the receive buffer is released.</param>
public readonly record struct ChannelFrame(byte Type, ushort Channel, ReadOnlyMemory<byte> Payload);

/// <summary>
/// What the order between the channels of a connection depends on. A method is copied, and makes its channel busy. The handler of
/// any other frame gets the payload of the socket, and must copy it before it waits.
/// </summary>
public enum FrameKind
{
    Method,

    /// <summary>A method that makes settlements take effect.</summary>
    Commit,

    /// <summary>A part of a published message.</summary>
    Publish,

    Settlement,

    /// <summary>Flow control, or a request to the coordinator of transactions.</summary>
    Control,
}

/// <summary>Why an operator, a timeout or a lost permission closes a channel.</summary>
/// <param name="IsRoutine">Whether the close needs nobody's attention.</param>
public sealed record ChannelCloseReason(string Text, bool IsRoutine = false)
{
    /// <summary>The permission that a consumer of the channel has lost, if any.</summary>
    public Problem? Denial { get; init; }

    /// <summary>
    /// The message that has caused a consumer timeout. A protocol may then end just its consumer, instead of the whole channel.
    /// </summary>
    public UnsettledMessage? Late { get; init; }
}
