using System.Threading.Channels;
using MQTTnet;
using MQTTnet.Formatter;
using MQTTnet.Protocol;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RabbitMQ.Client.Exceptions;
using RaftMQ.Testing.Amqp10;
using static RaftMQ.Integration.Tests.Mqtt.Device;

namespace RaftMQ.Integration.Tests.Mqtt;

public sealed class OtherProtocolTests : MqttTest
{
    [Fact]
    public async Task A_worker_gets_the_request_of_a_device_over_AMQP_and_replies()
    {
        await using IConnection connection = await Cluster.ConnectAsync();
        IChannel worker = await connection.CreateChannelAsync();
        await worker.QueueDeclareAsync("requests", durable: true, exclusive: false, autoDelete: false);
        await worker.QueueBindAsync("requests", "amq.topic", "ask.#");
        Device device = await SubscriberAsync("d1", "reply/d1", 2);

        await device.PublishAsync("ask/v1.0", "01", properties: "03 'text/plain' 08 'reply/d1' 09 'c7' 26 'k' 'v'");
        BasicGetResult request = (await worker.BasicGetAsync("requests", autoAck: true)).ShouldNotBeNull();
        var reply = new BasicProperties
        {
            CorrelationId = request.BasicProperties.CorrelationId,
            Persistent = true,
            Headers = new Dictionary<string, object?> { ["count"] = 5, ["list"] = new List<object> { 1 } },
        };
        await worker.BasicPublishAsync("amq.topic", HeaderOf(request, "x-reply-to-topic"), false, reply, new byte[] { 2 });

        (request.RoutingKey, request.BasicProperties.ContentType, request.BasicProperties.Persistent)
            .ShouldBe(("ask.v1/0", "text/plain", true));
        (HeaderOf(request, "k"), HeaderOf(request, "x-mqtt-client-id")).ShouldBe(("v", "d1"));
        await device.ExpectAsync("32 [ 'reply/d1' 0001 [ 09 'c7' 26 'count' '5' ] 02 ]");
    }

    [Fact]
    public async Task An_offline_device_gets_the_messages_of_all_protocols_except_those_with_QoS_0()
    {
        await (await SubscriberAsync("d1", "t", 1, Lasting)).DisconnectAsync();
        await UntilOfflineAsync("d1");
        await using IConnection connection = await Cluster.ConnectAsync();
        IChannel channel = await connection.CreateChannelAsync(new CreateChannelOptions(true, false));
        using var http = new HttpClient { BaseAddress = Cluster.Urls[0] };
        Device sensor = await ConnectAsync("sensor");

        await channel.BasicPublishAsync("amq.topic", "t", true, new BasicProperties(), new byte[] { 1 });
        await channel.BasicPublishAsync("amq.topic", "t", true, new BasicProperties { Persistent = false }, new byte[] { 2 });
        await channel.QueueDeclareAsync();
        await sensor.SendAsync("30 [ 't' 00 FF ]");
        await sensor.PublishAsync("t", "03");
        (await http.PostAsJsonAsync("v1/exchanges/amq.topic/messages", new { routingKey = "t", body = "4" }))
            .EnsureSuccessStatusCode();

        Device device = await ConnectAsync("d1", Lasting, resumes: true);
        await device.ExpectAsync(
            "32 [ 't' 0001 00 01 ]", "32 [ 't' 0002 00 02 ]", "32 [ 't' 0003 00 03 ]", "32 [ 't' 0004 00 34 ]");
    }

    [Fact]
    public async Task A_device_gets_the_restored_messages_of_its_expired_session_without_a_subscription()
    {
        await (await SubscriberAsync("d1", "t", 1, Lasting)).DisconnectAsync();
        await UntilOfflineAsync("d1");
        await (await ConnectAsync("sensor")).PublishAsync("t", "01");
        await Cluster.Embedded.AdvanceTimeAsync(TimeSpan.FromSeconds(101), waitForConsumers: false);
        Device device = await ConnectAsync("d1", Lasting, resumes: false);
        using var http = new HttpClient { BaseAddress = Cluster.Urls[0] };

        (await http.PostAsync("v1/trash/1/restore", null)).EnsureSuccessStatusCode();

        await device.ExpectAsync("3A [ 't' 0001 00 01 ]");
    }

