using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Migration;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.State;
using static RaftMQ.Queues.Tests.Mqtt.MqttRequests;

namespace RaftMQ.Queues.Tests.Mqtt;

public sealed class DormantSessionsTests
{
    private const long DayMs = MqttQueues.DormantAfterMs;

    private readonly TestEngine _test = new(version: 4);
    private uint _session;

    [Fact]
    public void A_session_with_the_former_default_stays_after_the_upgrade_and_a_chosen_expiry_holds()
    {
        GoOffline("default", DayMs);
        GoOffline("chosen", 2 * DayMs);
        _test.Wait(DayMs / 2);

        _test.SetVersion(5);

        _test.Wait(DayMs / 2);
        Victim(Resource.Queues).ShouldBe(QueueOf("default"));
        _test.Wait(400 * DayMs);
        _test.Session("default").Ready.ShouldBe(2);
        _test.Engine.FindQueue(QueueOf("chosen")).ShouldBeNull();
    }

    [Fact]
    public void Only_an_open_ended_session_that_is_offline_for_a_day_gives_way()
    {
        _test.SetVersion(5);
        GoOffline("chosen", EngineLimits.MaxDelayMs);
        GoOffline("returned", MqttQueues.OpenEndedMs);
        _test.Wait(1);
        GoOffline("recent", MqttQueues.OpenEndedMs);
        _test.Wait(DayMs - 1);
        Victim(Resource.Queues).ShouldBe(QueueOf("returned"));

        _test.Do(Connect("returned", ++_session) with { ExpiryMs = MqttQueues.OpenEndedMs });

        Victim(Resource.Queues).ShouldBeNull();
        foreach (string client in (string[])["chosen", "returned", "recent"])
        {
            _test.Do(new DeleteQueue(QueueOf(client)) { IfDormant = true }).Refusal.ShouldBe(Refusal.InUse);
        }
    }

    [Theory]
    [InlineData(Resource.Messages, EngineLimit.MaxMessages)]
    [InlineData(Resource.Bytes, EngineLimit.MaxBytes)]
    [InlineData(Resource.MemoryBytes, EngineLimit.MaxMemoryBytes)]
    public void The_largest_session_gives_way_if_dormant_sessions_use_most_of_the_limit(Resource resource, EngineLimit limit)
    {
        _test.SetVersion(5);
        GoOffline("older", MqttQueues.OpenEndedMs, filter: "other");
        _test.Do(Message("other", "m"));
        _test.Wait(1);
        GoOffline("larger", MqttQueues.OpenEndedMs);
        _test.Do(Message("t", "m"));
        _test.Wait(DayMs);
        Victim(resource).ShouldBeNull();

        _test.Do(new ChangeLimits(new LimitChanges().Set(limit, 3 * _test.Engine.Used(0, resource))));
        Victim(resource).ShouldBeNull();

        _test.Do(new ChangeLimits(new LimitChanges().Set(limit, _test.Engine.Used(0, resource))));

        Victim(resource).ShouldBe(QueueOf("larger"));
    }

    [Theory]
    [InlineData(Resource.Queues)]
    [InlineData(Resource.Bindings)]
    public void A_session_without_messages_gives_up_its_place_before_an_older_one_with_messages(Resource resource)
    {
        _test.SetVersion(5);
        GoOffline("older", MqttQueues.OpenEndedMs);
        _test.Wait(1);
        GoOffline("empty", MqttQueues.OpenEndedMs, filter: "other");

        _test.Wait(DayMs);

        Victim(resource).ShouldBe(QueueOf("empty"));
    }

    [Fact]
    public void The_backlog_of_a_shared_subscription_counts_once_all_its_members_are_dormant()
    {
        _test.SetVersion(5);
        GoOffline("first", MqttQueues.OpenEndedMs, filter: "$share/g/t");
        _test.Wait(DayMs);
        GoOffline("second", MqttQueues.OpenEndedMs, filter: "$share/g/t");
        _test.Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMessages, 2)));
        Victim(Resource.Messages).ShouldBeNull();

        _test.Wait(DayMs);

        Victim(Resource.Messages).ShouldBe(QueueOf("first"));
    }

    [Fact]
    public void An_open_ended_session_is_exported_without_an_expiry()
    {
        GoOffline("d", MqttQueues.OpenEndedMs);
        _test.Wait(DayMs);

        MovableSession exported = MigrationView.Of(_test.Engine, QueueOf("d"))!.Value.Session(_test.Now)!;

        exported.Scalars.ExpiryMs.ShouldBe(MqttQueues.OpenEndedMs);
    }

    private void GoOffline(string client, long expiryMs, string filter = "t")
    {
        _test.Do(Connect(client, ++_session) with { ExpiryMs = expiryMs });
        _test.Do(Filter(client, _session, filter));
        _test.Do(new EndSession(_session));
        _test.Do(Message("t", "m"));
    }

    private QueueName? Victim(Resource resource) => _test.Engine.FindSessionToEvict(0, resource, isForDevice: true, _test.Now);
}
