using System.Collections.Concurrent;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulator.Coverage;

/// <summary>Chooses few simulations that together reach all situations that many simulations have reached. Thread-safe.</summary>
internal sealed class SeedSample
{
    /// <summary>
    /// How many simulations of the sample should reach each situation. A change of the code changes what a seed does, so one
    /// would not be enough.
    /// </summary>
    public const int SeedsPerSituation = 3;

    private readonly ConcurrentBag<(SimulationOptions Options, Situation[] Reached)> _runs = [];

    /// <returns>The same result.</returns>
    public SimulationResult Add(SimulationOptions options, SimulationResult result)
    {
        _runs.Add((options, [.. result.Reached.Index().Where(times => times.Item > 0).Select(times => (Situation)times.Index)]));
        return result;
    }

    /// <summary>
    /// Returns the sample in the form of a file for <c>--regressions</c>. Each step takes the simulation that reaches the most
    /// missing situations (greedy set cover).
    /// </summary>
    public IEnumerable<string> Lines()
    {
        var left = _runs.OrderBy(run => run.Options.Seed).ThenBy(run => run.Options.Profile).ToList();
        Dictionary<Situation, int> all = left.SelectMany(run => run.Reached).CountBy(situation => situation).ToDictionary();
        Dictionary<Situation, int> missing = all.ToDictionary(each => each.Key, each => Math.Min(each.Value, SeedsPerSituation));
        while (missing.Values.Any(count => count > 0))
        {
            (SimulationOptions options, Situation[] reached) = left.MaxBy(run => run.Reached.Count(each => missing[each] > 0));
            left.Remove((options, reached));
            IEnumerable<Situation> rarest = reached.Where(each => missing[each] > 0).OrderBy(each => all[each]).Take(3);
            yield return $"{options.Seed} {options.Events} {options.Profile} — {string.Join(", ", rarest)}";
            Array.ForEach(reached, situation => missing[situation]--);
        }
    }
}
