namespace RaftMQ.Replica.Apply;

/// <summary>A request that needs the payloads of messages.</summary>
internal interface IContentRequest
{
    /// <summary>The messages, as they were in their queues at <see cref="AppliedIndex"/>.</summary>
    Delivery[] Received { get; }

    /// <summary>The log index at which the messages were in their queues.</summary>
    LogIndex AppliedIndex { get; }

    /// <summary>Whether the request has ended, and so needs no payloads.</summary>
    bool HasEnded { get; }
}
