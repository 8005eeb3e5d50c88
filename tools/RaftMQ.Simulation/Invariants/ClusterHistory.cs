using RaftMQ.Consensus;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Invariants;

/// <summary>
/// The votes, entries and commits of one cluster. A run usually has one cluster. It has more if a
/// node gave up its first entry.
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
    /// The log time in milliseconds of an entry, and the simulated time at which it was proposed:
    /// of the first entry, or of the last one that jumped to the time of a majority. Later log
    /// times follow the clocks from there.
    /// </summary>
    public (long StampMs, long At)? TimeBase { get; set; }

    /// <summary>The highest term that has had a leader.</summary>
    public Term NewestLedTerm { get; set; }

    public Elections Elections { get; }

    public KnownEntries Entries { get; }

    public CommittedLog Committed { get; }

    public ReferenceMachine Reference { get; }
}
