using System.Runtime.CompilerServices;
using System.Text;
using System.Text.RegularExpressions;
using RaftMQ.Queues.Patterns;

namespace RaftMQ.Queues.Tests.Patterns;

public sealed class NameRegexTests
{
    private static readonly RegexSyntax WithVariables = new() { Variables = ["{u}", "{v}", "{c}"] };

    [Theory]
    [InlineData(@"^celeryev\.", "celeryev.1", "celeryev-1")]
    [InlineData(@"^(?!amq\.).*", "jobs", "amq.gen-1")]
    [InlineData("^(orders|invoices)$", "invoices", "orders2")]
    [InlineData(@"^retry\.\d+", "retry.30s", "retry.٣")]
    [InlineData(@"\.dlq$", "a.dlq", "a.dlq.b")]
    [InlineData(@"^(?!(amq\.)|(.*_fanout_)|(reply_)).*", "compute", "compute_fanout_1")]
    [InlineData("^((?!dead).)*$", "deaf", "a-dead-b")]
    [InlineData(@".*(?<!\.dlq)$", "a.dl", "a.dlq")]
    [InlineData("(?i)^Ha[^X]", "hAy", "hax")]
    [InlineData("^[[:upper:]_-]{2,3}$", "A-_", "A-_B")]
    [InlineData("^[]a]{,2}$", "]{,2}", "a")]
    [InlineData(@"^(?<name>\x41)\b", "A.", "AB")]
    [InlineData("^..$", "ü", "üü")]
    [InlineData(@"^\w+$", "u", "ü")]
    [InlineData(@"^\Qa.b\E+$", "a.bb", "axb")]
    [InlineData(@"^(?P<name>a)\_", "a_", "a-")]
    [InlineData("^a$", "a\n", "a\n\n")]
    public void A_pattern_means_what_it_means_in_RabbitMQ(string pattern, string matching, string other) =>
        (Matches(pattern, matching), Matches(pattern, other)).ShouldBe((true, false));

    [Theory]
    [InlineData("*")]
    [InlineData("^*")]
    [InlineData(".**")]
    [InlineData("(a")]
    [InlineData("a)")]
    [InlineData("[a")]
    [InlineData("[z-a]")]
    [InlineData("a{3,2}")]
    [InlineData("a\\")]
    [InlineData(@"(a)\1")]
    [InlineData(@"\p{L}")]
    [InlineData("a++")]
    [InlineData("(?>a)")]
    [InlineData("a{99999999999}")]
    [InlineData("((((){999}){999}){999}){999}")]
    public void A_wrong_unsupported_or_huge_pattern_is_refused_with_a_reason(string pattern)
    {
        RegexParser.Compile(Utf8Text.Of(pattern), out string? error).ShouldBeNull();
        error.ShouldNotBeNullOrEmpty();
    }

    [Theory]
    [InlineData(@"(a)\1", @"\1")]
    [InlineData("(?>a)", "(?>")]
    [InlineData("(*UTF8)a", "(*U")]
    [InlineData("[[:name:]]", "[:name:]")]
    [InlineData("[{u}]", "{u}")]
    [InlineData(@"\{u}", "{u}")]
    [InlineData(@"\Q{u}\E", "{u}")]
    [InlineData("{u}+", "{u}")]
    [InlineData("(?i){c}", "{c}")]
    public void A_refusal_names_the_construct(string pattern, string construct)
    {
        RegexParser.Compile(Utf8Text.Of(pattern), out string? error, WithVariables).ShouldBeNull();
        error.ShouldNotBeNull().ShouldContain(construct);
    }

    [Fact]
    public void A_name_that_is_too_long_matches_nothing() => Matches("a$", new string('a', 256)).ShouldBeFalse();

