using System.Diagnostics;
using System.Text.RegularExpressions;

namespace RaftMQ.Repository.Tests;

/// <summary>
/// Mutants check the tests and the simulator. So every mutant must still fit the code.
/// </summary>
public sealed partial class Mutants
{
    private const string Folder = "tests/mutants/";
    private const int CatalogueNumbers = 64;

    public static TheoryData<string> All =>
        [
            .. Repository.Files.Where(path =>
                path.StartsWith(Folder, StringComparison.Ordinal) && path.EndsWith(".mutant", StringComparison.Ordinal)),
        ];

    private static string Table => Repository.Read(Folder + "README.md");

    [Fact]
    public void Every_mutant_fits_the_code()
    {
        string[] arguments = ["scripts/mutate", "--check", .. All.Select(row => row.Data)];
        using var check = Process.Start(
            new ProcessStartInfo("perl", arguments) { WorkingDirectory = Repository.Root, RedirectStandardError = true })!;
        string complaint = check.StandardError.ReadToEnd();
        check.WaitForExit();

        check.ExitCode.ShouldBe(0, complaint);
    }

    [Theory]
    [MemberData(nameof(All))]
    public void A_mutant_names_its_bug_and_what_should_catch_it(string mutant)
    {
        string[] lines = Repository.Lines(mutant);

        string number = Path.GetFileName(mutant).Split('-')[0].TrimStart('0').TrimEnd('a', 'b', 'c', 'd', 'e');
        lines[0]
            .ShouldMatch(
                int.Parse(number, System.Globalization.CultureInfo.InvariantCulture) <= CatalogueNumbers
                    ? $"^Catalogue: {number}( !)?$"
                    : "^Catalogue: ours$");
        lines[1].ShouldStartWith("Bug: ");
        lines[2].ShouldStartWith("Caught by: ");
    }

    [Fact]
    public void The_catalogue_names_every_mutant_with_a_catalogue_number_and_no_missing_one()
    {
        string[] named = [.. Name().Matches(Table).Select(match => match.Groups[1].Value)];

        named.Except(All.Select(row => Path.GetFileNameWithoutExtension(row.Data))).ShouldBeEmpty();
        All.Select(row => row.Data).Where(mutant => Repository.Lines(mutant)[0] != "Catalogue: ours")
            .Select(Path.GetFileNameWithoutExtension).Except(named).ShouldBeEmpty();
    }

    [Fact]
    public void Every_number_of_the_catalogue_has_a_mutant_or_says_what_it_waits_for() =>
        Number()
            .Matches(Table)
            .Select(match => match.Groups[1].Value)
            .ShouldBe(Enumerable.Range(1, CatalogueNumbers).Select(number => $"{number}"));

    [GeneratedRegex("`([0-9]+[a-e]?-[a-z0-9-]+)`")]
    private static partial Regex Name();

    [GeneratedRegex(@"^\| ([0-9]+) \|.*\|.*(`|waits for|does not apply)", RegexOptions.Multiline)]
    private static partial Regex Number();
}
