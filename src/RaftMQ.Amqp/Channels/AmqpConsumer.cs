using RaftMQ.Amqp.Wire;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Consumers;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Amqp.Channels;

/// <summary>A consumer of a channel.</summary>
/// <param name="channel">The channel.</param>
/// <param name="tag">The name that the client knows it by.</param>
/// <param name="needsNoAck">Whether its messages count as accepted when the socket has taken
/// them.</param>
/// <param name="repliesAtOnce">Whether the client waits for an answer to its subscription.</param>
internal sealed class AmqpConsumer(AmqpChannel channel, string tag, bool needsNoAck, bool repliesAtOnce) : IDeliveryTarget
{
    /// <summary>
    /// The most messages that wait for the socket if the client has set no limit. It is also what a quorum queue of RabbitMQ
    /// takes a prefetch count of 0 for.
    /// </summary>
    public const int Window = 2_000;

    private const int Grant = Window / 2;

    /// <summary>This object, the headers of its names, and its places in the tables of the channel and the node.</summary>
    private const int ObjectBytes = 320;

    private Task? _stopping;
    private volatile bool _isMetered;
    private int _sentSinceGrant;

    public AmqpChannel Channel => channel;

    public string Tag => tag;

    public required QueueName Queue { get; init; }

    /// <summary>The tag as each delivery has it.</summary>
    public ReadOnlyMemory<byte> EncodedTag { get; } = FrameWriter.Encode(tag);

    /// <summary>Its memory on this node, outside of the replicated state.</summary>
    public int Bytes => ObjectBytes + (tag.Length * sizeof(char)) + EncodedTag.Length + Queue.Utf8.Length;

    public bool NeedsNoAck => needsNoAck;

    public uint Number { get; } = channel.Session.ReserveId();

    public uint Session => channel.Session.Number;

    /// <summary>Whether the client gets no more messages.</summary>
    public bool HasEnded => channel.HasEnded;

    /// <summary>Whether the client has cancelled it, or its queue was deleted.</summary>
    public bool IsCancelled { get; private set; }

    /// <summary>The credit for a prefetch count. Without a count, the socket is the only limit.</summary>
    public Credit CreditFor(int prefetch)
    {
        _isMetered = prefetch == 0 && !needsNoAck;
        prefetch = needsNoAck ? channel.Prefetch?.Limit ?? 0 : prefetch;
        return new Credit(Number, prefetch == 0 ? Window : prefetch)
        {
            Mode = _isMetered ? CreditMode.Metered : CreditMode.Held,
        };
    }

    /// <summary>A message leaves the outbox. Only the outbox's loop calls it.</summary>
    public void OnSending()
    {
        if (_isMetered && ++_sentSinceGrant == Grant)
        {
            _sentSinceGrant = 0;
            if (!channel.TryWithholdCredit(this))
            {
                GrantCredit();
            }
        }
    }

    /// <summary>Replaces the metered credit that sent messages have used.</summary>
    public void GrantCredit() =>
        _ = channel.Session.DoOrRepeatAsync(QueueRequest.Of(new Credit(Number, Grant) { Mode = CreditMode.More }));

    /// <summary>The answer goes out before the first message.</summary>
    public void OnSubscribed()
    {
        if (repliesAtOnce)
        {
            channel.Reply(AmqpMethod.BasicConsumeOk, writer => writer.ShortText(tag));
        }
    }

    public void Deliver(in Delivery delivery, ReadOnlyMemory<byte> content) =>
        channel.Session.Outbox.Send(new ConsumerMessage(this, delivery), content);

    public void OnEnded(SubscriptionEnd end)
    {
        IsCancelled = true;
        channel.OnConsumerEnded(this, end);
    }

    /// <summary>The client has cancelled it.</summary>
    public void OnCancelled()
    {
        IsCancelled = true;
        channel.Prefetch?.OnCancelled(this);
    }

    /// <summary>
    /// Takes the credit from the consumer of a channel that has ended. Otherwise it would get each
    /// message again that the outbox returns. It is not cancelled yet, because the next single
    /// active consumer must not begin before all messages are back in their order.
    /// </summary>
    public Task StopDeliveriesAsync() => _stopping ??= channel.Session.DoOrRepeatAsync(QueueRequest.Of(new Credit(Number, 0)));

    /// <summary>The next delivery tag of the channel, which is that of this message.</summary>
    public ulong NextDeliveryTag(in Delivery delivery) =>
        channel.Unsettled.Add(delivery.Queue, new(delivery.Position, delivery.Message.HandOuts), isRemembered: !needsNoAck);
}
