using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;

namespace RaftMQ.Replica.Requests;

/// <summary>
/// A request of a client or an operator of this node. The replica gets it with a <see cref="RequestInput"/>, and calls
/// <see cref="IReplicaPorts.Complete"/> once when it has ended.
/// </summary>
public abstract class PendingRequest
{
    private protected PendingRequest()
    {
    }

    /// <summary>What the owner of the replica needs to find the client again. The replica does not use it.</summary>
    public object? Owner { get; set; }

    /// <summary>Whether it has ended.</summary>
    public abstract bool HasEnded { get; }

    /// <summary>The number of the read that it waits for, if it does (thesis §6.4).</summary>
    internal ReadId? Read { get; set; }

    /// <summary>When <see cref="Deadlines"/> returns it, in monotonic milliseconds.</summary>
    internal long DueMs { get; set; }

    /// <summary>How many were added to <see cref="Deadlines"/> before it.</summary>
    internal ulong Order { get; set; }

    /// <summary>Its position in <see cref="Deadlines"/>, if it is there.</summary>
    internal int? Slot { get; set; }

    /// <summary>
    /// Ends a request that the replica has not got, and will not get: nothing was done. The owner completes it.
    /// </summary>
    /// <param name="outcome">Why.</param>
    /// <param name="leader">The leader that this node knows, if any.</param>
    /// <param name="limit">The limit that was exceeded, if that is the reason.</param>
    public abstract void Refuse(RequestOutcome outcome, NodeId? leader, LimitReached limit = default);
}

/// <summary>A request with a result.</summary>
/// <typeparam name="TResult">The type of the result.</typeparam>
public abstract class PendingRequest<TResult> : PendingRequest
{
    private protected PendingRequest()
    {
    }

    /// <summary>The result, when the request has ended.</summary>
    public abstract TResult Result { get; }
}
