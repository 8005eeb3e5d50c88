using System.Runtime.CompilerServices;

namespace RaftMQ.Consensus.Tests.Scenarios;

/// <summary>
/// Runs each text file in this folder and compares the trace with the file. <c>scripts/regenerate</c> writes the new trace
/// into the file.
/// </summary>
public sealed class ScenarioFileTests
{
    public static TheoryData<string> Names =>
    [
        .. Directory.EnumerateFiles(Folder(), "*.txt").Select(path => Path.GetFileNameWithoutExtension(path))
            .Order(StringComparer.Ordinal),
    ];

    [Theory]
    [Trait("Category", "Generated")]
    [MemberData(nameof(Names))]
    public void The_trace_matches_the_file(string name)
    {
        string path = Path.Combine(Folder(), name + ".txt");
        string expected = File.ReadAllText(path).ReplaceLineEndings("\n");

        string actual = ScenarioScript.Run(expected);

        if (Environment.GetEnvironmentVariable("RAFTMQ_REGENERATE") == "1")
        {
            File.WriteAllText(path, actual);
            return;
        }

        actual.ShouldBe(expected, "if the new trace is right, run scripts/regenerate");
    }

    [Fact]
    public void There_are_at_least_25_scenarios() => Names.Count.ShouldBeGreaterThanOrEqualTo(25);

    private static string Folder([CallerFilePath] string here = "") => Path.GetDirectoryName(here)!;
}
