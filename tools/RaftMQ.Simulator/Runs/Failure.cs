using RaftMQ.Simulation.Histories;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulator.Runs;

/// <summary>A simulation that failed.</summary>
/// <param name="LastLines">The last lines of the trace.</param>
internal sealed record Failure(SimulationOptions Options, Finding Finding, IReadOnlyList<string> LastLines);
