namespace RaftMQ.Queues;

/// <summary>Names one of the <see cref="EngineLimits"/>. The numbers are part of the log format.</summary>
public enum EngineLimit : byte
{
    /// <summary>No limit.</summary>
    None = 0,

    /// <summary><see cref="EngineLimits.MaxQueues"/>.</summary>
    MaxQueues = 1,

    /// <summary><see cref="EngineLimits.MaxConsumers"/>.</summary>
    MaxConsumers = 2,

    /// <summary><see cref="EngineLimits.MaxMessageBytes"/>.</summary>
    MaxMessageBytes = 3,

    /// <summary><see cref="EngineLimits.MaxKeys"/>.</summary>
    MaxKeys = 4,

    /// <summary><see cref="EngineLimits.IdempotencyKeyWindowMs"/>.</summary>
    IdempotencyKeyWindowMs = 5,

    /// <summary><see cref="EngineLimits.WorkPerRequest"/>.</summary>
    WorkPerRequest = 6,

    /// <summary><see cref="EngineLimits.WorkPerMessage"/>.</summary>
    WorkPerMessage = 7,

    /// <summary><see cref="EngineLimits.WorkPerAdvance"/>.</summary>
    WorkPerAdvance = 8,

    /// <summary><see cref="EngineLimits.WorkPerTurn"/>.</summary>
    WorkPerTurn = 9,

    /// <summary><see cref="EngineLimits.MaxMessagesPerPurge"/>.</summary>
    MaxMessagesPerPurge = 10,

    /// <summary><see cref="EngineLimits.MaxMessages"/>.</summary>
    MaxMessages = 11,

    /// <summary><see cref="EngineLimits.MaxBytes"/>.</summary>
    MaxBytes = 12,

    /// <summary><see cref="EngineLimits.MaxExchanges"/>.</summary>
    MaxExchanges = 13,

    /// <summary><see cref="EngineLimits.MaxBindings"/>.</summary>
    MaxBindings = 14,

    /// <summary><see cref="EngineLimits.MaxPolicies"/>.</summary>
    MaxPolicies = 15,

    /// <summary><see cref="EngineLimits.MaxMemoryBytes"/>.</summary>
    MaxMemoryBytes = 16,

    /// <summary><see cref="EngineLimits.MaxWorkPerRequest"/>.</summary>
    MaxWorkPerRequest = 17,

    /// <summary><see cref="EngineLimits.MaxWorkPerEntry"/>.</summary>
    MaxWorkPerEntry = 18,

    /// <summary><see cref="EngineLimits.MaxOffsets"/>.</summary>
    MaxOffsets = 19,
}
