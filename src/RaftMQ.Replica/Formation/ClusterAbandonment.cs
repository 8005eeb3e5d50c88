using RaftMQ.Consensus;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Peers;
using RaftMQ.Storage.Identity;

namespace RaftMQ.Replica.Formation;

/// <summary>
/// Leaves a cluster that never had a majority and never will, because too many of its first members joined another one. By the
/// rule of the assignment, a cluster is also left when a majority of its members belongs to another one now.
/// </summary>
internal sealed class ClusterAbandonment(ReplicaContext context, PeerDirectory peers)
{
    private bool _isDone;

    private bool HasOnlyFirstEntry => context.Core.Log.Last == BootstrapEntry.Position;

    /// <summary>A node that is not in this node's cluster has introduced itself.</summary>
    /// <param name="first">The first entry of this node's cluster.</param>
    /// <param name="other">The cluster of that node, or none.</param>
    public void Check(BootstrapEntry first, ClusterId other)
    {
        if (_isDone)
        {
            return;
        }

        int inOther = 0;
        int possiblyHere = 0;
        foreach (Member member in first.Members.Members)
        {
            ServerIdentity? peer = peers.TryGetIdentity(member.Node, out ServerIdentity met) ? met : null;
            inOther += other.IsSet && peer?.Cluster == other ? 1 : 0;
            possiblyHere += MayBelong(member, peer) ? 1 : 0;
        }

        bool hasNoMajority = possiblyHere < first.Members.Majority
            && (context.Core.CommitIndex == LogIndex.Zero || HasOnlyFirstEntry);
        bool isOutvoted = context.Options.Bootstrap == BootstrapPolicy.Majority && inOther > first.Members.Members.Count / 2;
        if (hasNoMajority || isOutvoted)
        {
            _isDone = true;
            var data = new LostData(
                context.Machine.MessageCount,
                context.Machine.QueueCount,
                context.Core.Log.Last.Index.Value);
            context.Ports.Report(new ClusterAbandoned(context.Identity.Cluster, other, hasNoMajority ? null : data));
            context.End = new ReplicaEnd(ReplicaEndReason.ClusterAbandoned);
        }
    }

    /// <summary>Whether a first member may have the first entry, or may still get it.</summary>
    /// <param name="peer">How the member's node introduced itself, if it did.</param>
    private bool MayBelong(Member member, ServerIdentity? peer)
    {
        if (member.Incarnation == BootstrapEntry.NotStarted)
        {
            return false;
        }

        if (peer?.Server == member.Server)
        {
            // An incarnation joins one cluster only.
            return !peer.Value.Cluster.IsSet || peer.Value.Cluster == context.Identity.Cluster;
        }

        // A node with another incarnation has lost its data. If clients have written nothing yet, a new cluster loses nothing
        // either. Otherwise only the rule above may give up data.
        bool isGone = peer is not null && HasOnlyFirstEntry && context.Options.Bootstrap == BootstrapPolicy.Majority;
        return !isGone;
    }
}
