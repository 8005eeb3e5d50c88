namespace RaftMQ.Queues.Publishes;

/// <summary>
/// Stores a message in each queue that its exchange routes it to. The default exchange has an empty name and routes to the queue
/// whose name is the routing key.
/// </summary>
public readonly record struct Publish(MessageContent Content) : IOperation<Publish>
{
    private const byte HasTimeToLive = 1;
    private const byte HasDelay = 2;
    private const byte HasId = 4;
    private const byte HasMustRoute = 8;
    private const byte HasPriority = 16;
    private const byte HasMayBePartial = 32;
    private const byte HasHeaderKeys = 64;
    private const byte HasStrictness = 128;

    // The flags of the extension.
    private const byte HasCancels = 1;
    private const byte HasRetains = 2;
    private const byte HasNoFence = 4;
    private const byte HasDeliveryTime = 8;
    private const byte HasTrash = 16;

    public uint VirtualHost { get; init; }

    /// <summary>Messages with a higher priority are delivered first. A queue caps the priority at its own maximum.</summary>
    public byte? Priority { get; init; }

    /// <summary>
    /// How long the message may wait after it first becomes deliverable, in milliseconds; null if the message has no limit of its
    /// own.
    /// </summary>
    public long? TimeToLiveMs { get; init; }

    /// <summary>
    /// How long the message is delayed, in milliseconds. It waits in each queue and each delayed exchange that it reaches. With
    /// 0, a delayed exchange obeys the <see cref="DelayHeader"/>.
    /// </summary>
    public long DelayMs { get; init; }

    /// <summary>
    /// The date before which the message is not delivered, in milliseconds since 1970; 0 for none. The longest of this delay,
    /// <see cref="DelayMs"/> and the <see cref="DelayHeader"/> counts.
    /// </summary>
    public long DeliveryTimeMs { get; init; }

    /// <summary>
    /// The deduplication id: a queue that deduplicates stores only the first message with this id. Empty for none, at most 255
    /// bytes.
    /// </summary>
    public ReadOnlyMemory<byte> Id { get; init; }

    /// <summary>Whether the publish is refused if it is routed to no queue.</summary>
    public bool MustRoute { get; init; }

    /// <summary>
    /// Whether the other queues still get the message if one queue is full. The result then names the
    /// <see cref="RequestResult.FullQueue"/>. The flag has no effect if the full queue has <see cref="QueueSettings.AllOrNone"/>.
    /// Allowed in a transaction only with <see cref="Transaction.IsPipelined"/>.
    /// </summary>
    public bool MayBePartial { get; init; }

    /// <summary>
    /// Whether to refuse a publish that RabbitMQ would accept without the wanted effect: a publish with options that all its
    /// queues ignore (<see cref="StrictOptions"/>), or with a body that alone exceeds the byte limit of a queue.
    /// </summary>
    public bool IsStrict { get; init; }

    /// <summary>Whether the headers CC and BCC are routing keys, too; see <see cref="Properties.RoutingHeaders"/>.</summary>
    public bool HasMoreKeys { get; init; }

    /// <summary>The message replaces the waiting messages with this key, and keeps the key.</summary>
    public MessageKey Key { get; init; }

    /// <summary>
    /// Whether the message is not stored, and only removes the waiting messages with its <see cref="Key"/>. The result counts
    /// them in <see cref="Published.Cancelled"/>.
    /// </summary>
    public bool Cancels { get; init; }

    /// <summary>
    /// Whether the message becomes the retained message of its topic. An empty body only removes the former one. Such a publish
    /// goes to <c>amq.topic</c>, has a routing key in valid UTF-8 that is not empty, and is not delayed.
    /// </summary>
    public bool Retains { get; init; }

    /// <summary>
    /// For an MQTT client: the id of its session within the sender's run. The publish is refused if that session no longer owns
    /// its queue. Otherwise 0.
    /// </summary>
    public uint Session { get; init; }

    /// <summary>
    /// Whether the publish is executed although its <see cref="Session"/> owns no queue. For a client that has left before its
    /// CONNACK, and so never sends the message again. Needs <see cref="ClusterFeatures.OrdersConnects"/>.
    /// </summary>
    public bool IsUnfenced { get; init; }

    /// <summary>
    /// For QoS 2: the packet id, which stays open in the <see cref="Session"/> until <see cref="SettlePackets.Released"/>. While
    /// it is open, a publish with this id is a duplicate. Otherwise 0.
    /// </summary>
    public ushort PacketId { get; init; }

    /// <summary>
    /// Whether the message is not routed, but goes to the trash. The node has refused it, and cannot tell its MQTT client. Needs
    /// a <see cref="Session"/> and <see cref="ClusterFeatures.TrashesDrops"/>.
    /// </summary>
    public bool GoesToTrash { get; init; }

    public OperationKind Kind => OperationKind.Publish;

    private bool HasExtension => !Key.IsEmpty || Cancels || Retains || Session != 0 || PacketId != 0 || DeliveryTimeMs != 0;

    static OperationTraits IOperation<Publish>.Traits =>
        new(Placement.InRun, KeyedResult: ResultKind.Published, IsAudited: false);

    SpaceDemand IOperation.Stores => SpaceDemand.Messages;

    uint IOperation.ChargedVirtualHost => VirtualHost;

    string? IOperation.QueueText => Encoding.UTF8.GetString(Content.RoutingKey.Span);

    // With CC or BCC, the message can reach any queue. So the check uses no routing key, and requires the permission to publish
    // to all queues.
    string? IOperation.MissingPermission(IRights rights) =>
        rights.MissingToPublish(VirtualHost, new(Content.Exchange), HasMoreKeys ? default : new(Content.RoutingKey))
        ?? (rights.HasTopicPermissions ? MissingTopic(rights) : null);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.Publishing.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        int flags = (TimeToLiveMs is null ? 0 : HasTimeToLive) | (DelayMs == 0 ? 0 : HasDelay)
            | (Id.IsEmpty && !HasExtension ? 0 : HasId) | (MustRoute ? HasMustRoute : 0) | (Priority is null ? 0 : HasPriority)
            | (MayBePartial ? HasMayBePartial : 0) | (HasMoreKeys ? HasHeaderKeys : 0) | (IsStrict ? HasStrictness : 0);
        writer.Byte((byte)flags);
        writer.Number(VirtualHost);
        if (Priority is { } priority)
        {
            writer.Byte(priority);
        }

        if (TimeToLiveMs is { } timeToLive)
        {
            writer.Number(timeToLive);
        }

        if (DelayMs != 0)
        {
            writer.Number(DelayMs);
        }

        if (HasExtension)
        {
            WriteExtension(writer);
        }
        else if (!Id.IsEmpty)
        {
            writer.ShortBytes(Id.Span);
        }

        writer.Number(Content.EncodedBytes);
        Content.Write(writer);
    }

    static Publish IOperation<Publish>.Read(ref PayloadReader reader)
    {
        byte flags = reader.Byte();
        uint virtualHost = reader.SmallNumber();
        byte? priority = (flags & HasPriority) != 0 ? reader.Byte() : null;
        long? timeToLive = (flags & HasTimeToLive) != 0 ? reader.Number(EngineLimits.MaxDelayMs) : null;
        long delay = (flags & HasDelay) != 0 ? reader.Number(EngineLimits.MaxDelayMs) : 0;
        ReadOnlyMemory<byte> id = (flags & HasId) != 0 ? reader.ShortBytes() : default;
        Publish start = (flags & HasId) != 0 && id.IsEmpty ? ReadExtension(ref reader) : new Publish { Id = id };
        MessageContent content = MessageContent.Read(ref reader);
        reader.Require(!start.Retains || (delay == 0 && start.DeliveryTimeMs == 0 && HasTopic(content)));
        reader.Require(
            !start.GoesToTrash || ((flags & HasMustRoute) == 0 && new Utf8Text(content.Exchange) == MqttTopics.Exchange));
        return start with
        {
            Content = content,
            VirtualHost = virtualHost,
            Priority = priority,
            TimeToLiveMs = timeToLive,
            DelayMs = delay,
            MustRoute = (flags & HasMustRoute) != 0,
            MayBePartial = (flags & HasMayBePartial) != 0,
            IsStrict = (flags & HasStrictness) != 0,
            HasMoreKeys = (flags & HasHeaderKeys) != 0,
        };
    }

    /// <summary>The message as a queue stores it, without an origin.</summary>
    /// <param name="entry">The index of the entry that this publish was read from.</param>
    internal Message ToMessage(ulong entry, long publishedMs) =>
        new Message(entry, (uint)Content.Offset, (uint)Content.EncodedBytes, (uint)Content.Body.Length, Priority, publishedMs)
            .ExpiringWithin(TimeToLiveMs);

    /// <summary>Whether a message can be retained.</summary>
    internal static bool HasTopic(in MessageContent content) => new Utf8Text(content.Exchange) == MqttTopics.Exchange
        && !content.RoutingKey.IsEmpty && System.Text.Unicode.Utf8.IsValid(content.RoutingKey.Span);

    /// <summary>The byte of flags is full. So an empty id, which cluster version 1 never writes, announces more fields.</summary>
    private void WriteExtension(PayloadWriter writer)
    {
        writer.ShortBytes([]);
        writer.ShortBytes(Id.Span);
        Key.Write(writer);
        writer.Number((Cancels ? HasCancels : 0) | (Retains ? HasRetains : 0) | (IsUnfenced ? HasNoFence : 0)
            | (DeliveryTimeMs == 0 ? 0 : HasDeliveryTime) | (GoesToTrash ? HasTrash : 0));
        writer.Number(Session);
        writer.Number(PacketId);
        if (DeliveryTimeMs != 0)
        {
            writer.Number(DeliveryTimeMs);
        }
    }

    private static Publish ReadExtension(ref PayloadReader reader)
    {
        var publish = new Publish { Id = reader.ShortBytes(), Key = MessageKey.Read(ref reader) };
        long flags = reader.Number(HasCancels | HasRetains | HasNoFence | HasDeliveryTime | HasTrash);
        publish = publish with
        {
            Cancels = (flags & HasCancels) != 0,
            Retains = (flags & HasRetains) != 0,
            IsUnfenced = (flags & HasNoFence) != 0,
            GoesToTrash = (flags & HasTrash) != 0,
            Session = reader.SmallNumber(),
            PacketId = (ushort)reader.Number(ushort.MaxValue),
            DeliveryTimeMs = (flags & HasDeliveryTime) != 0 ? reader.Number(Message.MaxTimeMs) : 0,
        };
        reader.Require((flags & HasDeliveryTime) == 0 || publish.DeliveryTimeMs > 0);
        reader.Require(publish is { HasExtension: true } and not { PacketId: not 0, Session: 0 });
        reader.Require(!publish.Cancels || publish is { Key.IsEmpty: false, Retains: false });
        reader.Require(!publish.IsUnfenced || publish is { Session: not 0, PacketId: 0 });
        reader.Require(!publish.GoesToTrash || publish is { Session: not 0, Key.IsEmpty: true, Retains: false });
        return publish;
    }

    /// <summary>Checks the routing key, and the keys in CC and BCC, as RabbitMQ does.</summary>
    private string? MissingTopic(IRights rights)
    {
        (uint host, var exchange) = (VirtualHost, new Utf8Text(Content.Exchange));
        FieldTable headers = HasMoreKeys && MessageProperties.TryRead(Content.Properties, out MessageProperties properties)
            ? properties.Headers ?? default
            : default;
        return RoutingHeaders.KeysIn(headers, RoutingHeaders.Cc).Concat(RoutingHeaders.KeysIn(headers, RoutingHeaders.Bcc))
            .Prepend(new(Content.RoutingKey))
            .Select(key => rights.MissingTopic(Access.Write, host, exchange, key)).FirstOrDefault(missing => missing is not null);
    }
}
