using System.Text;
using RaftMQ.Broker.Cluster;
using RaftMQ.Broker.Problems;
using RaftMQ.Broker.Security;
using RaftMQ.Contracts;
using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Mqtt.Connections;
using RaftMQ.Mqtt.Wire;
using RaftMQ.Queues;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.State;
using static RaftMQ.Integration.Tests.Mqtt.Device;

namespace RaftMQ.Integration.Tests.Mqtt;

public sealed class HandshakeTests : MqttTest
{
    [Theory]
    [InlineData("15 'SCRAM'", "00", "", "8C")]
    [InlineData("", "04", "[ ] '$SYS/x' 'x'", "90")]
    [InlineData("", "04", "[ 26 'x-replace-key' 'k' ] 't' 'x'", "83")]
    public async Task A_refused_CONNECT_leaves_the_former_connection_open(
        string properties, string flags, string rest, string code)
    {
        Device former = await ConnectAsync("a");
        Device device = await OpenAsync();

        await device.SendAsync(Connect("a", properties, flags, rest));

        await device.ExpectCloseAsync(code);
        await former.ExpectNothingAsync();
    }

    [Theory]
    [InlineData("00", "01")]
    [InlineData("02", "00")]
    public async Task A_session_of_MQTT_3_stays_only_without_Clean_Session(string flags, string isPresent)
    {
        Device first = await OpenAsync();
        await first.SendAsync($"10 [ 'MQTT' 04 {flags} 0000 'a' ]");
        await first.DisconnectAsync();
        Device again = await OpenAsync();

        await again.SendAsync("10 [ 'MQTT' 04 00 0000 'a' ]");

        await again.ExpectAsync($"20 [ {isPresent} 00 ]");
    }

    [Fact]
    public async Task A_resumed_session_gets_the_expiry_of_its_latest_CONNECT()
    {
        await (await ConnectAsync("a", Lasting)).DisconnectAsync();

        await (await ConnectAsync("a", resumes: true)).DisconnectAsync();

        await ConnectAsync("a", resumes: false);
    }

    [Fact]
    public async Task CONNACK_tells_the_client_that_its_expiry_was_reduced_to_the_maximum_that_was_set()
    {
        await using TestCluster cluster = await TestCluster.StartWithAsync(
            1, plan => plan with { Mqtt = plan.Mqtt with { MaxSessionExpiryMs = 86_400_000 } });
        using Device device = await Device.OpenAsync(cluster);

        await device.SendAsync(Connect("a", "11 FFFFFFFF"));

        (await device.ReadAsync()).ShouldNotBeNull().ShouldContain("1100015180");
    }

    [Fact]
    public async Task A_will_keeps_its_QoS_topic_and_properties_when_DISCONNECT_changes_the_expiry()
    {
        Device watcher = await SubscriberAsync("w", "will/v1.0", 2);
        Device device = await ConnectAsync("a", Lasting, flags: "14", "[ 26 'k' 'v' ] 'will/v1.0' 'x'");

        await device.DisconnectAsync("04 [ 11 00001000 ]");

        await watcher.ExpectAsync("34 [ 'will/v1.0' 0001 [ 26 'k' 'v' ] 78 ]");
    }

    [Fact]
    public async Task A_packet_after_DISCONNECT_is_not_executed()
    {
        Device watcher = await SubscriberAsync("w", "t", 0);
        Device device = await ConnectAsync("a", Lasting);

        await device.SendAsync("E0 [ ] 30 [ 't' 00 01 ]");

        await UntilOfflineAsync("a");
        await watcher.ExpectNothingAsync();
    }

