using RaftMQ.Queues;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Results;
using HolderKind = RaftMQ.Queues.Messages.Holder;

namespace RaftMQ.Simulation.Model;

/// <summary>A message in a queue, and its holder: everything that the engine knows of a message, in plain fields.</summary>
internal sealed record ModelMessage
{
    public ulong Position { get; init; }

    public MessageId Id { get; init; }

    public uint Length { get; init; }

    public uint BodyLength { get; init; }

    public byte? Priority { get; init; }

    public long PublishedMs { get; set; }

    public long ExpiresMs { get; set; }

    public int DeliveryCount { get; set; }

    public int Failures { get; set; }

    public bool IsReceiptClosed { get; set; }

    public bool IsAlone { get; set; }

    public bool IsRemovedAtDeadline { get; set; }

    public bool IsRedelivered { get; set; }

    /// <summary>Whether the body has ever been in several queues.</summary>
    public bool IsShared { get; init; }

    /// <summary>
    /// The id of the consumer, receive request or queue state that holds the message; 0 if the message is ready.
    /// </summary>
    public ulong Holder { get; set; }

    /// <summary>The log time at which the hold ends; 0 if the message is ready.</summary>
    public long UntilMs { get; set; }

    /// <summary>
    /// How the message was routed to its queue; null if the message was published directly to the queue, by queue name.
    /// </summary>
    public ModelOrigin? Origin { get; set; }

    /// <summary>The id of the message's group; null for none.</summary>
    public ulong? Group { get; init; }

    /// <summary>Whether the message occupies a place of its group.</summary>
    public bool IsActive { get; set; }

    public static ModelMessage Of(in StoredMessage stored, QueueEngine engine, QueueName queue) =>
        Of(stored.Position, stored.Message, stored.Holder, stored.UntilMs, engine.DeliveryOf(queue, stored).Origin) with
        {
            Group = engine.GroupOf(queue, stored.Position)?.Group,
            IsActive = engine.GroupOf(queue, stored.Position) is { IsActive: true },
        };

    /// <summary>
    /// Creates a model message from a delivery. A delivery includes neither the end of the hold nor the group.
    /// </summary>
    public static ModelMessage Of(in Delivery delivery) =>
        Of(delivery.Position, delivery.Message, delivery.Holder, 0, delivery.Origin);

    /// <summary>A copy with only the fields that a delivery has.</summary>
    public ModelMessage AsDelivered() => this with { UntilMs = 0, Group = null, IsActive = false };

    /// <summary>A copy without the fields that depend on how requests were packed into entries.</summary>
    public ModelMessage WithoutEntry() =>
        this with { Id = default, Holder = HolderKind.IsReceive(Holder) ? HolderKind.OfReceive(0, 0) : Holder };

    private static ModelMessage Of(ulong position, in Message message, ulong holder, long untilMs, Origin? origin) => new()
    {
        Position = position,
        Id = new MessageId(message.Entry, message.Offset),
        Length = message.Length,
        BodyLength = message.BodyLength,
        Priority = message.Priority,
        PublishedMs = message.PublishedMs,
        ExpiresMs = message.ExpiresMs,
        DeliveryCount = message.DeliveryCount,
        Failures = message.Failures,
        IsReceiptClosed = message.IsReceiptClosed,
        IsAlone = message.IsAlone,
        IsRemovedAtDeadline = message.IsRemovedAtDeadline,
        IsRedelivered = message.IsRedelivered,
        IsShared = message.IsShared,
        Holder = holder,
        UntilMs = untilMs,
        Origin = ModelOrigin.Of(origin),
    };
}
