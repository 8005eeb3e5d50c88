using System.Diagnostics.Metrics;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Integration.Tests.Mqtt.Wire;
using RaftMQ.Node.Telemetry;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Limits;
using static RaftMQ.Integration.Tests.Mqtt.Device;

namespace RaftMQ.Integration.Tests.Mqtt;

/// <summary>What bridges, health checks and sleeping sensors expect, because Mosquitto does it.</summary>
public sealed class BridgeAndToolTests : MqttTest
{
    [Theory]
    [InlineData("'MQIsdp' 83")]
    [InlineData("'MQTT' 84")]
    public async Task A_bridge_gets_no_echo_and_keeps_retain_flags(string protocol)
    {
        Device bridge = await OpenAsync();
        await bridge.SendAsync($"10 [ {protocol} 2C 0000 'b' '$SYS/broker/connection/b/state' '0' ] 82 [ 0001 '#' 00 ]");
        await bridge.ExpectAsync("20 [ 00 00 ]", "90 [ 0001 00 ]");

        await bridge.SendAsync("33 [ '$SYS/broker/connection/b/state' 0002 31 ] 32 [ 'up' 0003 01 ]");
        await bridge.ExpectAsync("40 [ 0002 ]", "40 [ 0003 ]");
        await (await ConnectAsync("p")).PublishAsync("down", "02", retain: true);

        await bridge.ExpectAsync("31 [ 'down' 02 ]");
        Device watcher = await SubscriberAsync("w", "$SYS/broker/connection/#", 0);
        await watcher.ExpectAsync("31 [ '$SYS/broker/connection/b/state' 00 31 ]");
    }

    [Fact]
    public async Task A_refused_message_does_not_cut_off_a_bridge()
    {
        Device watcher = await SubscriberAsync("w", "t", 0);
        Device bridge = await OpenAsync();

        await bridge.SendAsync($"10 [ 'MQTT' 84 00 0000 'b' ] 32 [ '{new string('x', 256)}' 0001 01 ] 32 [ 't' 0002 02 ]");

        await bridge.ExpectAsync("20 [ 00 00 ]", "40 [ 0001 ]", "40 [ 0002 ]");
        await watcher.ExpectAsync("30 [ 't' 00 02 ]");
        Errors.ShouldContain(error => error.Code == 0x90);
    }

    [Theory]
    [InlineData("$SYS/of/the/site", 1, "32", "40")]
    [InlineData("long/", 60, "34", "50")]
    public async Task A_message_that_a_bridge_believes_stored_is_in_the_trash(
        string level, int levels, string publish, string ack)
    {
        string topic = string.Concat(Enumerable.Repeat(level, levels));
        await SubscriberAsync("w", "#", 1);
        Device bridge = await OpenAsync();
        using var http = new HttpClient { BaseAddress = new Uri(Cluster.Urls[0], "v1/") };

        await bridge.SendAsync($"10 [ 'MQTT' 84 00 0000 'b' ] 30 [ '{topic}' 30 ] {publish} [ '{topic}' 0001 31 ]");
        await bridge.ExpectAsync("20 [ 00 00 ]", $"{ack} [ 0001 ]");

        (await http.PostAsync("trash/1/restore", null)).StatusCode.ShouldBe(HttpStatusCode.Conflict);
        await http.PutAsync("queues/rescued", null);
        (await http.PostAsync("trash/1/restore?to=rescued", null)).EnsureSuccessStatusCode();
        JsonNode message = (await http.GetFromJsonAsync<JsonNode>("queues/rescued/messages"))!["messages"]!.AsArray().Single()!;
        ((string?)message["body"], (string?)message["headers"]!["x-mqtt-topic"]).ShouldBe(("1", topic));
        (await FindQueueAsync("mqtt-subscription-wqos1"))!.Counters.Published.ShouldBe(0);
    }

