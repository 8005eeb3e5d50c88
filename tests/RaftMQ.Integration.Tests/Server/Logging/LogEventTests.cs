using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Consensus;
using RaftMQ.Contracts;
using RaftMQ.Server.Logging;
using RaftMQ.Testing.Processes;

namespace RaftMQ.Integration.Tests.Server.Logging;

/// <summary>The names that the tests with processes use are those of the program.</summary>
public sealed class LogEventTests
{
    [Fact]
    public void The_program_has_every_event() =>
        Enum.GetValues<LogEvent>().Where(each => !LogEvents.Exists(each)).ShouldBeEmpty();

    [Fact]
    public void An_event_is_found_in_a_text_log_and_not_in_a_similar_line()
    {
        var recorded = new RecordedLog();
        ReplicaLogLines.LeaderChanged(recorded, new NodeId(2), new Term(3));
        ReplicaLogLines.LeadershipGained(recorded, new Term(4));

        recorded.Lines.Select(line => LineOf(line.Split(": ", 2)[1]).Has(LogEvent.LeadershipGained)).ShouldBe([false, true]);
    }

    /// <summary>These two records have only the fields that the tests need, so that they also read older releases.</summary>
    [Theory]
    [InlineData(typeof(Report), typeof(NodeReport))]
    [InlineData(typeof(Members), typeof(ClusterReport))]
    public void A_node_reports_every_field_that_the_tests_read(Type read, Type reported) =>
        read.GetProperties().Select(each => each.Name).ShouldBeSubsetOf(reported.GetProperties().Select(each => each.Name));

    private static string LineOf(string message)
    {
        using var line = new StringWriter();
        var entry = new LogEntry<string>(LogLevel.Information, "RaftMQ.Node", default, message, null, (text, _) => text);
        new TextLineFormatter().Write(entry, null, line);
        return $"{line}";
    }
}
