using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Migration;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Tests.Mqtt;

namespace RaftMQ.Queues.Tests.Migration;

/// <summary>MQTT sessions that come from another cluster, or have gone there.</summary>
public sealed class SessionMovesTests
{
    private static readonly QueueName Queue = MqttRequests.QueueOf("d");
    private static readonly Utf8Text Attempt = Utf8Text.Of("attempt");

    private readonly TestEngine _test = new();

    internal static ExportedSession Exported => new()
    {
        Bookmark = Utf8Text.Of("source"),
        User = 1,
        ExpiryMs = 1_000,
        MaxMessages = 10,
        NextSequence = 50,
        FirstUnsent = 8,
    };

    private MovableSession Session => MigrationView.Of(_test.Engine, Queue)!.Value.Session(_test.Now)!;

    [Fact]
    public void An_imported_session_keeps_its_sequence_numbers_and_imports_each_message_once()
    {
        Step(SessionStep.Begin);
        Import(Attempt, 7, 9);
        Step(SessionStep.Complete);

        Import(Exported.Bookmark, 9, 12);

        _test.Do(MqttRequests.Connect("d", 1)).Claimed.IsResumed.ShouldBeTrue();
        _test.Delivered().ShouldBe(["7", "9", "12"]);
        _test.Results.Deliveries.Select(delivery => (int)SettlePackets.PacketIdOf(delivery.Position)).ShouldBe([7, 9, 50]);
    }

    [Fact]
    public void A_client_does_not_resume_an_incomplete_import_and_the_import_does_not_touch_its_new_session()
    {
        Step(SessionStep.Begin);
        Import(Attempt, 7);

        _test.Do(MqttRequests.Connect("d", 1)).Claimed.IsResumed.ShouldBeFalse();

        Refusal[] refusals = [Import(Attempt, 8).Refusal, Step(SessionStep.Complete).Refusal, Step(SessionStep.Begin).Refusal];
        refusals.ShouldAllBe(refusal => refusal == Refusal.Locked);
        Step(SessionStep.Merge);
        Step(SessionStep.Cancel).SessionImported.IsDeleted.ShouldBeFalse();
    }

    [Fact]
    public void An_imported_session_has_only_the_rest_of_its_expiry()
    {
        Step(SessionStep.Begin);
        Step(SessionStep.Complete);

        _test.Wait(999);
        Session.Scalars.ExpiryMs.ShouldBe(1);
        _test.Wait(1);

        _test.Engine.FindQueue(Queue).ShouldBeNull();
    }

    [Fact]
    public void A_session_stays_at_its_source_if_its_client_has_returned_since_the_export()
    {
        _test.Do(MqttRequests.Connect("d", 1));
        _test.Do(new EndSession(1));
        SessionVersion exported = Session.Version;
        _test.Do(MqttRequests.Connect("d", 2));
        _test.Do(new EndSession(2));

        _test.Do(new RemoveSession(Queue, exported, []) { Deletes = true }).Refusal.ShouldBe(Refusal.InUse);

        _test.Do(new RemoveSession(Queue, Session.Version, []) { Deletes = true });
        _test.Engine.FindQueue(Queue).ShouldBeNull();
    }

    [Fact]
    public void The_last_member_of_a_shared_subscription_stays_until_its_messages_have_left()
    {
        _test.Do(MqttRequests.Connect("d", 1));
        _test.Do(MqttRequests.Filter("d", 1, "$share/g/t"));
        _test.Do(new EndSession(1));
        _test.Do(MqttRequests.Message("t", "m"));
        var removal = new RemoveSession(Queue, Session.Version, []) { Deletes = true };

        _test.Do(removal);
        _test.Do(new PurgeQueue(QueueName.Of("mqtt-share-g/t"))).Purged.Messages.ShouldBe(1);
        _test.Do(removal);

        _test.Engine.QueueCount.ShouldBe(0);
    }

    [Fact]
    public void An_imported_scan_continues_with_the_retained_messages_that_the_cluster_has_when_the_client_returns()
    {
        var all = Utf8Text.Of("#");
        ExportedSession owed = Exported with { Scans = [new(all, From: Utf8Text.Of("b"))] };
        Step(SessionStep.Begin);
        Import(Attempt, 7);
        _test.Do(new ImportSession(Queue, SessionStep.Add, Attempt, Exported with { Filters = [new(all, Qos: 1)] }));
        _test.Do(new ImportSession(Queue, SessionStep.Add, Attempt, owed));
        Step(SessionStep.Complete);
        foreach (string topic in (string[])["a", "b", "c"])
        {
            var retained = new ExportedMessage(MqttRequests.Message(topic, topic).Content, MessageState.Ready);
            _test.Do(new ImportMessages(MqttQueues.RetainedOf(0), [retained])).Imported.Messages.ShouldBe(1);
        }

        Session.Export(bookmark: default).Scans.ShouldBe(owed.Scans);

        _test.Do(MqttRequests.Connect("d", 1));
        _test.Do(new ScanRetained(1));

        _test.Delivered().ShouldBe(["b", "c"]);
        _test.Engine.ScanStateOf(Queue).ShouldBe(ScanState.Finished);
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 0)]
    public void An_imported_session_reads_nothing_if_the_account_of_its_user_is_missing(bool hadAccount, int messages)
    {
        ExportedSession subscribed = Exported with { Filters = [new(Utf8Text.Of("#"), Qos: 1)] };
        _test.Do(new ImportSession(Queue, SessionStep.Begin, Attempt, Exported with { IsOfStoredUser = hadAccount }));
        _test.Do(new ImportSession(Queue, SessionStep.Add, Attempt, subscribed));
        Step(SessionStep.Complete);

        _test.Do(MqttRequests.Message("a", "m"));

        (Session.Messages, Session.Scalars.IsOfStoredUser).ShouldBe((messages, hadAccount));
    }

    private RequestResult Step(SessionStep step) => _test.Do(new ImportSession(Queue, step, Attempt, Exported));

    private RequestResult Import(Utf8Text bookmark, params long[] sequences) => _test.Do(
        new ImportMessages(Queue, [.. sequences.Select(number => ImportsTests.Ready($"{number}") with { Offset = number })])
        {
            Bookmark = bookmark,
        });
}
