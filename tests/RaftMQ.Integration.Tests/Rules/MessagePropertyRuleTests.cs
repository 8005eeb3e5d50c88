using System.Text.Json;
using System.Text.Json.Nodes;
using CsCheck;
using RabbitMQ.Client;
using RaftMQ.Contracts;
using RaftMQ.Integration.Tests.Mqtt;
using RaftMQ.Queues.Limits;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Rules;

/// <summary>
/// Any subset of the fields and headers of a publish, through each API, has the same effect, and reaches a reader of each API.
/// </summary>
public sealed class MessagePropertyRuleTests : IAsyncLifetime
{
    /// <summary>A deduplication id is refused unless a queue on the route has this setting.</summary>
    private const string Window = "\"deduplicationWindowMs\":60000";

    private const long DelayMs = 5_000;

    private static readonly int Cases = Effort.Of(quick: 20, gate: 40, full: 500);

    private static readonly Gen<JsonNode> Texts = Gen.OneOf("a", "größe 100%", "a/b+c&d=e", "\"", new string('x', 255))
        .Select(JsonNode (text) => text);

    /// <summary>The AMQP client cannot send the number 0 as a property, so no number is 0.</summary>
    private static readonly Dictionary<string, Gen<JsonNode>> Fields = new()
    {
        ["contentType"] = OneOf("text/plain", "application/json"),
        ["contentEncoding"] = OneOf("gzip", "utf-8"),
        ["messageId"] = Texts,
        ["correlationId"] = Texts,
        ["replyTo"] = Texts,
        ["type"] = Texts,
        ["appId"] = Texts,
        ["clusterId"] = Texts,
        ["group"] = Texts,
        ["deduplicationId"] = Texts,
        ["userId"] = OneOf("guest"),
        ["priority"] = OneOf(1L, 9L, 255L),
        ["timeToLiveMs"] = OneOf(60_000L, 86_400_000L),
        ["timestamp"] = OneOf(1L, 5_000_000_000L),
        ["deliveryMode"] = OneOf(1L, 2L),
    };

    private static readonly Dictionary<string, Gen<JsonNode>> Headers = new()
    {
        ["text"] = OneOf("plain text", "größe"),
        ["number"] = OneOf(-5L, long.MaxValue, 1.5),
        ["flag"] = OneOf(true, false),
        ["nested"] = OneOf(new JsonArray(1L, "two"), new JsonObject { ["in"] = new JsonArray(true) }),
        ["CC"] = OneOf(new JsonArray("cc", "nobody")),
        ["BCC"] = OneOf(new JsonArray("bcc")),
    };

    private static readonly Gen<(PublishingApi Api, JsonObject Message)> Publishes = Gen.Select(
        Gen.Enum<PublishingApi>(), SubsetOf(Fields), SubsetOf(Headers), Gen.OneOf("", "e30=", "H4v/AA=="), PublishOf);

    private Service _service = null!;
    private IConnection _connection = null!;
    private IChannel _channel = null!;
    private MessageApis _apis = null!;
    private int _inputs;

    /// <summary>What happens to a message before it reaches the queues of the readers.</summary>
    private enum Detour
    {
        None,
        Delay,
        DeadLetter,
    }

    public async ValueTask InitializeAsync()
    {
        _service = await Service.StartAsync(new EngineLimits());
        _connection = await _service.Cluster.ConnectAsync();
        _channel = await _connection.CreateChannelAsync();
        IChannel transaction = await _connection.CreateChannelAsync();
        await transaction.TxSelectAsync();
        _apis = new MessageApis(_service, _channel, transaction);
    }

    public async ValueTask DisposeAsync()
    {
        _apis.Dispose();
        await _connection.DisposeAsync();
        await _service.DisposeAsync();
    }

