namespace RaftMQ.Queues;

/// <summary>
/// The effective settings of a queue, which the rules read. <see cref="SettingTable"/> has a row for each setting. The initial
/// values are the defaults of a native queue, and they are part of the log format, because a setting that has its default value
/// is not written.
/// </summary>
public sealed record QueueSettings
{
    /// <summary>All settings with their default values.</summary>
    public static QueueSettings Default { get; } = new();

    /// <summary>The number of failures after which a message is parked or dead-lettered. 0 means never. Default 10.</summary>
    public int MaxFailures { get; init; } = 10;

    /// <summary>The delay after the first failure, in milliseconds. 0 means no delay after any failure. Default 1,000.</summary>
    public long RetryDelayMs { get; init; } = 1_000;

    /// <summary>The factor by which each further failure multiplies the retry delay. 1 to 10. Default 2.</summary>
    public int RetryFactor { get; init; } = 2;

    /// <summary>The longest delay after a failure, in milliseconds. Default ten minutes.</summary>
    public long MaxRetryDelayMs { get; init; } = 600_000;

    /// <summary>How long a message may wait before it expires, in milliseconds; null means forever. Default null.</summary>
    public long? TimeToLiveMs { get; init; }

    /// <summary>The highest priority of a message. Higher priorities are lowered to this value. Default 0.</summary>
    public int MaxPriority { get; init; }

    /// <summary>Whether only one consumer at a time gets messages. Default false.</summary>
    public bool SingleActiveConsumer { get; init; }

    /// <summary>Whether the queue is deleted when its last subscribed consumer ends. Default false.</summary>
    public bool AutoDelete { get; init; }

    /// <summary>
    /// How long the queue may be unused and without consumers before it is deleted, in milliseconds; 0 means forever. Default 0.
    /// </summary>
    public long ExpiresUnusedMs { get; init; }

    /// <summary>How long the ids of published messages are remembered, in milliseconds; 0 means not at all. Default 0.</summary>
    public long DeduplicationWindowMs { get; init; }

    /// <summary>
    /// The maximum number of waiting (ready, delayed, isolated and blocked) messages. Null means no limit. Default null.
    /// </summary>
    public long? MaxMessages { get; init; }

    /// <summary>
    /// The maximum size of all waiting messages together, in bytes. The size includes exchange, routing key, properties and body.
    /// Null means no limit. Default null.
    /// </summary>
    public long? MaxBytes { get; init; }

    /// <summary>What happens when the queue is full. Default Reject.</summary>
    public QueueOverflow Overflow { get; init; }

    /// <summary>
    /// The target for messages that failed too often, were rejected, expired, or were evicted from the full queue. Null means
    /// that these messages are parked or removed. Default null.
    /// </summary>
    public DeadLetterTarget? DeadLetters { get; init; }

    /// <summary>The type of the queue, which selects the defaults and rules that the queue follows.</summary>
    public QueueType Type { get; init; }

    /// <summary>Which returns of a delivered message count as failures.</summary>
    public FailureCounting CountedFailures { get; init; }

    /// <summary>
    /// Whether a possible poison message is delivered alone, so that other messages cannot fail with it. This applies to a
    /// message whose failure count has reached half of <see cref="MaxFailures"/>. Default true.
    /// </summary>
    public bool IsolatePoison { get; init; } = true;

    /// <summary>
    /// Whether a publish is refused for all its target queues if this queue is full and refuses the message. Default true.
    /// </summary>
    public bool AllOrNone { get; init; } = true;

    /// <summary>What happens to a dead letter that has no route, or whose target is full.</summary>
    public DeadLetterStrategy DeadLetterStrategy { get; init; }

    /// <summary>
    /// The maximum number of parked messages. Above this limit, the oldest parked message is dropped. Default null, no limit.
    /// </summary>
    public long? MaxParked { get; init; }

    /// <summary>
    /// How long an AMQP client may leave a delivery unacknowledged before its channel is closed, in milliseconds. Default null,
    /// no limit.
    /// </summary>
    public long? ConsumerTimeoutMs { get; init; }

    /// <summary>
    /// The maximum number of active messages of one group; the others are blocked. 1 gives strict order. Default 0, no groups.
    /// </summary>
    public int MaxPerGroup { get; init; }

    /// <summary>Whether a message without <see cref="MessageGroup.Header"/> has its routing key as its group.</summary>
    public bool GroupByRoutingKey { get; init; }

    /// <summary>Whether the messages stay after they are read. This never changes for a queue.</summary>
    public bool IsStream => Type == QueueType.Stream;

    /// <summary>The value of one setting, as <see cref="SettingRow"/> describes it. Null for the dead-letter target.</summary>
    public long? this[QueueSetting setting] => SettingTable.Of(setting).Get(this);

    /// <summary>The values that a setting may have; an empty range for an unknown setting.</summary>
    public static ValueRange RangeOf(QueueSetting setting) =>
        setting > QueueSetting.None && (int)setting <= SettingTable.Rows.Length
            ? SettingTable.Of(setting).Range : ValueRange.Empty;

    /// <summary>
    /// The first setting that differs in <paramref name="other"/>, or <see cref="QueueSetting.None"/>. Of the type, only
    /// <see cref="IsStream"/> is compared.
    /// </summary>
    internal QueueSetting FirstDifference(QueueSettings other) => IsStream != other.IsStream ? QueueSetting.Stream
        : SettingTable.Rows.FirstOrDefault(row =>
            row.Setting == QueueSetting.DeadLetters ? DeadLetters != other.DeadLetters : row.Get(this) != row.Get(other))?.Setting
        ?? QueueSetting.None;
}
