namespace RaftMQ.Queues.Consumers;

public enum SettleResult : byte
{
    Done = 0,

    /// <summary>The receipt is no longer valid: the message was returned, or has been delivered again. Nothing changed.</summary>
    Stale = 1,

    /// <summary>The message is no longer in the queue, or there is no such queue. Nothing changed.</summary>
    Gone = 2,
}
