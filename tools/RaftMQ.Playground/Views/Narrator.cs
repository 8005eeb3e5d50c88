using RaftMQ.Consensus;
using RaftMQ.Simulation.Cluster;

namespace RaftMQ.Playground.Views;

/// <summary>Compares each node with its previous state, and writes the changes to the journal.</summary>
internal sealed class Narrator(SimulatedCluster cluster, Journal journal, EntryTexts entries)
{
    private readonly Seen[] _seen = [.. cluster.Nodes.Select(_ => new Seen())];

    /// <summary>Returns the log base and the commit index that a node had when it was last running.</summary>
    public (ulong Base, ulong Commit) LastSeenOf(int node) => (_seen[node - 1].Base, _seen[node - 1].Commit);

    /// <summary>Writes the changes since the last call to the journal. Call this method after each moment.</summary>
    public void Update()
    {
        for (int id = 1; id <= _seen.Length; id++)
        {
            Seen seen = _seen[id - 1];
            SimulatedProcess? process = cluster.Nodes[id].Process;
            if (process != seen.Process)
            {
                journal.Add(NoteKind.Fault, process is null ? $"Node {id} is down." : $"Node {id} starts.");
                seen.Copy(process);
            }
            else if (process is not null && seen.DiffersFrom(process))
            {
                if (process.IsPaused != seen.IsPaused)
                {
                    journal.Add(NoteKind.Fault, process.IsPaused ? $"Node {id} is paused." : $"Node {id} continues.");
                }

                TellElection(id, seen, process.Replica.Core);
                TellLog(id, seen, process.Replica.Core);
                seen.Copy(process);
            }
        }
    }

    private void TellElection(int id, Seen seen, RaftCore core)
    {
        Term term = core.CurrentTerm;
        bool isNew = core.Role != seen.Role || term != seen.Term || core.Election.IsPreVote != seen.IsPreVote;
        string? text = core.Role switch
        {
            Role.Leader when isNew => $"leads term {term}",
            Role.Candidate when isNew && core.Election.IsPreVote => "hears no leader, and asks for pre-votes",
            Role.Candidate when isNew => $"starts term {term}, and asks for votes",
            Role.Follower when seen.Role == Role.Leader => "steps down",
            Role.Follower when core.Election.SuspectsLeader && !seen.SuspectsLeader => "loses its connection to the leader",

            // A new node records a vote for the creator of the cluster together with its first log entry. Do not report this
            // vote.
            Role.Follower when seen.Last == LogPosition.Zero => null,
            Role.Follower when core.VotedFor is { } candidate && (term != seen.Term || !seen.HasVoted) =>
                $"votes for node {candidate.Node} in term {term}",
            _ => null,
        };
        if (text is not null)
        {
            journal.Add(NoteKind.Election, $"Node {id} {text}.");
        }
    }

    private void TellLog(int id, Seen seen, RaftCore core)
    {
        RaftLog log = core.Log;
        if (log.Base.Index.Value > seen.Base)
        {
            string how = log.Base.Index > seen.Last.Index ? "installs the leader's snapshot" : "deletes its log";
            journal.Add(NoteKind.Log, $"Node {id} {how} up to entry {log.Base.Index}.");
        }
        else if (seen.Last.Index > log.Base.Index && !log.Holds(seen.Last))
        {
            journal.Add(NoteKind.Log, $"Node {id} drops the end of its log, because the leader's differs.");
        }

        if (core.Role == Role.Leader && core.CommitIndex.Value > seen.Commit)
        {
            journal.Add(NoteKind.Log, $"Node {id} commits entry {core.CommitIndex}: a majority has it.");
        }

        if (core.Role == Role.Leader && log.Last.Index > seen.Last.Index)
        {
            string text = entries.Of(log.Last.Index.Value, log.Last.Term.Value).Text;
            journal.Add(NoteKind.Log, $"Node {id} appends entry {log.Last.Index}: {text}.");
        }
    }

    private sealed class Seen
    {
        public SimulatedProcess? Process { get; private set; }

        public bool IsPaused { get; private set; }

        public Role Role { get; private set; }

        public bool IsPreVote { get; private set; }

        public bool SuspectsLeader { get; private set; }

        public Term Term { get; private set; }

        public bool HasVoted { get; private set; }

        public LogPosition Last { get; private set; }

        public ulong Base { get; private set; }

        public ulong Commit { get; private set; }

        private long Turns { get; set; }

        public bool DiffersFrom(SimulatedProcess process) => process.Turns != Turns || process.IsPaused != IsPaused;

        public void Copy(SimulatedProcess? process)
        {
            Process = process;
            if (process is { Replica.Core: var core })
            {
                (Turns, IsPaused, Role, IsPreVote) = (process.Turns, process.IsPaused, core.Role, core.Election.IsPreVote);
                (Term, HasVoted, SuspectsLeader) = (core.CurrentTerm, core.VotedFor is not null, core.Election.SuspectsLeader);
                (Last, Base, Commit) = (core.Log.Last, core.Log.Base.Index.Value, core.CommitIndex.Value);
            }
        }
    }
}
