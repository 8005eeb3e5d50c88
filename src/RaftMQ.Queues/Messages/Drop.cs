namespace RaftMQ.Queues.Messages;

/// <summary>Why a message has reached no consumer.</summary>
public enum DropReason
{
    Expired,

    /// <summary>The queue was at its length limit, and a newer message has pushed the message out.</summary>
    OverLimit,

    /// <summary>A consumer has rejected the message, and the queue has no dead-letter target.</summary>
    Rejected,

    /// <summary>The queue had too many parked messages.</summary>
    TooManyParked,

    /// <summary>A dead letter could not reach its target.</summary>
    DeadLetterLost,

    Unroutable,

    /// <summary>The message had no route, and went back to its publisher.</summary>
    Returned,

    /// <summary>A full queue has refused the message. Only a publisher that uses confirms learns that.</summary>
    Refused,

    /// <summary>All queues on the route knew the deduplication id.</summary>
    Duplicate,

    Purged,

    Deleted,

    /// <summary>The queue was deleted with its messages, or a dead letter waited for a queue that was deleted.</summary>
    QueueDeleted,

    /// <summary>The queue was deleted with its messages, because nobody had used it for its expiry time.</summary>
    QueueExpired,
}

/// <summary>
/// The messages that one queue or exchange has dropped for one reason and with one routing key, and details of the latest one.
/// Not replicated, and without bodies.
/// </summary>
/// <param name="Source">The queue, or with <see cref="QueueName.IsOfExchange"/> the exchange.</param>
public sealed record Drop(QueueName Source, DropReason Reason, Utf8Text RoutingKey)
{
    /// <summary>Larger <see cref="Headers"/> are not kept.</summary>
    public const int MaxHeaderBytes = 512;

    public long Count { get; internal set; }

    /// <summary>The log time of the first drop, in milliseconds.</summary>
    public long FirstMs { get; internal init; }

    /// <summary>The log time of the latest drop, in milliseconds.</summary>
    public long LastMs { get; internal set; }

    /// <summary>Null for a queue that was deleted as a whole.</summary>
    public MessageId? Id { get; internal set; }

    public long BodyBytes { get; internal set; }

    /// <summary>The property <c>message_id</c>; null if there is none, or if the message was only on the disk.</summary>
    public string? PublishersId { get; internal set; }

    /// <summary>The headers of a message that a headers exchange could not route; null if they are large.</summary>
    public FieldTable? Headers { get; internal set; }

    /// <summary>Whether the headers are unknown because they have more than <see cref="MaxHeaderBytes"/>.</summary>
    public bool HasLargeHeaders { get; internal set; }

    /// <summary>The user of an exclusive queue; otherwise 0. See <see cref="Operations.DeclareQueue.OwningUser"/>.</summary>
    public ulong OwningUser { get; internal set; }

    /// <summary>Null unless the reason is <see cref="DropReason.DeadLetterLost"/>.</summary>
    public LostDeadLetter? DeadLetter { get; internal set; }

    /// <summary>Whether the source is a temporary queue, or the message is <see cref="ExchangeView.Unheard"/>.</summary>
    public bool IsRoutine { get; internal set; }

    internal bool WantsHeaders { get; set; }

    /// <summary>The length of the message in its log entry.</summary>
    internal uint Length { get; set; }

    /// <summary>The hash code of <see cref="Source"/>. Long names that differ only at their end are slow to compare.</summary>
    internal int SourceHash { get; init; }

    internal bool IsOf(in QueueName source, int sourceHash) => SourceHash == sourceHash && Source == source;
}

/// <summary>Why a dead letter died, and where it should have gone.</summary>
/// <param name="HadRoute">True if the target queues were full, or would have formed a cycle.</param>
public readonly record struct LostDeadLetter(DeathReason Cause, DeadLetterTarget Target, bool HadRoute);

/// <summary>Counts events that follow each other. The count begins again after ten minutes without an event.</summary>
/// <param name="LastMs">The log time of the latest event, in milliseconds.</param>
public readonly record struct Streak(long Count, long LastMs)
{
    public const int MaxPauseMs = 10 * 60_000;

    /// <summary>The count, or 0 if the streak has ended at this log time.</summary>
    public long CountAt(long nowMs) => nowMs - LastMs < MaxPauseMs ? Count : 0;

    public Streak Plus(long count, long nowMs) => new(CountAt(nowMs) + count, nowMs);
}
