using RaftMQ.Integration.Tests.Cli;
using RaftMQ.Integration.Tests.Mqtt;
using RaftMQ.Integration.Tests.Mqtt.Wire;
using RaftMQ.Migration;
using RaftMQ.Queues.Limits;

namespace RaftMQ.Integration.Tests.Migration;

/// <summary><c>raftmq migrate</c> moves persistent MQTT sessions.</summary>
public sealed class SessionMoveTests : IAsyncLifetime
{
    private const string Lamp = "mqtt-subscription-lampqos1";

    private TestBroker _source = null!;
    private TestBroker _target = null!;

    public async ValueTask InitializeAsync() =>
        (_source, _target) = (await TestBroker.StartAsync(), await TestBroker.StartAsync());

    public async ValueTask DisposeAsync()
    {
        await _source.DisposeAsync();
        await _target.DisposeAsync();
    }

    [Fact]
    public async Task A_device_resumes_its_session_with_its_user_its_subscriptions_and_its_messages()
    {
        await AddUserAsync(_source);
        using (Device lamp = await ConnectAsAliceAsync(_source, resumes: false))
        {
            // The identifier 7, QoS 1, no local and retain as published.
            await lamp.SendAsync("82 [ 0001 [ 0B 07 ] 'a/#' 0D ]");
            await lamp.ExpectAsync("90 [ 0001 00 01 ]");
            await lamp.DisconnectAsync();
        }

        await PublishAsync(_source, "a/1", "01", "02");

        MigrationReport report = await _source.MigrateAsync(_target);

        (report.Sessions, report.Moved, report.SourceIsEmpty).ShouldBe((1, 2, true));
        (await _source.CountAsync(Lamp, "ready")).ShouldBeNull();
        (await _target.Cluster.QueuesOf(1).ReadAsync(state => state.Used(Resource.Offsets), default)).Value.ShouldBe(0);
        using Device moved = await ConnectAsAliceAsync(_target, resumes: true);
        await moved.ExpectAsync("32 [ 'a/1' 0001 [ 0B 07 ] 01 ]", "32 [ 'a/1' 0002 [ 0B 07 ] 02 ]");
        await moved.PublishAsync("a/own", "03");
        using Device other = await Device.ConnectAsync(_target.Cluster, "other");
        await other.PublishAsync("a/2", "04", retain: true);
        (await moved.ReadAsync()).ShouldNotBeNull().ShouldMatch("^33.*0B0704$");
    }

    [Fact]
    public async Task A_subscription_gets_the_rest_of_its_retained_messages_at_the_target()
    {
        const int Topics = 600;
        using Device publisher = await Device.ConnectAsync(_source.Cluster, "switch");
        for (int topic = 0; topic < Topics; topic++)
        {
            await publisher.PublishAsync($"a/{topic:D3}", $"{topic:X4}", retain: true);
        }

        using (Device lamp = await Device.ConnectAsync(_source.Cluster, "lamp", $"{Device.Lasting} 21 0001"))
        {
            await lamp.SendAsync("82 [ 0001 [ 0B 07 ] 'a/#' 01 ]");
            await lamp.ExpectAsync("90 [ 0001 00 01 ]", "33 [ 'a/000' 0001 [ 0B 07 ] 0000 ]");
            await lamp.DisconnectAsync();
        }

        await publisher.DisconnectAsync();
        (await _source.CountAsync(Lamp, "ready")).ShouldNotBeNull().ShouldBeLessThan(Topics);

        (await _source.MigrateAsync(_target)).SourceIsEmpty.ShouldBeTrue();

        using Device moved = await Device.ConnectAsync(_target.Cluster, "lamp", Device.Lasting, resumes: true);
        for (int topic = 0; topic < Topics; topic++)
        {
            string packet = (await moved.ReadAsync()).ShouldNotBeNull();
            packet.ShouldMatch($"^3[3B].*020B07{topic:X4}$");
            await moved.SendAsync($"40 [ {packet[^14..^10]} ]");
        }

        await moved.ExpectNothingAsync();
    }

    [Fact]
    public async Task A_retained_will_that_waits_in_a_session_moves_with_it()
    {
        await LeaveSessionAsync(_source, "lamp", "a");
        using Device dying = await Device.ConnectAsync(_source.Cluster, "dying", flags: "2C", rest: "00 'a' 'x'");

        // The reason code 4 asks for the will.
        await dying.DisconnectAsync("04");
        await Eventually.TrueAsync(async () => await _source.CountAsync(Lamp, "ready") == 1, () => "the will does not arrive");

        (await _source.MigrateAsync(_target)).SourceIsEmpty.ShouldBeTrue();

        await ExpectAsync(_target, "lamp", "a", "78");
    }

