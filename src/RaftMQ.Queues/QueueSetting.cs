namespace RaftMQ.Queues;

/// <summary>
/// Names one of the <see cref="QueueSettings"/>. The numbers are part of the log format.
/// </summary>
public enum QueueSetting : byte
{
    /// <summary>No setting.</summary>
    None = 0,

    /// <summary><see cref="QueueSettings.MaxFailures"/>.</summary>
    MaxFailures = 1,

    /// <summary><see cref="QueueSettings.RetryDelayMs"/>.</summary>
    RetryDelayMs = 2,

    /// <summary><see cref="QueueSettings.RetryFactor"/>.</summary>
    RetryFactor = 3,

    /// <summary><see cref="QueueSettings.MaxRetryDelayMs"/>.</summary>
    MaxRetryDelayMs = 4,

    /// <summary><see cref="QueueSettings.TimeToLiveMs"/>.</summary>
    TimeToLiveMs = 5,

    /// <summary><see cref="QueueSettings.MaxPriority"/>.</summary>
    MaxPriority = 6,

    /// <summary><see cref="QueueSettings.SingleActiveConsumer"/>.</summary>
    SingleActiveConsumer = 7,

    /// <summary><see cref="QueueSettings.AutoDelete"/>.</summary>
    AutoDelete = 8,

    /// <summary><see cref="QueueSettings.ExpiresUnusedMs"/>.</summary>
    ExpiresUnusedMs = 9,

    /// <summary><see cref="QueueSettings.DeduplicationWindowMs"/>.</summary>
    DeduplicationWindowMs = 10,

    /// <summary><see cref="QueueSettings.MaxMessages"/>.</summary>
    MaxMessages = 11,

    /// <summary><see cref="QueueSettings.MaxBytes"/>.</summary>
    MaxBytes = 12,

    /// <summary><see cref="QueueSettings.Overflow"/>.</summary>
    Overflow = 13,

    /// <summary><see cref="QueueSettings.DeadLetters"/>, which is no number.</summary>
    DeadLetters = 14,

    /// <summary><see cref="QueueSettings.Durable"/>.</summary>
    Durable = 15,

    /// <summary><see cref="QueueSettings.Quorum"/>.</summary>
    Quorum = 16,
}
