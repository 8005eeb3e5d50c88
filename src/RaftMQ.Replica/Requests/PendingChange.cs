namespace RaftMQ.Replica.Requests;

public enum ChangeOutcome
{
    /// <summary>
    /// The leadership was transferred, or the first step of a membership change is committed, or there was nothing to change. The
    /// leader completes any remaining steps.
    /// </summary>
    Done,

    /// <summary>The change is not possible. The reason says why.</summary>
    Refused,

    /// <summary>Another change was in progress, or too many changes were waiting. Nothing was done.</summary>
    Busy,

    /// <summary>Fewer than a majority of the voters in the new configuration replied. Nothing was done.</summary>
    TooFewVoters,

    /// <summary>This node does not lead. Nothing was done.</summary>
    NotLeader,

    /// <summary>
    /// This node lost leadership after it had proposed the step, or the next leader did not start in time. The request can be
    /// repeated without harm.
    /// </summary>
    OutcomeUnknown,
}

/// <summary>The result of a change of the cluster.</summary>
/// <param name="Reason">Why the change was refused, or what it waited for; otherwise null.</param>
/// <param name="Leader">The leader that this node knew, if any.</param>
public readonly record struct ChangeResult(ChangeOutcome Outcome, ChangeRefusal? Reason, NodeId? Leader);

/// <summary>A request to change the members of the cluster, or its leader. Only the leader executes it.</summary>
public sealed class PendingChange(ClusterChange change) : PendingRequest<ChangeResult>
{
    private ChangeResult? _result;

    public ClusterChange Change => change;

    public override ChangeResult Result => _result!.Value;

    public override bool HasEnded => _result is not null;

    /// <summary>The result of a change depends only on the commit index, so it reveals no uncommitted entry.</summary>
    internal override bool MayLeaveEarly => true;

    /// <summary>Why the last attempt to make the change failed; null if there is no reason.</summary>
    internal ChangeRefusal? Reason { get; set; }

    /// <summary>The log position of the first step of the change, once that step is proposed.</summary>
    internal LogPosition? Position { get; set; }

    internal bool HasBegun { get; set; }

    internal long DeadlineMs { get; set; }

    public override void Refuse(RequestOutcome outcome, NodeId? leader, LimitReached limit = default) =>
        End(ChangeOutcome.NotLeader, leader);

    internal void End(ChangeOutcome outcome, NodeId? leader)
    {
        Invariant.Require(_result is null, "a request ends once");
        _result = new ChangeResult(outcome, Reason, leader);
    }
}