    [Fact]
    public async Task A_moved_session_stores_no_forbidden_topic_and_nothing_for_a_subscription_with_QoS_0()
    {
        await AddUserAsync(_source);
        await _source.SendAsync(
            "PUT", "api/topic-permissions/%2F/alice", """{"exchange":"amq.topic","write":".*","read":"^(a.{client_id}|b)$"}""");
        using (Device lamp = await ConnectAsAliceAsync(_source, resumes: false))
        {
            await lamp.SubscribeAsync("a/#", 1);
            await lamp.SubscribeAsync("b", 0);
            await lamp.DisconnectAsync();
        }

        (await _source.MigrateAsync(_target)).Sessions.ShouldBe(1);
        await PublishAsync(_target, "a/fan", "01");
        await PublishAsync(_target, "b", "02");
        await PublishAsync(_target, "a/lamp", "03");

        (await _target.CountAsync(Lamp, "ready")).ShouldBe(1);
        using Device moved = await ConnectAsAliceAsync(_target, resumes: true);
        await moved.ExpectAsync("32 [ 'a/lamp' 0001 00 03 ]");
    }

    [Fact]
    public async Task A_session_keeps_the_rest_of_its_expiry()
    {
        await LeaveSessionAsync(_source, "lamp", "a");
        await _source.Cluster.Embedded.AdvanceTimeAsync(TimeSpan.FromSeconds(60));

        await _source.MigrateAsync(_target);

        await _target.Cluster.Embedded.AdvanceTimeAsync(TimeSpan.FromSeconds(25));
        (await _target.CountAsync(Lamp, "ready")).ShouldBe(0);
        await _target.Cluster.Embedded.AdvanceTimeAsync(TimeSpan.FromSeconds(20));
        (await _target.CountAsync(Lamp, "ready")).ShouldBeNull();
    }

    [Fact]
    public async Task Open_exchanges_with_QoS_2_continue_with_their_packet_ids()
    {
        await _source.SendAsync("PUT", "v1/queues/jobs");
        await _source.SendAsync("POST", "api/bindings/%2F/e/amq.topic/q/jobs", """{"routing_key":"up"}""");
        using (Device lamp = await Device.ConnectAsync(_source.Cluster, "lamp", Device.Lasting))
        {
            await lamp.SubscribeAsync("a", 2);
            await PublishOnceAsync(_source, "01", "02");
            await lamp.ExpectAsync("34 [ 'a' 0001 00 01 ]", "34 [ 'a' 0002 00 02 ]");
            await lamp.SendAsync("50 [ 0001 ]");
            await lamp.ExpectAsync("62 [ 0001 ]");
            await lamp.SendAsync("34 [ 'up' 0009 00 31 ]");
            await lamp.ExpectAsync("50 [ 0009 ]");
            await lamp.DisconnectAsync();
        }

        await PublishOnceAsync(_source, "03");

        (await _source.MigrateAsync(_target)).SourceIsEmpty.ShouldBeTrue();

        using Device moved = await Device.ConnectAsync(_target.Cluster, "lamp", Device.Lasting, resumes: true);
        await moved.ExpectAsync("62 [ 0001 ]", "3C [ 'a' 0002 00 02 ]", "34 [ 'a' 0003 00 03 ]");
        await moved.SendAsync("3C [ 'up' 0009 00 31 ]");
        await moved.ExpectAsync("50 [ 0009 ]");
        (await _target.TakeAllAsync("jobs")).ShouldBe(["1"]);
    }

    [Fact]
    public async Task A_shared_subscription_moves_with_its_members_and_its_messages()
    {
        await LeaveSessionAsync(_source, "lamp", "$share/g/a");
        await LeaveSessionAsync(_source, "fan", "$share/g/a");
        await PublishAsync(_source, "a", "01", "02");
        MigrationReport dry = await _source.MigrateAsync(_target, new() { IsDryRun = true });
        (dry.Sessions, dry.Moved, dry.Left.Count, await _target.CountAsync(Lamp, "ready")).ShouldBe((2, 2, 0, null));

        MigrationReport report = await _source.MigrateAsync(_target);

        (report.Sessions, report.Moved, report.SourceIsEmpty).ShouldBe((2, 2, true));
        using Device moved = await Device.ConnectAsync(_target.Cluster, "fan", Device.Lasting, resumes: true);
        (await moved.ReadAsync()).ShouldNotBeNull().ShouldMatch("^32.*01$");
        (await moved.ReadAsync()).ShouldNotBeNull().ShouldMatch("^32.*02$");
    }

