namespace RaftMQ.Broker.Cluster;

internal static class ChangeRefusalText
{
    /// <summary>The reason and what to do, as a sentence without its full stop.</summary>
    public static string Describe(ChangeRefusal refusal) => refusal switch
    {
        AddressInUse r =>
            $"node {r.Node} is a member at {r.PeerAddress} for peers and {r.ClientAddress} for clients; choose other addresses",
        MemberHasOtherAddresses r =>
            $"node {r.Current.Node} is a member already, at {r.Current.PeerAddress} for peers "
            + $"and {r.Current.ClientAddress} for clients; give a new node an unused id; if this node has moved: "
            + $"raftmq cluster move {r.Current.Node} --client {r.Requested.ClientAddress} --peer {r.Requested.PeerAddress}",
        TooManyMembers r =>
            $"there are {r.Others} other members already, and a cluster has at most {Membership.MaxVoters}; "
            + "remove one first: raftmq cluster remove",
        AlreadyReplacing r => $"node {r.Node} is already replacing node {r.Leaves}; remove node {r.Node} first, or wait",
        AlreadyBeingReplaced r => $"node {r.Newcomer} is already replacing node {r.Leaves}; remove node {r.Newcomer} first",
        MemberDoesNotReplace r =>
            $"node {r.Node} is a member already and does not replace node {r.Leaves}; "
            + (r.IsLearner
                ? $"remove node {r.Node} first, and ask again"
                : $"to only remove node {r.Leaves}: raftmq cluster remove {r.Leaves}"),
        MemberIsStandby r => $"node {r.Node} is a standby; to make it a voter: raftmq cluster promote {r.Node}",
        MemberIsNoStandby r =>
            $"node {r.Node} is a voter, or is becoming one; to make it a standby, remove it first: "
            + $"raftmq cluster remove {r.Node}",
        SelfReplacement r =>
            $"node {r.Node} cannot replace itself; a node whose disk was lost joins again when it starts with an empty folder",
        LastVoter r => $"node {r.Node} is the last voter, and a cluster needs at least one; add another node first",
        NotAVoter r => $"node {r.Node} is not a voter of this cluster; see raftmq cluster status",
        NotAMember r => $"node {r.Node} is not a member of this cluster; see raftmq cluster status",
        VersionNotSupported r =>
            $"node {r.Node} supports {r.Understands}, and the cluster is at version {r.Version}: on that node, "
            + "run a release of raftmq that supports this version",
        MajorityUnreachable r =>
            $"of the {r.Voters} nodes that would vote after this change, fewer than a majority respond at the moment",
        NoOtherVoter => "there is no other voter; add a node first: raftmq cluster add",
        TransferTargetNotReady { Node: { } node } =>
            $"node {node} does not respond at the moment, or is far behind; "
            + "see raftmq cluster status; ask again when it has caught up",
        TransferTargetNotReady =>
            "no other voter responds at the moment, or all are far behind; "
            + "see raftmq cluster status; ask again when one has caught up",
        TransferTimedOut =>
            "no node took over within an election timeout, and this node still leads; ask again, or name another node",
    };
}
