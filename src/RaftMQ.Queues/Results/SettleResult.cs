namespace RaftMQ.Queues.Results;

/// <summary>The result of settling one receipt.</summary>
public enum SettleResult : byte
{
    /// <summary>The message was settled as requested.</summary>
    Done = 0,

    /// <summary>The receipt is no longer valid: the message was returned, or has been delivered again. Nothing changed.</summary>
    Stale = 1,

    /// <summary>The message is no longer in the queue, or there is no such queue. Nothing changed.</summary>
    Gone = 2,
}
