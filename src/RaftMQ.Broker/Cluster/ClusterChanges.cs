namespace RaftMQ.Broker.Cluster;

/// <summary>
/// Changes the members or the leader. Only the leader executes a change, so a follower forwards it. Every change is idempotent.
/// </summary>
internal sealed class ClusterChanges(IQueueService queues, NodeOptions options, PeerRpc peers)
{
    private readonly PeerRpc.Method<ForwardedChange, ChangeVerdict> _change = peers.Define<ForwardedChange, ChangeVerdict>(
        "change", PeerJson.Default, async forwarded => forwarded.ToChange() is { } change
            ? ChangeVerdict.Of(await queues.ChangeAsync(change, CancellationToken.None))
            : null);

    /// <exception cref="ProblemException">The change was refused, or its outcome is unknown.</exception>
    public async Task ExecuteAsync(ClusterChange change, CancellationToken cancellation)
    {
        ChangeResult result = await queues.ChangeAsync(change, cancellation);
        ChangeVerdict verdict = result is { Outcome: ChangeOutcome.NotLeader, Leader: { } leader } && leader != options.Node
            ? await ForwardAsync(change, leader)
            : ChangeVerdict.Of(result);
        if (ProblemOf(verdict) is { } problem)
        {
            throw new ProblemException(problem);
        }
    }

    private async Task<ChangeVerdict> ForwardAsync(ClusterChange change, NodeId leader)
    {
        // The leader replies within its own request timeout, so wait one second longer than that.
        var timeout = TimeSpan.FromMilliseconds(options.Replica.RequestTimeoutMilliseconds + 1_000);
        PeerReply<ChangeVerdict> reply = await _change.CallAsync(leader.Value, ForwardedChange.Of(change), timeout);
        return reply.Value ?? new ChangeVerdict(reply.WasSent ? ChangeOutcome.OutcomeUnknown : ChangeOutcome.NotLeader, null);
    }

    private Problem? ProblemOf(ChangeVerdict verdict) => verdict.Outcome switch
    {
        ChangeOutcome.Done => null,
        ChangeOutcome.Refused when verdict.IsTargetNotReady => Problem.Of(Reason.TargetNotReady, verdict.Why!),
        ChangeOutcome.Refused => Problem.Of(Reason.ChangeRefused, verdict.Why!),
        ChangeOutcome.Busy => new Problem(Reason.ChangeInProgress),
        ChangeOutcome.TooFewVoters => Problem.Of(Reason.TooFewVoters, verdict.Why!),
        ChangeOutcome.NotLeader => Outcomes.NoLeader(queues.Status),
        _ => new Problem(Reason.OutcomeUnknown),
    };
}

/// <summary>A change that a follower forwards to the leader.</summary>
/// <param name="Kind">transfer, add, standby, promote, replace, move or remove.</param>
/// <param name="Node">The affected node; 0 for a transfer to any voter.</param>
/// <param name="Replaces">The member that leaves.</param>
internal sealed record ForwardedChange(string Kind, uint Node, string Client = "", string Peer = "", uint Replaces = 0)
{
    public static ForwardedChange Of(ClusterChange change) => change switch
    {
        LeadershipTransfer transfer => new("transfer", transfer.To?.Value ?? 0),
        MemberAddition { Newcomer: var member } =>
            new(member.IsStandby ? "standby" : "add", member.Node.Value, member.ClientAddress, member.PeerAddress),
        StandbyPromotion promotion => new("promote", promotion.Node.Value, Replaces: promotion.Leaves?.Value ?? 0),
        MemberReplacement { Newcomer: var member, Leaves: var leaves } =>
            new("replace", member.Node.Value, member.ClientAddress, member.PeerAddress, leaves.Value),
        MemberMove move => new("move", move.Node.Value, move.ClientAddress, move.PeerAddress),
        MemberRemoval removal => new("remove", removal.Node.Value),
    };

    /// <summary>The change; null if the kind is unknown or a field is invalid.</summary>
    public ClusterChange? ToChange() => Kind switch
    {
        "transfer" => new LeadershipTransfer(Node == 0 ? null : new NodeId(Node)),
        _ when Node == 0 => null,
        "remove" => new MemberRemoval(new NodeId(Node)),
        "promote" => new StandbyPromotion(new NodeId(Node), Replaces == 0 ? null : new NodeId(Replaces)),
        _ when !HasValidAddresses() => null,
        "add" or "standby" => new MemberAddition(new Member(new NodeId(Node), 0, Peer, Client, IsStandby: Kind == "standby")),
        "replace" when Replaces != 0 =>
            new MemberReplacement(new NodeId(Replaces), new Member(new NodeId(Node), 0, Peer, Client)),
        "move" => new MemberMove(new NodeId(Node), Peer, Client),
        _ => null,
    };

    private bool HasValidAddresses()
    {
        try
        {
            return HostPort.ParseReachable(Client, 1) != HostPort.ParseReachable(Peer, 1);
        }
        catch (FormatException)
        {
            return false;
        }
    }
}

/// <summary>The outcome of a change on the leader.</summary>
/// <param name="Why">Why the change was refused, as text for the user; otherwise null.</param>
/// <param name="IsTargetNotReady">Whether a leadership transfer was refused before it began. A retry is then cheap. False for a
/// transfer that has timed out: it is not retried, because each attempt blocks all writes.</param>
internal sealed record ChangeVerdict(ChangeOutcome Outcome, string? Why, bool IsTargetNotReady = false)
{
    public static ChangeVerdict Of(ChangeResult result) => new(
        result.Outcome, result.Reason is { } reason ? ChangeRefusalText.Describe(reason) : null,
        result.Reason is TransferTargetNotReady);
}