    [Fact]
    public async Task A_message_that_a_device_cannot_be_sent_goes_to_the_trash()
    {
        await SubscriberAsync("d1", "#", 1);
        using var http = new HttpClient { BaseAddress = Cluster.Urls[0] };

        (await http.PostAsJsonAsync("v1/exchanges/amq.topic/messages", new { routingKey = "a+b", body = "no topic" }))
            .EnsureSuccessStatusCode();

        await Eventually.TrueAsync(
            async () => (await http.GetStringAsync("v1/trash")).Contains("\"cause\":\"undeliverable\"", StringComparison.Ordinal),
            () => "the trash is empty");
    }

    [Fact]
    public async Task Forged_headers_neither_retain_nor_raise_the_QoS_nor_pose_as_a_client()
    {
        Device device = await SubscriberAsync("d1", "t", 0x0E);
        await using IConnection connection = await Cluster.ConnectAsync();
        IChannel forger = await connection.CreateChannelAsync();
        var forged = new BasicProperties
        {
            Headers = new Dictionary<string, object?>
            {
                ["x-mqtt-retain"] = true,
                ["x-mqtt-publish-qos"] = 2L,
                ["x-mqtt-client-id"] = "d1",
            },
        };

        await forger.BasicPublishAsync("amq.topic", "t", false, forged, new byte[] { 1 });

        await device.ExpectAsync("32 [ 't' 0001 00 01 ]");
        await (await SubscriberAsync("d2", "t", 0)).ExpectNothingAsync();
    }

    [Fact]
    public async Task A_forged_header_reaches_no_consumer_of_AMQP_or_HTTP()
    {
        await using IConnection connection = await Cluster.ConnectAsync();
        IChannel channel = await connection.CreateChannelAsync(new CreateChannelOptions(true, true));
        await channel.QueueDeclareAsync("q", durable: true, exclusive: false, autoDelete: false);
        var headers = new Dictionary<string, object?> { ["x-mqtt-client-id"] = "d1", ["kept"] = "v" };
        using var http = new HttpClient { BaseAddress = new Uri(Cluster.Urls[0], "v1/queues/q/") };

        await channel.BasicPublishAsync("", "q", false, new BasicProperties { Headers = headers }, new byte[] { 1 });
        (await http.PostAsJsonAsync("messages", new { body = "m", headers })).EnsureSuccessStatusCode();

        string peeked = await http.GetStringAsync("messages");
        peeked.ShouldContain("kept");
        peeked.ShouldNotContain("x-mqtt-");
        for (int i = 0; i < 2; i++)
        {
            BasicGetResult message = (await channel.BasicGetAsync("q", autoAck: true)).ShouldNotBeNull();
            message.BasicProperties.Headers!.Keys.Intersect(["kept", "x-mqtt-client-id"]).ShouldBe(["kept"]);
        }
    }

    [Theory]
    [InlineData("mqtt-subscription-d1qos1")]
    [InlineData("mqtt-share-g/t")]
    [InlineData("mqtt-retained")]
    public async Task An_AMQP_client_can_neither_read_nor_bind_nor_fill_a_queue_of_MQTT(string queue)
    {
        Device device = await SubscriberAsync("d1", "$share/g/t", 0, Lasting);
        await device.PublishAsync("kept", "01", retain: true);
        await device.DisconnectAsync();
        long published = (await FindQueueAsync(queue))!.Counters.Published;
        await using IConnection connection = await Cluster.ConnectAsync();

        IChannel publisher = await connection.CreateChannelAsync(new CreateChannelOptions(true, true));
        await publisher.BasicPublishAsync("", queue, false, new BasicProperties { Persistent = true }, new byte[] { 1 });
        await ExpectLockedAsync(
            channel => channel.BasicConsumeAsync(queue, autoAck: true, new AsyncEventingBasicConsumer(channel)));
        await ExpectLockedAsync(channel => channel.QueueBindAsync(queue, "amq.topic", "#"));

        using RawAmqp10Client amqp10 = await RawAmqp10Client.OpenAsync(Cluster.PortOf(1));
        RawSession session = await amqp10.BeginAsync();
        (await (await session.SenderAsync(null)).PublishAsync(
            RawMessage.Of(new Composite("properties", ("to", queue)), RawMessage.Data("m")))).Name.ShouldBe("released");
        Composite detach = await (await session.AttachReceiverAsync(queue)).WhenDetachedAsync();
        detach.Text("error.condition").ShouldBe("amqp:resource-locked");

        (await FindQueueAsync(queue))!.Counters.Published.ShouldBe(published);

        async Task ExpectLockedAsync(Func<IChannel, Task> use) =>
            (await Should.ThrowAsync<OperationInterruptedException>(async () => await use(await connection.CreateChannelAsync())))
            .ShutdownReason!.ReplyCode.ShouldBe((ushort)405);
    }

