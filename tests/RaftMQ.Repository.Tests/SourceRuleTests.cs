using System.Text.RegularExpressions;

namespace RaftMQ.Repository.Tests;

/// <summary>Sizes, names and left-overs.</summary>
public sealed partial class SourceRuleTests
{
    private const int LongestLine = 130;

    private static IEnumerable<string> AllSources => Programs.Concat(Repository.Sources("tests"));

    private static IEnumerable<string> Programs => Repository.Sources("src").Concat(Repository.Sources("tools"));

    [Fact]
    public void Lines_end_at_column_130() =>
        AllSources
            .SelectMany(path => Repository.Lines(path).Select((line, i) => (Path: path, Line: i + 1, Text: line)))
            .Where(line => line.Text.Length > LongestLine)
            .ShouldBeEmpty();

    [Fact]
    public void Using_directives_are_sorted_with_System_first() =>
        AllSources
            .Where(path => !IsSorted([.. UsedNamespace().Matches(Repository.Read(path)).Select(match => match.Groups[1].Value)]))
            .ShouldBeEmpty();

    [Fact]
    public void Nothing_is_left_over() => Offenders("src", LeftOver()).Concat(Offenders("tools", LeftOver())).ShouldBeEmpty();

    [Fact]
    public void No_error_is_swallowed() =>
        Programs.Where(path => EmptyCatch().IsMatch(Repository.Read(path))).ShouldBeEmpty();

    /// <summary>
    /// <c>BrokerSession.SubmitAsync</c> checks the permission. Any other way to the node could forget that. <c>PacedNode</c> only
    /// passes the call on.
    /// </summary>
    [Fact]
    public void Only_the_session_submits_requests_to_the_node() => Offenders("src", SubmitWithoutSession())
        .Where(place => !place.StartsWith("src/RaftMQ.Node/", StringComparison.Ordinal))
        .Select(place => place.Split(':')[0].Replace("src/RaftMQ.Broker/Session/", "", StringComparison.Ordinal))
        .ShouldBe(["BrokerSession.cs", "BrokerSession.cs", "PacedNode.cs"]);

    /// <summary>A simulated turn is atomic, so the simulation would prove nothing about code that needs a lock.</summary>
    [Theory]
    [InlineData("src/RaftMQ.Connections")]
    [InlineData("src/RaftMQ.Amqp")]
    [InlineData("src/RaftMQ.Amqp10")]
    [InlineData("src/RaftMQ.Mqtt")]
    [InlineData("src/RaftMQ.Broker/Publishing")]
    public void A_connection_has_no_lock(string folder) => Offenders(folder, Synchronization())
        .Where(place => !place.StartsWith("src/RaftMQ.Connections/Listening/", StringComparison.Ordinal))
        .ShouldBeEmpty();

    [Theory]
    [InlineData("src/RaftMQ.Connections")]
    [InlineData("src/RaftMQ.Amqp")]
    [InlineData("src/RaftMQ.Amqp10")]
    [InlineData("src/RaftMQ.Mqtt")]
    public void A_connection_waits_for_signals_and_does_not_poll(string folder) => Offenders(folder, Sleep())
        .Where(place => !place.StartsWith("src/RaftMQ.Connections/Listening/", StringComparison.Ordinal))
        .ShouldBeEmpty();

    /// <summary>Otherwise a metric could be missing from <c>MetricTable</c>, and so from the reference.</summary>
    [Fact]
    public void Only_a_row_of_the_metric_table_creates_instruments() => Offenders("src", NewInstrument())
        .Select(place => place.Split(':')[0]).Distinct().ShouldBe(["src/RaftMQ.Node/Telemetry/Metric.cs"]);

    [Fact]
    public void Tests_wait_for_conditions_and_are_never_skipped() => Offenders("tests", FixedWait()).ShouldBeEmpty();

    /// <summary>A test that CI does not run may choose a new seed: it follows <c>[Fact(Explicit = true)]</c>.</summary>
    [Fact]
    public void Tests_of_CI_use_fixed_seeds() => Repository.Sources("tests")
        .Where(path => !path.EndsWith("SourceRuleTests.cs", StringComparison.Ordinal))
        .Where(path => NewSeed().IsMatch(ExplicitTest().Replace(Repository.Read(path), "")))
        .ShouldBeEmpty();

    [Fact]
    public void Nothing_names_a_machine_or_a_registry() =>
        Repository.Files
            .Where(path => !path.EndsWith("SourceRuleTests.cs", StringComparison.Ordinal))
            .Where(path => MachinePath().IsMatch(Repository.Read(path))).ShouldBeEmpty();

    private static IEnumerable<string> Offenders(string folder, Regex pattern) =>
        Repository.Sources(folder).Where(path => !path.EndsWith("SourceRuleTests.cs", StringComparison.Ordinal))
            .SelectMany(path => Repository.Lines(path).Select((line, i) => (line, At: $"{path}:{i + 1}"))
                .Where(line => pattern.IsMatch(line.line)).Select(line => line.At));

    private static bool IsSorted(string[] namespaces) => namespaces.SequenceEqual(
        namespaces.OrderBy(name => name.Split('.')[0] != "System").ThenBy(name => name, StringComparer.OrdinalIgnoreCase));

    [GeneratedRegex(@"\block \(|(private|static) volatile |\bLock\b|Interlocked\.|\bVolatile\.|Concurrent[A-Z]")]
    private static partial Regex Synchronization();

    [GeneratedRegex(@"Task\.Delay\(|PeriodicTimer")]
    private static partial Regex Sleep();

    [GeneratedRegex(@"(?<!\b_?session)\.SubmitAsync\(")]
    private static partial Regex SubmitWithoutSession();

    [GeneratedRegex(@"(?<!MetricTable\.\w+)\.Create(Observable)?(Counter|UpDownCounter|Gauge|Histogram)\b")]
    private static partial Regex NewInstrument();

    [GeneratedRegex(@"^using ([\w.]+);$", RegexOptions.Multiline)]
    private static partial Regex UsedNamespace();

    [GeneratedRegex(@"Random\.Shared|new Random\(\)|Random \w+ = new\(\)|\bGens?\..*\.Sample(Async)?\(")]
    private static partial Regex NewSeed();

    [GeneratedRegex(@"\[Fact\(Explicit = true\)\](\n.+)+")]
    private static partial Regex ExplicitTest();

    [GeneratedRegex(@"\b(TODO|FIXME|HACK|XXX)\b|NotImplementedException")]
    private static partial Regex LeftOver();

    [GeneratedRegex(@"catch *(\([^)]*\))? *\{\s*\}")]
    private static partial Regex EmptyCatch();

    [GeneratedRegex(@"Thread\.Sleep|Task\.Delay\((?!Timeout\.Infinite)|Skip *=")]
    private static partial Regex FixedWait();

    [GeneratedRegex(@"(^|[^\w.])/(work|root|farm)/[a-z]|""resolved"": ""http|packageSources")]
    private static partial Regex MachinePath();
}
