using System.Text;
using System.Text.Json.Nodes;
using RabbitMQ.Client;
using RabbitMQ.Client.Exceptions;
using RaftMQ.Integration.Tests.Mqtt;
using RaftMQ.Testing.Amqp10;
using static RaftMQ.Testing.Amqp10.RawMessage;

namespace RaftMQ.Integration.Tests.Amqp10.Messages;

/// <summary>A message of any protocol reaches a reader of any other.</summary>
public sealed class CrossProtocolTests : Amqp10Test
{
    private const string Topic = "/exchanges/amq.topic/t";
    private const string TraceParent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

    /// <summary>Its subject and its wide encodings need the original sections.</summary>
    private static readonly RawMessage Text = Of(
        new Composite("properties", ("subject", "private"), ("correlation-id", "c7"), ("reply-to", "/exchanges/amq.topic/r.1")),
        ApplicationPropertiesSection(("k", 5)),
        ValueSection("hi"));

    [Fact]
    public async Task A_message_reaches_readers_of_all_protocols_and_only_AMQP_10_sees_its_sections()
    {
        using HttpClient http = Http();
        using Device device = await Device.ConnectAsync(Cluster, "d1");
        await device.SubscribeAsync("t", 1);
        await Channel.QueueBindAsync("q", "amq.topic", "t");
        RawLink sender = await Session.SenderAsync(Topic);
        for (int i = 0; i < 5; i++)
        {
            (await sender.PublishAsync(Text)).Name.ShouldBe("accepted");
        }

        await device.ExpectAsync("32 [ 't' 0001 [ 08 'r/1' 09 'c7' 26 'k' '5' ] 6869 ]");
        BasicGetResult old = (await Channel.BasicGetAsync("q", autoAck: true)).ShouldNotBeNull();
        old.BasicProperties.Headers!.Keys.Order().ShouldBe(["k", "x-reply-to-topic"]);
        old.BasicProperties.Type.ShouldBe("amqp-1.0");
        old.Body.ToArray().ShouldBe(Of(ValueSection("hi")).Bytes);
        string peeked = await http.GetStringAsync("v1/queues/q/messages");
        string received = await PostAsync(http, "v1/queues/q/receive", new { });
        foreach (string json in new[] { peeked, received })
        {
            JsonNode message = JsonNode.Parse(json)!["messages"]![0]!;
            $"{message["body"]} {message["headers"]!["k"]} {message["correlationId"]}".ShouldBe("hi 5 c7");
            json.ShouldNotContain("amqp-1.0");
        }

        string got = await PostAsync(
            http, "api/queues/%2F/q/get", new { count = 1, ackmode = "ack_requeue_false", encoding = "auto" });
        got.ShouldContain("amqp-1.0");
        (peeked + received + got).ShouldNotContain("x-amqp10-sections");
        (await ReceiveAsync()).Bytes[^Text.Bytes.Length..].ShouldBe(Text.Bytes);
    }

    [Fact]
    public async Task Messages_of_all_protocols_reach_AMQP_10_and_none_can_forge_sections()
    {
        using HttpClient http = Http();
        using Device device = await Device.ConnectAsync(Cluster, "d1");
        await Channel.QueueBindAsync("q", "amq.topic", "t");
        RawLink receiver = await Session.ReceiverAsync(Queue, credit: 3);
        byte[] forged = Of(new byte[] { 0, 0x53, 0x75, 0xA0, 1 }, new Composite("properties", ("subject", "forged"))).Bytes;
        var headers = new Dictionary<string, object?> { ["k"] = (short)5, ["x-amqp10-sections"] = new BinaryTableValue(forged) };

        await Channel.BasicPublishAsync("", "q", false, new BasicProperties { Headers = headers }, "a"u8.ToArray());
        RawMessage ofAmqp = (await receiver.ReceiveAsync()).Message;
        await device.PublishAsync("t", "62", properties: "08 'r/1' 09 0001FF 26 'k' 'v' 26 'x-amqp10-sections' 's'");
        RawMessage ofMqtt = (await receiver.ReceiveAsync()).Message;
        await PostAsync(http, "v1/queues/q/messages", new { body = "c", headers = new { k = 1.5, traceparent = TraceParent } });
        RawMessage ofHttp = (await receiver.ReceiveAsync()).Message;

        (ofAmqp.Text, ofAmqp.ApplicationProperties["k"], ofAmqp.Properties["subject"]).ShouldBe(("a", (short)5, null));
        (ofMqtt.Text, ofMqtt.ApplicationProperties["k"], ofMqtt.Header["durable"]).ShouldBe(("b", "v", true));
        (ofMqtt.Annotations["x-routing-key"], ofMqtt.Annotations["x-mqtt-client-id"]).ShouldBe(("t", "d1"));
        ofMqtt.Properties.Text("reply-to").ShouldBe("/exchanges/amq.topic/r.1");
        ofMqtt.Properties["correlation-id"].ShouldBe(new byte[] { 0xFF });
        (ofHttp.Text, ofHttp.ApplicationProperties["k"]).ShouldBe(("c", 1.5));
        ofHttp.ApplicationProperties["traceparent"].ShouldBe(TraceParent);
    }

