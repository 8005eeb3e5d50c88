using RaftMQ.Simulation.Histories;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulator.Runs;

/// <summary>Makes one run. An unexpected exception counts as a failure of this run.</summary>
internal static class Attempt
{
    /// <summary>The name of the invariant that a run with an exception has broken.</summary>
    public const string InternalError = "defect";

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
