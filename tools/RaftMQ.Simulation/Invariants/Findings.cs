using RaftMQ.Simulation.Histories;

namespace RaftMQ.Simulation.Invariants;

/// <summary>Counts the checks and stores the first problem. A problem ends the run.</summary>
internal sealed class Findings
{
    /// <summary>How many checks there were.</summary>
    public long Checks { get; set; }

    /// <summary>The first problem, or null.</summary>
    public Finding? First { get; private set; }

    /// <summary>Reports a problem. Later ones only follow from the first.</summary>
    public void Report(string invariant, string message) => First ??= new Finding(invariant, message);
}
