namespace RaftMQ.Replica.Formation;

/// <summary>Sends the first log entry to members without data until they have it.</summary>
internal sealed class FirstEntrySender(ReplicaContext context, PeerDirectory peers)
{
    /// <summary>The time after which the entry is sent again. A message can be lost even while its link stays up.</summary>
    private const int RetryMs = 500;

    private readonly Dictionary<ServerId, long> _sentAtMs = [];

    public void Send(in LogEntry entry, BootstrapEntry first)
    {
        if (!peers.HasLinkWithoutCluster())
        {
            return;
        }

        foreach (ServerId server in peers.Linked)
        {
            bool hasNoData = peers.TryGetIdentity(server.Node, out ServerIdentity peer)
                && !peer.Cluster.IsSet && peer.Server == server;
            if (hasNoData && IsDue(server) && (first.Members.Counts(server) || MayAdmit(server))
                && context.Ports.Send(new BootstrapMessage(context.Identity.Server, server, entry)))
            {
                _sentAtMs[server] = context.NowMs;
            }
        }
    }

    public void Forget(ServerId server) => _sentAtMs.Remove(server);

    /// <summary>
    /// Records that a server has the first entry, because it has sent a message as a member. A late message from a previous
    /// incarnation does not count for the new incarnation.
    /// </summary>
    public void OnMessage(ServerId server)
    {
        if (_sentAtMs.Count > 0 && _sentAtMs.Remove(server))
        {
            peers.OnJoined(server);
        }
    }

    /// <summary>
    /// Whether to send the entry to a server now. This node retries only if it is the leader or if there is no leader. A follower
    /// does not retry: it gets no messages from other followers, so it would never learn that the entry has arrived.
    /// </summary>
    private bool IsDue(ServerId server)
    {
        bool getsReplies = context.Core.Leader is not { } leader || leader == context.Identity.Server;
        return !_sentAtMs.TryGetValue(server, out long sentAt) || (getsReplies && context.NowMs - sentAt >= RetryMs);
    }

    /// <summary>
    /// Whether to send the entry to an incarnation that is not in the first configuration. Only a leader that can reach a
    /// majority sends it, so that no node joins a cluster that cannot admit the node.
    /// </summary>
    private bool MayAdmit(ServerId server) =>
        context.Core.Role == Role.Leader && context.Core.HasCommittedInOwnTerm
        && context.Core.Membership!.Find(server.Node) is not null
        && Quorum.IsMajority(context.Core.Membership, IsReachable);

    private bool IsReachable(ServerId voter) =>
        voter == context.Identity.Server || peers.IsLinked(voter);
}
