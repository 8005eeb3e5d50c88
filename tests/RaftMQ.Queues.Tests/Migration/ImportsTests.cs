using System.Text;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Groups;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Migration;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Streams;
using RaftMQ.Queues.Tests.Mqtt;

namespace RaftMQ.Queues.Tests.Migration;

/// <summary>Messages that come from another cluster, or have gone there.</summary>
public sealed class ImportsTests
{
    private static readonly QueueName Queue = QueueName.Of("q");
    private static readonly Utf8Text Bookmark = Utf8Text.Of("source");

    private readonly TestEngine _test = new();

    internal static ExportedMessage Parked => Ready("parked") with
    {
        State = MessageState.Parked,
        Reason = DeathReason.Failures,
        Failures = 3,
        IsRedelivered = true,
        Priority = 4,
        TimeToLiveMs = 5,
        PublishedDateMs = 6,
        Group = GroupMember.Of(7, isActive: false),
        Origin = Origin.Of(Utf8Text.Of("e"), Utf8Text.Of("k")),
    };

    internal static ExportedMessage Delayed(string body, long delayMs) =>
        Ready(body) with { State = MessageState.Delayed, DelayMs = delayMs };

    [Fact]
    public void An_imported_retry_waits_for_the_rest_of_its_delay_and_keeps_its_group_behind_it()
    {
        _test.Declare("q", QueueSettings.Default with { MaxPerGroup = 1, GroupByRoutingKey = true });
        var member = GroupMember.Of(MessageGroup.IdOf(Queue.Utf8), isActive: true);
        _test.Do(new ImportMessages(Queue, [Delayed("retry", 1_000) with { Group = member }]));
        _test.Publish("q", "later");

        _test.Wait(999);
        _test.Receive("q").ShouldBeEmpty();
        _test.Wait(1);
        _test.Receive("q", max: 2);

        _test.Delivered().ShouldBe(["retry"]);
    }

    [Fact]
    public void An_import_stops_before_the_queue_would_drop_a_parked_message()
    {
        _test.Declare("q", QueueSettings.Default with { MaxParked = 1 });

        _test.Do(new ImportMessages(Queue, [Parked, Parked, Delayed("m", 1)])).Imported.Messages.ShouldBe(1);

        _test.Do(new ImportMessages(Queue, [Parked])).Refusal.ShouldBe(Refusal.TargetFull);
        _test.Bodies(Queue).ShouldBe(["parked"]);
    }

    [Fact]
    public void A_stream_imports_each_message_once_and_shifts_offsets_only_by_its_own_messages()
    {
        _test.Declare("q", QueueSettings.Default with { Type = QueueType.Stream });
        _test.Do(InStream(100, 101));
        _test.Publish("q", "own");

        _test.Do(InStream(101, 102, 110));

        _test.Bodies(Queue).ShouldBe(["100", "101", "own", "102", "110"]);
        _test.Engine.Messages(Queue).Select(stored => StreamView.OffsetOf(stored.Position)).ShouldBe([100, 101, 102, 103, 111]);
        _test.Engine.Messages(Queue).Select(stored => stored.Message.PublishedMs - _test.Now).ShouldBe([-900, -899, 0, 0, 0]);

        ImportMessages InStream(params long[] offsets) => new(
            Queue, [.. offsets.Select(at => Ready($"{at}") with { Offset = at, PublishedDateMs = _test.Now - 1_000 + at })])
        {
            Bookmark = Bookmark,
        };
    }

    [Fact]
    public void A_stream_refuses_a_gap_that_it_could_not_remember()
    {
        _test.Declare("q", QueueSettings.Default with { Type = QueueType.Stream });
        ExportedMessage[] apart = [.. Enumerable.Range(1, 6).Select(number => Ready("m") with { Offset = 10 * number })];

        _test.Do(new ImportMessages(Queue, apart) { Bookmark = Bookmark }).Imported.Messages.ShouldBe(5);

        _test.Do(new ImportMessages(Queue, apart[5..]) { Bookmark = Bookmark }).Refusal.ShouldBe(Refusal.TooManyGaps);
        _test.Engine.FindStream(Queue)!.Value.LagOf(10).ShouldBe(5);
    }

