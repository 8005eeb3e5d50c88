using System.IO.Compression;
using System.Runtime.CompilerServices;
using System.Web;
using RaftMQ.Queues.Patterns;
using RaftMQ.Queues.Users;

namespace RaftMQ.Queues.Tests.Patterns;

/// <summary>Checks the results that <c>scripts/compare-patterns</c> has got from a real RabbitMQ.</summary>
public sealed class RabbitMqPatternTests(ITestOutputHelper output)
{
    private delegate bool Check(byte[] name);

    [Fact]
    public void A_pattern_matches_the_same_names_as_in_RabbitMQ_or_is_refused()
    {
        List<string> differences = [];
        (int compared, int refusedByBoth, int refusedByUs, int names, int matches) = (0, 0, 0, 0, 0);
        foreach (string[] fields in ReadLines())
        {
            string pattern = HttpUtility.UrlDecode(fields[1].Replace("+", "%2B"));
            Check? check = CheckOf(fields[0], pattern);
            if (fields[2] == "refused")
            {
                // PCRE 8 needs a lookbehind of a fixed length. Any other lookbehind has an obvious meaning, too.
                bool hasLookbehind = pattern.Contains("(?<=") || pattern.Contains("(?<!");
                differences.AddRange(check is null || hasLookbehind ? [] : [$"{fields[0]} {fields[1]} is accepted"]);
                refusedByBoth += check is null ? 1 : 0;
            }
            else if (check is null)
            {
                refusedByUs++;
            }
            else
            {
                string[] results = fields[2..];
                differences.AddRange(results.Where(each => check(BytesOf(each[1..])) != (each[0] == '+')).Take(1)
                    .Select(each => $"{fields[0]} {fields[1]} {each}"));
                compared++;
                names += results.Length;
                matches += results.Count(each => each[0] == '+');
            }
        }

        output.WriteLine($"{compared} patterns with {names} names compared, {matches} matches, {differences.Count} differences; "
            + $"{refusedByBoth} patterns are refused by both, and {refusedByUs} only by RaftMQ");
        differences.OrderBy(each => each.Length).Take(30).ShouldBeEmpty();
        refusedByUs.ShouldBeLessThan(compared / 10);
        matches.ShouldBeInRange(names / 5, names * 4 / 5);
    }

    /// <returns>Null if the pattern is refused.</returns>
    private static Check? CheckOf(string use, string pattern)
    {
        if (use == "topic")
        {
            var topic = new TopicPattern(new TopicPermission("a.b", 0, "x", "", pattern) { VirtualHostName = "/" }, pattern);
            return TopicPattern.Compile(pattern, out _) is null ? null : key => topic.MatchesKey(key);
        }

        long steps = 0;
        NameRegex? regex = RegexParser.Compile(Utf8Text.Of(pattern), out _, new RegexSyntax { IgnoresCase = use == "list" });
        return regex is null ? null : name => regex.Matches(name, ref steps);
    }

    private static byte[] BytesOf(string escaped) => HttpUtility.UrlDecodeToBytes(escaped.Replace("+", "%2B"));

    private static IEnumerable<string[]> ReadLines([CallerFilePath] string here = "")
    {
        string path = Environment.GetEnvironmentVariable("RAFTMQ_PATTERNS")
            ?? Path.GetFullPath(Path.Combine(here, "..", "..", "..", "patterns", "recorded.txt.gz"));
        using var reader = new StreamReader(new GZipStream(File.OpenRead(path), CompressionMode.Decompress));
        while (reader.ReadLine() is { } line)
        {
            yield return line.Split(' ');
        }
    }
}
