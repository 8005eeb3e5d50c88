using System.Runtime.CompilerServices;
using RaftMQ.Simulation.Checkers;

namespace RaftMQ.Simulation.Tests.Checkers;

/// <summary>Histories in text files. The name of a file says what is wrong, or why it is correct.</summary>
public sealed class WrittenHistoryTests
{
    public static TheoryData<string> Bad => Names("Bad");

    public static TheoryData<string> Good => Names("Good");

    [Theory]
    [MemberData(nameof(Bad))]
    public void A_wrong_history_is_refused_by_exactly_the_checks_that_it_names(string name)
    {
        WrittenHistory written = Read("Bad", name);

        HistoryResult result = written.Check();

        result.Findings.Select(found => found.Check).ShouldBe(written.RefusedBy, string.Join("\n", result.Findings));
        result.Finding.ShouldNotBeNull();
    }

    [Theory]
    [MemberData(nameof(Good))]
    public void All_checks_accept_a_correct_history(string name) => Read("Good", name).Check().Finding.ShouldBeNull();

    private static TheoryData<string> Names(string folder) =>
        [.. Directory.EnumerateFiles(Path.Combine(Folder(), folder), "*.txt")
        .Select(path => Path.GetFileNameWithoutExtension(path)).Order(StringComparer.Ordinal)];

    private static WrittenHistory Read(string folder, string name) =>
        WrittenHistory.Read(File.ReadAllText(Path.Combine(Folder(), folder, name + ".txt")));

    private static string Folder([CallerFilePath] string here = "") => Path.GetDirectoryName(here)!;
}
