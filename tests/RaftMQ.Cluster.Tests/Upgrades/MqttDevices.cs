using System.Net;
using System.Threading.Channels;
using MQTTnet;
using MQTTnet.Formatter;
using MQTTnet.Protocol;

namespace RaftMQ.Cluster.Tests.Upgrades;

/// <summary>The MQTT clients of the upgrade test.</summary>
internal static class MqttDevices
{
    private const string Variable = "RAFTMQ_MQTT_LISTEN";

    /// <summary>Opens a port for MQTT. Release 0.1.0 only warns about the variable.</summary>
    public static Machine WithPort(Machine machine) =>
        machine with { Environment = new Dictionary<string, string> { [Variable] = $"{FreePorts.TakeAddress()}" } };

    /// <summary>
    /// A random device connects with a will, changes its subscriptions, publishes, and waits for its message. This reaches the
    /// MQTT rules of cluster version 3: recipients, retained scans, the order of connects, and unroutable messages.
    /// </summary>
    public static async Task UseSessionAsync(Machine node, Random random)
    {
        string id = $"sensor-{random.Next(5)}";
        using IMqttClient device = new MqttClientFactory().CreateMqttClient();
        var echo = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        device.ApplicationMessageReceivedAsync +=
            each => Task.FromResult(each.ApplicationMessage.Topic == $"load/{id}/echo" && echo.TrySetResult());
        await device.ConnectAsync(OptionsOf(node, id)
            .WithCleanStart(random.Next(4) == 0)
            .WithSessionExpiryInterval((uint)random.Next(30))
            .WithWillTopic($"load/{id}/state").WithWillPayload("gone").WithWillRetain(random.Next(2) == 0)
            .WithWillDelayInterval((uint)random.Next(3)).Build());

        await device.SubscribeAsync($"load/{id}/echo", AnyQos());
        await device.SubscribeAsync(random.Next(2) == 0 ? "load/+/state" : "$share/workers/load/+/state", AnyQos());
        await device.SubscribeAsync(new MqttTopicFilterBuilder().WithTopic("load/+/news").WithNoLocal().Build());
        await device.PublishStringAsync($"load/{id}/news", "for the others", AnyQos());
        await device.PublishStringAsync("without/a/subscriber", "lost");
        await device.PublishStringAsync($"load/{id}/state", random.Next(3) == 0 ? "" : "up", AnyQos(), retain: true);
        await device.PublishStringAsync($"load/{id}/echo", "hello", AnyQos());
        await echo.Task.WaitAsync(TimeSpan.FromSeconds(5));
        await (random.Next(3) == 0 ? device.UnsubscribeAsync("load/+/state") : Task.CompletedTask);

        // Without a DISCONNECT, the cluster publishes the will.
        await (random.Next(2) == 0 ? device.DisconnectAsync() : Task.CompletedTask);

        MqttQualityOfServiceLevel AnyQos() => (MqttQualityOfServiceLevel)random.Next(3);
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

    /// <summary>A client of MQTT 3 names no expiry. The cluster version decides what its session gets.</summary>
    public static async Task LeaveSessionOfMqtt3Async(Machine node, string id)
    {
        using IMqttClient device = new MqttClientFactory().CreateMqttClient();
        await device.ConnectAsync(
            OptionsOf(node, id).WithProtocolVersion(MqttProtocolVersion.V311).WithCleanSession(false).Build());
        await device.SubscribeAsync($"commands/{id}", MqttQualityOfServiceLevel.AtLeastOnce);
        await device.DisconnectAsync();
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
        client.ConnectAsync(OptionsOf(node, id).WithCleanStart(false).WithSessionExpiryInterval(3_600).Build());

    private static MqttClientOptionsBuilder OptionsOf(Machine node, string id) =>
        new MqttClientOptionsBuilder().WithEndPoint(IPEndPoint.Parse(node.Environment[Variable])).WithClientId(id);
}