    [Fact]
    public Task A_reader_of_each_API_sees_what_was_published() =>
        Gen.Select(Publishes, Gen.Enum<Detour>()).CheckAsync(Cases, async input =>
        {
            ((PublishingApi publisher, JsonObject message), Detour detour) = input;
            string exchange = $"x{++_inputs}";
            await _channel.ExchangeDeclareAsync(exchange, "direct");
            foreach (ReadingApi reader in Enum.GetValues<ReadingApi>())
            {
                string type = reader == ReadingApi.Stream ? "stream" : "classic";
                await DeclareAsync(exchange, $"{reader}", "k", $$"""{"type":"{{type}}",{{Window}}}""");
            }

            await PublishWithDetourAsync(publisher, exchange, message, detour);

            foreach (ReadingApi reader in Enum.GetValues<ReadingApi>())
            {
                JsonObject seen = await _apis.ReadAsync(reader, $"{exchange}-{reader}");
                JsonObject expected = Delivered(message, detour, reader);
                TextOf(WithoutHistory(seen)).ShouldBe(TextOf(expected), $"the reader {reader}");
            }
        });

    [Fact]
    public Task Each_property_has_the_same_effect_through_each_API() => Publishes.CheckAsync(Cases, async input =>
    {
        (PublishingApi publisher, JsonObject message) = input;
        string exchange = $"x{++_inputs}";
        await _channel.ExchangeDeclareAsync(exchange, "direct");
        await DeclareAsync(exchange, "jobs", "k", """{"maxPriority":9,"deduplicationWindowMs":60000,"maxPerGroup":1}""");
        await DeclareAsync(exchange, "cc", "cc");
        await DeclareAsync(exchange, "bcc", "bcc");

        await _apis.PublishAsync(PublishingApi.Json, exchange, "k", new JsonObject { ["body"] = "earlier" });
        await _apis.PublishAsync(publisher, exchange, "k", message);
        await _apis.PublishAsync(publisher, exchange, "k", message);

        PeekedMessageResponse[] ready = await PeekAsync($"{exchange}-jobs", "ready");
        PeekedMessageResponse[] blocked = await PeekAsync($"{exchange}-jobs", "blocked");
        bool isRepeated = !message.ContainsKey("deduplicationId");
        (ready.Length + blocked.Length).ShouldBe(isRepeated ? 3 : 2, "deduplication");
        blocked.Length.ShouldBe(isRepeated && message.ContainsKey("group") ? 1 : 0, "group");
        (ready[0].Body != "earlier").ShouldBe(message.ContainsKey("priority"), "priority");
        PeekedMessageResponse stored = ready.First(each => each.Body != "earlier");
        (stored.ExpiresMs - stored.PublishedMs).ShouldBe((long?)message["timeToLiveMs"], "time to live");

        // Only /v1 keeps a duplicate from the queues without a window.
        bool isOfRabbitMq = publisher is PublishingApi.Amqp or PublishingApi.AmqpTransaction or PublishingApi.Management;
        uint copies = isRepeated || isOfRabbitMq ? 2u : 1u;
        (await _channel.MessageCountAsync($"{exchange}-cc")).ShouldBe(message["headers"]?["CC"] is null ? 0u : copies, "CC");
        (await _channel.MessageCountAsync($"{exchange}-bcc")).ShouldBe(message["headers"]?["BCC"] is null ? 0u : copies, "BCC");
    });

