namespace RaftMQ.Consensus;

/// <summary>The role of a server (§5.1). A server that asks for pre-votes is a <see cref="Candidate"/> too.</summary>
public enum Role
{
    /// <summary>Responds to leaders and candidates.</summary>
    Follower,

    /// <summary>Asks for votes to become the leader.</summary>
    Candidate,

    /// <summary>Accepts proposals and replicates them.</summary>
    Leader,
}

/// <summary>Whether a proposal was accepted, or why it was refused. A refused proposal appends nothing.</summary>
public enum ProposeOutcome
{
    /// <summary>The proposal was appended to the leader's log at <see cref="ProposeResult.Position"/>.</summary>
    Proposed,

    /// <summary>This server does not lead, or it is transferring its leadership.</summary>
    NotLeader,

    /// <summary>Too many entries are uncommitted. Try again later.</summary>
    Overloaded,

    /// <summary>
    /// The configuration change is not allowed now. Another change is uncommitted, the leader has not committed an entry of its
    /// own term yet, the change takes more than one step, or no majority of the new configuration responds.
    /// </summary>
    ChangeRefused,
}

/// <summary>The result of a proposal.</summary>
/// <param name="Position">The position of the new entry, if the proposal was accepted.</param>
public readonly record struct ProposeResult(ProposeOutcome Outcome, LogPosition Position);

/// <summary>
/// Raft on one server, as in Figure 2 of the paper and in the thesis. The class is a deterministic state machine without I/O,
/// threads or a clock. One caller at a time passes in the inputs: ticks, messages, proposals and completed disk writes.
/// <see cref="Drain"/> then returns the resulting actions. Each partial file implements one section of the paper or the thesis.
/// </summary>
public sealed partial class RaftCore
{
    private readonly RaftOptions _options;
    private readonly RaftLog _log;
    private readonly SplitMix _random;
    private readonly List<LogEntry> _toAppend = [];
    private readonly List<RaftMessage> _sendNow = [];
    private readonly List<RaftMessage> _sendAfterPersist = [];
    private readonly List<ReadReady> _readsReady = [];
    private readonly List<ReadId> _readsLost = [];
    private readonly List<LoadRequest> _loads = [];
    private bool _hardStateChanged;
    private LogIndex? _truncateFrom;

    /// <summary>Creates a follower with the state that was recovered from disk.</summary>
    public RaftCore(RaftOptions options, RecoveredLog recovered)
    {
        Invariant.Require(
            options.ElectionTimeoutTicks >= 4 * options.HeartbeatTicks, "an election timeout is at least four heartbeats");
        Invariant.Require(
            options.MaxElectionTimeoutTicks >= options.ElectionTimeoutTicks,
            "the longest election timeout is at least the shortest");
        Invariant.Require(
            options.MaxSnapshotPieceBytes is >= 1 and <= InstallSnapshot.MaxDataBytes,
            "a piece of a snapshot has at least one byte and fits into its message");
        _options = options;
        _log = new RaftLog(recovered);
        _random = new SplitMix(options.Seed);
        _timeout = new ElectionTimeout(options);
        CurrentTerm = recovered.HardState.CurrentTerm;
        VotedFor = recovered.HardState.VotedFor;
        foreach (LogEntry entry in recovered.Configurations)
        {
            AddConfiguration(entry);
        }

        Invariant.Require(recovered.CommittedIndex <= _log.Last.Index, "committed entries are in the log");
        Invariant.Require(recovered.CommittedIndex >= recovered.Base.Index, "only committed entries were compacted");
        CommitIndex = recovered.CommittedIndex;
        _recoveredCommitHint = recovered.CommitHint;
        _recoveredCommitIndex = recovered.CommittedIndex;
        _newestSnapshot = recovered.Base;
        _durableTerm = CurrentTerm;
        _durableIndex = _log.Last.Index;
        _lastSentToDisk = _log.Last.Index;
        ResetElectionTimer();
    }

    public Role Role { get; private set; }

    /// <summary>The latest term this server has seen.</summary>
    public Term CurrentTerm { get; private set; }

    /// <summary>The server for which this server voted in the current term, or null.</summary>
    public ServerId? VotedFor { get; private set; }

    /// <summary>The leader of the current term, if known. May be this server.</summary>
    public ServerId? Leader { get; private set; }

    /// <summary>The highest index known to be committed.</summary>
    public LogIndex CommitIndex { get; private set; }

    /// <summary>The log: its last position, the term of every entry, and the entries that are still in memory.</summary>
    public RaftLog Log => _log;

    /// <summary>Call this once per tick.</summary>
    public void Tick()
    {
        if (Membership is null || OlderCopy is not null)
        {
            return;
        }

        if (Role == Role.Leader)
        {
            TickLeader();
        }
        else
        {
            _rejectionPauseTicks = Math.Max(0, _rejectionPauseTicks - 1);
            TickReception();
            TickElection();
            TickForwardedReads();
        }
    }

