namespace RaftMQ.Queues;

/// <summary>
/// The settings of a queue. Each has a number (<see cref="QueueSetting"/>), which serves the log
/// format, snapshots and comparisons. The default values are part of the format: a setting that has
/// its default value takes no bytes.
/// </summary>
public sealed record QueueSettings
{
    /// <summary>All settings with their default values.</summary>
    public static QueueSettings Default { get; } = new();

    /// <summary>The last setting that is a number.</summary>
    internal const QueueSetting Last = QueueSetting.Quorum;

    /// <summary>
    /// A message that has failed this often is parked. 0 to 4,095; 0 means never. Default 10.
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
    /// The highest priority of a message. Higher ones are lowered to it. 0 to 15. Default 0.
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

    /// <summary>
    /// Whether a client of RabbitMQ has declared the queue as durable. It is only compared with
    /// later declarations, and null fits both values. Default null.
    /// </summary>
    public bool? Durable { get; init; }

    /// <summary>
    /// Whether such a client has asked for a quorum queue or for a classic one. It is compared like
    /// <see cref="Durable"/>. Default null.
    /// </summary>
    public bool? Quorum { get; init; }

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

    /// <summary>
    /// The value of one setting; 0 or 1 if it is true or false. Null for
    /// <see cref="QueueSetting.DeadLetters"/>.
    /// </summary>
    /// <param name="setting">Which.</param>
    public long? this[QueueSetting setting] => setting switch
    {
        QueueSetting.MaxFailures => MaxFailures,
        QueueSetting.RetryDelayMs => RetryDelayMs,
        QueueSetting.RetryFactor => RetryFactor,
        QueueSetting.MaxRetryDelayMs => MaxRetryDelayMs,
        QueueSetting.TimeToLiveMs => TimeToLiveMs,
        QueueSetting.MaxPriority => MaxPriority,
        QueueSetting.SingleActiveConsumer => SingleActiveConsumer ? 1 : 0,
        QueueSetting.AutoDelete => AutoDelete ? 1 : 0,
        QueueSetting.ExpiresUnusedMs => ExpiresUnusedMs,
        QueueSetting.DeduplicationWindowMs => DeduplicationWindowMs,
        QueueSetting.MaxMessages => MaxMessages,
        QueueSetting.MaxBytes => MaxBytes,
        QueueSetting.Overflow => (long)Overflow,
        QueueSetting.DeadLetters => null,
        QueueSetting.Durable => NumberOf(Durable),
        QueueSetting.Quorum => NumberOf(Quorum),
        _ => throw new ArgumentOutOfRangeException(nameof(setting), setting, "there is no such setting"),
    };

    /// <summary>The values that a setting may have.</summary>
    public static ValueRange RangeOf(QueueSetting setting) => setting switch
    {
        QueueSetting.MaxFailures => new ValueRange(0, Message.MaxFailures),
        QueueSetting.RetryFactor => new ValueRange(1, 10),
        QueueSetting.TimeToLiveMs => new ValueRange(0, EngineLimits.MaxDelayMs, MayBeNull: true),
        QueueSetting.MaxPriority => new ValueRange(0, Position.MaxPriority),
        QueueSetting.SingleActiveConsumer or QueueSetting.AutoDelete => new ValueRange(0, 1),
        QueueSetting.Durable or QueueSetting.Quorum => new ValueRange(0, 1, MayBeNull: true),
        QueueSetting.MaxMessages or QueueSetting.MaxBytes => new ValueRange(0, EngineLimits.Highest, MayBeNull: true),
        QueueSetting.Overflow => new ValueRange(0, (long)QueueOverflow.DeadLetterOldest),
        QueueSetting.RetryDelayMs
            or QueueSetting.MaxRetryDelayMs
            or QueueSetting.ExpiresUnusedMs
            or QueueSetting.DeduplicationWindowMs => new ValueRange(0, EngineLimits.MaxDelayMs),
        _ => ValueRange.Empty,
    };

    /// <summary>
    /// The first setting with another value there, or <see cref="QueueSetting.None"/>.
    /// </summary>
    internal QueueSetting FirstDifference(QueueSettings other)
    {
        for (QueueSetting setting = QueueSetting.None + 1; setting <= Last; setting++)
        {
            bool differs = setting switch
            {
                QueueSetting.DeadLetters => DeadLetters != other.DeadLetters,
                QueueSetting.Durable or QueueSetting.Quorum => (this[setting], other[setting]) is (0, 1) or (1, 0),
                _ => this[setting] != other[setting],
            };
            if (differs)
            {
                return setting;
            }
        }

        return QueueSetting.None;
    }

    /// <summary>These settings with another value for one of them.</summary>
    /// <param name="setting">Which.</param>
    /// <param name="value">A value that <see cref="RangeOf"/> allows.</param>
    internal QueueSettings With(QueueSetting setting, long? value) => setting switch
    {
        QueueSetting.MaxFailures => this with { MaxFailures = (int)value!.Value },
        QueueSetting.RetryDelayMs => this with { RetryDelayMs = value!.Value },
        QueueSetting.RetryFactor => this with { RetryFactor = (int)value!.Value },
        QueueSetting.MaxRetryDelayMs => this with { MaxRetryDelayMs = value!.Value },
        QueueSetting.TimeToLiveMs => this with { TimeToLiveMs = value },
        QueueSetting.MaxPriority => this with { MaxPriority = (int)value!.Value },
        QueueSetting.SingleActiveConsumer => this with { SingleActiveConsumer = value != 0 },
        QueueSetting.AutoDelete => this with { AutoDelete = value != 0 },
        QueueSetting.ExpiresUnusedMs => this with { ExpiresUnusedMs = value!.Value },
        QueueSetting.DeduplicationWindowMs => this with { DeduplicationWindowMs = value!.Value },
        QueueSetting.MaxMessages => this with { MaxMessages = value },
        QueueSetting.MaxBytes => this with { MaxBytes = value },
        QueueSetting.Durable => this with { Durable = value is null ? null : value != 0 },
        QueueSetting.Quorum => this with { Quorum = value is null ? null : value != 0 },
        _ => this with { Overflow = (QueueOverflow)value!.Value },
    };

    private static long? NumberOf(bool? flag) => flag is null ? null : flag.Value ? 1 : 0;
}
