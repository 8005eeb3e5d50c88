namespace RaftMQ.Queues;

/// <summary>
/// The effective settings of a queue, which the rules read. <see cref="SettingTable"/> has a row for each. The initial values are
/// the defaults of a native queue, and part of the format: a setting that has its default value takes no bytes.
/// </summary>
public sealed record QueueSettings
{
    /// <summary>All settings with their default values.</summary>
    public static QueueSettings Default { get; } = new();

    /// <summary>
    /// A message that has failed this often is parked. 0 means never. Default 10.
    /// </summary>
    public int MaxFailures { get; init; } = 10;

    /// <summary>
    /// The delay after the first failure, in milliseconds. 0 means no delay after any failure.
    /// Default 1,000.
    /// </summary>
    public long RetryDelayMs { get; init; } = 1_000;

    /// <summary>Each further failure multiplies the delay by this. 1 to 10. Default 2.</summary>
    public int RetryFactor { get; init; } = 2;

    /// <summary>The longest delay after a failure, in milliseconds. Default ten minutes.</summary>
    public long MaxRetryDelayMs { get; init; } = 600_000;

    /// <summary>
    /// How long a message may wait before it expires, in milliseconds; null means for ever. Default
    /// null.
    /// </summary>
    public long? TimeToLiveMs { get; init; }

    /// <summary>
    /// The highest priority of a message. Higher ones are lowered to it. Default 0.
    /// </summary>
    public int MaxPriority { get; init; }

    /// <summary>Whether only one consumer at a time gets messages. Default false.</summary>
    public bool SingleActiveConsumer { get; init; }

    /// <summary>
    /// Whether the queue is deleted when its last subscribed consumer has gone. Default false.
    /// </summary>
    public bool AutoDelete { get; init; }

    /// <summary>
    /// The queue is deleted after this time without consumers and without use, in milliseconds; 0
    /// means never. Default 0.
    /// </summary>
    public long ExpiresUnusedMs { get; init; }

    /// <summary>
    /// How long the ids of published messages are remembered, in milliseconds; 0 means not at all.
    /// Default 0.
    /// </summary>
    public long DeduplicationWindowMs { get; init; }

    /// <summary>
    /// The most messages that may wait: ready, delayed and isolated ones. Null means no limit.
    /// Default null.
    /// </summary>
    public long? MaxMessages { get; init; }

    /// <summary>
    /// The most bytes that these messages may have together: exchange, routing key, properties and
    /// body. Null means no limit. Default null.
    /// </summary>
    public long? MaxBytes { get; init; }

    /// <summary>What happens when the queue is full. Default Reject.</summary>
    public QueueOverflow Overflow { get; init; }

    /// <summary>
    /// Where messages go that have failed too often, were rejected, have expired, or do not fit any
    /// more. Null means that they are parked or removed. Default null.
    /// </summary>
    public DeadLetterTarget? DeadLetters { get; init; }

    /// <summary>Whose defaults and rules the queue follows.</summary>
    public QueueType Type { get; init; }

    /// <summary>Which returns of a delivered message count as failures.</summary>
    public FailureCounting CountedFailures { get; init; }

    /// <summary>Whether a message is delivered alone once it has half of <see cref="MaxFailures"/>. Default true.</summary>
    public bool IsolatePoison { get; init; } = true;

    /// <summary>Whether no queue gets a message that this queue refuses because it is full. Default true.</summary>
    public bool AllOrNone { get; init; } = true;

    /// <summary>What happens to a dead letter that has no route, or whose target is full.</summary>
    public DeadLetterStrategy DeadLetterStrategy { get; init; }

    /// <summary>The most parked messages. Beyond that the oldest one is dropped. Default null, no limit.</summary>
    public long? MaxParked { get; init; }

    /// <summary>
    /// How long an AMQP client may leave a delivery unacknowledged before its channel is closed, in milliseconds. Default null,
    /// no limit.
    /// </summary>
    public long? ConsumerTimeoutMs { get; init; }

    /// <summary>The value of one setting, as <see cref="SettingRow"/> describes it. Null for the dead-letter target.</summary>
    public long? this[QueueSetting setting] => SettingTable.Of(setting).Get(this);

    /// <summary>The values that a setting may have; none if there is no such setting.</summary>
    public static ValueRange RangeOf(QueueSetting setting) =>
        setting > QueueSetting.None && (int)setting <= SettingTable.Rows.Length
            ? SettingTable.Of(setting).Range : ValueRange.Empty;

    /// <summary>The first setting with another value there, or <see cref="QueueSetting.None"/>. The type is no setting.</summary>
    internal QueueSetting FirstDifference(QueueSettings other) => SettingTable.Rows.FirstOrDefault(row =>
        row.Setting == QueueSetting.DeadLetters ? DeadLetters != other.DeadLetters : row.Get(this) != row.Get(other))?.Setting
        ?? QueueSetting.None;
}
