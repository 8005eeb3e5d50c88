using RaftMQ.Broker;
using RaftMQ.Consensus;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Peers;

/// <summary>A change of the cluster that a follower passes on to the leader.</summary>
/// <param name="Kind">transfer, add, replace, move or remove.</param>
/// <param name="Node">The node that it is about; 0 for a transfer to any voter.</param>
/// <param name="Client">Its address for clients.</param>
/// <param name="Peer">Its address for peers.</param>
/// <param name="Replaces">The node that it replaces.</param>
internal sealed record ForwardedChange(string Kind, uint Node, string Client = "", string Peer = "", uint Replaces = 0)
{
    public static ForwardedChange Of(ClusterChange change) => change switch
    {
        LeadershipTransfer transfer => new("transfer", transfer.To?.Value ?? 0),
        MemberAddition { Newcomer: var member } => new("add", member.Node.Value, member.ClientAddress, member.PeerAddress),
        MemberReplacement { Newcomer: var member, Leaves: var leaves } =>
            new("replace", member.Node.Value, member.ClientAddress, member.PeerAddress, leaves.Value),
        MemberMove move => new("move", move.Node.Value, move.ClientAddress, move.PeerAddress),
        MemberRemoval removal => new("remove", removal.Node.Value),
        _ => throw new ArgumentException($"{change} cannot be passed on", nameof(change)),
    };

    /// <summary>The change; null if it is unknown or invalid.</summary>
    public ClusterChange? ToChange() => Kind switch
    {
        "transfer" => new LeadershipTransfer(Node == 0 ? null : new NodeId(Node)),
        _ when Node == 0 => null,
        "remove" => new MemberRemoval(new NodeId(Node)),
        _ when !HasValidAddresses() => null,
        "add" => new MemberAddition(new Member(new NodeId(Node), 0, Peer, Client)),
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

/// <summary>How a change has ended.</summary>
/// <param name="Outcome">The outcome.</param>
/// <param name="Why">Why it was refused, in words; otherwise null.</param>
/// <param name="IsTargetNotReady">Whether a transfer was not begun, and may be repeated at no
/// cost. One that has timed out is not repeated, because each attempt stops all writes.</param>
internal sealed record ChangeVerdict(ChangeOutcome Outcome, string? Why, bool IsTargetNotReady = false)
{
    public static ChangeVerdict Of(ChangeResult result) => new(
        result.Outcome, result.Reason is { } reason ? ChangeRefusalText.Describe(reason) : null,
        result.Reason is TransferTargetNotReady);
}
