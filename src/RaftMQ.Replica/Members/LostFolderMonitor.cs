namespace RaftMQ.Replica.Members;

/// <summary>
/// Detects that too many voters have lost their data folders. This is the only case in which a cluster needs an operator although
/// all of its nodes are running.
/// </summary>
internal sealed class LostFolderMonitor(ReplicaContext context, PeerDirectory peers)
{
    /// <summary>
    /// The voters that returned with an empty data folder, if the other voters are too few to elect a leader; otherwise empty.
    /// The list is never modified, only replaced.
    /// </summary>
    public IReadOnlyList<NodeId> Nodes { get; private set; } = [];

    public void OnTick()
    {
        // With the bootstrap policy of the course assignment, no operator is needed: a majority with empty folders creates a new
        // cluster, and this node joins it.
        bool canElect = context.Options.Bootstrap == BootstrapPolicy.Majority || context.Core.Leader is not null
            || context.Core.Membership is not { } inForce || Quorum.IsMajority(inForce, voter => !HasLostFolder(voter));
        NodeId[] lost = canElect ? [] : [.. context.Core.Membership!.Voters.Where(HasLostFolder).Select(voter => voter.Node)];
        if (lost.SequenceEqual(Nodes))
        {
            return;
        }

        Nodes = lost;
        if (lost.Length > 0)
        {
            context.Ports.Report(new MajorityLost(new(lost)));
        }
    }

    private bool HasLostFolder(ServerId voter) =>
        peers.TryGetIdentity(voter.Node, out ServerIdentity met)
        && !met.Cluster.IsSet && met.Server.Incarnation != voter.Incarnation;
}
