namespace RaftMQ.Consensus;

/// <summary>
/// Validates a message against the state of this server; <see cref="MessageRules"/> has the stateless checks. A message that
/// fails either check is dropped, because it would break an invariant. A message from a peer must never crash this process.
/// </summary>
public sealed partial class RaftCore
{
    /// <summary>
    /// The maximum increase of this server's term that one message can cause. Without the limit, one invalid message could
    /// exhaust all terms and make elections impossible forever.
    /// </summary>
    public const ulong MaxTermStep = 1 << 20;

    /// <summary>Whether a message comes from the leader of this term or of a later one, as far as this server can tell.</summary>
    public bool IsFromLeader(AppendEntries message) =>
        message.To == _options.Self && Membership is not null && OlderCopy is null
        && message.Term >= CurrentTerm && Validate(message) is null;

    /// <summary>Returns why a message contradicts what this server knows, or null.</summary>
    private string? Validate(RaftMessage message) => message switch
    {
        _ when message.Term > HighestNextTerm => $"its term {message.Term} is more than {MaxTermStep} after term {CurrentTerm}",
        AppendEntries append when append.Term >= CurrentTerm => ValidateLeader(append) ?? ValidateEntries(append),
        InstallSnapshot install when install.Term >= CurrentTerm => ValidateLeader(install) ?? ValidateSnapshot(install.Snapshot),
        AppendEntriesResponse response when IsForThisLeader(response) =>
            ValidateRound(response.ReadRound) ?? (response.Success ? ValidateMatch(response.MatchIndex) : null),
        InstallSnapshotResponse response when IsForThisLeader(response) =>
            ValidateRound(response.ReadRound) ?? Validate(response),
        RequestVoteResponse { PreVote: false, Granted: true } vote when vote.Term == CurrentTerm && Role == Role.Candidate
            && _durableTerm < CurrentTerm
            => $"it grants a vote in term {vote.Term}, but this server has not asked for votes yet",
        _ => null,
    };

    /// <summary>The last entry that no real leader replaces: it is committed, or applied (<see cref="LeadsAlone"/>).</summary>
    private LogIndex FinalIndex => LogIndex.Max(CommitIndex, _appliedIndex);

    private Term HighestNextTerm => new(CurrentTerm.Value + MaxTermStep);

    /// <summary>
    /// Raises the term by <see cref="MaxTermStep"/> if a message was dropped because its term is too far ahead. After several
    /// such messages, this server reaches the sender's term. This server must be able to reach that term, because the other
    /// servers may have accepted the term while this server was down. Raising the term is always safe (§5.1).
    /// </summary>
    private void ApproachTerm(RaftMessage dropped)
    {
        if (dropped.Term > HighestNextTerm)
        {
            BecomeFollower(HighestNextTerm, leader: null);
        }
    }

    /// <summary>
    /// Returns an error if this server knows another leader in the message's term (Election Safety, §5.2); otherwise null.
    /// </summary>
    private string? ValidateLeader(RaftMessage message) =>
        message.Term == CurrentTerm && Leader is { } leader && leader != message.From
        ? $"it comes from a leader of term {message.Term}, but the leader of that term is node {leader.Node}"
        : null;

    /// <summary>
    /// Returns an error if the entries contradict this server's committed entries, or if time decreases along the log; otherwise
    /// null. A real leader has every committed entry (Leader Completeness, §5.4.3).
    /// </summary>
    private string? ValidateEntries(AppendEntries append)
    {
        string? error = ValidatePosition(append.Previous);
        ReadOnlySpan<LogEntry> entries = append.Entries.Span;
        for (int i = 0; i < entries.Length && entries[i].Index <= FinalIndex && error is null; i++)
        {
            error = ValidatePosition(entries[i].Position);
        }

        return error ?? ValidateTime(append.Previous, entries);
    }

    /// <summary>
    /// Checks that the time of the first new entry is not earlier than the time of the preceding entry. The time of the preceding
    /// entry is read from this server's log, because the message may state a different time.
    /// </summary>
    private string? ValidateTime(LogPosition previous, ReadOnlySpan<LogEntry> entries)
    {
        while (entries.Length > 0 && (entries[0].Index < _log.Base.Index || _log.Holds(entries[0].Position)))
        {
            previous = entries[0].Position;
            entries = entries[1..];
        }

        bool timeFalls = entries.Length > 0 && _log.Holds(previous) && _log.TimeAt(previous.Index) is { } before
            && entries[0].Time.Milliseconds < before.Milliseconds;
        return timeFalls
            ? $"the time {entries[0].Time} of entry {entries[0].Position} is earlier than that of the entry before it"
            : null;
    }

    private string? ValidateSnapshot(LogPosition last) =>
        last.Index > CommitIndex && _log.TermAt(CommitIndex) is { } term && last.Term < term
        ? $"its snapshot ends with entry {last}, but the earlier entry {CommitIndex} is committed with term {term}"
        : ValidatePosition(last);

    private string? ValidatePosition(LogPosition position) =>
        position.Index <= FinalIndex && _log.TermAt(position.Index) is { } term && term != position.Term
        ? $"it contains entry {position.Index} with term {position.Term}, but that entry is committed with term {term}"
        : null;

    private bool IsForThisLeader(RaftMessage response) =>
        Role == Role.Leader && response.Term == CurrentTerm && PeerFor(response.From) is not null;

    private string? ValidateRound(ulong round) =>
        round > _readRound ? $"it acknowledges read round {round}, but the latest one is {_readRound}" : null;

    private string? ValidateMatch(LogIndex match) =>
        match > _log.Last.Index ? $"it acknowledges entry {match}, but the log ends with entry {_log.Last.Index}" : null;

    private string? Validate(InstallSnapshotResponse response) =>
        response.IsInstalled ? ValidateMatch(response.Snapshot.Index) ?? ValidatePosition(response.Snapshot) : null;
}
