using RaftMQ.Simulation.Runs;
using RaftMQ.Simulator.Runs;

namespace RaftMQ.Simulator.Shrinking;

/// <summary>
/// Searches for a smaller simulation that breaks the same invariant. The search halves the number of events, removes kinds of
/// faults one by one, and halves the events again. The result always fails, but may not be the smallest.
/// </summary>
/// <param name="make">Runs one simulation.</param>
/// <param name="progress">The output for each smaller simulation that is found.</param>
/// <param name="stop">Ends the search. The result so far is used.</param>
internal sealed class Shrink(
    Func<SimulationOptions, SimulationResult> make, string invariant, TextWriter progress, CancellationToken stop)
{
    public int Attempts { get; private set; }

    /// <summary>Returns the smallest failing simulation that was found, and its result.</summary>
    public (SimulationOptions Options, SimulationResult Result) From(SimulationOptions options, SimulationResult result)
    {
        // Keep the horizon constant. The horizon is the number of events over which faults are planned. With the same horizon, a
        // shorter simulation is a prefix of the longer simulation.
        (SimulationOptions Options, SimulationResult Result) smallest =
            (options with { Horizon = options.Horizon ?? options.Events }, result);
        smallest = WithFewerEvents(smallest);
        smallest = WithFewerFaults(smallest);
        return WithFewerEvents(smallest);
    }

    private (SimulationOptions Options, SimulationResult Result) WithFewerEvents(
        (SimulationOptions Options, SimulationResult Result) smallest)
    {
        // First try a simulation that ends right after the event that failed.
        int untilFailure = (int)Math.Min(smallest.Result.Events, smallest.Options.Events);
        smallest = Try(smallest, smallest.Options with { Events = untilFailure });
        int holds = 0;
        while (smallest.Options.Events - holds > 1 && !stop.IsCancellationRequested)
        {
            int middle = holds + ((smallest.Options.Events - holds) / 2);
            (SimulationOptions Options, SimulationResult Result) tried = Try(smallest, smallest.Options with { Events = middle });
            holds = tried.Options.Events == middle ? holds : middle;
            smallest = tried;
        }

        return smallest;
    }

    private (SimulationOptions Options, SimulationResult Result) WithFewerFaults(
        (SimulationOptions Options, SimulationResult Result) smallest)
    {
        foreach (FaultKind kind in Enum.GetValues<FaultKind>())
        {
            if (!smallest.Options.Without.Contains(kind) && !stop.IsCancellationRequested)
            {
                smallest = Try(smallest, smallest.Options with
                {
                    Without = new HashSet<FaultKind>(smallest.Options.Without) { kind },
                });
            }
        }

        return smallest;
    }

    private (SimulationOptions Options, SimulationResult Result) Try(
        (SimulationOptions Options, SimulationResult Result) smallest, SimulationOptions smaller)
    {
        Attempts++;
        SimulationResult result = Attempt.Make(make, smaller);
        if (result.Failure?.Invariant != invariant)
        {
            return smallest;
        }

        string without = smaller.Without.Count == 0 ? string.Empty : $", without {string.Join(",", smaller.Without.Order())}";
        progress.WriteLine(FormattableString.Invariant($"  fails with {smaller.Events:N0} events{without}"));
        return (smaller, result);
    }
}
