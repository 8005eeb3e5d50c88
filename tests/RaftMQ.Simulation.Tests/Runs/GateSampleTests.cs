using System.Globalization;
using System.Runtime.CompilerServices;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Tests.Runs;

/// <summary>If a change gives other faults to the seeds, choose <c>tests/simulation/sample.txt</c> again.</summary>
public sealed class GateSampleTests
{
    [Fact]
    public void The_seeds_of_the_gate_have_each_kind_of_fault_three_times_and_the_usual_sizes()
    {
        Plan[] plans =
        [
            .. File.ReadLines(PathOfSample()).Where(line => !line.StartsWith('#'))
                .Select(line => ulong.Parse(line.Split(' ')[0], CultureInfo.InvariantCulture))
                .Select(seed => new Plan(new SimulationOptions { Seed = seed, Events = 20_000 })),
        ];

        Enum.GetValues<FaultKind>().Where(kind => plans.Count(plan => plan.IsOn(kind)) < 3).ShouldBeEmpty();
        ((int[])[1, 3, 5]).Except(plans.Select(plan => plan.InitialNodes)).ShouldBeEmpty();
    }

    private static string PathOfSample([CallerFilePath] string here = "") =>
        Path.GetFullPath(Path.Combine(here, "..", "..", "..", "simulation", "sample.txt"));
}
