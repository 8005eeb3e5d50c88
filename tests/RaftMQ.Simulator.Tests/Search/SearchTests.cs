using CliWrap;
using CliWrap.Buffered;

namespace RaftMQ.Simulator.Tests.Search;

/// <summary>The search measures the whole heap, so each test that looks at a ratio starts a process.</summary>
public sealed class SearchTests : IDisposable
{
    private readonly string _path = Path.GetTempFileName();

    [Fact, Slow]
    public async Task A_short_search_finds_no_ratio_of_bytes_above_two()
    {
        int count = Effort.Of(gate: 50, full: 200);

        (int exitCode, string output) = await RunAsync($"--seed 1 --sequences {count} --ratios heap disk reserve log".Split(' '));

        exitCode.ShouldBe(0, output);
        output.ShouldContain($"{count} sequences");
    }

    [Fact, Slow]
    public async Task Sequences_that_once_exceeded_their_estimates_stay_within_them()
    {
        (int exitCode, string output) = await RunAsync("--replay", Path.Combine(AppContext.BaseDirectory, "Search", "found.txt"));

        exitCode.ShouldBe(0, output);
    }

    [Fact]
    public void The_output_of_a_search_can_be_replayed()
    {
        string found = Session.Run(StubSimulations.Passing, "search --seed 5 --sequences 2 --ratios disk reserve").Output;
        File.WriteAllText(_path, found);

        string replayed = Session.Run(StubSimulations.Passing, $"search --replay {_path}").Output;

        static string[] StepsOf(string output) => [.. output.Split('\n').Where(line => line.StartsWith('{'))];
        StepsOf(found).ShouldNotBeEmpty();
        StepsOf(replayed).ShouldBe(StepsOf(found));
    }

    [Theory]
    [InlineData("seed 1", "has no steps")]
    [InlineData("""{"Kind":"Publish"}""", "is no step")]
    public void A_file_without_valid_steps_is_refused(string text, string expected)
    {
        File.WriteAllText(_path, text);

        (int exitCode, _, string errors) = Session.Run(StubSimulations.Passing, $"search --replay {_path}");

        exitCode.ShouldBe(2);
        errors.ShouldContain(expected);
    }

    public void Dispose() => File.Delete(_path);

    private static async Task<(int ExitCode, string Output)> RunAsync(params string[] arguments)
    {
        string program = Path.Combine(AppContext.BaseDirectory, "raftmq-simulator");
        BufferedCommandResult search = await new Command(program).WithArguments(["search", .. arguments])
            .WithValidation(CommandResultValidation.None).ExecuteBufferedAsync(TestContext.Current.CancellationToken);
        return (search.ExitCode, search.StandardOutput);
    }
}
