namespace RaftMQ.Queues.DeadLetters;

/// <summary>Why a queue dead-lettered a message. The numbers are part of the log format.</summary>
public enum DeathReason : byte
{
    Expired = 1,

    Rejected = 2,

    Failures = 3,

    QueueFull = 4,
}