    [Fact]
    public async Task The_messages_of_a_shared_subscription_stay_until_one_of_its_sessions_has_moved()
    {
        await LeaveSessionAsync(_source, "lamp", "$share/g/a");
        await PublishAsync(_source, "a", "01");
        using Device passing = await Device.ConnectAsync(_target.Cluster, "passing");
        await passing.SubscribeAsync("$share/g/a", 1);

        MigrationReport report = await _source.MigrateAsync(_target, new() { Queues = ["mqtt-share-g/a"] });

        report.Left.ShouldHaveSingleItem().Why.ShouldContain("no session of this shared subscription has moved");
        await passing.ExpectNothingAsync();
    }

    [Fact]
    public async Task The_command_names_the_sessions_that_stay_and_ends_with_code_9()
    {
        await LeaveSessionAsync(_source, "moves", "a");
        using Device connected = await Device.ConnectAsync(_source.Cluster, "connected", Device.Lasting);
        using Device passing = await Device.ConnectAsync(_source.Cluster, "passing");
        using Device dying =
            await Device.ConnectAsync(_source.Cluster, "dying", Device.Lasting, "04", "[ 18 00000050 ] 'will' 'x'");
        await dying.DisconnectAsync("04");

        (int code, string output, _) = await Commands.RunAsync(
            "migrate", "--from", _source.AmqpUrl, "--from", _source.HttpUrl, "--to", _target.AmqpUrl, "--to", _target.HttpUrl);

        code.ShouldBe(9);
        output.ShouldContain("-connectedqos1' in vhost '/': 0 (session): its client is still connected");
        output.ShouldContain("-dyingqos1' in vhost '/': 0 (session): its will waits");
        output.ShouldContain("moved 1 MQTT session");
        output.ShouldNotContain("passing");
        await connected.ExpectNothingAsync();
    }

    [Fact]
    public async Task A_newer_session_at_the_target_keeps_its_subscriptions_and_gets_the_waiting_messages()
    {
        await LeaveSessionAsync(_source, "lamp", "a", "b");
        await PublishAsync(_source, "a", "01");
        await PublishAsync(_source, "b", "02");
        using Device lamp = await Device.ConnectAsync(_target.Cluster, "lamp", Device.Lasting);
        await lamp.SubscribeAsync("a", 1);
        await lamp.SubscribeAsync("new", 1);

        (await _source.MigrateAsync(_target)).Left.ShouldHaveSingleItem().Why.ShouldContain("without the subscription 'b'");
        await lamp.ExpectAsync("32 [ 'a' 0001 00 01 ]");
        await lamp.SubscribeAsync("b", 1);
        MigrationReport report = await _source.MigrateAsync(_target);

        (report.Sessions, report.SourceIsEmpty).ShouldBe((1, true));
        report.Warnings.ShouldHaveSingleItem().ShouldContain("newer session");
        await PublishAsync(_target, "new", "03");
        await lamp.ExpectAsync("32 [ 'b' 0002 00 02 ]", "32 [ 'new' 0003 00 03 ]");
    }

    [Fact]
    public async Task A_newer_session_gets_no_message_with_QoS_2_that_the_source_has_sent()
    {
        using (Device old = await Device.ConnectAsync(_source.Cluster, "lamp", Device.Lasting))
        {
            await old.SubscribeAsync("a", 2);
            await PublishOnceAsync(_source, "01");
            await old.ExpectAsync("34 [ 'a' 0001 00 01 ]");
            await old.DisconnectAsync();
        }

        await PublishOnceAsync(_source, "02");
        using Device lamp = await Device.ConnectAsync(_target.Cluster, "lamp", Device.Lasting);
        await lamp.SubscribeAsync("a", 2);

        await _source.MigrateAsync(_target);
        LeftMessages left = (await _source.MigrateAsync(_target)).Left.ShouldHaveSingleItem();

        (left.Messages, left.Why.Contains("QoS 2", StringComparison.Ordinal)).ShouldBe((1, true));
        await lamp.ExpectAsync("34 [ 'a' 0001 00 02 ]");
        await lamp.ExpectNothingAsync();
    }