    /// <summary>
    /// Handles a message from another server. A message for another incarnation of this node is dropped. The caller has already
    /// checked the message with <see cref="MessageRules"/>.
    /// </summary>
    /// <returns>The reason if the message was dropped because it contradicts what this server knows. Otherwise null.</returns>
    public string? Receive(RaftMessage message)
    {
        if (message.To != _options.Self)
        {
            return null;
        }

        if (OlderCopy is not null)
        {
            RespondAsOlderCopy(message);
            return null;
        }

        if (message is HistoryNotice history)
        {
            OnHistoryNotice(history);
            return null;
        }

        if (Membership is null || !IsFromCurrentIncarnation(message))
        {
            return null;
        }

        string? contradiction = Validate(message);
        if (DetectOtherHistory(message))
        {
            return contradiction ?? "it contradicts the committed entries of this server";
        }

        if (contradiction is not null)
        {
            ApproachTerm(message);
            NoteLongerHistory(message);
            return contradiction;
        }

        RecordClaim(message);
        Dispatch(message);
        return null;
    }

    /// <summary>
    /// Moves the results of all inputs since the last call into <paramref name="output"/>, which must be empty.
    /// </summary>
    public void Drain(RaftOutput output)
    {
        if (Role == Role.Leader)
        {
            FinishChange();
            ConfirmReads();
            SendToPeers();
            UpdateTransfer();
        }

        SendForwardedReads();
        DropMessagesAsOlderCopy();
        _roundIsOpen = false;
        output.HardState = _hardStateChanged ? new HardState(CurrentTerm, VotedFor) : null;
        output.TruncateFrom = _truncateFrom;
        output.CommitIndex = _commitMoved ? CommitIndex : null;
        Move(_toAppend, output.Append);
        Move(_sendNow, output.SendNow);
        Move(_sendAfterPersist, output.SendAfterPersist);
        Move(_readsReady, output.ReadsReady);
        Move(_readsLost, output.ReadsLost);
        Move(_loads, output.Loads);
        Move(_snapshotLoads, output.SnapshotLoads);
        Move(_snapshotPieces, output.SnapshotPieces);
        _hardStateChanged = false;
        _truncateFrom = null;
        _commitMoved = false;
        if (output.HasPersist)
        {
            _lastSentToDisk = _log.Last.Index;
            _pendingWrites.Enqueue(new PendingWrite(CurrentTerm, _log.Last, _log.Last.Index));
        }

        RequireInvariants();
    }

    private Handled Dispatch(RaftMessage message) => message switch
    {
        AppendEntries request => Handled.By(OnAppendEntries, request),
        AppendEntriesResponse response => Handled.By(OnAppendEntriesResponse, response),
        InstallSnapshot request => Handled.By(OnInstallSnapshot, request),
        InstallSnapshotResponse response => Handled.By(OnInstallSnapshotResponse, response),
        RequestVote request => Handled.By(OnRequestVote, request),
        RequestVoteResponse response => Handled.By(OnRequestVoteResponse, response),
        ReadIndexRequest request => Handled.By(OnReadIndexRequest, request),
        ReadIndexResponse response => Handled.By(OnReadIndexResponse, response),
        TimeoutNow request => Handled.By(OnTimeoutNow, request),
        TransferRefusal refusal => Handled.By(OnTransferRefusal, refusal),
        OlderCopyNotice notice => Handled.By(OnOlderCopyNotice, notice),
        HistoryNotice =>
            throw new InvariantViolatedException("a notice of another history is handled before the checks of a message"),
    };

    /// <summary>
    /// Whether to accept a message from this sender. A server with a wiped disk is a new server, so messages from its previous
    /// incarnation are ignored, including their terms. Messages from voters are accepted. These senders are accepted even if they
    /// are not voters in this server's configuration:
    /// (1) A leader: the sender of one of the four message types that only an elected leader sends.
    /// (2) A candidate, because the candidate's log may be longer and already make it a voter (thesis §4.1).
    /// (3) A server that is being removed, because that server keeps responding as long as the leader sends it entries.
    /// </summary>
    private bool IsFromCurrentIncarnation(RaftMessage message)
    {
        if (message is AppendEntries or InstallSnapshot or ReadIndexResponse or TimeoutNow || Membership!.Counts(message.From))
        {
            return true;
        }

        bool isLinked = IsLinked(message.From);
        return message switch
        {
            RequestVote => isLinked,
            ReadIndexRequest => isLinked && Membership!.Find(message.From.Node) is not null,
            AppendEntriesResponse or InstallSnapshotResponse or OlderCopyNotice => PeerFor(message.From) is not null,
            _ => false,
        };
    }

    private static void Move<T>(List<T> from, List<T> to)
    {
        to.AddRange(from);
        from.Clear();
    }
}
