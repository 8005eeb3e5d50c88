using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Tests.Cluster;

/// <summary>A simulation depends only on its seed.</summary>
public sealed class DeterminismTests
{
    public static TheoryData<ulong> Seeds => Effort.Of<TheoryData<ulong>>(quick: [1], gate: [1], full: [1, 2, 3, 4]);

    [Theory]
    [MemberData(nameof(Seeds))]
    public void The_same_seed_gives_exactly_the_same_trace(ulong seed)
    {
        (SimulationResult first, string firstText) = Traced(seed);
        (SimulationResult second, string secondText) = Traced(seed);

        secondText.ShouldBe(firstText);
        second.TraceHash.ShouldBe(first.TraceHash);
        second.Events.ShouldBe(first.Events);
        second.Reached.ShouldBe(first.Reached);
    }

    [Fact, Slow]
    public void The_hash_does_not_depend_on_whether_the_trace_is_printed()
    {
        ulong unread = SimulationRunner.Make(new SimulationOptions { Seed = 5, Events = 3_000 }).TraceHash;

        Traced(5).Result.TraceHash.ShouldBe(unread);
    }

    [Fact, Slow]
    public void Another_seed_gives_another_run()
    {
        ulong[] hashes =
            [.. Enumerable.Range(1, 10).Select(seed =>
                SimulationRunner.Make(new SimulationOptions { Seed = (ulong)seed, Events = 500 }).TraceHash)];

        hashes.Distinct().Count().ShouldBe(hashes.Length);
    }

    [Fact]
    public void Leaving_a_fault_out_leaves_the_shape_of_the_run_as_it_was()
    {
        string Shape(params FaultKind[] without)
        {
            var lines = new List<string>();
            SimulationRunner.Make(
                new SimulationOptions { Seed = 6, Events = 100, Without = without.ToHashSet(), Trace = lines.Add });
            return lines[0];
        }

        Shape(FaultKind.Crash, FaultKind.Loss).ShouldBe(Shape());
    }

    [Theory, Slow]
    [InlineData(6ul)]
    [InlineData(11ul)]
    [InlineData(12ul)]
    public void With_the_same_horizon_a_shorter_run_is_the_beginning_of_a_longer_one(ulong seed)
    {
        string[] RunWithFaults(int events)
        {
            var lines = new List<string>();
            SimulationRunner.Make(new SimulationOptions { Seed = seed, Events = events, Horizon = 3_000, Trace = lines.Add });
            return [.. lines.TakeWhile(line => !line.Contains("liveness") && !line.Contains("safety only"))];
        }

        string[] shorter = RunWithFaults(1_500);

        RunWithFaults(3_000)[..shorter.Length].ShouldBe(shorter);
        shorter.ShouldContain(line => line.Contains("Fault"));
    }

    private static (SimulationResult Result, string Text) Traced(ulong seed)
    {
        var lines = new List<string>();
        SimulationResult result = SimulationRunner.Make(new SimulationOptions { Seed = seed, Events = 3_000, Trace = lines.Add });
        return (result, string.Join('\n', lines));
    }
}
