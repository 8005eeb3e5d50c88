namespace RaftMQ.Replica.Formation;

/// <summary>
/// Leaves a cluster that never had a majority and can never get one, because too many of its first members joined another
/// cluster. With the bootstrap policy of the course assignment, a node also leaves its cluster when a majority of the members now
/// belongs to another cluster.
/// </summary>
internal sealed class ClusterAbandonment(ReplicaContext context, PeerDirectory peers)
{
    private bool _isDone;

    private bool HasOnlyFirstEntry => context.Core.Log.Last == BootstrapEntry.Position;

    /// <summary>
    /// Checks whether to leave the cluster. Called when a node that is not in this cluster has introduced itself.
    /// </summary>
    /// <param name="first">The first entry of this node's cluster.</param>
    /// <param name="other">The cluster of the other node; none if it has no data.</param>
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
            context.End = ReplicaEnd.ClusterAbandoned;
        }
    }

    /// <summary>Whether a member of the first configuration may have the first entry, or may still get it.</summary>
    /// <param name="peer">The identity that the member's node sent in its handshake; null if there was no handshake.</param>
    private bool MayBelong(Member member, ServerIdentity? peer)
    {
        if (member.Incarnation == BootstrapEntry.NotStarted)
        {
            return false;
        }

        if (peer?.Server == member.Server)
        {
            // An incarnation joins only one cluster, so a peer that has joined another cluster will never join this cluster.
            return !peer.Value.Cluster.IsSet || peer.Value.Cluster == context.Identity.Cluster;
        }

        // A node with another incarnation has lost its data. Count the member as gone only if clients have written nothing yet,
        // so that leaving this cluster loses no data. A cluster with data is left only if a majority belongs to another cluster
        // (see Check).
        bool isGone = peer is not null && HasOnlyFirstEntry && context.Options.Bootstrap == BootstrapPolicy.Majority;
        return !isGone;
    }
}
