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
    public async Task CONNACK_tells_the_client_that_its_expiry_was_reduced_to_one_day()
    {
        Device device = await OpenAsync();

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
}
