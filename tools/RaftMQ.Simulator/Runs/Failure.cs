using RaftMQ.Simulation.Histories;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulator.Runs;

/// <summary>A run that failed.</summary>
/// <param name="Options">Its options.</param>
/// <param name="Finding">The problem.</param>
/// <param name="LastLines">The last lines of its trace.</param>
internal sealed record Failure(SimulationOptions Options, Finding Finding, IReadOnlyList<string> LastLines);