    [Theory]
    [InlineData("", "")]
    [InlineData("11 00015181", "")]
    [InlineData("11 12CC0300", "")]
    [InlineData("11 12CC0301", "11 12CC0300")]
    public async Task CONNACK_names_the_limits_of_the_node_and_only_an_expiry_that_was_changed(string asked, string told)
    {
        await Cluster.DoAsync(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMessageBytes, 0x1000)));
        Device device = await OpenAsync();

        await device.SendAsync(Connect("a", asked));

        await device.ExpectAsync($"20 [ 00 00 [ {told} 21 EA60 22 0010 27 00011000 ] ]");
    }

    [Fact]
    public async Task Each_client_without_an_id_gets_its_own_id_with_which_it_can_resume()
    {
        foreach (Device device in (Device[])[await OpenAsync(), await OpenAsync()])
        {
            await device.SendAsync(Connect("", Lasting));

            byte[] connAck = Convert.FromHexString((await device.ReadAsync())!);
            connAck[2..8].ShouldBe([0, 0, 45, 0x12, 0, 31]);
            await ConnectAsync(Encoding.UTF8.GetString(connAck, 8, 31), Lasting, resumes: true);
        }
    }

    [Fact]
    public async Task The_length_of_a_client_id_is_limited_in_bytes()
    {
        string longest = "é".PadRight(MqttQueues.MaxClientIdBytes - 1, 'x');
        Device device = await OpenAsync();

        await device.SendAsync(Connect($"{longest}x"));

        await device.ExpectCloseAsync("85");
        await ConnectAsync(longest);
    }

    [Fact]
    public async Task The_last_colon_ends_the_virtual_host_whose_name_may_have_255_bytes()
    {
        string host = "a:b".PadRight(255, 'x');
        await Cluster.CreateHostAsync(host);
        Device tooLong = await OpenAsync();

        await (await ConnectAsync("a", flags: "C0", rest: $"'{host}:guest' 'guest'")).ExpectNothingAsync();
        await tooLong.SendAsync(Connect("b", flags: "C0", rest: $"'{host}x:guest' 'guest'"));

        await tooLong.ExpectCloseAsync("87");
        $"{Cluster.Clients.All.Single().VirtualHost.Name}".ShouldBe(host);
    }

    [Fact]
    public async Task The_options_choose_the_default_virtual_host_and_the_expiry_of_MQTT_3()
    {
        await using TestCluster cluster = await TestCluster.StartWithAsync(
            1, plan => plan with { Mqtt = plan.Mqtt with { VirtualHost = "devices", MaxSessionExpiryMs = 5_000 } });
        await cluster.CreateHostAsync("devices");
        using Device three = await Device.OpenAsync(cluster);
        using Device five = await Device.OpenAsync(cluster);

        await three.SendAsync("10 [ 'MQTT' 04 00 0000 'three' ]");
        await five.SendAsync(Connect("five", Lasting));

        await TestCluster.EventuallyAsync(() => cluster.Clients.All.Count == 2);
        foreach (IListedClient client in cluster.Clients.All)
        {
            $"{client.VirtualHost.Name}".ShouldBe("devices");
            Describe(client.Properties).ShouldEndWith("session_expiry_ms=5000");
        }
    }

    [Theory]
    [InlineData("C0", "'guest' 'wrong'")]
    [InlineData("C0", "'guest' ''")]
    [InlineData("80", "'guest'")]
    [InlineData("40", "'token'")]
    public async Task A_wrong_login_is_refused_and_reported_once(string flags, string login)
    {
        Device device = await OpenAsync();

        await device.SendAsync(Connect("a", flags: flags, rest: login));

        await device.ExpectCloseAsync("86");
        Errors.Select(error => (error.Kind, error.Code, error.Count, error.ClientName))
            .ShouldBe([(ClientErrorReport.LoginRefused, 0x86, 1, "a")]);
    }

    [Fact]
    public Task An_empty_name_with_an_empty_password_is_the_guest() => ConnectAsync("a", flags: "C0", rest: "'' ''");

    [Theory]
    [InlineData(null, false, 0x87)]
    [InlineData("wrong", false, 0x86)]
    [InlineData("wrong", true, 0x87)]
    public void Only_a_password_that_was_checked_is_called_wrong(string? secret, bool isLockedOut, int code)
    {
        var problem = new Problem(isLockedOut ? Reason.TooManyFailedLogins : Reason.NotAuthenticated, "why");

        MqttException refusal = Handshake.RefusalOfLogin(new Credentials(null) { Secret = secret }, problem);

        ((int)refusal.Code, refusal.Message).ShouldBe((code, "why"));
    }

    [Theory]
    [InlineData("GET /", "webMqttListen", false)]
    [InlineData("PROXY", "proxyProtocol.mqttFrom", false)]
    [InlineData("hello", "not CONNECT", true)]
    public void A_client_of_another_protocol_is_told_so_and_unknown_bytes_are_routine(string first, string text, bool routine)
    {
        MqttException refusal = Should.Throw<MqttException>(() => Handshake.RequireConnect(Encoding.UTF8.GetBytes(first)));

        refusal.Message.ShouldContain(text, Case.Sensitive);
        refusal.IsRoutine.ShouldBe(routine);
    }

    [Fact]
    public async Task A_will_may_have_the_longest_delay_and_is_sent_with_its_flag_when_its_session_ends()
    {
        Device watcher = await SubscriberAsync("w", "will", 0x09);
        Device device = await ConnectAsync("a", flags: "2C", rest: "[ 18 FFFFFFFF ] 'will' 'x'");

        device.Dispose();

        await watcher.ExpectAsync("33 [ 'will' 0001 00 78 ]");
    }

    [Theory]
    [InlineData("'MQIsdp' 03 02 0009 'a'", "ANONYMOUS", "mqtt_version=3.1 clean_start=True session_expiry_ms=0")]
    [InlineData(
        "'MQTT' 05 D4 0009 [ 11 00000002 ] 'a' [ 18 00000003 ] 'w' 'x' 'ann' 000D 636F727265637420686F727365", "PLAIN",
        "mqtt_version=5.0 clean_start=False session_expiry_ms=2000 will_topic=w will_qos=2 will_retain=False "
        + "will_delay_seconds=3")]
    public async Task The_list_of_connections_shows_what_the_CONNECT_has_asked_for(string connect, string mechanism, string shown)
    {
        await Cluster.AddUserAsync("ann", ".*", ".*", ".*");
        Device device = await OpenAsync();

        await device.SendAsync($"10 [ {connect} ]");

        await TestCluster.EventuallyAsync(() => Cluster.Clients.All.Count == 1);
        IListedClient listed = Cluster.Clients.All[0];
        Describe(listed.Properties).ShouldBe($"connection_name=a client_id=a {shown}");
        (listed.Mechanism, listed.HeartbeatSeconds).ShouldBe((mechanism, 9));
        listed.MaxFrameBytes.ShouldBe(Cluster.BrokerOf(1).Limits.MaxMessageBytes + (64 * 1024));
    }

    private static string Describe(FieldTable properties)
    {
        List<string> all = [];
        foreach (Field property in properties)
        {
            all.Add($"{new Utf8Text(property.Name)}={property.ToObject()}");
        }

        return string.Join(' ', all);
    }
}
