using Microsoft.Extensions.Time.Testing;
using RaftMQ.Cli.Inspect;
using RaftMQ.Cli.Terminal;
using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Settings;
using RaftMQ.Server.Logging;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Integration.Tests.Cli.Inspect;

/// <summary>The texts of <c>raftmq inspect</c>: ranges, entries and progress.</summary>
public sealed class InspectionTextTests
{
    [Theory]
    [InlineData("7", 7, 7)]
    [InlineData("5..9", 5, 9)]
    [InlineData("5..", 5, ulong.MaxValue)]
    [InlineData("..9", 1, 9)]
    public void A_range_has_one_or_two_bounds(string text, ulong first, ulong last)
    {
        IndexRange.TryParse(text, out IndexRange range).ShouldBeTrue();

        range.ShouldBe(new IndexRange(first, last));
        range.Holds(new LogIndex(first)).ShouldBeTrue();
        range.Holds(new LogIndex(first - 1)).ShouldBeFalse();
    }

    [Theory]
    [InlineData("")]
    [InlineData("..")]
    [InlineData("0")]
    [InlineData("9..5")]
    [InlineData("1..2..3")]
    [InlineData("-1")]
    [InlineData("data")]
    public void Other_texts_are_not_a_range(string text) => IndexRange.TryParse(text, out _).ShouldBeFalse();

    [Fact]
    public void Control_characters_in_a_log_are_escaped()
    {
        string content = EntryText.ContentOf(
            Entry(
                EntryKind.Command,
                NodeFolder.Requests(1, new Receive(QueueName.Of("a\u001b[2J\n\u009b" + new string('x', 200)), 1, 1))));

        content.ShouldBe("batch 1 of run 1: receive \"a\\u001B[2J\\n\\u009B" + new string('x', 80 - 7) + "…\"");
    }

    [Fact]
    public void Unreadable_entries_are_reported()
    {
        EntryText.ContentOf(Entry(EntryKind.Command, [99, 1, 2])).ShouldBe("requests that this program does not know");
        EntryText.ContentOf(Entry(EntryKind.Bootstrap, [1]))
            .ShouldBe("cannot be read: the first entry of the cluster is too short or has an unknown format");
        EntryText.ContentOf(Entry(EntryKind.NoOp, [])).ShouldBe("");
        EntryText.TimeOf(new LogTime(long.MaxValue)).ShouldBe("9223372036854775807");
    }

    [Fact]
    public void An_entry_with_many_requests_shows_the_first_three()
    {
        var queue = QueueName.Of("a");
        byte[] batch = NodeFolder.Requests(
            7, new DeclareQueue(queue, QueueSettings.Default), new RedriveQueue(queue), new PurgeQueue(queue),
            new DeleteQueue(queue));

        EntryText.ContentOf(Entry(EntryKind.Command, batch))
            .ShouldBe("batch 7 of run 1: declare-queue \"a\", redrive-queue \"a\", purge-queue \"a\" and 1 more");
        EntryText.ContentOf(Entry(EntryKind.Command, BatchWriter.Alone(new AdvanceTime()))).ShouldBe("advance-time");
    }

    [Fact]
    public void The_members_of_a_configuration_are_listed_with_incarnation_and_suffrage()
    {
        var membership = new Membership(
            [new Member(new NodeId(1), 0xAB, "a:1", "a:2"), new Member(new NodeId(2), 0xBC, "b:1", "b:2")]);

        EntryText.ContentOf(Entry(EntryKind.Membership, membership.Encode())).ShouldBe("members 1/ab, 2/bc");

        Membership growing = membership.WithLearner(new Member(new NodeId(3), 0xCD, "c:1", "c:2", Replaces: new NodeId(1)));
        EntryText.ContentOf(Entry(EntryKind.Membership, growing.Encode())).ShouldBe("members 1/ab, 2/bc, 3 (learner for 1)");
        EntryText.ContentOf(
            Entry(EntryKind.Membership,
            growing.Joint([new ServerId(new NodeId(3), 0xCD), new ServerId(new NodeId(2), 0xDE)], [new NodeId(1)]).Encode()))
            .ShouldBe("members 1/ab (outgoing), 2/de (incoming), 2/bc (outgoing), 3/cd (incoming)");
        EntryText.ContentOf(Entry(EntryKind.Membership, membership.WithVersion(2).Encode()))
            .ShouldBe("cluster version 2; members 1/ab, 2/bc");
    }

    [Fact]
    public void Progress_appears_after_a_second_and_is_erased_at_the_end()
    {
        var time = new FakeTimeProvider();
        var terminal = new StringWriter();
        var line = new ProgressLine(terminal, time);
        var half = new RecoveryProgress(512L << 20, 1024L << 20);

        time.AdvanceTo(TimeSpan.FromMilliseconds(900));
        line.Report(half);
        line.Dispose();
        terminal.ToString().ShouldBe("");

        time.AdvanceTo(TimeSpan.FromMilliseconds(2_000));
        line.Report(half);
        time.AdvanceTo(TimeSpan.FromMilliseconds(2_100));
        line.Report(half);
        line.Dispose();
        terminal.ToString().ShouldBe("\r\u001b[K50 % of 1,024 MiB read, 256 MiB/s\r\u001b[K");
    }

    [Fact]
    public void The_progress_of_a_publish_counts_messages()
    {
        var time = new FakeTimeProvider();
        var terminal = new StringWriter();
        using var line = new ProgressLine(terminal, time);

        time.AdvanceTo(TimeSpan.FromSeconds(2));
        line.ReportMessages(20_000);

        terminal.ToString().ShouldBe("\r\u001b[K20,000 messages published, 10,000 per second");
    }

    private static LogEntry Entry(EntryKind kind, byte[] payload) =>
        new(new LogIndex(1), new Term(1), kind, new LogTime(0), payload);
}