    [Fact]
    public async Task A_device_replaces_and_cancels_its_waiting_messages_by_key()
    {
        await (await SubscriberAsync("a", "t", 1, Lasting)).DisconnectAsync();
        Device publisher = await ConnectAsync("p");
        await publisher.PublishAsync("t", "01", properties: "26 'x-replace-key' 'moved'");
        await publisher.PublishAsync("t", "02", properties: "26 'x-replace-key' 'cancelled'");
        await publisher.PublishAsync("t", "03", properties: "26 'x-replace-key' 'moved'");
        await publisher.PublishAsync("t", "", properties: "26 'x-cancel-key' 'cancelled'");

        Device again = await ConnectAsync("a", Lasting, resumes: true);

        await again.ExpectAsync("32 [ 't' 0003 [ 26 'x-replace-key' 'moved' ] 03 ]");
        await again.ExpectNothingAsync();
    }

    [Theory]
    [InlineData(MqttProtocolVersion.V310, false)]
    [InlineData(MqttProtocolVersion.V311, true)]
    [InlineData(MqttProtocolVersion.V500, false)]
    [InlineData(MqttProtocolVersion.V500, true)]
    public async Task A_stock_client_gets_its_messages_of_each_QoS_and_size(MqttProtocolVersion version, bool overWebSocket)
    {
        using IMqttClient client = new MqttClientFactory().CreateMqttClient();
        var received = Channel.CreateUnbounded<(MqttQualityOfServiceLevel, byte[])>();
        client.ApplicationMessageReceivedAsync += each => received.Writer.WriteAsync(
            (each.ApplicationMessage.QualityOfServiceLevel,
                System.Buffers.BuffersExtensions.ToArray(each.ApplicationMessage.Payload)))
            .AsTask();
        MqttClientOptionsBuilder options = new MqttClientOptionsBuilder().WithProtocolVersion(version).WithClientId("stock");
        await client.ConnectAsync((overWebSocket
            ? options.WithWebSocketServer(socket => socket.WithUri($"{Cluster.Embedded.WebMqttUri}"))
            : options.WithTcpServer("127.0.0.1", Cluster.Embedded.MqttUri.Port)).Build());
        await client.SubscribeAsync("t", MqttQualityOfServiceLevel.ExactlyOnce);

        foreach (MqttQualityOfServiceLevel qos in Enum.GetValues<MqttQualityOfServiceLevel>())
        {
            foreach (int size in (int[])[0, 200, 1024 * 1024])
            {
                byte[] payload = System.Security.Cryptography.RandomNumberGenerator.GetBytes(size);
                await client.PublishBinaryAsync("t", payload, qos);

                (MqttQualityOfServiceLevel gotQos, byte[] got) =
                    await received.Reader.ReadAsync().AsTask().WaitAsync(TestCluster.Patience);
                (gotQos, got.AsSpan().SequenceEqual(payload)).ShouldBe((qos, true));
            }
        }
    }

    private static string HeaderOf(BasicGetResult message, string name) =>
        System.Text.Encoding.UTF8.GetString((byte[])message.BasicProperties.Headers![name]!);
}