    [Theory]
    [InlineData("another user")]
    [InlineData("an older session")]
    [InlineData("ends with the connection")]
    public async Task A_session_stays_if_the_one_at_the_target_cannot_take_its_messages(string why)
    {
        await AddUserAsync(_target);
        using Device there = why == "another user" ? await ConnectAsAliceAsync(_target, resumes: false)
            : await Device.ConnectAsync(_target.Cluster, "lamp", why == "an older session" ? Device.Lasting : "");
        await there.SubscribeAsync("a", 1);
        if (why == "an older session")
        {
            await there.DisconnectAsync();
            await _target.Cluster.Embedded.AdvanceTimeAsync(TimeSpan.FromSeconds(30));
        }

        await LeaveSessionAsync(_source, "lamp", "a");
        await PublishAsync(_source, "a", "01");

        (await _source.MigrateAsync(_target)).Left.ShouldHaveSingleItem().Why.ShouldContain(why);

        (await _source.CountAsync(Lamp, "ready"), await _target.CountAsync(Lamp, "published")).ShouldBe((1, 0));
    }

    [Fact]
    public async Task If_the_client_returns_to_the_source_during_the_move_its_session_stays_there()
    {
        await LeaveSessionAsync(_source, "lamp", "a");
        await PublishAsync(_source, "a", "01");
        Device? lamp = null;
        _source.Before(
            "remove-session",
            async () => lamp = await Device.ConnectAsync(_source.Cluster, "lamp", Device.Lasting, resumes: true));

        MigrationReport report = await _source.MigrateAsync(_target);

        using Device returned = lamp.ShouldNotBeNull();
        (report.Sessions, report.MaybeTwice, await _target.CountAsync(Lamp, "ready")).ShouldBe((0, 0, null));
        report.Left.ShouldHaveSingleItem().Why.ShouldContain("still connected");
        await returned.ExpectAsync("32 [ 'a' 0001 00 01 ]");
    }

    [Fact]
    public async Task If_the_client_connects_to_the_target_during_the_move_its_new_session_gets_the_messages()
    {
        await LeaveSessionAsync(_source, "lamp", "a");
        await PublishAsync(_source, "a", "01");
        Device? lamp = null;
        _target.Before("import", async () =>
        {
            lamp = await Device.ConnectAsync(_target.Cluster, "lamp", Device.Lasting);
            await lamp.SubscribeAsync("a", 1);
        });

        (await _source.MigrateAsync(_target)).SourceIsEmpty.ShouldBeTrue();

        using Device early = lamp.ShouldNotBeNull();
        await early.ExpectAsync("32 [ 'a' 0001 00 01 ]");
        await early.ExpectNothingAsync();
    }

    [Fact]
    public async Task A_message_that_arrives_during_the_move_follows_its_session()
    {
        await LeaveSessionAsync(_source, "lamp", "a");
        await PublishAsync(_source, "a", "01");
        _source.Before("remove-session", () => PublishAsync(_source, "a", "02"));

        MigrationReport report = await _source.MigrateAsync(_target);

        (report.Sessions, report.Moved, report.SourceIsEmpty).ShouldBe((1, 2, true));
        await ExpectAsync(_target, "lamp", "a", "01", "02");
    }

    [Fact]
    public async Task A_session_that_does_not_fit_into_the_target_stays_whole()
    {
        await LeaveSessionAsync(_source, "lamp", "a");
        await PublishAsync(_source, "a", "01", "02");
        await _target.SendAsync("PATCH", "v1/vhosts/%2F/limits", """{"maxMessages":1}""");

        (await _source.MigrateAsync(_target)).Left.ShouldHaveSingleItem().Why.ShouldContain("maxMessages");

        (await _target.CountAsync(Lamp, "ready")).ShouldBeNull();
        await ExpectAsync(_source, "lamp", "a", "01", "02");
    }

    [Fact, Slow]
    public async Task After_a_kill_at_any_step_the_next_command_moves_each_message_once()
    {
        int requests = 0;
        for (bool wasKilled = true; wasKilled;)
        {
            string name = $"lamp{++requests}";
            await LeaveSessionAsync(_source, name, name);
            await PublishAsync(_source, name, "01", "02");
            wasKilled = await _source.MigrateUntilKilledAsync(_target, requests);

            (await _source.MigrateAsync(_target)).SourceIsEmpty.ShouldBeTrue($"after {requests} requests");

            await ExpectAsync(_target, name, name, "01", "02");
        }

        requests.ShouldBeGreaterThan(8);
    }

