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

    /// <summary>Any object that the owner of the replica needs to find the client again. The replica does not use it.</summary>
    public object? Owner { get; set; }

    public abstract bool HasEnded { get; }

    /// <summary>
    /// Whether the result reveals nothing of an entry that is applied but not committed. Any other result waits in the
    /// <see cref="OutputGate"/>.
    /// </summary>
    internal virtual bool MayLeaveEarly => false;

    /// <summary>The id of the read index that the request waits for, if any (thesis §6.4).</summary>
    internal ReadId? Read { get; set; }

    /// <summary>The deadline of the request in <see cref="Deadlines"/>, in monotonic milliseconds.</summary>
    internal long DueMs { get; set; }

    /// <summary>The position in the order in which requests were first added to <see cref="Deadlines"/>, from 1.</summary>
    internal ulong Order { get; set; }

    /// <summary>The position in the heap of <see cref="Deadlines"/>; null if the request is not there.</summary>
    internal int? Slot { get; set; }

    /// <summary>
    /// Ends a request that was not executed, for example because it never reached the replica. The caller must then pass the
    /// result to the client.
    /// </summary>
    /// <param name="leader">The leader that this node knows, if any.</param>
    /// <param name="limit">The limit that was exceeded, if that is the reason.</param>
    public abstract void Refuse(RequestOutcome outcome, NodeId? leader, LimitReached limit = default);

    /// <summary>Replaces a result that waits in the <see cref="OutputGate"/> by a result that reveals nothing.</summary>
    internal virtual void WithdrawResult() => Invariant.Require(false, "a result that waits for a commit can be withdrawn");
}

public abstract class PendingRequest<TResult> : PendingRequest
{
    private protected PendingRequest()
    {
    }

    /// <summary>The result, when the request has ended.</summary>
    public abstract TResult Result { get; }
}
