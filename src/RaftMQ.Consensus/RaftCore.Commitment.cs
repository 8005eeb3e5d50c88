namespace RaftMQ.Consensus;

/// <summary>
/// Commitment (§5.3, §5.4.2). A leader commits only entries of its own term by counting.
/// </summary>
public sealed partial class RaftCore
{
    private Func<ServerId, ulong>? _matchOf;
    private bool _commitMoved;

    /// <summary>
    /// Whether this leader has committed an entry of its own term. Only then does it know which
    /// entries are committed (§8).
    /// </summary>
    public bool HasCommittedInOwnTerm => Role == Role.Leader && _log.TermAt(CommitIndex) == CurrentTerm;

    /// <summary>
    /// The commit index of the leader, from its last AppendEntries. It is higher than
    /// <see cref="CommitIndex"/> while this server is behind. It is null until the first
    /// AppendEntries arrives after a start or after a message about a snapshot.
    /// </summary>
    public LogIndex? LeaderCommit { get; private set; }

    /// <summary>
    /// While leading: a client of another server waits for this index. As soon as it is committed,
    /// the leader tells that server, without waiting for the next entries or heartbeat.
    /// </summary>
    public void AwaitCommit(ServerId server, LogIndex index)
    {
        if (PeerFor(server) is { } peer)
        {
            peer.AwaitedCommit = LogIndex.Max(peer.AwaitedCommit, index);
        }
    }

    private void CommitByCounting()
    {
        _matchOf ??= server =>
            server == _options.Self ? _durableIndex.Value
            : PeerFor(server)?.MatchIndex.Value ?? 0;
        var index = new LogIndex(Quorum.ReachedByMajority(Membership!, _matchOf));

        // Figure 8 (§5.4.2): an entry of an earlier term can be overwritten even if a majority has
        // it. It is committed with the first entry of this term, the no-op of BecomeLeader.
        if (index > CommitIndex && _log.TermAt(index) == CurrentTerm)
        {
            AdvanceCommit(index);
        }
    }

    private void AdvanceCommit(LogIndex index)
    {
        if (index <= CommitIndex)
        {
            return;
        }

        Invariant.Require(index <= _log.Last.Index, "committed entries are in the log");
        CommitIndex = index;
        _commitMoved = true;
        ReleaseUncommitted();
        if (HasCommittedInOwnTerm)
        {
            StartParkedReads();
        }
    }

    /// <summary>
    /// An entry counts as uncommitted until it is also durable on the leader's own disk. Otherwise
    /// the other servers could commit entries without end while the leader's disk hangs.
    /// </summary>
    private void ReleaseUncommitted()
    {
        LogIndex settled = LogIndex.Min(CommitIndex, _durableIndex);
        while (_uncommitted.TryPeek(out (LogIndex Index, int Bytes) first) && first.Index <= settled)
        {
            _uncommitted.Dequeue();
            _uncommittedBytes -= first.Bytes;
        }
    }
}
