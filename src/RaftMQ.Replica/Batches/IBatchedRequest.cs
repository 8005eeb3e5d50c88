using RaftMQ.Queues.Entries;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Batches;

/// <summary>A request that is sent to the leader in a batch.</summary>
internal interface IBatchedRequest
{
    /// <summary>The encoded request.</summary>
    ReadOnlyMemory<byte> Encoded { get; }

    /// <summary>The user who sent it; empty for the node itself.</summary>
    string User { get; }

    /// <summary>How many requests it has, if it is a <see cref="RequestList"/>; otherwise 0.</summary>
    int ListCount { get; }

    /// <summary>The most messages that it hands out or settles, at least 1. This decides how long it takes to apply.</summary>
    int Messages { get; }

    /// <inheritdoc cref="QueueRequest.Client"/>
    RequestClient Client { get; }

    /// <summary>How many requests of its list are applied, while others are not. Otherwise 0.</summary>
    int AppliedCount { get; set; }

    /// <summary>Whether it has ended already. Then it is left out of the next batch.</summary>
    bool HasEnded { get; }

    /// <summary>Whether it is in a batch that was sent. Until then it was certainly not done.</summary>
    bool IsSent { set; }
}
