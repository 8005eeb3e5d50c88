using RaftMQ.Consensus.Messages;

namespace RaftMQ.Consensus;

/// <summary>
/// Detection of a data folder that was restored from an old copy (docs/decisions/0004). Such a
/// folder has lost votes and entries that this incarnation had confirmed. Every server remembers,
/// for each other server, the highest term in which that server confirmed something durable. A
/// leader also remembers which entries it acknowledged. When a server connects, the others send it
/// what they remember. If its folder holds less, it stops voting and acknowledging. An old copy
/// stays undetected while the servers that remember are down.
/// </summary>
public sealed partial class RaftCore
{
    /// <summary>
    /// What each server has confirmed as durable. For each node this holds the last incarnation
    /// that sent a message, and the member of the configuration at that time. Somebody may restore
    /// an old copy of that member while its replacement is still catching up.
    /// </summary>
    private readonly Dictionary<ServerId, (Term Term, LogIndex Match)> _claims = [];

    /// <summary>
    /// The evidence that the data folder is an old copy, otherwise null. Such a server has lost
    /// votes or entries that others rely on. It only applies entries that it knows to be committed,
    /// and it tells leaders why it does not take part.
    /// </summary>
    public OlderCopy? OlderCopy { get; private set; }

    /// <summary>
    /// The cluster has accepted a later process of this server, while this one runs. So there is
    /// another copy of its data folder, and this one takes no part any more.
    /// </summary>
    public void OnReplaced()
    {
        OlderCopy = new OlderCopy(_options.Self.Node, CurrentTerm, _log.Last.Index, CurrentTerm, _log.Last.Index)
        {
            IsReplaced = true,
        };
        BecomeFollower(CurrentTerm, leader: null);
    }

    /// <summary>
    /// Handles a notice about this server's own past. An uninitialised server handles it too: its
    /// folder may be a copy from before it was initialised.
    /// </summary>
    private void OnHistoryNotice(HistoryNotice notice)
    {
        bool forgotTerm = notice.Term > CurrentTerm;
        bool forgotEntries = notice.Term == CurrentTerm && notice.MatchIndex > _log.Last.Index;
        if (forgotTerm || forgotEntries)
        {
            OlderCopy = new OlderCopy(notice.From.Node, notice.Term, notice.MatchIndex, CurrentTerm, _log.Last.Index);
            BecomeFollower(CurrentTerm, leader: null);
            return;
        }

        _reportedRemoval = _reportedRemoval.IsAtLeastAsUpToDateAs(notice.RemovedAt) ? _reportedRemoval : notice.RemovedAt;
        if (Role == Role.Candidate && !MayCampaign)
        {
            // This server no longer takes part in elections, so votes for it are useless.
            BecomeFollower(CurrentTerm, leader: null);
        }
    }

    private void AnswerAsOlderCopy(Message message)
    {
        if (message is AppendEntries or InstallSnapshot)
        {
            _sendNow.Add(new OlderCopyNotice(_options.Self, message.From, message.Term));
        }
    }

    /// <summary>
    /// Drops the messages that were queued before this server learned that its folder is an old
    /// copy.
    /// </summary>
    private void DropMessagesAsOlderCopy()
    {
        if (OlderCopy is not null)
        {
            _sendNow.RemoveAll(message => message is not OlderCopyNotice);
            _sendAfterPersist.Clear();
        }
    }

    private void OnOlderCopyNotice(OlderCopyNotice notice)
    {
        if (Role == Role.Leader && notice.Term == CurrentTerm && PeerFor(notice.From) is { } peer)
        {
            peer.HasOlderCopy = true;
        }
    }

    /// <summary>
    /// Remembers what a message confirms. Its sender sends these messages only after its term is
    /// durable. Read requests and pre-votes do not confirm anything.
    /// </summary>
    private void RecordClaim(Message message)
    {
        bool isDurableThere = message is AppendEntries or AppendEntriesResponse or InstallSnapshot or InstallSnapshotResponse
            or RequestVote { PreVote: false } or RequestVoteResponse { PreVote: false };
        if (!isDurableThere)
        {
            return;
        }

        LogIndex match = message is AppendEntriesResponse { Success: true } response && response.MatchIndex <= _log.Last.Index
            ? response.MatchIndex
            : LogIndex.Zero;
        if (!_claims.TryGetValue(message.From, out (Term Term, LogIndex Match) claim))
        {
            RemoveOldClaims(message.From);
        }

        if (message.Term > claim.Term || (message.Term == claim.Term && match > claim.Match))
        {
            _claims[message.From] = (message.Term, match);
        }
    }

    /// <summary>Removes the claims of earlier incarnations that are no longer voters.</summary>
    private void RemoveOldClaims(ServerId current)
    {
        ServerId[] previous = [.. _claims.Keys.Where(server => server.Node == current.Node && !Membership!.Counts(server))];
        foreach (ServerId server in previous)
        {
            _claims.Remove(server);
        }
    }

    /// <summary>
    /// Tells a connected server that the latest committed configuration lacks it. The notice at the start of the connection may
    /// have named an older configuration than the server has in its log, and that one proves nothing to it.
    /// </summary>
    public void SendRemovalNotice(ServerId server)
    {
        if (RemovalOf(server.Node) is var removedAt && removedAt != LogPosition.Zero)
        {
            _sendNow.Add(new HistoryNotice(_options.Self, server, Term.Zero, default, removedAt));
        }
    }

    /// <summary>
    /// Tells a server that has connected what this server remembers about it, and whether it was
    /// removed.
    /// </summary>
    private void SendHistoryNotice(ServerId server)
    {
        (Term term, LogIndex match) = _claims.GetValueOrDefault(server);
        LogPosition removedAt = RemovalOf(server.Node);
        if (term == Term.Zero && removedAt == LogPosition.Zero)
        {
            return;
        }

        _sendNow.Add(new HistoryNotice(_options.Self, server, term, match, removedAt));
    }

    /// <summary>
    /// The position of the latest committed configuration if that does not contain the node;
    /// otherwise zero. Later configurations do not matter: a leader still sends the log to the
    /// members of those.
    /// </summary>
    private LogPosition RemovalOf(NodeId node)
    {
        int committed = _memberships.FindLastIndex(configuration => configuration.Index <= CommitIndex);
        return committed >= 0 && _memberships[committed].Membership.Find(node) is null
            ? new LogPosition(_memberships[committed].Index, _memberships[committed].Term)
            : LogPosition.Zero;
    }
}
