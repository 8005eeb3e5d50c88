namespace RaftMQ.Consensus.Messages;

/// <summary>A message between two servers. RaftMQ.Transport encodes it.</summary>
/// <param name="Term">The sender's term. A pre-vote has the term of the planned election instead.</param>
public closed record RaftMessage(ServerId From, ServerId To, Term Term);

/// <summary>A candidate asks for a vote (§5.2). A pre-vote asks whether the candidate would get the vote (thesis §9.6).</summary>
/// <param name="Term">The term of the election. A pre-vote contains the next term and changes no server's term.</param>
/// <param name="LastLog">The last entry of the candidate's log (§5.4.1).</param>
/// <param name="LeadershipTransfer">
/// Whether the leader asked for this election. If so, voters may grant their vote although the leader is alive (thesis §3.10,
/// §4.2.3).
/// </param>
public sealed record RequestVote(
    ServerId From, ServerId To, Term Term, bool PreVote, LogPosition LastLog, bool LeadershipTransfer)
    : RaftMessage(From, To, Term);

/// <summary>The response to <see cref="RequestVote"/>.</summary>
/// <param name="Term">The voter's term. A granted pre-vote has the term of the request instead.</param>
/// <param name="Granted">Whether the candidate gets the vote, or would get it.</param>
public sealed record RequestVoteResponse(ServerId From, ServerId To, Term Term, bool PreVote, bool Granted)
    : RaftMessage(From, To, Term);

/// <summary>
/// The leader replicates entries (§5.3). Without entries this is a heartbeat. The follower checks the previous entry in both
/// cases.
/// </summary>
/// <param name="Previous">The entry before the first of <paramref name="Entries"/>.</param>
/// <param name="Entries">The entries after <paramref name="Previous"/>, without gaps. There may be none.</param>
/// <param name="LeaderCommit">The leader's commit index.</param>
/// <param name="ReadRound">The latest round of leadership confirmation (thesis §6.4). The response echoes the round.</param>
/// <param name="ElectionTimeoutMs">
/// The minimum election timeout that the follower must use, 1 to <see cref="MessageRules.MaxElectionTimeoutMs"/>.
/// </param>
public sealed record AppendEntries(
    ServerId From, ServerId To, Term Term, LogPosition Previous, ReadOnlyMemory<LogEntry> Entries, LogIndex LeaderCommit,
    ulong ReadRound, int ElectionTimeoutMs)
    : RaftMessage(From, To, Term)
{
    /// <summary>
    /// The leader's log is durable up to this index; zero if the leader does not say. This field is not in the paper
    /// (src/RaftMQ.Consensus/README.md#follower-commit).
    /// </summary>
    public LogIndex LeaderDurable { get; init; }
}

/// <summary>The response to <see cref="AppendEntries"/>.</summary>
/// <param name="Success">
/// Whether the follower's log contains the entry that the request names as <see cref="AppendEntries.Previous"/>.
/// </param>
/// <param name="MatchIndex">
/// On success: the follower's <em>durable</em> log matches the leader's log up to this index, which is at most the last index of
/// the request. On failure: zero.
/// </param>
/// <param name="Conflict">
/// On failure: a hint where the logs differ (§5.3). The hint is the term of the follower's entry at the request's previous index,
/// and the first index with that term. If the follower's log is too short, the hint is the index after its last entry, with term
/// 0. A zero position means that there is no hint, and the leader must not retry with earlier entries.
/// </param>
/// <param name="ReadRound">The read round of the request.</param>
/// <param name="AcceptsPublishes">
/// Whether the follower's disk has space for publishes (src/RaftMQ.Storage/README.md#full-disks).
/// </param>
public sealed record AppendEntriesResponse(
    ServerId From, ServerId To, Term Term, bool Success, LogIndex MatchIndex, LogPosition Conflict, ulong ReadRound,
    bool AcceptsPublishes)
    : RaftMessage(From, To, Term);

/// <summary>
/// A follower asks the leader for a read index: the index that the follower must apply before it reads (thesis §6.4).
/// </summary>
/// <param name="Read">The follower's id for the read. The response echoes the id.</param>
public sealed record ReadIndexRequest(ServerId From, ServerId To, Term Term, ReadId Read) : RaftMessage(From, To, Term);

/// <summary>The response to <see cref="ReadIndexRequest"/>. The leader responds only after confirming its leadership.</summary>
/// <param name="Read">The id from the request.</param>
/// <param name="Index">
/// The read index. A state that has applied this index contains every write that was confirmed before the request.
/// </param>
public sealed record ReadIndexResponse(ServerId From, ServerId To, Term Term, ReadId Read, LogIndex Index)
    : RaftMessage(From, To, Term);

/// <summary>The leader asks a follower that has all entries to start an election at once (thesis §3.10).</summary>
public sealed record TimeoutNow(ServerId From, ServerId To, Term Term) : RaftMessage(From, To, Term);

/// <summary>
/// The response to <see cref="TimeoutNow"/> from a server that is shutting down. That server starts no election, and the leader
/// chooses another target.
/// </summary>
public sealed record TransferRefusal(ServerId From, ServerId To, Term Term) : RaftMessage(From, To, Term);

/// <summary>
/// The response to a leader from a server whose data folder is an old copy (src/RaftMQ.Consensus/README.md#old-copies). The
/// server does not vote or acknowledge until an operator has emptied the folder.
/// </summary>
public sealed record OlderCopyNotice(ServerId From, ServerId To, Term Term) : RaftMessage(From, To, Term)
{
    public bool IsOfOtherHistory => Term == Term.Zero;

    /// <summary>
    /// The second notice of a server with <see cref="OlderCopy.IsOtherHistory"/>. No leader has term zero, so a program that does
    /// not know this notice ignores it.
    /// </summary>
    public static OlderCopyNotice OfOtherHistory(ServerId from, ServerId to) => new(from, to, Term.Zero);
}

/// <summary>
/// Tells a newly connected server what the sender remembers about that server. The receiver uses this notice to detect that its
/// data folder was restored from an old copy (src/RaftMQ.Consensus/README.md#old-copies). The notice also tells a removed server
/// of its removal, even if the entry that removed the server has been compacted.
/// </summary>
/// <param name="To">The receiver, in the incarnation that the sender remembers.</param>
/// <param name="Term">
/// The highest term that the sender knows to be durable on the receiver, from the receiver's earlier messages.
/// </param>
/// <param name="MatchIndex">
/// The highest index that the receiver acknowledged in <paramref name="Term"/>, if the sender was the leader of that term.
/// Otherwise zero.
/// </param>
/// <param name="RemovedAt">
/// Zero if the receiver is a member of the latest committed configuration that the sender knows. Otherwise the log position of
/// that configuration.
/// </param>
public sealed record HistoryNotice(ServerId From, ServerId To, Term Term, LogIndex MatchIndex, LogPosition RemovedAt)
    : RaftMessage(From, To, Term);
