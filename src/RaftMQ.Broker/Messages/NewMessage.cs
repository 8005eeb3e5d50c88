namespace RaftMQ.Broker.Messages;

/// <summary>A message that a client publishes. The default exchange has an empty name, and routes by the queue's name.</summary>
/// <param name="Content">Exchange, routing key, properties and body.</param>
public readonly record struct NewMessage(MessageContent Content)
{
    public uint VirtualHost { get; init; }

    /// <summary>Higher priorities are delivered first. A queue caps the priority at its own maximum.</summary>
    public byte? Priority { get; init; }

    /// <summary>How long the message may wait once it is ready, in milliseconds; null if the message sets no limit.</summary>
    public long? TimeToLiveMs { get; init; }

    public long DelayMs { get; init; }

    /// <summary>The deduplication id: at most 255 bytes, or empty for none.</summary>
    public ReadOnlyMemory<byte> Id { get; init; }

    /// <summary>Whether the message is refused if it is routed to no queue.</summary>
    public bool MustRoute { get; init; }

    /// <summary>Whether the other queues get the message if one queue is full. Not allowed in a transaction.</summary>
    public bool MayBePartial { get; init; }

    /// <inheritdoc cref="Publish.IsStrict"/>
    public bool IsStrict { get; init; }

    /// <summary>Whether the headers CC and BCC are routing keys, too.</summary>
    public bool HasMoreKeys { get; init; }

    /// <summary>The queue that the message is sent to by name; null if the client has chosen an exchange.</summary>
    internal QueueName? Queue => Content.Exchange.IsEmpty && MustRoute ? new QueueName(Content.RoutingKey, VirtualHost) : null;

    internal Publish ToOperation() => new(Content)
    {
        VirtualHost = VirtualHost,
        Priority = Priority,
        TimeToLiveMs = TimeToLiveMs,
        DelayMs = DelayMs,
        Id = Id,
        MustRoute = MustRoute,
        MayBePartial = MayBePartial,
        IsStrict = IsStrict,
        HasMoreKeys = HasMoreKeys,
    };
}

/// <param name="Id">The id that the cluster has given to the message.</param>
/// <param name="Queues">How many queues and delayed exchanges have stored the message.</param>
/// <param name="IsDuplicate">Whether the idempotency key or the deduplication id was known, so nothing was stored now.</param>
public readonly record struct PublishResult(MessageId Id, int Queues, bool IsDuplicate)
{
    /// <summary>Why the message was refused, or why its outcome is unknown; null if it was published.</summary>
    public Problem? Problem { get; init; }
}
