using System.Text.RegularExpressions;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Tests.Cluster;

/// <summary>Without faults there are no failures, and clients get responses.</summary>
public sealed partial class FaultFreeSimulationTests
{
    [Fact, Slow(Tier.Full)]
    public void A_run_without_faults_succeeds_for_each_cluster_size()
    {
        var sizes = new SortedSet<int>();
        (long operations, long events) = (0, 0);
        for (ulong seed = 1; seed <= 60; seed++)
        {
            var lines = new List<string>();
            SimulationResult result = SimulationRunner.Make(new SimulationOptions
            {
                Seed = seed,
                Events = 1_500,
                Profile = Profile.NoFaults,
                Trace = lines.Add,
            });

            result.Failure.ShouldBeNull($"seed {seed}");
            (operations, events) = (operations + result.Operations, events + result.Events);
            lines.TakeWhile(line => !line.Contains("liveness"))
                .ShouldNotContain(line => line.Contains("Crash") || line.Contains("Refused"));
            sizes.Add(int.Parse(Size().Match(lines[0]).Groups[1].ValueSpan, System.Globalization.CultureInfo.InvariantCulture));
        }

        sizes.ShouldBe([1, 2, 3, 4, 5, 7]);
        operations.ShouldBeGreaterThanOrEqualTo(events / 20);
    }

    [Fact]
    public void Invariants_are_checked_at_every_event()
    {
        SimulationResult result =
            SimulationRunner.Make(new SimulationOptions { Seed = 3, Events = 2_000, Profile = Profile.NoFaults });

        result.Checks.ShouldBeGreaterThan(result.Events);
        result.LastLines.ShouldBeEmpty();
    }

    [GeneratedRegex("([0-9]+) nodes")]
    private static partial Regex Size();
}
