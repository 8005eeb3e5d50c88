using System.Globalization;
using RaftMQ.Simulation.Runs;
using RaftMQ.Simulator.Plans;
using RaftMQ.Simulator.Reports;

namespace RaftMQ.Simulator.Runs;

/// <summary>
/// Repeats the first seeds in a second process. Both processes must have exactly the same results. The comparison finds
/// nondeterminism that a repetition in one process does not show, for example random hash codes or state left by earlier
/// simulations.
/// </summary>
internal static class RepeatedSimulations
{
    /// <summary>Compares the results of this process with the results of a second process.</summary>
    /// <param name="totals">The results of this process.</param>
    /// <param name="count">The number of seeds to compare.</param>
    /// <param name="digestsElsewhere">Starts this program with the given arguments and returns its output.</param>
    /// <param name="stop">Stops the second process.</param>
    /// <returns>How many simulations were compared, and which differed.</returns>
    public static (int Compared, IReadOnlyList<string> Different) Compare(
        Plan plan, Totals totals, int count,
        Func<IReadOnlyList<string>, CancellationToken, IReadOnlyList<string>> digestsElsewhere, CancellationToken stop)
    {
        SeedRange seeds = plan.Seeds!.Value;
        int first = plan.Runs.Count - seeds.Count;
        int compared = Enumerable.Range(0, Math.Min(count, seeds.Count)).TakeWhile(i => totals.DigestAt(first + i) is not null)
            .Count();
        if (compared == 0)
        {
            return (0, []);
        }

        SimulationOptions shared = plan.Runs[first];
        string[] arguments =
            ["--seeds", SeedRange.From(seeds.First, compared)
            .ToString(), .. ReplayCommand.SharedArguments(shared), "--workers", "1", "--digests"];
        string[] there = [.. digestsElsewhere(arguments, stop)];
        var different = new List<string>();
        for (int i = 0; i < compared; i++)
        {
            string here = Line(plan.Runs[first + i].Seed, totals.DigestAt(first + i)!.Value);
            string other = there.ElementAtOrDefault(i) ?? "nothing";
            if (here != other)
            {
                different.Add($"seed {plan.Runs[first + i].Seed}: this process has \"{here}\", the second one \"{other}\"");
            }
        }

        return (compared, different);
    }

    /// <summary>Formats the line that <c>--digests</c> prints for one simulation.</summary>
    public static string Line(ulong seed, ulong digest) => string.Create(CultureInfo.InvariantCulture, $"{seed} {digest:x16}");
}