    [Fact]
    public Task A_subscriber_of_MQTT_sees_the_part_of_a_message_that_MQTT_can_carry() =>
        Gen.Select(Publishes, Gen.Bool).CheckAsync(Cases, async input =>
        {
            ((PublishingApi publisher, JsonObject message), bool isV5) = input;
            using RawMqttClient device = await RawMqttClient.ConnectAsync(_service.Cluster, new(isV5, $"d{++_inputs}"));
            await device.TrySubscribeAsync($"of/{_inputs}", qos: 2);
            await _service.Put($"/v1/queues/unique-{_inputs}", $"{{{Window}}}");
            await _channel.QueueBindAsync($"unique-{_inputs}", "amq.topic", $"of.{_inputs}");

            await _apis.PublishAsync(publisher, "amq.topic", $"of.{_inputs}", message);

            MqttPacket seen = (await device.NextAsync())!;
            (seen.Topic, Convert.ToBase64String(seen.PayloadBytes)).ShouldBe(($"of/{_inputs}", (string)message["bodyBase64"]!));
            seen.Qos.ShouldBe(1);
            foreach ((byte[] start, JsonNode? value) in ((byte[], JsonNode?)[])
            [
                ([0x03], message["contentType"]), ([0x09], message["correlationId"]),
                ([0x26, .. RawMqttClient.Text("text")], message["headers"]?["text"]),
            ])
            {
                byte[] property = [.. start, .. RawMqttClient.Text($"{value}")];
                (seen.Properties.AsSpan().IndexOf(property) >= 0).ShouldBe(isV5 && value is not null, $"{value}");
            }
        });

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_reader_of_each_API_sees_what_a_device_has_published(int qos)
    {
        foreach (ReadingApi reader in Enum.GetValues<ReadingApi>())
        {
            await DeclareAsync("amq.topic", $"{reader}", "a.b", reader == ReadingApi.Stream ? """{"type":"stream"}""" : "{}");
        }

        using RawMqttClient device = await RawMqttClient.ConnectAsync(_service.Cluster, new(IsV5: true, "d"));
        byte[] properties =
        [
            0x03, .. RawMqttClient.Text("text/plain"), 0x09, .. RawMqttClient.Text("call"), 0x02, 0, 0, 0, 60,
            0x26, .. RawMqttClient.Text("unit"), .. RawMqttClient.Text("volt"),
        ];

        await device.TryPublishAsync("a/b", "{}", qos, properties: properties);

        foreach (ReadingApi reader in Enum.GetValues<ReadingApi>())
        {
            JsonObject seen = await _apis.ReadAsync(reader, $"amq.topic-{reader}");
            JsonNode?[] fields =
            [
                seen["bodyBase64"], seen["contentType"], seen["correlationId"], seen["timeToLiveMs"], seen["deliveryMode"],
                seen["headers"]!["unit"], seen["headers"]!["x-mqtt-client-id"],
            ];
            string.Join(' ', fields.Select(field => $"{field}"))
                .ShouldBe($"e30= text/plain call 60000 {(qos == 0 ? 1 : 2)} volt d", $"the reader {reader}");
        }
    }

    [Theory]
    [InlineData("""{"userId":"somebody else"}""")]
    [InlineData("""{"headers":{"CC":"not a list"}}""")]
    public async Task Each_API_refuses_the_same_properties(string json)
    {
        await _channel.ExchangeDeclareAsync("x", "direct");
        await DeclareAsync("x", "jobs", "k");
        JsonObject message = JsonNode.Parse(json)!.AsObject();
        message["bodyBase64"] = "";

        foreach (PublishingApi api in Enum.GetValues<PublishingApi>())
        {
            (await Record.ExceptionAsync(() => _apis.PublishAsync(api, "x", "k", message))).ShouldNotBeNull($"{api}");
        }

        (await PeekAsync("x-jobs", "ready")).ShouldBeEmpty();
    }

    private static Gen<JsonNode> OneOf(params JsonNode[] values) => Gen.OneOf(values);

    private static Gen<JsonObject> SubsetOf(Dictionary<string, Gen<JsonNode>> fields) => fields.Aggregate(
        Gen.Const(() => new JsonObject()),
        (subset, field) => Gen.Select(subset, Gen.Bool, field.Value, (chosen, isChosen, value) =>
        {
            if (isChosen)
            {
                chosen[field.Key] = value.DeepClone();
            }

            return chosen;
        }));

    private static (PublishingApi, JsonObject) PublishOf(PublishingApi api, JsonObject message, JsonObject headers, string body)
    {
        // A header of a raw message is a text in ASCII.
        headers = api != PublishingApi.Raw ? headers : new JsonObject(
            headers.Where(each => TextInHttp(each.Value) is not null)
                .Select(each => KeyValuePair.Create(each.Key, (JsonNode?)TextInHttp(each.Value))));
        if (headers.Count > 0)
        {
            message["headers"] = headers;
        }

        message["bodyBase64"] = body;
        return (api, message);
    }

