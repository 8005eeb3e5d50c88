using RaftMQ.Simulation.Runs;
using RaftMQ.Simulator.Coverage;

namespace RaftMQ.Simulator.Tests.Coverage;

public sealed class SeedSampleTests
{
    [Fact]
    public void The_sample_has_three_seeds_for_a_common_situation_and_the_only_seed_of_a_rare_one()
    {
        var sample = new SeedSample();
        for (ulong seed = 1; seed <= 20; seed++)
        {
            var options = new SimulationOptions { Seed = seed, Events = 500 };
            sample.Add(options, StubSimulations.Passing(options) with { Reached = [7, seed == 17 ? 1 : 0, 0] });
        }

        sample.Lines().ShouldBe(
            [$"17 500 Any — {(Situation)1}, {(Situation)0}", $"1 500 Any — {(Situation)0}", $"2 500 Any — {(Situation)0}"]);
    }
}
