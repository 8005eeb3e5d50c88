namespace RaftMQ.Queues.State;

/// <summary>Why a consumer returns its messages. The numbers are part of the snapshot format.</summary>
internal enum ConsumerEnding : byte
{
    /// <summary>The consumer has not ended.</summary>
    None,

    /// <summary>The consumer was closed, or the run of its node ended. No failure is counted.</summary>
    Closed,

    /// <summary>The client disconnected without closing. A failure is counted for each message that the consumer holds.</summary>
    Lost,
}
