using System.Text.RegularExpressions;

namespace RaftMQ.Repository.Tests;

/// <summary>Each table row of these pages is a promise with an id. The last section names the tests of each id.</summary>
public sealed partial class PromiseTests
{
    public static TheoryData<string> Pages => ["docs/guarantees.md", "SECURITY.md"];

    [Theory]
    [MemberData(nameof(Pages))]
    public void Every_promise_names_a_test(string page)
    {
        (MatchCollection promises, MatchCollection tests) = RowsOf(page);
        string[] ids = [.. promises.Select(row => row.Groups["id"].Value)];

        ids.ShouldNotBeEmpty();
        ids.ShouldBeUnique();
        tests.Where(row => Link().IsMatch(row.Value)).SelectMany(row => row.Groups["id"].Value.Split(", ")).Distinct()
            .ShouldBe(ids, ignoreOrder: true);
    }

    [Theory]
    [MemberData(nameof(Pages))]
    public void Every_named_test_is_in_its_file(string page) => RowsOf(page).Tests
        .SelectMany(row => Link().Matches(row.Value))
        .Where(link => !Declares(
            Repository.Read(Path.Combine(Path.GetDirectoryName(page)!, link.Groups["file"].Value)), link.Groups["name"].Value))
        .Select(link => link.Value)
        .ShouldBeEmpty();

    [Fact]
    public void Every_test_that_the_course_page_names_is_in_its_file()
    {
        (string Name, string File)[] tests =
        [
            .. Link().Matches(Repository.Read("docs/course.md"))
                .Select(link => (Name: link.Groups["name"].Value, File: link.Groups["file"].Value))
                .Where(link => link.File.EndsWith("Tests.cs", StringComparison.Ordinal)),
        ];

        tests.ShouldNotBeEmpty();
        tests.Where(test => !Declares(Repository.Read(Path.Combine("docs", test.File)), test.Name)).ShouldBeEmpty();
    }

    private static bool Declares(string source, string name) => name.Split('.') is [var type, var method]
        && Regex.IsMatch(source, $@"\bclass {type}\b")
        && Regex.IsMatch(source, $@"\[\w*(Fact|Theory)\b(.+\n)+? *public (async )?(void|Task) {method}\(");

    private static (MatchCollection Promises, MatchCollection Tests) RowsOf(string page)
    {
        string[] parts = Repository.Read(page).Split("\n## Tests\n");
        parts.Length.ShouldBe(2, "the page ends with the section Tests");
        return (BodyRow().Matches(parts[0]), BodyRow().Matches(parts[1]));
    }

    [GeneratedRegex(@"^\| (?<id>[^|]*?) ?\|.*$(?!\n\|-)", RegexOptions.Multiline)]
    private static partial Regex BodyRow();

    [GeneratedRegex(@"\[`?(?<name>[^\]`]+)`?\]\((?<file>[^)]+)\)")]
    private static partial Regex Link();
}
