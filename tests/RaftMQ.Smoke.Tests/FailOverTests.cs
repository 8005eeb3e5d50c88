using System.Text;
using System.Text.Json;
using System.Threading.Channels;
using MQTTnet;
using MQTTnet.Protocol;
using RabbitMQ.Client;
using RaftMQ.Embedded;

namespace RaftMQ.Smoke.Tests;

/// <summary>
/// A stock client of each protocol publishes at the leader of three nodes. The leader is killed, and another node delivers the
/// confirmed messages in their order.
/// </summary>
public sealed class FailOverTests : IAsyncLifetime
{
    private static readonly string[] Orders = ["order 1", "order 2", "order 3"];

    private EmbeddedBroker _broker = null!;

    public async ValueTask InitializeAsync() => _broker = await EmbeddedBroker.StartAsync(new() { Nodes = 3 });

    public ValueTask DisposeAsync() => _broker.DisposeAsync();

    [Fact]
    public async Task Messages_of_AMQP_0_9_1_survive_the_leader()
    {
        await using (IConnection publisher = await new ConnectionFactory { Uri = _broker.Leader.AmqpUri }.CreateConnectionAsync())
        {
            IChannel confirming = await publisher.CreateChannelAsync(new CreateChannelOptions(true, true));
            await confirming.QueueDeclareAsync("orders", durable: true, exclusive: false, autoDelete: false);
            foreach (string order in Orders)
            {
                await confirming.BasicPublishAsync("", "orders", Encoding.UTF8.GetBytes(order));
            }
        }

        EmbeddedNode survivor = await KillLeaderAsync();

        await using IConnection consumer = await new ConnectionFactory { Uri = survivor.AmqpUri }.CreateConnectionAsync();
        IChannel channel = await consumer.CreateChannelAsync();
        await ShouldReceiveOrdersAsync(async () =>
            Encoding.UTF8.GetString((await channel.BasicGetAsync("orders", autoAck: true)).ShouldNotBeNull().Body.Span));
    }

    [Fact]
    public async Task Messages_of_AMQP_1_0_survive_the_leader()
    {
        global::Amqp.Connection publisher = await ConnectWithAmqp10Async(_broker.Leader);
        var target = new global::Amqp.Framing.Target { Address = "orders", Capabilities = ["queue"] };
        var sender = new global::Amqp.SenderLink(new(publisher), "sender", target, null);
        foreach (string order in Orders)
        {
            await sender.SendAsync(new global::Amqp.Message(order) { Header = new() { Durable = true } });
        }

        await publisher.CloseAsync();

        global::Amqp.Connection consumer = await ConnectWithAmqp10Async(await KillLeaderAsync());

        var receiver = new global::Amqp.ReceiverLink(new(consumer), "receiver", "/queues/orders");
        await ShouldReceiveOrdersAsync(async () => (string)(await receiver.ReceiveAsync()).Body);
        await consumer.CloseAsync();
    }

    [Fact]
    public async Task Messages_for_an_offline_MQTT_session_survive_the_leader()
    {
        var received = Channel.CreateUnbounded<string>();
        using IMqttClient device = new MqttClientFactory().CreateMqttClient();
        device.ApplicationMessageReceivedAsync += arrived =>
            received.Writer.WriteAsync(arrived.ApplicationMessage.ConvertPayloadToString()).AsTask();
        await ConnectWithMqttAsync(device, "device", _broker.Leader);
        await device.SubscribeAsync("orders", MqttQualityOfServiceLevel.AtLeastOnce);
        await device.DisconnectAsync();

        using IMqttClient publisher = new MqttClientFactory().CreateMqttClient();
        await ConnectWithMqttAsync(publisher, "publisher", _broker.Leader);
        foreach (string order in Orders)
        {
            await publisher.PublishStringAsync("orders", order, MqttQualityOfServiceLevel.AtLeastOnce);
        }

        await ConnectWithMqttAsync(device, "device", await KillLeaderAsync());

        await ShouldReceiveOrdersAsync(() => received.Reader.ReadAsync().AsTask());
    }

    [Fact]
    public async Task Messages_of_the_HTTP_API_survive_the_leader()
    {
        await _broker.Client.CreateQueueAsync("orders");
        foreach (string order in Orders)
        {
            await _broker.Client.PublishAsync("orders", order);
        }

        await KillLeaderAsync();

        await ShouldReceiveOrdersAsync(async () => (await _broker.Client.ReceiveAsync("orders", 1)).ShouldHaveSingleItem().Text);
    }

    [Fact]
    public async Task Messages_of_the_course_API_survive_the_leader()
    {
        using var publisher = new HttpClient { BaseAddress = _broker.Leader.HttpUri };
        (await publisher.PutAsJsonAsync("/topic", new { topic = "orders" })).EnsureSuccessStatusCode();
        foreach (string order in Orders)
        {
            (await publisher.PutAsJsonAsync("/message", new { topic = "orders", message = order })).EnsureSuccessStatusCode();
        }

        using var consumer = new HttpClient { BaseAddress = (await KillLeaderAsync()).HttpUri };

        await ShouldReceiveOrdersAsync(async () =>
            (await consumer.GetFromJsonAsync<JsonElement>("/message/orders")).GetProperty("message").GetString()!);
    }

    private static Task<global::Amqp.Connection> ConnectWithAmqp10Async(EmbeddedNode node) =>
        global::Amqp.Connection.Factory.CreateAsync(new(node.AmqpUri.Host, node.AmqpUri.Port, "guest", "guest", scheme: "amqp"));

    private static async Task ConnectWithMqttAsync(IMqttClient client, string id, EmbeddedNode node)
    {
        MqttClientOptionsBuilder options = new MqttClientOptionsBuilder()
            .WithTcpServer(node.MqttUri.Host, node.MqttUri.Port)
            .WithClientId(id)
            .WithCleanStart(false)
            .WithSessionExpiryInterval(3_600);
        (await client.ConnectAsync(options.Build())).ResultCode.ShouldBe(MqttClientConnectResultCode.Success);
    }

    private static async Task ShouldReceiveOrdersAsync(Func<Task<string>> receive)
    {
        foreach (string order in Orders)
        {
            (await receive().WaitAsync(Eventually.Patience)).ShouldBe(order);
        }
    }

    /// <returns>The new leader.</returns>
    private async Task<EmbeddedNode> KillLeaderAsync()
    {
        EmbeddedNode killed = _broker.Leader;
        await killed.KillAsync();
        _broker.Leader.ShouldNotBe(killed);
        return _broker.Leader;
    }
}