    [Fact]
    public async Task While_the_command_follows_the_sessions_stay_and_only_a_client_at_the_target_gets_its_messages()
    {
        await LeaveSessionAsync(_source, "lamp", "a");
        await LeaveSessionAsync(_source, "early", "a");
        await LeaveSessionAsync(_source, "worker", "$share/g/a");
        await PublishAsync(_source, "a", "01");
        using Device early = await Device.ConnectAsync(_target.Cluster, "early", Device.Lasting);
        await early.SubscribeAsync("a", 1);
        using var stop = new CancellationTokenSource();
        Task<MigrationReport> following = _source.MigrateAsync(_target, new() { Follows = true }, stop: stop);

        await early.ExpectAsync("32 [ 'a' 0001 00 01 ]");
        (await _target.CountAsync(Lamp, "ready")).ShouldBeNull();
        await PublishAsync(_source, "a", "02");
        await stop.CancelAsync();

        MigrationReport report = await following;
        (report.Sessions, report.Moved, report.SourceIsEmpty).ShouldBe((3, 6, true));
        await early.ExpectAsync("32 [ 'a' 0002 00 02 ]");
        await ExpectAsync(_target, "lamp", "a", "01", "02");
    }

    /// <summary>Makes a session whose client is offline, with subscriptions of QoS 1.</summary>
    internal static async Task LeaveSessionAsync(TestBroker broker, string clientId, params string[] filters)
    {
        using Device device = await Device.ConnectAsync(broker.Cluster, clientId, Device.Lasting);
        foreach (string filter in filters)
        {
            await device.SubscribeAsync(filter, 1);
        }

        await device.DisconnectAsync();
    }

    internal static async Task PublishAsync(TestBroker broker, string topic, params string[] payloads)
    {
        using Device publisher = await Device.ConnectAsync(broker.Cluster, "switch");
        foreach (string payload in payloads)
        {
            await publisher.PublishAsync(topic, payload);
        }

        await publisher.DisconnectAsync();
    }

    /// <summary>Resumes a session, and expects exactly these messages.</summary>
    internal static Task ExpectAsync(TestBroker broker, string clientId, string topic, params string[] payloads) =>
        ExpectAsync(broker, clientId, topic, allowsDup: false, payloads);

    /// <inheritdoc cref="ExpectAsync(TestBroker, string, string, string[])"/>
    internal static async Task ExpectAsync(TestBroker broker, string clientId, string topic, bool allowsDup, string[] payloads)
    {
        using Device device = await Device.ConnectAsync(broker.Cluster, clientId, Device.Lasting, resumes: true);
        foreach ((int place, string payload) in payloads.Index())
        {
            string rest = Convert.ToHexString(Packets.Bytes($"[ '{topic}' {place + 1:X4} 00 {payload} ]"));
            (await device.ReadAsync()).ShouldNotBeNull().ShouldMatch($"^{(allowsDup ? "3[2A]" : "32")}{rest}$");
            await device.SendAsync($"40 [ {place + 1:X4} ]");
        }

        await device.ExpectNothingAsync();
    }

    /// <summary>Publishes to the topic "a" with QoS 2.</summary>
    private static async Task PublishOnceAsync(TestBroker broker, params string[] payloads)
    {
        using Device publisher = await Device.ConnectAsync(broker.Cluster, "switch");
        foreach (string payload in payloads)
        {
            await publisher.SendAsync($"34 [ 'a' 0001 00 {payload} ]");
            await publisher.ExpectAsync("50 [ 0001 ]");
            await publisher.SendAsync("62 [ 0001 ]");
            await publisher.ExpectAsync("70 [ 0001 ]");
        }

        await publisher.DisconnectAsync();
    }

    private static async Task AddUserAsync(TestBroker broker)
    {
        await broker.SendAsync("PUT", "api/users/alice", """{"password":"of-alice","tags":""}""");
        await broker.SendAsync("PUT", "api/permissions/%2F/alice", """{"configure":".*","write":".*","read":".*"}""");
    }

    private static Task<Device> ConnectAsAliceAsync(TestBroker broker, bool resumes) =>
        Device.ConnectAsync(broker.Cluster, "lamp", Device.Lasting, "C0", "'alice' 'of-alice'", resumes);
}
