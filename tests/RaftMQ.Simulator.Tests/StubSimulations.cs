using RaftMQ.Simulation.Histories;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulator.Tests;

/// <summary>A stub for the simulation. The result follows from the options by a simple rule.</summary>
internal static class StubSimulations
{
    public const int OperationsPerThousandEvents = 30;

    /// <summary>A simulation without a failure that reaches every situation.</summary>
    public static SimulationResult Passing(SimulationOptions options)
    {
        options.Trace?.Invoke($"seed {options.Seed} begins");
        return new SimulationResult
        {
            Seed = options.Seed,
            Events = options.Events,
            Operations = (long)options.Events * OperationsPerThousandEvents / 1_000,
            Messages = options.Events / 100,
            CheckedByWgl = 3,
            SkippedByWgl = 1,
            Checks = options.Events * 10L,
            Reached = [.. Enum.GetValues<Situation>().Select(_ => (long)options.Seed)],
            TraceHash = (options.Seed * 0x9E3779B97F4A7C15) + (ulong)options.Events,
            Failure = null,
            LastLines = [],
        };
    }

    public static SimulationResult Failing(SimulationOptions options, string invariant = "I13") => Passing(options) with
    {
        Failure = new Finding(invariant, "a read at index 7 missed the message of index 5"),
        LastLines = ["the line before", "the last line"],
    };

    /// <summary>Simulations that fail for some seeds.</summary>
    public static Func<SimulationOptions, SimulationResult> FailingAt(params ulong[] seeds) =>
        options => seeds.Contains(options.Seed) ? Failing(options) : Passing(options);
}
