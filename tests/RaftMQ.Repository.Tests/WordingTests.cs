using System.Text.RegularExpressions;

namespace RaftMQ.Repository.Tests;

/// <summary>The words that slow tests mark with <c>Wording.Of</c> are still in the source of the program.</summary>
public sealed partial class WordingTests
{
    [Fact]
    public void The_program_has_the_words_that_slow_tests_expect()
    {
        Dictionary<string, string> program = Repository.Sources("src").ToDictionary(path => path, CodeOf);
        (string Path, string Words, string File)[] marked =
        [
            .. from path in Repository.Sources("tests")
            where !path.EndsWith("/WordingTests.cs", StringComparison.Ordinal)
            from mark in Mark().Matches(CodeOf(path))
            select (path, mark.Groups[1].Value, mark.Groups[2].Value),
        ];

        marked.ShouldNotBeEmpty();
        marked.Where(each => each.Words.Length == 0).ShouldBeEmpty("each argument must be one literal");
        marked.Where(each => FilesWith(each.Words, each.File) == 0)
            .ShouldBeEmpty("the program has other words now; change them in these tests, too");
        marked.Where(each => FilesWith(each.Words, each.File) > 1)
            .ShouldBeEmpty("several files have these words, so a rewording would not be noticed; name the file");

        int FilesWith(string words, string name) => program.Count(file =>
            (name == "" || Path.GetFileName(file.Key) == name)
            && Value().Split(words).All(part => file.Value.Contains(part.Trim(), StringComparison.Ordinal)));
    }

    /// <summary>A file without its comments, and with each sum of literals as one literal.</summary>
    private static string CodeOf(string path) => Plus().Replace(Comment().Replace(Repository.Read(path), ""), "");

    [GeneratedRegex(@"Wording\.Of\(\s*(?:\$?""((?:[^""\\]|\\.)*)""(?:,\s*""([\w.]+)"")?\))?")]
    private static partial Regex Mark();

    [GeneratedRegex(@"\{[^}]*\}|\d+|\\n")]
    private static partial Regex Value();

    [GeneratedRegex(@"""\s*\+\s*\$?""")]
    private static partial Regex Plus();

    [GeneratedRegex(@"^ *//.*", RegexOptions.Multiline)]
    private static partial Regex Comment();
}
