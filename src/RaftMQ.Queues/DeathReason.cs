namespace RaftMQ.Queues;

/// <summary>Why a queue dead-lettered a message. The numbers are part of the log format.</summary>
public enum DeathReason : byte
{
    /// <summary>The message's time to live ended.</summary>
    Expired = 1,

    /// <summary>A consumer rejected the message.</summary>
    Rejected = 2,

    /// <summary>The message failed too often.</summary>
    Failures = 3,

    /// <summary>The queue was full, and the message was the oldest.</summary>
    QueueFull = 4,
}
