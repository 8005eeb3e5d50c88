namespace RaftMQ.Replica.Batches;

/// <summary>A request that is sent to the leader in a batch.</summary>
internal interface IBatchedRequest
{
    ReadOnlyMemory<byte> Encoded { get; }

    /// <summary>The user who sent the request; empty for a request of the node itself.</summary>
    string User { get; }

    /// <inheritdoc cref="QueueRequest.Label"/>
    ClientLabel? Label { get; }

    /// <summary>The number of requests in a <see cref="RequestList"/>; 0 for a single request.</summary>
    int ListCount { get; }

    /// <summary>
    /// The maximum number of messages that the request delivers or settles, at least 1. The time to apply the request depends on
    /// this number.
    /// </summary>
    int Messages { get; }

    /// <inheritdoc cref="QueueRequest.Client"/>
    RequestClient Client { get; }

    /// <summary>The number of applied requests of a list that is only partly applied; otherwise 0.</summary>
    int AppliedCount { get; set; }

    /// <summary>How many requests of a list were ever sent to the leader. A slow client sends a list in parts.</summary>
    int SentCount { get; set; }

    /// <summary>Whether the request has ended already or is withdrawn, and so is left out of the next batch.</summary>
    bool HasEnded { get; }

    /// <summary>Whether the request is in a batch that was sent. Until then it was certainly not executed.</summary>
    bool IsSent { set; }
}
