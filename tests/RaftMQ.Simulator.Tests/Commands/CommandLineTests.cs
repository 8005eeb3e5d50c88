using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulator.Tests.Commands;

public sealed class CommandLineTests
{
    [Theory]
    [InlineData("", "choose the seeds with one of --seeds 1..300, --fresh 300 or --seed 7")]
    [InlineData("--seeds 1..3 --seed 7", "choose the seeds with one of")]
    [InlineData("--seeds 3", "\"3\" is not a range of seeds; write it as 1..300")]
    [InlineData("--seeds 1..", "\"1..\" is not a range of seeds")]
    [InlineData("--seeds 9..1", "the range 9..1 ends before it starts")]
    [InlineData("--seeds 1..1000001000", "has more than 1,000,000 seeds")]
    [InlineData("--seed -1", "--seed must be a whole number of up to 64 bits, not \"-1\"")]
    [InlineData("--seeds 1..3 --events 0", "--events must be a number from 1 to 100,000,000, not \"0\"")]
    [InlineData("--seeds 1..3 --workers many", "--workers must be a number from 1 to 256, not \"many\"")]
    [InlineData(
        "--seeds 1..3 --profile Calmer",
        "--profile: unknown profile \"Calmer\"; use one of Any, NoFaults, Disks, Network, Formation, SingleNode")]
    [InlineData("--seeds 1..3 --profile 1", "--profile: unknown profile \"1\"")]
    [InlineData("--seeds 1..3 --without Loss,Rain", "--without: unknown kind \"Rain\"; use some of Delay, Loss")]
    [InlineData("--seeds 1..3 --sead 1", "\"--sead\" is not an option")]
    [InlineData("--seeds", "--seeds")]
    [InlineData("--seeds 1..3 --trace", "--trace needs one run; choose it with --seed")]
    [InlineData("--shrink", "--shrink needs one run; choose it with --seed")]
    [InlineData("--seeds 1..3 --open", "--open needs one run; choose it with --seed")]
    [InlineData("--seed 1 --shrink --trace", "--trace and --shrink cannot be combined")]
    [InlineData("--regressions nowhere.txt", "--regressions: nowhere.txt cannot be read")]
    [InlineData("--seeds 1..3 --json no/such/folder/figures.json", "--json: no/such/folder/figures.json cannot be written")]
    public void Wrong_arguments_give_one_line_and_exit_code_2(string arguments, string message)
    {
        (int exitCode, string output, string errors) = Session.Run(StubSimulations.Passing, arguments);

        exitCode.ShouldBe(2);
        output.ShouldBeEmpty();
        errors.ShouldStartWith("raftmq-simulator: ");
        errors.ShouldContain(message);
        errors.Trim().ShouldNotContain('\n');
    }

    [Fact]
    public void Help_lists_every_public_option()
    {
        (int exitCode, string output, _) = Session.Run(StubSimulations.Passing, "--help");

        exitCode.ShouldBe(0);
        foreach (string option
            in (string[])[
                "--seeds", "--fresh", "--seed", "--events", "--horizon", "--workers", "--profile", "--without", "--minutes",
                "--json", "--minimums", "--double", "--trace", "--shrink", "--regressions"])
        {
            output.ShouldContain(option + " ");
        }

        output.ShouldNotContain("--digests");
        output.ShouldContain("PowerLoss");
    }

    [Fact]
    public void A_run_gets_the_options_of_the_command_line()
    {
        var told = new List<SimulationOptions>();

        Session.Run(
            options =>
                { told.Add(options); return StubSimulations.Passing(options); },
                "--seeds 5..6 --events 700 --profile disks --without loss,PowerLoss --workers 1");

        told.Select(options => options.Seed).ShouldBe([5UL, 6UL]);
        told.ShouldAllBe(options => options.Events == 700 && options.Profile == Profile.Disks);
        told[0].Without.Order().ShouldBe([FaultKind.Loss, FaultKind.PowerLoss]);
    }

    [Fact]
    public void The_largest_seed_can_be_run() =>
        Session.Run(StubSimulations.Passing, "--seeds 18446744073709551614..18446744073709551615").Output
            .ShouldContain("2   of 2");

    [Fact]
    public void New_seeds_are_consecutive_and_the_first_is_printed()
    {
        var told = new List<ulong>();

        (_, string output, _) = Session.Run(
            options => { told.Add(options.Seed); return StubSimulations.Passing(options); }, "--fresh 3 --workers 1");

        told.ShouldBe([told[0], told[0] + 1, told[0] + 2]);
        output.ShouldStartWith($"new seeds from {told[0]} on; repeat them with --seeds {told[0]}..{told[0] + 2}");
    }
}
