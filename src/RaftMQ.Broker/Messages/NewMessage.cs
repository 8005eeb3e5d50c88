using System.Buffers.Binary;

namespace RaftMQ.Broker.Messages;

/// <summary>
/// A message that a client publishes. <see cref="From"/> is the only way to make one. So a property has the same effect in every
/// protocol, and the consumer sees each property that has had an effect. <see cref="DeliveredProperties"/> is the way out.
/// </summary>
public readonly record struct NewMessage
{
    /// <summary>The header with the date before which a message is not delivered, as in RabbitMQ 4.4.</summary>
    public const string DeliveryTimeHeader = "x-opt-delivery-time";

    /// <summary>Exchange, routing key, properties and body. The default exchange has an empty name.</summary>
    public MessageContent Content { get; private init; }

    public uint VirtualHost { get; private init; }

    /// <summary>The deduplication id: at most 255 bytes, or empty for none.</summary>
    public ReadOnlyMemory<byte> Id { get; private init; }

    /// <summary>How long the message is delayed, in milliseconds.</summary>
    public long DelayMs { get; init; }

    /// <summary>Whether the message has a <see cref="DeliveryTimeHeader"/>.</summary>
    public bool HasDeliveryTime => DeliveryTimeMs > 0;

    /// <summary>Whether the message is refused if it is routed to no queue.</summary>
    public bool MustRoute { get; init; }

    /// <summary>Whether the other queues get the message if one queue is full. Not allowed in a transaction.</summary>
    public bool MayBePartial { get; init; }

    /// <inheritdoc cref="Publish.IsStrict"/>
    public bool IsStrict { get; init; }

    /// <inheritdoc cref="Publish.Retains"/>
    public bool Retains { get; init; }

    /// <inheritdoc cref="Publish.Session"/>
    public uint Session { get; init; }

    /// <inheritdoc cref="Publish.IsUnfenced"/>
    public bool IsUnfenced { get; init; }

    /// <inheritdoc cref="Publish.GoesToTrash"/>
    public bool GoesToTrash { get; private init; }

    /// <summary>Whether the publisher is promised nothing, as with MQTT's QoS 0 (src/RaftMQ.Mqtt/README.md#qos-0).</summary>
    public bool IsBestEffort { get; init; }

    /// <inheritdoc cref="Publish.PacketId"/>
    public ushort PacketId { get; init; }

    /// <summary>The key of the header <c>x-replace-key</c> or <c>x-cancel-key</c>.</summary>
    public MessageKey Key { get; private init; }

    /// <inheritdoc cref="Publish.Cancels"/>
    public bool Cancels { get; private init; }

    /// <summary>The queue that the message is sent to by name; null if the client has chosen an exchange.</summary>
    internal QueueName? Queue => Content.Exchange.IsEmpty && MustRoute ? new QueueName(Content.RoutingKey, VirtualHost) : null;

    /// <summary>Whether the headers CC and BCC are routing keys, too.</summary>
    public bool HasMoreKeys { get; private init; }

    /// <inheritdoc cref="Publish.DeliveryTimeMs"/>
    private long DeliveryTimeMs { get; init; }

    private byte? Priority { get; init; }

    private long? TimeToLiveMs { get; init; }

    /// <summary>
    /// Reads the properties that have an effect: priority, expiration, user id, deduplication id, key, delivery time, and the
    /// routing keys in CC and BCC. Removes the <see cref="NodeHeaders"/> of other protocols. A message without these
    /// properties is not decoded, and causes no allocation.
    /// </summary>
    /// <param name="asksToImpersonate">See <see cref="Caller.MayPublishAs"/>.</param>
    /// <param name="keepsSections">Whether the node has written <see cref="Amqp10Content.SectionsHeader"/>.</param>
    /// <exception cref="ProblemException">Such a property has an invalid value.</exception>
    /// <exception cref="FormatException">Such a property is set, and the properties cannot be decoded.</exception>
    public static NewMessage From(
        uint virtualHost, MessageContent content, Caller caller, bool asksToImpersonate = false, bool keepsSections = false)
    {
        bool isMqtt = caller.Login.ClientId is not null;
        content = content with { Properties = NodeHeaders.Without(content.Properties, keepsMqtt: isMqtt, keepsSections) };
        var message = new NewMessage { VirtualHost = virtualHost, Content = content };
        if (!MayHaveEffect(content.Properties))
        {
            return message;
        }

        if (!MessageProperties.TryRead(content.Properties, out MessageProperties properties))
        {
            throw new FormatException("the properties of a message are not valid");
        }

        if (properties.UserId is { } named && !caller.MayPublishAs(named, asksToImpersonate))
        {
            string what = $"user_id property set to '{named}' but authenticated user was '{caller.Login.User}'";
            throw new ProblemException(Problem.Of(Reason.BadValue, what) with { IsImpersonation = true });
        }

        message = properties.Expiration is { } expiration ? message.WithExpiration(expiration) : message;
        foreach (Field header in properties.Headers ?? default)
        {
            message = message.WithHeader(header, caller);
        }

        return message with { Priority = properties.Priority };
    }

    /// <summary>A message of an MQTT client that <see cref="GoesToTrash"/>. None of its properties has an effect.</summary>
    public static NewMessage ForTrash(uint virtualHost, MessageContent content) =>
        new() { VirtualHost = virtualHost, Content = content, GoesToTrash = true };

    /// <summary>Ranks a message without a priority by the default of its protocol. Consumers see no priority.</summary>
    public NewMessage WithDefaultPriority(byte priority) => this with { Priority = Priority ?? priority };

    /// <summary>Returns a message that no longer refers to the publisher's buffers.</summary>
    public NewMessage Copy() =>
        this with { Content = Content.Copy(), Id = Id.ToArray(), Key = Key with { Name = Key.Name.Copy() } };

    internal Publish ToOperation() => new(Content)
    {
        VirtualHost = VirtualHost,
        Priority = Priority,
        TimeToLiveMs = TimeToLiveMs,
        DelayMs = DelayMs,
        DeliveryTimeMs = DeliveryTimeMs,
        Id = Id,
        MustRoute = MustRoute,
        MayBePartial = MayBePartial,
        IsStrict = IsStrict,
        HasMoreKeys = HasMoreKeys,
        Key = Key,
        Cancels = Cancels,
        Retains = Retains,
        Session = Session,
        IsUnfenced = IsUnfenced,
        GoesToTrash = GoesToTrash,
        PacketId = PacketId,
    };

    private static bool MayHaveEffect(ReadOnlyMemory<byte> properties) =>
        PropertyBytes.HasAny(properties, PropertyBytes.Priority | PropertyBytes.Expiration | PropertyBytes.UserId)
        || properties.Span.IndexOf(RoutingHeaders.Cc) >= 0
        || properties.Span.IndexOf(DeduplicationHeader.Name) >= 0
        || properties.Span.IndexOf("-key"u8) >= 0
        || properties.Span.IndexOf("x-opt-"u8) >= 0;

    private static ProblemException Refused(string what, string? advice) => new(Problem.Of(Reason.BadValue, what, advice));

    private NewMessage WithExpiration(string expiration)
    {
        if (!long.TryParse(expiration, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long milliseconds)
            || milliseconds is < 0 or > EngineLimits.MaxDelayMs)
        {
            throw Refused($"invalid expiration '{expiration}'", $"use whole milliseconds from 0 to {EngineLimits.MaxDelayMs}");
        }

        // As in RabbitMQ, consumers get the expiration without a sign and without leading zeros.
        ReadOnlyMemory<byte> properties = expiration is ['+' or '-' or '0', _, ..]
            ? PropertyBytes.WithText(Content.Properties, PropertyBytes.Expiration, $"{milliseconds}")
            : Content.Properties;
        return this with { TimeToLiveMs = milliseconds, Content = Content with { Properties = properties } };
    }

    private NewMessage WithKey(Field header, bool cancels, Caller caller)
    {
        string name = cancels ? MessageKey.CancelHeader : MessageKey.ReplaceHeader;
        if (header is not { Type: 'S' or 'x', Value.Length: > 0 and <= byte.MaxValue })
        {
            throw Refused($"the header {name} is not a valid key", "use a text of 1 to 255 bytes, not a number");
        }

        if (!Key.IsEmpty)
        {
            throw Refused(
                "the message has two keys", $"use either {MessageKey.ReplaceHeader} or {MessageKey.CancelHeader}, once");
        }

        return this with { Key = new MessageKey(new(header.Value), User.TagOf(caller.Login.User)), Cancels = cancels };
    }

    /// <summary>MQTT and raw HTTP have only strings, so digits count, too. A timestamp of AMQP 0-9-1 has whole seconds.</summary>
    private NewMessage WithDeliveryTime(Field header, Caller caller)
    {
        long? dateMs = header.Type switch
        {
            'S' or 'x' => long.TryParse(
                header.Value.Span, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long digits) ? digits : null,
            'T' => long.CreateSaturating(1_000.0 * BinaryPrimitives.ReadUInt64BigEndian(header.Value.Span)),
            'V' => 0,
            _ => header.ToObject() switch
            {
                long whole => whole,
                double fraction => long.CreateSaturating(Math.Ceiling(fraction)),
                _ => null,
            },
        };
        long nowMs = caller.Broker.Clock.GetUtcNow().ToUnixTimeMilliseconds();
        if (dateMs is not { } date || date > nowMs + EngineLimits.MaxDelayMs)
        {
            throw Refused(
                $"the header {DeliveryTimeHeader} is not a valid date",
                "use milliseconds since 1970, at most ten years from now");
        }

        return this with { DeliveryTimeMs = Math.Max(0, date) };
    }

    private NewMessage WithHeader(Field header, Caller caller)
    {
        ReadOnlySpan<byte> name = header.Name.Span;
        if (Ascii.Equals(name, DeliveryTimeHeader))
        {
            return WithDeliveryTime(header, caller);
        }

        if (Ascii.Equals(name, MessageKey.ReplaceHeader) || Ascii.Equals(name, MessageKey.CancelHeader))
        {
            return WithKey(header, cancels: Ascii.Equals(name, MessageKey.CancelHeader), caller);
        }

        if (name.SequenceEqual(DeduplicationHeader.Name))
        {
            return this with { Id = header.Value.Length > byte.MaxValue ? SHA256.HashData(header.Value.Span) : header.Value };
        }

        if (!name.SequenceEqual(RoutingHeaders.Cc) && !name.SequenceEqual(RoutingHeaders.Bcc))
        {
            return this;
        }

        return RoutingHeaders.IsKeyList(header)
            ? this with { HasMoreKeys = true }
            : throw Refused($"invalid message: the header {new Utf8Text(header.Name)} is not a list", "use a list of texts");
    }
}

/// <param name="Id">The id that the cluster has given to the message.</param>
/// <param name="Queues">How many queues and delayed exchanges have stored the message.</param>
/// <param name="IsDuplicate">Whether the idempotency key or the deduplication id was known, so nothing was stored now.</param>
public readonly record struct PublishResult(MessageId Id, int Queues, bool IsDuplicate)
{
    /// <summary>Why the message was refused, or why its outcome is unknown; null if it was published.</summary>
    public Problem? Problem { get; init; }

    /// <summary>How many messages a cancellation has removed; null if the publish is no cancellation.</summary>
    public int? Cancelled { get; init; }

    /// <summary>
    /// Whether the message has matched a queue. A duplicate has matched a queue, although no queue stores it. A cancellation
    /// counts as routed even if it removes nothing.
    /// </summary>
    public bool IsRouted => Queues > 0 || IsDuplicate || Cancelled is not null;
}
