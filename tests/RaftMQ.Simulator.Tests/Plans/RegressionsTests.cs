using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulator.Tests.Plans;

public sealed class RegressionsTests : IDisposable
{
    private readonly string _path = Path.GetTempFileName();

    public void Dispose() => File.Delete(_path);

    [Fact]
    public void Earlier_failures_run_first_with_their_own_options()
    {
        File.WriteAllText(
            _path, "# seed events profile — explanation\n\n17 500 Disks — a torn tail was taken for damage\n99 20000 any — a "
            + "vote was forgotten\n");
        var told = new List<(ulong, int, Profile)>();

        (int exitCode, string output, _) = Session.Run(
            options =>
                { told.Add((options.Seed, options.Events, options.Profile)); return StubSimulations.Passing(options); },
                $"--seeds 1..1 --events 30 --regressions {_path} --workers 1");

        exitCode.ShouldBe(0);
        told.ShouldBe([(17, 500, Profile.Disks), (99, 20_000, Profile.Any), (1, 30, Profile.Any)]);
        output.ShouldStartWith("seed 1, 30 events each, profile Any, 2 regressions; ");
    }

    [Theory]
    [InlineData("17 500 Disks")]
    [InlineData("17 500 Disks — ")]
    [InlineData("17 0 Disks — a description")]
    [InlineData("17 500 Rainy — a description")]
    [InlineData("seventeen 500 Any — a description")]
    public void A_wrong_line_is_reported_with_its_number(string line)
    {
        File.WriteAllText(_path, "# for people\n" + line + "\n");

        (int exitCode, _, string errors) = Session.Run(StubSimulations.Passing, $"--regressions {_path}");

        exitCode.ShouldBe(2);
        errors.ShouldContain($"{_path}:2: ");
        errors.ShouldContain("is wrong; write it as: seed events profile — explanation");
    }
}
