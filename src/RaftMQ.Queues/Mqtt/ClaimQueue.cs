namespace RaftMQ.Queues.Mqtt;

/// <summary>
/// Makes a connection the owner of the queue of an MQTT session, and subscribes it (src/RaftMQ.Mqtt/README.md#sessions). The
/// queue is created, taken over from its former owner, or replaced.
/// </summary>
/// <param name="Session">The id of the new owner within the sender's run, from 1. A session claims only one queue.</param>
/// <param name="Consumer">The id of its consumer within the sender's run, from 1.</param>
/// <param name="Prefetch">See <see cref="Subscribe.Prefetch"/>.</param>
public readonly record struct ClaimQueue(QueueName Queue, uint Session, uint Consumer, int Prefetch) : IOperation<ClaimQueue>
{
    /// <summary>
    /// The engine checks no limit of messages for a will of up to this size, in bytes. Only consumers can empty a full broker,
    /// and most devices cannot connect without their will. The node bounds the sum of such wills; see <see cref="SpaceDemand"/>.
    /// </summary>
    public const int SmallWillBytes = 1_024;

    /// <summary>
    /// A claim counts as older only if it has arrived this much earlier, in milliseconds. The log times of two nodes differ by
    /// the delay of a message between them.
    /// </summary>
    public const int ArrivalToleranceMs = 100;

    private const int SessionBytes = SnapshotSize.Queue + SnapshotSize.Role;

    /// <summary>The user, as a tag from <see cref="Users.User.TagOf"/>. No other user can claim the queue.</summary>
    public ulong User { get; init; }

    /// <summary>Whether an existing queue is replaced by an empty one.</summary>
    public bool StartsClean { get; init; }

    /// <summary>How long the queue stays after its owner has left, in milliseconds. With 0, it ends with its owner.</summary>
    public long ExpiryMs { get; init; }

    /// <summary>The length at which the queue drops its oldest messages, or <see cref="MqttQueues.NoLimit"/>.</summary>
    public long MaxMessages { get; init; }

    /// <summary>
    /// The message that is published to <c>amq.topic</c> after the owner has left; null for none. It may have a time to live and
    /// a deduplication id, and may be retained.
    /// </summary>
    public Publish? Will { get; init; }

    /// <summary>How long the will waits for a new owner, in milliseconds.</summary>
    public long WillDelayMs { get; init; }

    /// <summary>
    /// The log time at which the CONNECT has reached its node, in milliseconds; 0 if unknown. The claim is refused if the session
    /// has a newer connection. Needs <see cref="ClusterFeatures.OrdersConnects"/>.
    /// </summary>
    public long ArrivedMs { get; init; }

    public OperationKind Kind => OperationKind.ClaimQueue;

    internal bool HasLargeWill => Will?.Content.EncodedBytes > SmallWillBytes;

    static OperationTraits IOperation<ClaimQueue>.Traits => new(Placement.InRun, KeyedResult: null, IsAudited: false);

    SpaceDemand IOperation.Stores => this switch
    {
        { HasLargeWill: true } => SpaceDemand.Messages,
        { Will: not null } =>
            SpaceDemand.Setup(SessionBytes + SnapshotSize.Message + Queue.Utf8.Length) with { IgnoresMessageLimits = true },
        _ => SpaceDemand.Setup(SessionBytes),
    };

    uint IOperation.ChargedVirtualHost => Queue.VirtualHost;

    string? IOperation.QueueText => Queue.ToString();

    // The permission to read is checked for each subscription, so that a device that only publishes does not need it.
    string? IOperation.MissingPermission(IRights rights) =>
        rights.MissingOnQueue(Access.Configure, Queue) ?? ((IOperation?)Will)?.MissingPermission(rights);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.Claims.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Name(Queue);
        writer.Number(Session);
        writer.Number(Consumer);
        writer.Number(Prefetch);
        writer.UInt64(User);
        writer.Flags(StartsClean, ArrivedMs > 0);
        if (ArrivedMs > 0)
        {
            writer.Number(ArrivedMs);
        }

        writer.Number(ExpiryMs);
        writer.Number(MaxMessages);
        writer.Number(WillDelayMs);
        writer.Flag(Will is not null);
        ((IOperation?)Will)?.Write(writer);
    }

    static ClaimQueue IOperation<ClaimQueue>.Read(ref PayloadReader reader)
    {
        QueueName queue = reader.Name();
        var claim = new ClaimQueue(queue, reader.SmallNumber(), reader.SmallNumber(), (int)reader.Number(Subscribe.MaxPrefetch))
        {
            User = reader.UInt64(),
        };
        (bool startsClean, bool hasArrival) = reader.Flags();
        claim = claim with
        {
            StartsClean = startsClean,
            ArrivedMs = hasArrival ? reader.Number(Message.MaxTimeMs) : 0,
            ExpiryMs = reader.Number(EngineLimits.MaxDelayMs),
            MaxMessages = reader.Number(EngineLimits.Highest),
            WillDelayMs = reader.Number(EngineLimits.MaxDelayMs),
            Will = reader.Flag() ? OperationType.Read<Publish>(ref reader) : null,
        };
        reader.Require(claim is { Session: not 0, Consumer: not 0 } && hasArrival == claim.ArrivedMs > 0);
        reader.Require(claim.Will is not { } will || (will is { DelayMs: 0, Key.IsEmpty: true, Session: 0, HasMoreKeys: false }
            && will.DeliveryTimeMs == 0
            && will.VirtualHost == queue.VirtualHost && new Utf8Text(will.Content.Exchange) == MqttTopics.Exchange));
        return claim;
    }
}
