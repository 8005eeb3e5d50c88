namespace RaftMQ.Queues.Limits;

/// <summary>Names one of the <see cref="EngineLimits"/>. The numbers are part of the log format.</summary>
public enum EngineLimit : byte
{
    /// <summary>No limit.</summary>
    None = 0,

    MaxQueues = 1,

    MaxConsumers = 2,

    MaxMessageBytes = 3,

    MaxKeys = 4,

    IdempotencyKeyWindowMs = 5,

    WorkPerRequest = 6,

    WorkPerMessage = 7,

    WorkPerAdvance = 8,

    WorkPerTurn = 9,

    MaxMessagesPerPurge = 10,

    MaxMessages = 11,

    MaxBytes = 12,

    MaxExchanges = 13,

    MaxBindings = 14,

    MaxPolicies = 15,

    MaxMemoryBytes = 16,

    MaxWorkPerRequest = 17,

    MaxWorkPerEntry = 18,

    MaxOffsets = 19,
    MemoryCeilingBytes = 20,

    /// <summary>Needs <see cref="ClusterFeatures.KeepsRetryDelays"/>.</summary>
    RetryJitterPercent = 21,

    /// <summary>Needs <see cref="ClusterFeatures.HasTrash"/>.</summary>
    TrashMs = 22,

    /// <summary>Needs <see cref="ClusterFeatures.HasTrash"/>.</summary>
    MaxTrashBytes = 23,

    /// <summary>Needs <see cref="ClusterFeatures.PacksMessages"/>.</summary>
    BlockPositions = 24,
}
