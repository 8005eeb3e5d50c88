using RaftMQ.Simulation.Runs;
using RaftMQ.Simulator.Commands;

namespace RaftMQ.Simulator.Tests;

public sealed class SingleSeedTests
{
    [Fact]
    public void A_trace_ends_with_its_hash()
    {
        (int exitCode, string output, _) = Session.Run(StubSimulations.Passing, "--seed 7 --events 100 --trace");

        exitCode.ShouldBe(0);
        output.Split('\n')[0].ShouldBe("seed 7 begins");
        output.ShouldContain("seed 7: 100 events, trace hash ");
        output.ShouldEndWith("no failure\n");
    }

    [Theory]
    [InlineData(6, "run=6&events=100&profile=Disks")]
    [InlineData(7, "run=7&events=100&profile=Disks&at=end")]
    public void A_failed_run_is_opened_at_its_end(ulong seed, string address)
    {
        var options = new SimulationOptions { Seed = seed, Events = 100, Profile = Profile.Disks };

        OpenAction.AddressOf(options, StubSimulations.FailingAt(7)(options)).ShouldBe(address);
    }

    [Fact]
    public void A_trace_of_a_failed_run_ends_with_the_failure()
    {
        (int exitCode, string output, _) = Session.Run(StubSimulations.FailingAt(7), "--seed 7 --trace");

        exitCode.ShouldBe(1);
        output.ShouldContain("FAILED  seed 7: I13");
    }

    [Fact]
    public void Shrinking_finds_the_fewest_events_and_faults()
    {
        // The failure needs a crash, a partition and 137 events. With fewer than 50 events another invariant is broken, which
        // does not count.
        static SimulationResult MakeRun(SimulationOptions options) =>
            options.Without.Contains(FaultKind.Crash) || options.Without.Contains(FaultKind.Partition)
                ? StubSimulations.Passing(options)
            : options.Events >= 137 ? StubSimulations.Failing(options)
            : options.Events < 50 ? StubSimulations.Failing(options, "I1")
            : StubSimulations.Passing(options);

        (int exitCode, string output, _) = Session.Run(MakeRun, "--seed 9 --events 20000 --shrink");

        exitCode.ShouldBe(1);
        string without = string.Join(',', Enum.GetValues<FaultKind>().Except([FaultKind.Crash, FaultKind.Partition]));
        output.ShouldContain(
            "replay: dotnet run -c Release --project tools/RaftMQ.Simulator -- --seed 9 --events 137 --horizon 20000 --without "
            + $"{without}\n");
    }

    [Fact]
    public void A_shrunk_run_is_repeated_with_the_same_horizon()
    {
        var told = new List<(int, int?)>();
        SimulationResult MakeRun(SimulationOptions options)
        {
            told.Add((options.Events, options.Horizon));
            return StubSimulations.Passing(options);
        }

        Session.Run(MakeRun, "--seed 9 --events 137 --horizon 20000 --workers 1");
        Session.Run(MakeRun, "--seed 9 --events 137 --workers 1");

        told.ShouldBe([(137, 20_000), (137, null)]);
    }

    [Fact]
    public void A_run_without_a_failure_cannot_be_shrunk()
    {
        (int exitCode, string output, _) = Session.Run(StubSimulations.Passing, "--seed 9 --shrink");

        exitCode.ShouldBe(0);
        output.ShouldBe("seed 9 does not fail with 20,000 events; there is nothing to shrink\n");
    }
}