    private static string? TextInHttp(JsonNode? value) =>
        value is JsonValue && System.Text.Ascii.IsValid($"{value}") ? $"{value}" : null;

    /// <summary>The message as the documentation promises it to a reader.</summary>
    private static JsonObject Delivered(JsonObject published, Detour detour, ReadingApi reader)
    {
        JsonObject message = MessageApis.WithHeaders(published);
        JsonObject headers = (message["headers"] ??= new JsonObject()).AsObject();
        headers.Remove("BCC");
        if (detour == Detour.Delay)
        {
            headers["x-delay"] = -DelayMs;
        }

        if (detour == Detour.DeadLetter)
        {
            message.Remove("timeToLiveMs");
        }

        if (reader == ReadingApi.Raw)
        {
            message["contentType"] ??= "application/octet-stream";
            message["omitted"] = headers.Count(each => TextInHttp(each.Value) is null);
            message["headers"] = new JsonObject(headers.Where(each => TextInHttp(each.Value) is not null)
                .Select(each => KeyValuePair.Create(each.Key, (JsonNode?)TextInHttp(each.Value))));
        }

        return message;
    }

    /// <summary>Removes the headers in which RabbitMQ's APIs tell the history of a dead letter.</summary>
    private static JsonObject WithoutHistory(JsonObject message)
    {
        JsonObject headers = (message["headers"] ??= new JsonObject()).AsObject();
        foreach (string name in headers.Select(each => each.Key).Where(name => name.Contains("death")).ToArray())
        {
            headers.Remove(name);
        }

        return message;
    }

    private static string TextOf(JsonNode? value) => value is JsonObject fields
        ? $"{{{string.Join(", ", fields.Select(each => $"{each.Key}: {TextOf(each.Value)}").Order(StringComparer.Ordinal))}}}"
        : $"{value?.ToJsonString()}";

    private async Task PublishWithDetourAsync(PublishingApi api, string exchange, JsonObject message, Detour detour)
    {
        string entrance = $"{exchange}-entrance";
        switch (detour)
        {
            case Detour.None:
                await _apis.PublishAsync(api, exchange, "k", message);
                break;
            case Detour.Delay:
                await _channel.ExchangeDeclareAsync(
                    entrance, "x-delayed-message", arguments: new Dictionary<string, object?> { ["x-delayed-type"] = "fanout" });
                await _channel.ExchangeBindAsync(exchange, entrance, "");
                JsonObject delayed = message.DeepClone().AsObject();
                (delayed["headers"] ??= new JsonObject())["x-delay"] = DelayMs;
                await _apis.PublishAsync(api, entrance, "k", delayed);
                await _service.SkipTimeAsync(DelayMs);
                break;
            case Detour.DeadLetter:
                await _channel.ExchangeDeclareAsync(entrance, "fanout");
                await DeclareAsync(entrance, "first", "", $$"""{"deadLetterExchange":"{{exchange}}",{{Window}}}""");
                await _apis.PublishAsync(api, entrance, "k", message);
                await _channel.BasicRejectAsync((await _channel.BasicGetAsync($"{entrance}-first", false))!.DeliveryTag, false);
                break;
        }

        await Eventually.TrueAsync(
            async () => await _channel.MessageCountAsync($"{exchange}-{ReadingApi.Amqp}") == 1, () => "no message has arrived");
    }

    private async Task DeclareAsync(string exchange, string name, string key, string settings = "{}")
    {
        Reply created = await _service.Put($"/v1/queues/{exchange}-{name}", settings);
        created.Status.ShouldBe(201, created.Body);
        await _channel.QueueBindAsync($"{exchange}-{name}", exchange, key);
    }

    private async Task<PeekedMessageResponse[]> PeekAsync(string queue, string state) =>
        [.. (await _service.Get($"/v1/queues/{queue}/messages?state={state}")).Json
            .Deserialize<PeekResponse>(JsonSerializerOptions.Web)!.Messages];
}
