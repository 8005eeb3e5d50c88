using RaftMQ.Broker.Queues;

namespace RaftMQ.Amqp.Channels;

/// <summary>Puts the deliveries of one subscription into the outbox.</summary>
internal sealed class AmqpConsumer : IConsumer, IRecipient
{
    private const int Grant = ClientChannel.Window / 2;

    /// <summary>
    /// The fixed memory of a consumer: this object, its subscription, the object headers of its names, and its entries in the
    /// tables of the node.
    /// </summary>
    private const int ObjectBytes = 500;

    private bool _isMetered;
    private int _sentSinceGrant;

    public AmqpConsumer(AmqpChannel channel, string tag)
    {
        (Channel, Tag, EncodedTag) = (channel, tag, FrameWriter.Encode(tag));
        Subscription = channel.Session.Consumers.CreateSubscription(this, channel.Settlements);
    }

    public AmqpChannel Channel { get; }

    public Subscription Subscription { get; }

    public string Tag { get; }

    /// <summary>The consumer tag, encoded once for use in every <c>basic.deliver</c>.</summary>
    public ReadOnlyMemory<byte> EncodedTag { get; }

    public DeliveryFrames Frames => new(Channel, EncodedTag);

    public required QueueName Queue { get; init; }

    public required bool NeedsNoAck { get; init; }

    public required bool IsExclusive { get; init; }

    /// <summary>The arguments of <c>basic.consume</c>, for the list of consumers.</summary>
    public required FieldTable Arguments { get; init; }

    /// <inheritdoc cref="Broker.Streams.StreamArguments.WithoutEffect"/>
    public string? IdleArgument { get; init; }

    /// <summary>The argument <c>x-consumer-timeout</c>; null if it is missing, or is no duration.</summary>
    public long? TimeoutMs => TimeoutArgument?.ToObject() is long ms and >= 0 ? ms : null;

    /// <summary>Names an argument that has no effect, for the list of consumers; null if there is none.</summary>
    public string? WithoutEffect => IdleArgument
        ?? (TimeoutArgument is not null && TimeoutMs is null ? "x-consumer-timeout: it is no number of milliseconds" : null);

    private Field? TimeoutArgument => QueueArguments.Find(Arguments, "x-consumer-timeout");

    /// <summary>The consumer's own prefetch count; 0 for none.</summary>
    public required int PrefetchCount { get; set; }

    /// <summary>The type of the queue. It is read only when the channel has a shared prefetch, and is null until then.</summary>
    public QueueType? QueueType { get; set; }

    /// <summary>Whether the shared prefetch of the channel applies to the consumer.</summary>
    public bool SharesPrefetch { get; set; }

    /// <summary>The prefetch of the subscription.</summary>
    public Prefetch Prefetch { get; private set; }

    /// <summary>RabbitMQ's classic queues also deliver a message before they have synced it.</summary>
    public EarlyDeliveries EarlyDeliveries => EarlyDeliveries.All;

    /// <summary>Whether the cluster has added the consumer.</summary>
    public bool IsSubscribed { get; private set; }

    /// <summary>Whether the client wants no <c>basic.consume-ok</c>.</summary>
    public required bool NoWait { private get; init; }

    /// <summary>The memory of the consumer on this node, outside of the replicated state.</summary>
    public int Bytes =>
        ObjectBytes + (Tag.Length * sizeof(char)) + EncodedTag.Length + Queue.Utf8.Length + Arguments.Encoded.Length
        + Subscription.StreamBytes;

    /// <summary>Whether the client gets no more messages.</summary>
    public bool HasEnded => Channel.DropsMessages;

    /// <summary>Whether the client has cancelled the consumer, or the subscription has ended by itself.</summary>
    public bool IsCancelled { get; private set; }

