using RaftMQ.Simulation.Histories;

namespace RaftMQ.Simulation.Invariants;

/// <summary>Counts the checks and stores the first problem. A problem ends the simulation.</summary>
internal sealed class Findings
{
    public long Checks { get; set; }

    /// <summary>The first problem, or null.</summary>
    public Finding? First { get; private set; }

    /// <summary>Reports a problem. Only the first problem is kept, because later problems are its consequences.</summary>
    public void Report(string invariant, string message) => First ??= new Finding(invariant, message);
}
