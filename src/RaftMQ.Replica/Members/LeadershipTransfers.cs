namespace RaftMQ.Replica.Members;

/// <summary>Transfers leadership at the request of an operator (thesis §3.10).</summary>
internal sealed class LeadershipTransfers(ReplicaContext context)
{
    /// <summary>Starts a transfer, or checks its progress.</summary>
    /// <returns>How the transfer ended, or null while it waits.</returns>
    public ChangeOutcome? Continue(PendingChange change, LeadershipTransfer transfer)
    {
        bool leads = context.Core.Role == Role.Leader;
        if (IsDone(change, transfer))
        {
            return ChangeOutcome.Done;
        }

        if (!change.HasBegun && !leads)
        {
            return ChangeOutcome.NotLeader;
        }

        if (change.DeadlineMs <= context.NowMs)
        {
            return change.HasBegun ? ChangeOutcome.OutcomeUnknown : ChangeOutcome.Busy;
        }

        if (!leads || context.Core.IsTransferring)
        {
            return null;
        }

        // Try the transfer only once. Each attempt blocks clients, because the leader accepts no proposals during a transfer.
        change.Reason = change.HasBegun ? new TransferTimedOut() : Validate(transfer);
        change.HasBegun |= change.Reason is null && context.Core.TransferLeadership(transfer.To);
        return change.Reason is null && change.HasBegun ? null : ChangeOutcome.Refused;
    }

    private bool IsDone(PendingChange change, LeadershipTransfer transfer)
    {
        NodeId? leader = context.Core.Leader?.Node;
        return leader is not null
            && (transfer.To is { } wanted ? leader == wanted : change.HasBegun && leader != context.Identity.Server.Node);
    }

    /// <summary>Returns why leadership cannot be transferred now, or null.</summary>
    private ChangeRefusal? Validate(LeadershipTransfer transfer)
    {
        ServerId[] successors = [.. context.Core.Membership!.NewVoters
            .Where(voter => voter.Node != context.Identity.Server.Node && (transfer.To is null || voter.Node == transfer.To))];
        bool isReady = successors.Any(successor =>
            context.Core.Peers.Any(peer => peer.Server == successor && context.Core.CanLeadNow(peer)));
        return (successors.Length, isReady, transfer.To) switch
        {
            (0, _, { } node) => new NotAVoter(node),
            (0, _, null) => new NoOtherVoter(),
            (_, false, _) => new TransferTargetNotReady(transfer.To),
            _ => null,
        };
    }
}