    [Fact]
    public async Task A_dead_letter_keeps_its_bytes_and_a_note_replaces_an_annotation()
    {
        await DeclareAsync(
            "work", ("x-queue-type", "quorum"), ("x-dead-letter-exchange", ""), ("x-dead-letter-routing-key", "q"));
        var sent = new RawMessage([.. Of(AnnotationsSection(("x-opt-why", "own"), ("x-opt-kept", 1))).Bytes, .. Text.Bytes]);
        await (await Session.SenderAsync("/queues/work")).PublishAsync(sent);
        RawDelivery first = await (await Session.ReceiverAsync("/queues/work", credit: 1)).ReceiveAsync();

        await Session.SettleAsync(first.Id, new Composite(
            "modified", ("undeliverable-here", true), ("message-annotations", Amqp10Codec.SymbolMap(("x-opt-why", "noted")))));

        RawMessage letter = await ReceiveAsync();
        letter.Bytes[^Text.Bytes.Length..].ShouldBe(Text.Bytes);
        (letter.Annotations["x-opt-why"], letter.Annotations["x-opt-kept"]).ShouldBe(("noted", 1));
        letter.Annotations["x-first-death-queue"].ShouldBe("work");
    }

    [Fact]
    public async Task The_delivery_time_and_further_routing_keys_are_obeyed()
    {
        await DeclareAsync("copy");
        RawLink sender = await Session.SenderAsync(Queue);
        DateTimeOffset later = DateTimeOffset.UtcNow.AddHours(1);

        await sender.PublishAsync(Of(AnnotationsSection(("x-opt-delivery-time", later)), Data("later")));
        await sender.PublishAsync(Of(AnnotationsSection(("x-cc", new List<object?> { "copy" })), Data("now")));

        (await CountsAsync())!.Value.Delayed.ShouldBe(1);
        (await ReceiveAsync()).Text.ShouldBe("now");
        (await Channel.BasicGetAsync("copy", autoAck: true))!.Body.ToArray().ShouldBe(Encoding.UTF8.GetBytes("now"));
    }

    [Fact]
    public async Task A_binding_cannot_match_the_sections()
    {
        var arguments = new Dictionary<string, object?> { ["x-match"] = "all-with-x", ["x-amqp10-sections"] = null };

        (await Should.ThrowAsync<OperationInterruptedException>(() => Channel.QueueBindAsync("q", "amq.headers", "", arguments)))
            .Message.ShouldContain("x-amqp10-sections");
    }

    private static async Task<string> PostAsync(HttpClient http, string path, object body)
    {
        using HttpResponseMessage response = await http.PostAsJsonAsync(path, body);
        string text = await response.Content.ReadAsStringAsync();
        response.IsSuccessStatusCode.ShouldBeTrue(text);
        return text;
    }

    private HttpClient Http() => new()
    {
        BaseAddress = Cluster.Urls[0],
        DefaultRequestHeaders = { Authorization = new("Basic", Convert.ToBase64String("guest:guest"u8)) },
    };

    private async Task<RawMessage> ReceiveAsync() =>
        (await (await Session.ReceiverAsync(Queue, credit: 1)).ReceiveAsync()).Message;
}