    [Theory]
    [InlineData(0x1001)]
    [InlineData(200_000)]
    public async Task A_message_that_is_too_large_does_not_cut_off_a_bridge(int bytes)
    {
        await Cluster.DoAsync(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMessageBytes, 0x1000)));
        Device watcher = await SubscriberAsync("w", "t", 0);
        Device bridge = await OpenAsync();
        string payload = new('1', 2 * bytes);

        await bridge.SendAsync($"10 [ 'MQTT' 84 00 0000 'b' ] 32 [ 't' 0001 {payload} ] 32 [ 't' 0002 02 ]");

        await bridge.ExpectAsync("20 [ 00 00 ]", "40 [ 0001 ]", "40 [ 0002 ]");
        await watcher.ExpectAsync("30 [ 't' 00 02 ]");
        Errors.ShouldContain(error => error.Code == 0x95);
    }

    /// <summary>The bridge gets an acknowledgement, so only the broker can tell that the message is gone.</summary>
    [Fact]
    public async Task A_dropped_message_of_a_bridge_is_counted()
    {
        await Cluster.DoAsync(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMessageBytes, 0x1000)));
        Device bridge = await OpenAsync();

        long counted = await CountRefusalsAsync("message-too-large", async () =>
        {
            await bridge.SendAsync($"10 [ 'MQTT' 84 00 0000 'b' ] 32 [ 't' 0001 {new string('1', 0x4000)} ]");
            await bridge.ExpectAsync("20 [ 00 00 ]", "40 [ 0001 ]");
        });

        counted.ShouldBePositive();
    }

    [Fact]
    public async Task A_refused_message_that_closes_its_client_is_counted()
    {
        Device device = await ConnectAsync("a");

        long counted = await CountRefusalsAsync("bad-value", async () =>
        {
            await device.SendAsync($"30 [ '{new string('x', 256)}' 00 01 ]");
            await device.ExpectCloseAsync("90");
        });

        counted.ShouldBePositive();
    }

    [Fact]
    public async Task No_part_of_a_too_large_message_of_a_bridge_is_stored()
    {
        const int MaxBytes = 100_000;
        await Cluster.DoAsync(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMessageBytes, MaxBytes)));
        Device watcher = await SubscriberAsync("w", "t", 0);
        Device bridge = await OpenAsync();
        string payload = new('1', 2 * 3 * MaxBytes);

        await bridge.SendAsync($"10 [ 'MQTT' 84 00 0000 'b' ] 34 [ 't' 0001 {payload} ]");
        await bridge.ExpectAsync("20 [ 00 00 ]", "50 [ 0001 ]");
        await bridge.SendAsync("62 [ 0001 ]");
        await bridge.ExpectAsync("70 [ 0001 ]");
        await bridge.SendAsync("30 [ 't' 02 ]");

        await watcher.ExpectAsync("30 [ 't' 00 02 ]");
    }

    [Fact]
    public async Task A_client_that_unsubscribes_after_its_SUBACK_has_the_retained_message()
    {
        await (await ConnectAsync("p")).PublishAsync("t", "01", retain: true);
        Device device = await SubscriberAsync("a", "t", 0);

        await device.SendAsync("A2 [ 0002 00 't' ]");

        await device.ExpectAsync("31 [ 't' 00 01 ]", "B0 [ 0002 00 00 ]");
    }

    [Fact]
    public async Task A_retained_message_that_waits_in_the_node_is_sent_after_an_UNSUBSCRIBE()
    {
        Device publisher = await ConnectAsync("p");
        await publisher.PublishAsync("t/1", "01", retain: true);
        await publisher.PublishAsync("t/2", "02", retain: true);
        Device device = await SubscriberAsync("a", "t/+", 1, properties: "21 0001");
        await device.ExpectAsync("33 [ 't/1' 0001 00 01 ]");

        await device.SendAsync("A2 [ 0002 00 't/+' ]");
        await device.ExpectAsync("B0 [ 0002 00 00 ]");
        await device.SendAsync("40 [ 0001 ]");

        await device.ExpectAsync("33 [ 't/2' 0002 00 02 ]");
    }

    [Fact]
    public async Task A_health_check_gets_version_uptime_and_clients_and_later_their_changes()
    {
        Device check = await SubscriberAsync("check", "$SYS/#", 0);

        (await TextAsync(check)).ShouldMatch(@"^1..*\$SYS/broker/version.RaftMQ version \d");
        (await TextAsync(check)).ShouldMatch(@"^1..*\$SYS/broker/uptime.\d+ seconds$");
        await check.ExpectAsync("31 [ '$SYS/broker/clients/connected' 00 31 ]");
        Device other = await SubscriberAsync("other", "#", 0);

        string uptime = await Cluster.Clock.AdvanceUntilAsync(TextAsync(check), TimeSpan.FromSeconds(1));
        uptime.ShouldMatch(@"^0..*\$SYS/broker/uptime.\d\d+ seconds$");
        await check.ExpectAsync("30 [ '$SYS/broker/clients/connected' 00 32 ]");
        await other.ExpectNothingAsync();

        static async Task<string> TextAsync(Device device) =>
            Encoding.Latin1.GetString(Convert.FromHexString((await device.ReadAsync())!)).Replace('\n', ' ');
    }

    [Fact]
    public async Task A_sensor_that_publishes_and_sleeps_before_its_CONNACK_loses_nothing()
    {
        Device watcher = await SubscriberAsync("w", "t", 0);
        Device sensor = await OpenAsync();

        TaskCompletionSource claim = await SendDelayedAsync(sensor, $"{Connect("s")} 30 [ 't' 00 01 ] 32 [ 't' 0001 00 02 ]");
        sensor.Dispose();
        await LetTheNodeWorkAsync();
        claim.SetResult();

        await watcher.ExpectAsync("30 [ 't' 00 01 ]", "30 [ 't' 00 02 ]");
    }

    [Fact]
    public async Task A_CONNECT_that_was_delayed_does_not_take_the_session_from_a_newer_one()
    {
        Device old = await OpenAsync();
        TaskCompletionSource claim = await SendDelayedAsync(old, Connect("a"));
        Cluster.Clock.Advance(TimeSpan.FromMilliseconds(500));
        await Cluster.SkipTimeAsync(500);
        Device newer = await ConnectAsync("a");

        claim.SetResult();

        await old.ExpectCloseAsync("88");
        await newer.ExpectNothingAsync();
    }

    [Fact]
    public async Task All_retained_messages_come_before_a_newer_one_and_name_only_their_subscription()
    {
        Device publisher = await ConnectAsync("p");
        await publisher.SendAsync(Many(3_000, number => $"31 [ 'r/{number:D4}' 00 01 ]"));
        await publisher.PublishAsync("sync", "00");
        Device device = await ConnectAsync("a");
        await device.SendAsync("82 [ 0001 [ 0B 07 ] 'r/+' 20 ]");
        await device.ExpectAsync("90 [ 0001 00 00 ]");

        await device.SendAsync("82 [ 0002 [ 0B 09 ] 'r/#' 00 ] 31 [ 'r/3000' 00 02 ]");

        await device.ExpectAsync("90 [ 0002 00 00 ]");
        HashSet<string> owed = [.. Many(3_000, n => Convert.ToHexString(Packets.Bytes($"31 [ 'r/{n:D4}' [ 0B 09 ] 01 ]")))];
        while (owed.Count > 0)
        {
            owed.Remove((await device.ReadAsync())!).ShouldBeTrue();
        }

        (await device.ReadAsync()).ShouldNotBeNull().ShouldMatch("^30.*040B0[79]0B0[79]02$");
    }

    [Fact]
    public async Task An_offline_session_keeps_nothing_for_a_subscription_with_QoS_0()
    {
        Device device = await SubscriberAsync("a", "status", 0, Lasting);
        await device.SubscribeAsync("command", 1);
        await device.DisconnectAsync();
        Device publisher = await ConnectAsync("p");

        await publisher.PublishAsync("status", "01");
        await publisher.PublishAsync("command", "02");

        (await FindQueueAsync("mqtt-subscription-aqos1"))!.Counters.Published.ShouldBe(1);
    }

    [Fact]
    public async Task A_member_that_never_acknowledges_is_closed_after_the_consumer_timeout_and_another_gets_its_message()
    {
        using (var http = new HttpClient { BaseAddress = Cluster.Urls[0] })
        {
            http.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String("guest:guest"u8));
            using var policy = new StringContent(
                """{"pattern":"^mqtt-","definition":{"consumer-timeout":60000}}""", Encoding.UTF8, "application/json");
            (await http.PutAsync("/api/policies/%2F/timeout", policy)).EnsureSuccessStatusCode();
        }

        Device hung = await SubscriberAsync("hung", "$share/g/t", 1);
        await (await ConnectAsync("p")).PublishAsync("t", "01");
        (await hung.ReadAsync()).ShouldNotBeNull().ShouldStartWith("32");
        Device other = await SubscriberAsync("other", "$share/g/t", 1);
        long began = Cluster.Clock.GetTimestamp();

        await Cluster.Clock.AdvanceUntilAsync(hung.ExpectCloseAsync("83"), TimeSpan.FromSeconds(1));

        Cluster.Clock.GetElapsedTime(began).TotalSeconds.ShouldBeInRange(55, 120);
        (await other.ReadAsync()).ShouldNotBeNull().ShouldStartWith("3A");
    }

    [Fact]
    public async Task A_queue_with_the_name_of_a_shared_subscription_refuses_only_that_filter()
    {
        await using RabbitMQ.Client.IConnection amqp = await Cluster.ConnectAsync();
        await (await amqp.CreateChannelAsync()).QueueDeclareAsync("mqtt-share-g/t", true, false, false, null);
        Device device = await ConnectAsync("a", NoReasons);

        await device.SendAsync("82 [ 0001 00 '$share/g/t' 00 't' 00 ]");

        (await device.ReadAsync()).ShouldNotBeNull().ShouldMatch("^9005000100[89].00$");
        await device.ExpectNothingAsync();
        Submitted(OperationKind.EndSession).ShouldBe(0);
    }

    /// <summary>All tests of this process share the counter, so the result may be too high.</summary>
    private static async Task<long> CountRefusalsAsync(string reason, Func<Task> act)
    {
        long counted = 0;
        using var listener = new MeterListener { InstrumentPublished = ListenToRefusals };
        listener.SetMeasurementEventCallback<long>((_, messages, tags, _) => Interlocked.Add(
            ref counted, tags is [{ Value: "mqtt" }, { Value: string found }] && found == reason ? messages : 0));
        listener.Start();
        await act();
        return Interlocked.Read(ref counted);

        static void ListenToRefusals(Instrument instrument, MeterListener listener)
        {
            if (instrument.Name == MetricTable.Refusals.Name)
            {
                listener.EnableMeasurementEvents(instrument);
            }
        }
    }
}
