using System.Text.RegularExpressions;

namespace RaftMQ.Repository.Tests;

/// <summary>The words that slow tests mark with <c>Wording.Of</c> are still in the source of the program.</summary>
public sealed partial class WordingTests
{
    [Fact]
    public void The_program_has_the_words_that_slow_tests_expect()
    {
        string program = string.Concat(Repository.Sources("src").Select(CodeOf));
        (string Path, string Words)[] marked =
        [
            .. from path in Repository.Sources("tests")
            where !path.EndsWith("/WordingTests.cs", StringComparison.Ordinal)
            from mark in Mark().Matches(CodeOf(path))
            select (path, mark.Groups[1].Value),
        ];

        marked.ShouldNotBeEmpty();
        marked.Where(each => each.Words.Length == 0).ShouldBeEmpty("the argument must be one literal");
        marked.Where(each => Value().Split(each.Words).Any(part => !program.Contains(part.Trim(), StringComparison.Ordinal)))
            .ShouldBeEmpty("the program has other words now; change them in these tests, too");
    }

    /// <summary>A file without its comments, and with each sum of literals as one literal.</summary>
    private static string CodeOf(string path) => Plus().Replace(Comment().Replace(Repository.Read(path), ""), "");

    [GeneratedRegex(@"Wording\.Of\(\s*(?:\$?""((?:[^""\\]|\\.)*)""\))?")]
    private static partial Regex Mark();

    [GeneratedRegex(@"\{[^}]*\}|\d+|\\n")]
    private static partial Regex Value();

    [GeneratedRegex(@"""\s*\+\s*\$?""")]
    private static partial Regex Plus();

    [GeneratedRegex(@"^ *//.*", RegexOptions.Multiline)]
    private static partial Regex Comment();
}
