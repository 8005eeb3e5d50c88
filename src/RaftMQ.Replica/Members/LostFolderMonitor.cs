using RaftMQ.Consensus;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Peers;
using RaftMQ.Storage.Identity;

namespace RaftMQ.Replica.Members;

/// <summary>
/// Detects that too many voters have lost their data folders. This is the only case in which a cluster needs an operator although
/// all of its nodes run.
/// </summary>
internal sealed class LostFolderMonitor(ReplicaContext context, PeerDirectory peers)
{
    /// <summary>
    /// Voters that returned with an empty data folder, if the others are too few to elect a leader. Otherwise empty. A change
    /// replaces the whole list.
    /// </summary>
    public IReadOnlyList<NodeId> Nodes { get; private set; } = [];

    public void OnTick()
    {
        // By the rule of the assignment, an empty majority creates a new cluster, and this node joins it.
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