    [Fact]
    public void Random_patterns_match_the_same_names_as_in_dotnet()
    {
        var random = new Random(1);
        int matches = 0;
        for (int i = 0; i < 20_000; i++)
        {
            (string pattern, string name) = (Pattern(3), new string(random.GetItems<char>("aab.1", random.Next(6))));
            bool isMatch = Regex.IsMatch(name, pattern);
            Matches(pattern, name).ShouldBe(isMatch, $"{pattern} and {name}");
            matches += isMatch ? 1 : 0;
        }

        matches.ShouldBeInRange(4_000, 16_000);

        string Pattern(int depth) => random.Next(depth == 0 ? 1 : 7) switch
        {
            0 => Pick("a", "b", ".", @"\.", "[^a]", "[a-b]", @"\d", @"\W", "^", "$", @"\b"),
            1 => $"({Pattern(depth - 1)}|{Pattern(depth - 1)})",
            2 => $"(?:{Pattern(depth - 1)}){Pick("*", "+", "?", "{2}", "{1,2}", "{2,}")}",
            3 => $"({Pick("?=", "?!", "?<=", "?<!")}{Pattern(depth - 1)})",
            _ => Pattern(depth - 1) + Pattern(depth - 1),
        };

        string Pick(params string[] choices) => choices[random.Next(choices.Length)];
    }

    [Fact]
    public void A_variable_matches_as_its_escaped_value_does_in_dotnet()
    {
        var random = new Random(3);
        string[] pieces = ["{u}", "{u}", "{c}", "({c})?", "({u}|b)", "(?!{u})", "(?<={c})", "({c})+", "a", ".", ".*", "^", "$"];
        int matches = 0;
        for (int i = 0; i < 20_000; i++)
        {
            string pattern = string.Concat(random.GetItems(pieces, 1 + random.Next(4)));
            (string user, string client, string name) = (Text(1, 3), Text(1, 3), Text(0, 7));
            bool isMatch = Regex.IsMatch(
                name, pattern.Replace("{u}", $"(?:{Regex.Escape(user)})").Replace("{c}", $"(?:{Regex.Escape(client)})"));
            long steps = 0;

            RegexParser.Compile(Utf8Text.Of(pattern), out string? error, WithVariables).ShouldNotBeNull(error)
                .Matches(Bytes(name), ref steps, new RegexValues(Bytes(user), default, Bytes(client)))
                .ShouldBe(isMatch, $"{pattern} with {user} and {client}, and {name}");
            matches += isMatch ? 1 : 0;
        }

        matches.ShouldBeInRange(2_000, 16_000);

        string Text(int min, int max) => new(random.GetItems<char>("aab.", random.Next(min, max)));

        static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);
    }

    [Fact]
    public void Any_bytes_are_refused_or_match_within_the_promised_work()
    {
        var random = new Random(2);
        string[] pieces = [.. @"()[]{}|*+?\^$.-,:<=!aPix09ü".Select(each => $"{each}"), "(?", "{9}", "[:", "(a*)*", "(?=.*"];
        byte[] name = Encoding.ASCII.GetBytes(new string('a', QueueName.MaxBytes));
        int compiled = 0;
        for (int i = 0; i < 20_000; i++)
        {
            string pattern = string.Concat(random.GetItems(pieces, random.Next(8)));
            if (RegexParser.Compile(Utf8Text.Of(pattern), out _) is { } regex)
            {
                long steps = 0;
                regex.Matches(name, ref steps);
                steps.ShouldBeInRange(1, regex.MaxWork, pattern);
                compiled++;
            }
        }

        compiled.ShouldBeGreaterThan(2_000);
        Unsafe.SizeOf<RegexState>().ShouldBeLessThanOrEqualTo(NameRegex.StateBytes);
    }

    [Theory]
    [InlineData(".*")]
    [InlineData("^aa")]
    [InlineData("^b|^(c|d)$")]
    public void A_match_stops_when_its_result_is_known(string pattern)
    {
        long steps = 0;

        RegexParser.Compile(Utf8Text.Of(pattern), out _)!.Matches(Encoding.ASCII.GetBytes(new string('a', 255)), ref steps);

        steps.ShouldBeLessThan(10);
    }

    private static bool Matches(string pattern, string name)
    {
        long steps = 0;
        return RegexParser.Compile(Utf8Text.Of(pattern), out string? error).ShouldNotBeNull($"{pattern}: {error}")
            .Matches(Encoding.UTF8.GetBytes(name), ref steps);
    }
}
