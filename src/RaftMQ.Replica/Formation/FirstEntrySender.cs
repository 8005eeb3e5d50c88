using RaftMQ.Consensus;
using RaftMQ.Replica.Peers;
using RaftMQ.Storage.Identity;

namespace RaftMQ.Replica.Formation;

/// <summary>Sends the first log entry to members without data until they have it.</summary>
internal sealed class FirstEntrySender(ReplicaContext context, PeerDirectory peers)
{
    /// <summary>A link can stay up and lose a message.</summary>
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
    /// A server that sends messages as a member has the entry. A late message of its previous incarnation says nothing about the
    /// new one.
    /// </summary>
    public void OnMessage(ServerId server)
    {
        if (_sentAtMs.Count > 0 && _sentAtMs.Remove(server))
        {
            peers.OnJoined(server);
        }
    }

    /// <summary>Only a server that would get replies repeats the entry: the leader, or any server while there is none.</summary>
    private bool IsDue(ServerId server)
    {
        bool getsReplies = context.Core.Leader is not { } leader || leader == context.Identity.Server;
        return !_sentAtMs.TryGetValue(server, out long sentAt) || (getsReplies && context.NowMs - sentAt >= RetryMs);
    }

    /// <summary>
    /// Whether an incarnation that the first configuration does not name gets the entry. Only a leader with a majority sends it,
    /// so that no node joins a cluster that cannot admit it.
    /// </summary>
    private bool MayAdmit(ServerId server) =>
        context.Core.Role == Role.Leader && context.Core.HasCommittedInOwnTerm
        && context.Core.Membership!.Find(server.Node) is not null
        && Quorum.IsMajority(context.Core.Membership, IsReachable);

    private bool IsReachable(ServerId voter) =>
        voter == context.Identity.Server || peers.IsLinked(voter);
}
