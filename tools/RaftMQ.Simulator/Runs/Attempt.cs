using RaftMQ.Simulation.Histories;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulator.Runs;

/// <summary>Runs one simulation. An unexpected exception counts as a failure of this simulation.</summary>
internal static class Attempt
{
    /// <summary>The invariant name that is reported for an unexpected exception.</summary>
    public const string InternalError = "internal-error";

    public static SimulationResult Make(Func<SimulationOptions, SimulationResult> make, SimulationOptions options)
    {
        try
        {
            return make(options);
        }
        catch (Exception e)
        {
            return new SimulationResult
            {
                Seed = options.Seed,
                Events = 0,
                Operations = 0,
                Messages = 0,
                Checks = 0,
                Reached = [],
                TraceHash = 0,
                Failure = new Finding(InternalError, $"{e.GetType().Name}: {e.Message}"),
                LastLines = (e.StackTrace ?? string.Empty).Split('\n', StringSplitOptions.RemoveEmptyEntries),
            };
        }
    }
}
