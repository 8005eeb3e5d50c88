using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;

namespace RaftMQ.Simulation.Invariants;

/// <summary>
/// The committed log of the cluster. Committed entries never change and are never removed (I6, I7). An entry was durable on a
/// majority of the current configuration when the first server committed it (I9). Every later leader has the entry (I5).
/// </summary>
internal sealed class CommittedLog(Findings findings, KnownEntries known)
{
    private readonly List<LogEntry> _entries = [];
    private readonly List<(ulong Term, ulong Index)> _committedIn = [];
    private readonly HashSet<ServerId> _pastVoters = [];

    /// <summary>The highest committed index.</summary>
    public ulong Last => (ulong)_entries.Count;

    /// <summary>The last committed configuration and its log index.</summary>
    public (ulong Index, Membership? Membership) Configuration { get; private set; }

    /// <summary>Whether a server is or was a voter in a committed configuration.</summary>
    public bool WasVoter(ServerId server) => _pastVoters.Contains(server);

    public LogEntry this[ulong index] => _entries[(int)index - 1];

    public ulong TermAt(ulong index) =>
        index == 0 ? 0 : index <= Last ? _entries[(int)index - 1].Term.Value : ObservedLog.NoEntry;

    /// <summary>The term in which an entry was first committed, which may be later than the entry's own term.</summary>
    public ulong TermOfCommit(ulong index) =>
        _committedIn[_committedIn.FindLastIndex(commit => commit.Index < index) + 1].Term;

    /// <summary>
    /// Called when the commit index of a node has changed. Checks the newly committed entries, and adds them to this log.
    /// </summary>
    /// <param name="from">The previous commit index.</param>
    /// <param name="ledIn">The term in which the node was the leader; 0 if it was a follower.</param>
    public void Observe(RaftCore core, ServerId server, ulong from, ulong ledIn)
    {
        ulong to = core.CommitIndex.Value;
        ulong lastBefore = Last;
        for (ulong index = from + 1; index <= to; index++)
        {
            findings.Checks++;
            if (index < core.Log.Base.Index.Value)
            {
                // Skip this entry, because the node has it only inside a snapshot. This loop compares only the last entry of the
                // snapshot; another check compares the state of the snapshot.
                continue;
            }

            ulong term = core.Log.TermAt(new LogIndex(index))!.Value.Value;
            if (index > Last)
            {
                Extend(index, term, server);
            }
            else if (TermAt(index) != term)
            {
                findings.Report(
                    "I6", $"server {server} considers {index}@{term} committed; the committed entry is {index}@{TermAt(index)}");
                return;
            }
        }

        if (Last > lastBefore)
        {
            // A follower commits first only with an entry of the term that it follows.
            ulong term = ledIn != 0 ? ledIn : TermAt(Last);
            _committedIn.Add((Math.Max(term, _committedIn.Count > 0 ? _committedIn[^1].Term : 0), Last));
        }
    }

    /// <summary>Checks that a new leader has everything that was committed in earlier terms (§5.4.3).</summary>
    public void RequireIn(RaftCore core, ServerId leader)
    {
        findings.Checks++;
        for (int i = _committedIn.Count - 1; i >= 0; i--)
        {
            (ulong term, ulong index) = _committedIn[i];
            if (term < core.CurrentTerm.Value)
            {
                bool isInSnapshot = index < core.Log.Base.Index.Value;
                if (!isInSnapshot && core.Log.TermAt(new LogIndex(index))?.Value != TermAt(index))
                {
                    findings.Report(
                        "I5", $"the leader of term {core.CurrentTerm}, {leader}, does not have {index}@{TermAt(index)}, "
                        + $"committed in term {term}");
                }

                return;
            }
        }
    }

    /// <summary>
    /// Checks that a server that truncates its log removes no committed entry. There is one exception: the server follows a
    /// leader of an earlier term, and has not heard of the term in which the entries were committed.
    /// </summary>
    public void RequireNot(ObservedServer observed, ulong from)
    {
        ObservedLog log = observed.Given;
        for (ulong index = from; index <= log.Last; index++)
        {
            findings.Checks++;
            bool isCommitted = index <= Last && log.TermAt(index) == TermAt(index);
            if (isCommitted
                && !observed.Received.Exists(request => request.Term.Value < TermOfCommit(index) && Replaces(request, from, log)))
            {
                findings.Report("I7", $"server {observed.Server} truncates {index}@{log.TermAt(index)}, which is committed");
                return;
            }
        }
    }

    /// <summary>
    /// Checks a snapshot that a server installs. The snapshot must contain only committed entries, and the discarded log entries
    /// after the snapshot must not be committed.
    /// </summary>
    public void RequireSnapshot(ObservedServer observed, LogPosition snapshot)
    {
        findings.Checks++;
        if (TermAt(snapshot.Index.Value) != snapshot.Term.Value)
        {
            findings.Report(
                "I6", $"server {observed.Server} installs a snapshot up to {snapshot}; the committed term there is "
                + $"{TermAt(snapshot.Index.Value)}, and {Last} entries are committed");
        }

        for (ulong index = snapshot.Index.Value; index <= Math.Min(Last, observed.Given.Last); index++)
        {
            if (observed.Given.TermAt(index) == TermAt(index))
            {
                findings.Report(
                    "I7", $"server {observed.Server} has {index}@{TermAt(index)}, which is committed, and replaces it by a "
                    + $"snapshot up to {snapshot}");
                return;
            }
        }
    }

    private static bool Replaces(AppendEntries request, ulong index, ObservedLog log)
    {
        ulong first = request.Previous.Index.Value + 1;
        bool covers = index >= first && index - first < (ulong)request.Entries.Length;
        return covers && request.Entries.Span[(int)(index - first)].Term.Value != log.TermAt(index);
    }

    private void Extend(ulong index, ulong term, ServerId server)
    {
        if (!known.TryGet(index, term, out LogEntry entry))
        {
            findings.Report("I4", $"server {server} commits {index}@{term}, which no server has put into its log");
            entry = new LogEntry(new LogIndex(index), new Term(term), EntryKind.NoOp, default, default);
        }

        _entries.Add(entry);
        if (entry.Kind == EntryKind.Membership)
        {
            RecordConfiguration(index, Membership.Decode(entry.Payload.Span, out _));
        }
        else if (entry.Kind == EntryKind.Bootstrap)
        {
            RecordConfiguration(index, BootstrapEntry.Decode(entry.Payload).Members);
        }
    }

    private void RecordConfiguration(ulong index, Membership membership)
    {
        Configuration = (index, membership);
        _pastVoters.UnionWith(membership.Voters);
    }
}
