using System.Reflection;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Broker.Problems;
using RaftMQ.Consensus;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Requests;
using RaftMQ.Server.Logging;

namespace RaftMQ.Integration.Tests.Server.Logging;

/// <summary>Every event of a replica has a text for the log.</summary>
public sealed partial class ReplicaLogTests
{
    private static readonly Member MovedMember = new(new NodeId(1), 5, "moved:7001", "moved:8081");

    private static readonly OlderCopy SampleOlderCopy =
        new(new NodeId(2), new Term(3), new LogIndex(40), new Term(3), new LogIndex(30));

    /// <summary>A value for each type of parameter of an event.</summary>
    private static readonly object[] Values =
    [
        "refused", 1, 2L, true, new NodeId(3), new Term(4), new LogIndex(5), new LogPosition(new LogIndex(5), new Term(4)),
        new ServerId(new NodeId(3), 6), new ClusterId(7), 8UL, MovedMember, SampleOlderCopy, new LostData(1, 2, 3),
        new EventList<NodeId>([new NodeId(1), new NodeId(2)]), new EventList<Member>([MovedMember]), new LeadershipTransfer(null),
        new InvalidOperationException(), Replica.Peers.Stall.Writes,
    ];

    public static TheoryData<Type> Kinds =>
        [.. typeof(ReplicaEvent).Assembly.GetTypes().Where(type => type.IsSubclassOf(typeof(ReplicaEvent)))];

    [Theory]
    [MemberData(nameof(Kinds))]
    public void Every_event_has_a_text_of_one_plain_line(Type kind)
    {
        foreach (ReplicaEvent sample in SamplesOf(kind))
        {
            (LogLevel level, string text) = LineOf(sample);

            text.ShouldNotBe(sample.ToString(), "there is no text for this event");
            text.ShouldNotContain("  ");
            text.ShouldNotContain("RaftMQ.");
            text.ShouldNotMatch(@"[\r\n]|[.;:, ]$", "it is one line without punctuation at its end");
            char.IsUpper(text[0]).ShouldBeFalse();
            if (level == LogLevel.Warning
                && sample is not (PeerReachable or NodeHeardAgain or DiskWorksAgain or ClusterAbandoned or OtherDataDiscarded))
            {
                Advice().IsMatch(text).ShouldBeTrue($"a warning says what to do: {text}");
            }
        }
    }

    [Theory]
    [InlineData(1, "1 message in 1 queue", "1 log entry", "1 file")]
    [InlineData(2, "2 messages in 2 queues", "2 log entries", "2 files")]
    public void A_noun_is_singular_only_after_the_number_one(int count, string contents, string entries, string files)
    {
        LineOf(new SnapshotInstalled(default, count, count)).Text.ShouldEndWith(contents);
        LineOf(new ClusterAbandoned(default, default, new LostData(count, count, (ulong)count))).Text
            .ShouldEndWith($"{contents}, {entries}");
        LineOf(new SetAsideFilesDeleted(count)).Text.ShouldContain($"deleted {files} ");
    }

    [Fact]
    public void Advice_on_an_older_copy_also_fits_a_mount_point() =>
        OlderCopyText.Describe(SampleOlderCopy).ShouldContain("move all files out of its data folder, and start it again");

    [Fact]
    public void Advice_on_a_moved_node_contains_the_command() =>
        LineOf(new ConfiguredAddressDiffers(MovedMember, MovedMember with { PeerAddress = "old:7001" })).Text.ShouldContain(
            "raftmq cluster move 1 --client moved:8081 --peer moved:7001 --url http://moved:8081");

    [Fact]
    public void The_log_contains_the_name_of_an_event()
    {
        var log = new RecordingLogger();

        ReplicaLog.Write(log, new DiskFull(null));

        log.Lines.ShouldHaveSingleItem().ShouldBe((LogLevel.Warning, "DiskFull", LineOf(new DiskFull(null)).Text));
    }

    [Fact]
    public void The_JSON_line_of_an_election_has_the_leader_and_the_term_as_fields()
    {
        JsonNode line = JsonOf(new LeaderChanged(new NodeId(2), new Term(7)));

        ((string?)line["event"]).ShouldBe("LeaderChanged");
        ((string?)line["message"]).ShouldBe("following node 2, the leader of term 7");
        line["values"]!.ToJsonString().ShouldBe("""{"leader":"2","term":"7"}""");
    }

    [Fact]
    public void The_JSON_line_about_a_peer_has_the_node_as_a_field() =>
        ((string?)JsonOf(new PeerUnreachable(new NodeId(3), 1_500, HasOlderCopy: true))["values"]!["node"]).ShouldBe("3");

    private static JsonNode JsonOf(ReplicaEvent happened)
    {
        var log = new RecordingLogger();
        ReplicaLog.Write(log, happened);
        return JsonNode.Parse(log.Json.ToString())!;
    }

    private static (LogLevel Level, string Text) LineOf(ReplicaEvent happened)
    {
        var log = new RecordingLogger();
        ReplicaLog.Write(log, happened);
        (LogLevel level, string? name, string text) = log.Lines.ShouldHaveSingleItem();
        name.ShouldBe(happened.GetType().Name);
        return (level, text);
    }

    /// <summary>An event with all its values, and an event without the optional values.</summary>
    private static IEnumerable<ReplicaEvent> SamplesOf(Type kind)
    {
        ParameterInfo[] parameters = kind.GetConstructors()[0].GetParameters();
        var nullability = new NullabilityInfoContext();
        yield return Create(parameter => ValueOf(parameter.ParameterType));
        yield return Create(parameter => nullability.Create(parameter).ReadState == NullabilityState.Nullable ? null
            : parameter.ParameterType == typeof(bool) ? false
            : ValueOf(parameter.ParameterType));

        ReplicaEvent Create(Func<ParameterInfo, object?> value) =>
            (ReplicaEvent)Activator.CreateInstance(kind, [.. parameters.Select(value)])!;
    }

    private static object ValueOf(Type type) =>
        Values.First(value => (Nullable.GetUnderlyingType(type) ?? type).IsInstanceOfType(value));

    [GeneratedRegex(
        "[;,] (and )?(check|free|consume|correct|empty|restart|write|run|stop|if|and may be|its log says|the transfer)")]
    private static partial Regex Advice();

    private sealed class RecordingLogger : ILogger
    {
        public List<(LogLevel Level, string? Event, string Text)> Lines { get; } = [];

        public StringBuilder Json { get; } = new();

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            Lines.Add((logLevel, eventId.Name, formatter(state, exception)));
            using var json = new StringWriter(Json);
            new JsonLineFormatter().Write(new LogEntry<TState>(logLevel, "", eventId, state, exception, formatter), null, json);
        }
    }
}