    [Fact]
    public void An_imported_retained_message_reaches_no_subscriber_and_replaces_only_an_older_one()
    {
        _test.Do(MqttRequests.Retained("newer", "of the target"));
        _test.Do(MqttRequests.Retained("older", "of the target"));
        _test.Do(MqttRequests.Connect("d", 1));
        _test.Do(MqttRequests.Filter("d", 1, "#"));
        _test.Wait(10);

        _test.Do(new ImportMessages(MqttQueues.RetainedOf(0), [Retained("newer", ageMs: 11), Retained("older", ageMs: 9)]));

        _test.Bodies(MqttQueues.RetainedOf(0)).ShouldBe(["of the target", "older"]);
        _test.Bodies(MqttRequests.QueueOf("d")).ShouldBeEmpty();

        ExportedMessage Retained(string topic, long ageMs) =>
            new(MqttRequests.Message(topic, topic).Content, MessageState.Ready) { PublishedDateMs = _test.Now - ageMs };
    }

    [Fact]
    public void A_removal_skips_a_message_that_a_client_holds()
    {
        uint id = _test.Declare("q");
        _test.Publish("q", "held");
        _test.Publish("q", "ready");
        _test.Receive("q");
        MessageHandle[] handles = [.. _test.Engine.Messages(Queue).Select(stored => new MessageHandle(id, stored.Position))];

        _test.Do(new RemoveExported(Queue, handles)).ExportedRemoved.Messages.ShouldBe(1);

        _test.Bodies(Queue).ShouldBe(["held"]);
    }

    [Fact]
    public void Ready_messages_are_imported_from_version_3_on_and_never_push_out_older_ones()
    {
        var test = new TestEngine(version: 2);
        test.Declare("q", QueueSettings.Default with { MaxMessages = 2, Overflow = QueueOverflow.DropOldest });
        var import = new ImportMessages(Queue, [Ready("a"), Ready("b"), Ready("c")]);
        test.Do(import).Refusal.ShouldBe(Refusal.InvalidImport);

        test.SetVersion(3);

        test.Do(import).Imported.Messages.ShouldBe(2);
        test.Bodies(Queue).ShouldBe(["a", "b"]);
    }

    [Fact]
    public void A_lease_hides_a_message_from_consumers_and_its_end_counts_no_failure()
    {
        _test.Declare("q", QueueSettings.Default with { MaxFailures = 1 });
        _test.Publish("q", "m");
        _test.Do(new LeaseMessages(Queue, NextPage().Handles, LeaseMs: 1_000));

        _test.Wait(999);
        _test.Receive("q").ShouldBeEmpty();
        _test.Wait(1);

        Message message = _test.Receive("q").ShouldHaveSingleItem().Message;
        (message.Failures, message.IsRedelivered, message.DeliveryCount).ShouldBe((0, false, 1));
    }

    [Fact]
    public void A_page_has_the_blocked_messages_of_a_group_only_behind_all_its_active_messages()
    {
        _test.Declare("q", QueueSettings.Default with { MaxPerGroup = 2 });
        string[] bodies = ["a0", "a1", "b0", "b1", "a2", "b2", "c0", "c1", "c2 is large", "b3", "c3"];
        _test.Do(new ImportMessages(
            Queue, [.. bodies.Select(body => Ready(body) with { Group = GroupMember.Of(body[0], isActive: false) })]));
        _test.Receive("q");

        MovablePage page = NextPage();

        page.Messages.Select(stored => _test.BodyOf(stored.Message)).ShouldBe(["a1", "b0", "b1", "b2", "c0", "c1", "b3"]);
        page.TooLarge.ShouldBe(1);
    }

    internal static ExportedMessage Ready(string body) =>
        new(MessageContent.For(Queue, Encoding.UTF8.GetBytes(body)), MessageState.Ready);

    private MovablePage NextPage() => MigrationView.Of(_test.Engine, Queue)!.Value.NextPage(100, 1_000, maxBodyBytes: 2);
}
