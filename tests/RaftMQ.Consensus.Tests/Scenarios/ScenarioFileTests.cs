using System.Runtime.CompilerServices;

namespace RaftMQ.Consensus.Tests.Scenarios;

/// <summary>
/// Runs each text file in this folder and compares the trace with the file. With RAFTMQ_REWRITE_SCENARIOS=1 it writes the new
/// trace into the file.
/// </summary>
public sealed class ScenarioFileTests
{
    private const string RewriteVariable = "RAFTMQ_REWRITE_SCENARIOS";

    public static TheoryData<string> Names =>
    [
        .. Directory.EnumerateFiles(Folder(), "*.txt").Select(path => Path.GetFileNameWithoutExtension(path))
            .Order(StringComparer.Ordinal),
    ];

    [Theory]
    [MemberData(nameof(Names))]
    public void The_trace_matches_the_file(string name)
    {
        string path = Path.Combine(Folder(), name + ".txt");
        string expected = File.ReadAllText(path).ReplaceLineEndings("\n");

        string actual = ScenarioScript.Run(expected);

        if (Environment.GetEnvironmentVariable(RewriteVariable) == "1")
        {
            File.WriteAllText(path, actual);
            return;
        }

        actual.ShouldBe(expected);
    }

    [Fact]
    public void There_are_at_least_25_scenarios() => Names.Count.ShouldBeGreaterThanOrEqualTo(25);

    private static string Folder([CallerFilePath] string here = "") => Path.GetDirectoryName(here)!;
}
