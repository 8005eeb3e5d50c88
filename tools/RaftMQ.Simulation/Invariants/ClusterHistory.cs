using RaftMQ.Consensus;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Invariants;

/// <summary>
/// The votes, entries and commits of one cluster. A simulation has more than one cluster only if a node abandoned its first
/// entry.
/// </summary>
internal sealed class ClusterHistory
{
    public ClusterHistory(Findings findings, SituationCounts situations, ClusterId name)
    {
        Name = name;
        Elections = new Elections(findings);
        Entries = new KnownEntries(findings);
        Committed = new CommittedLog(findings, Entries);
        Reference = new ReferenceMachine(findings, Committed, situations);
    }

    public ClusterId Name { get; }

    /// <summary>
    /// The reference point for checking the speed of log time. The point is the log time of an entry in milliseconds, and the
    /// simulated time at which the entry was proposed. The reference entry is the first entry of the log, until log time jumps
    /// forward to the wall-clock time of a majority. Each jump sets a new reference entry.
    /// </summary>
    public (long StampMs, long At)? TimeBase { get; set; }

    /// <summary>The highest term that has had a leader.</summary>
    public Term NewestLedTerm { get; set; }

    public Elections Elections { get; }

    public KnownEntries Entries { get; }

    public CommittedLog Committed { get; }

    public ReferenceMachine Reference { get; }
}
