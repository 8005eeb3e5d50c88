using System.Net;
using System.Threading.Channels;
using MQTTnet;
using MQTTnet.Protocol;

namespace RaftMQ.Cluster.Tests.Upgrades;

/// <summary>
/// The case for <c>HasMqtt</c>: no session before cluster version 2, and afterwards one that a snapshot carries.
/// </summary>
internal static class MqttCase
{
    private const string Variable = "RAFTMQ_MQTT_LISTEN";

    /// <summary>Opens a port for MQTT. The old program only warns about the variable.</summary>
    public static Machine WithPort(Machine machine) =>
        machine with { Environment = new Dictionary<string, string> { [Variable] = $"{FreePorts.TakeAddress()}" } };

    public static async Task RequireRefusalAsync(Machine node)
    {
        using IMqttClient client = new MqttClientFactory().CreateMqttClient();
        (await ConnectAsync(client, node)).ResultCode.ShouldBe(MqttClientConnectResultCode.ServerUnavailable);
    }

    /// <summary>Leaves an offline session with a message, and a retained message.</summary>
    public static async Task LeaveSessionAsync(Machine node)
    {
        using IMqttClient device = new MqttClientFactory().CreateMqttClient();
        using IMqttClient publisher = new MqttClientFactory().CreateMqttClient();
        await ConnectAsync(device, node);
        await device.SubscribeAsync("waiting", MqttQualityOfServiceLevel.ExactlyOnce);
        await device.DisconnectAsync();
        await ConnectAsync(publisher, node, "publisher");
        await publisher.PublishStringAsync("waiting", "one", MqttQualityOfServiceLevel.ExactlyOnce);
        await publisher.PublishStringAsync("retained", "two", MqttQualityOfServiceLevel.ExactlyOnce, retain: true);
    }

    public static async Task ResumeSessionAsync(Machine node)
    {
        using IMqttClient device = new MqttClientFactory().CreateMqttClient();
        var topics = Channel.CreateUnbounded<string>();
        device.ApplicationMessageReceivedAsync += each => topics.Writer.WriteAsync(each.ApplicationMessage.Topic).AsTask();

        (await ConnectAsync(device, node)).IsSessionPresent.ShouldBeTrue();
        await device.SubscribeAsync("retained");

        foreach (string expected in (string[])["waiting", "retained"])
        {
            (await topics.Reader.ReadAsync().AsTask().WaitAsync(Eventually.Patience)).ShouldBe(expected);
        }
    }

    private static Task<MqttClientConnectResult> ConnectAsync(IMqttClient client, Machine node, string id = "device") =>
        client.ConnectAsync(new MqttClientOptionsBuilder().WithEndPoint(IPEndPoint.Parse(node.Environment[Variable]))
            .WithClientId(id).WithCleanStart(false).WithSessionExpiryInterval(3_600).Build());
}