    /// <summary>
    /// Sets <see cref="Prefetch"/> from the consumer's own count and the shared count. Without both, only the speed of the socket
    /// limits the deliveries.
    /// </summary>
    /// <param name="own">The count that limits this consumer alone; 0 for none.</param>
    /// <param name="shared">The shared prefetch of the channel; 0 for none.</param>
    /// <returns>Whether the prefetch has changed.</returns>
    public bool UpdatePrefetch(int own, int shared)
    {
        own = NeedsNoAck ? 0 : own;
        shared = SharesPrefetch ? shared : 0;
        if (shared > 0 && Subscription.Pool is not null)
        {
            // The pool enforces the shared count. So a new count needs no request for each consumer.
            shared = NeedsNoAck ? 0 : ushort.MaxValue;
        }

        int count = own == 0 || shared == 0 ? Math.Max(own, shared) : Math.Min(own, shared);
        _isMetered = count == 0 && !NeedsNoAck;
        (Prefetch before, Prefetch) = (Prefetch, new Prefetch(count == 0 ? ClientChannel.Window : count, _isMetered));
        return Prefetch != before;
    }

    public bool Begin(ConsumerMessage message, FrameWriter frames)
    {
        if (HasEnded)
        {
            _ = Subscription.StopDeliveriesAsync();
            Channel.Settlements.Add(ReceiptOf(message.Delivery), SettleOutcome.Unseen);
            return false;
        }

        if (_isMetered && ++_sentSinceGrant == Grant)
        {
            _sentSinceGrant = 0;
            if (!Channel.TryWithholdPrefetch(this))
            {
                GrantPrefetch();
            }
        }

        return message.WriteHead(frames);
    }

    public void OnAllWritten(bool isWritten)
    {
        if (NeedsNoAck || !isWritten)
        {
            // An automatic acknowledgement lingers like one of the client. Otherwise its sync would delay the next message.
            Channel.Settlements.Send(maxLingering: isWritten ? Channel.MaxLingering : 0);
        }
    }

    public DeliveryReceipt ReceiptOf(in Delivery delivery) => Subscription.ReceiptOf(delivery);

    /// <summary>
    /// Allows the subscription more deliveries, to replace the messages that were sent. Used only if the client has set no
    /// prefetch count.
    /// </summary>
    public void GrantPrefetch() => Subscription.Grant(Grant);

    /// <summary>Sends <c>basic.consume-ok</c> here, so that it comes before the first delivery.</summary>
    public void OnSubscribed()
    {
        IsSubscribed = true;
        if (!NoWait)
        {
            Channel.Reply(AmqpMethod.BasicConsumeOk, writer => writer.ShortText(Tag));
        }
    }

    public void Deliver(in Delivery delivery, ReadOnlyMemory<byte> payload) =>
        Channel.Connection.Outbox.Send(new ConsumerMessage(this, delivery), payload);

    public void OnEnded()
    {
        IsCancelled = true;
        if (Channel.Connection.WantsCancels && !HasEnded)
        {
            Channel.Cancels.Add(Tag);
        }
    }

    /// <summary>Closes the channel, because <c>basic.cancel</c> has no text, and many clients ignore it.</summary>
    public void OnRevoked(Problem problem) =>
        Channel.Connection.Channels.RequestClose(Channel.Number, new(problem.What!) { Denial = problem });

    public void OnCancelled() => IsCancelled = true;

    public ulong NextDeliveryTag(in Delivery delivery) =>
        NeedsNoAck ? Channel.Unsettled.NextTag() : Channel.Unsettled.Add(Subscription.ReceiptOf(delivery), Subscription.Id);
}

/// <summary>
/// Sends <c>basic.cancel</c> for consumers that have ended. If the client deletes the queue itself, it gets
/// <c>queue.delete-ok</c> first, as in RabbitMQ.
/// </summary>
internal sealed class CancelNotices(AmqpChannel channel)
{
    private List<string>? _waiting;

    /// <summary>Holds back notices until <see cref="Release"/>.</summary>
    public void Hold() => _waiting = [];

    /// <summary>Sends the notices that were held back.</summary>
    public void Release()
    {
        _waiting?.ForEach(Send);
        _waiting = null;
    }

    public void Add(string tag)
    {
        if (_waiting is null)
        {
            Send(tag);
        }
        else
        {
            _waiting.Add(tag);
        }
    }

    private void Send(string tag) => channel.Reply(AmqpMethod.BasicCancel, writer =>
    {
        writer.ShortText(tag);
        writer.Flag(true);
    });
}
