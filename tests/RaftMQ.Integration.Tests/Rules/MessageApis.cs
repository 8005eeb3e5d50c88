using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using RabbitMQ.Client;
using RaftMQ.Contracts;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Rules;

internal enum PublishingApi
{
    Amqp,
    AmqpTransaction,
    Json,
    JsonList,
    JsonTransaction,
    Raw,
    Management,
}

internal enum ReadingApi
{
    Amqp,
    Json,
    Peek,
    Stream,
    Raw,
    Management,
}

/// <summary>
/// Publishes and reads a message through each API. A message is a JSON object with the fields of <c>/v1</c>. Each method
/// translates it as the documentation says, and shares no code with the broker.
/// </summary>
internal sealed class MessageApis(Service service, IChannel channel, IChannel transaction) : IDisposable
{
    private static readonly Dictionary<string, string> FieldsOfHeaders =
        new() { ["group"] = "x-group-id", ["deduplicationId"] = "x-deduplication-header" };

    private static readonly string[] Properties =
    [
        "contentType", "contentEncoding", "messageId", "correlationId", "replyTo", "type", "priority", "timeToLiveMs",
        "timestamp", "deliveryMode", "userId", "appId", "clusterId",
    ];

    private static readonly string[] NumberProperties = ["priority", "timeToLiveMs", "timestamp", "deliveryMode"];

    private readonly HttpClient _http = new() { BaseAddress = service.Cluster.Urls[0], Timeout = TestCluster.Patience };

    /// <summary>Returns a message in which the fields that stand for headers are these headers.</summary>
    public static JsonObject WithHeaders(JsonObject message)
    {
        JsonObject result = message.DeepClone().AsObject();
        foreach ((string field, string header) in FieldsOfHeaders.Where(each => message.ContainsKey(each.Key)))
        {
            (result["headers"] ??= new JsonObject())[header] = message[field]!.DeepClone();
            result.Remove(field);
        }

        return result;
    }

    public async Task PublishAsync(PublishingApi api, string exchange, string key, JsonObject message)
    {
        JsonObject routed = message.DeepClone().AsObject();
        routed["routingKey"] = key;
        string path = $"/v1/exchanges/{exchange}/messages";
        await (api switch
        {
            PublishingApi.Amqp => PublishAndWaitAsync(),
            PublishingApi.AmqpTransaction => CommitAsync(),
            PublishingApi.Json => PostAsync(path, routed),
            PublishingApi.JsonList => PostAsync(path, new JsonObject { ["messages"] = new JsonArray(routed) }),
            PublishingApi.JsonTransaction => PostTransactionAsync(),
            PublishingApi.Raw => PublishRawAsync(path, routed),
            PublishingApi.Management => PublishToManagementAsync(exchange, key, WithHeaders(message)),
            _ => throw new ArgumentOutOfRangeException(nameof(api)),
        });

        // With confirms, the client would add a header of its own. The reply to a later method shows that the broker is done.
        async Task PublishAndWaitAsync()
        {
            await PublishAsync(channel, exchange, key, WithHeaders(message));
            await channel.ExchangeDeclarePassiveAsync(exchange);
        }

        async Task CommitAsync()
        {
            await PublishAsync(transaction, exchange, key, WithHeaders(message));
            await transaction.TxCommitAsync();
        }

        Task PostTransactionAsync()
        {
            routed["exchange"] = exchange;
            return PostAsync("/v1/transactions", new JsonObject { ["publish"] = new JsonArray(routed) });
        }
    }

    /// <summary>Reads the first message of a queue.</summary>
    public async Task<JsonObject> ReadAsync(ReadingApi api, string queue) => api switch
    {
        ReadingApi.Amqp => FromAmqp((await channel.BasicGetAsync(queue, autoAck: true)).ShouldNotBeNull()),
        ReadingApi.Json => FromJson<ReceivedMessageResponse>(await service.Post($"/v1/queues/{queue}/receive")),
        ReadingApi.Peek => FromJson<PeekedMessageResponse>(await service.Get($"/v1/queues/{queue}/messages")),
        ReadingApi.Stream => FromJson<StreamMessageResponse>(await service.Post($"/v1/queues/{queue}/read")),
        ReadingApi.Raw => await ReadRawAsync(queue),
        ReadingApi.Management => FromManagement((await PostAsync($"/api/queues/%2F/{queue}/get", new JsonObject()))[0]!),
        _ => throw new ArgumentOutOfRangeException(nameof(api)),
    };

    public void Dispose() => _http.Dispose();

    private static byte[] BodyOf(JsonObject message) => Convert.FromBase64String((string)message["bodyBase64"]!);

    private static JsonObject WithoutNulls(JsonObject message) =>
        new(message.Where(each => each.Value is not null).Select(each => KeyValuePair.Create(each.Key, each.Value?.DeepClone())));

    private static async Task PublishAsync(IChannel through, string exchange, string key, JsonObject message)
    {
        var properties = new BasicProperties
        {
            ContentType = (string?)message["contentType"],
            ContentEncoding = (string?)message["contentEncoding"],
            MessageId = (string?)message["messageId"],
            CorrelationId = (string?)message["correlationId"],
            ReplyTo = (string?)message["replyTo"],
            Type = (string?)message["type"],
            Priority = (byte)((long?)message["priority"] ?? 0),
            Expiration = message["timeToLiveMs"]?.ToJsonString(),
            Timestamp = new AmqpTimestamp((long?)message["timestamp"] ?? 0),
            DeliveryMode = (DeliveryModes)((long?)message["deliveryMode"] ?? 0),
            UserId = (string?)message["userId"],
            AppId = (string?)message["appId"],
            ClusterId = (string?)message["clusterId"],
            Headers = (Dictionary<string, object?>?)ToAmqp(message["headers"]),
        };
        await through.BasicPublishAsync(exchange, key, mandatory: false, properties, BodyOf(message));
    }

    private static object? ToAmqp(JsonNode? value) => value?.GetValueKind() switch
    {
        null => null,
        JsonValueKind.Object => value.AsObject().ToDictionary(each => each.Key, each => ToAmqp(each.Value)),
        JsonValueKind.Array => value.AsArray().Select(ToAmqp).ToList(),
        JsonValueKind.String => (string?)value,
        JsonValueKind.Number => value.AsValue().TryGetValue(out long whole) ? (object)whole : (double)value,
        _ => (bool)value,
    };

    private static JsonNode? FromAmqp(object? value) => value switch
    {
        null => null,
        IDictionary<string, object?> table =>
            new JsonObject(table.Select(each => KeyValuePair.Create(each.Key, FromAmqp(each.Value)))),
        IList<object?> list => new JsonArray([.. list.Select(FromAmqp)]),
        byte[] text => Encoding.UTF8.GetString(text),
        _ => JsonSerializer.SerializeToNode(value),
    };

    private static JsonObject FromAmqp(BasicGetResult message)
    {
        IReadOnlyBasicProperties properties = message.BasicProperties;
        return WithoutNulls(new()
        {
            ["bodyBase64"] = Convert.ToBase64String(message.Body.Span),
            ["contentType"] = properties.ContentType,
            ["contentEncoding"] = properties.ContentEncoding,
            ["messageId"] = properties.MessageId,
            ["correlationId"] = properties.CorrelationId,
            ["replyTo"] = properties.ReplyTo,
            ["type"] = properties.Type,
            ["priority"] = properties.IsPriorityPresent() ? properties.Priority : null,
            ["timeToLiveMs"] = properties.Expiration is { } expiration ? JsonNode.Parse(expiration) : null,
            ["timestamp"] = properties.IsTimestampPresent() ? properties.Timestamp.UnixTime : null,
            ["deliveryMode"] = properties.IsDeliveryModePresent() ? (int)properties.DeliveryMode : null,
            ["userId"] = properties.UserId,
            ["appId"] = properties.AppId,
            ["clusterId"] = properties.ClusterId,
            ["headers"] = FromAmqp(properties.Headers),
        });
    }

    /// <summary>Goes through the record of the client package, so a field that the record lacks is noticed, too.</summary>
    private static JsonObject FromJson<T>(Reply reply)
        where T : MessageResponse
    {
        T message = reply.Json.GetProperty("messages")[0].Deserialize<T>(JsonSerializerOptions.Web)!;
        JsonNode all = JsonSerializer.SerializeToNode(message, JsonSerializerOptions.Web)!;
        var fields = new JsonObject(
            Properties.Append("headers").Select(name => KeyValuePair.Create(name, all[name]?.DeepClone())))
        {
            ["bodyBase64"] = message.BodyBase64 ?? Convert.ToBase64String(Encoding.UTF8.GetBytes(message.Body!)),
        };
        return WithoutNulls(fields);
    }

    private static string ManagementNameOf(string field) =>
        field == "timeToLiveMs" ? "expiration" : JsonNamingPolicy.SnakeCaseLower.ConvertName(field);

    private static JsonObject FromManagement(JsonNode message)
    {
        string payload = (string)message["payload"]!;
        var fields = new JsonObject(Properties.Append("headers")
            .Select(name => KeyValuePair.Create(name, message["properties"]![ManagementNameOf(name)]?.DeepClone())))
        {
            ["bodyBase64"] = (string?)message["payload_encoding"] == "base64" ? payload
                : Convert.ToBase64String(Encoding.UTF8.GetBytes(payload)),
        };
        fields["timeToLiveMs"] = (string?)fields["timeToLiveMs"] is { } expiration ? JsonNode.Parse(expiration) : null;
        return WithoutNulls(fields);
    }

    private Task<JsonNode> PublishToManagementAsync(string exchange, string key, JsonObject message)
    {
        var properties = new JsonObject(message.Where(each => each.Key != "bodyBase64").Select(each => KeyValuePair.Create(
            ManagementNameOf(each.Key), each.Key == "timeToLiveMs" ? $"{each.Value}" : each.Value?.DeepClone())));
        return PostAsync($"/api/exchanges/%2F/{exchange}/publish", new JsonObject
        {
            ["routing_key"] = key,
            ["properties"] = properties,
            ["payload"] = (string?)message["bodyBase64"],
            ["payload_encoding"] = "base64",
        });
    }

    private async Task PublishRawAsync(string path, JsonObject message)
    {
        IEnumerable<string> query = message.Where(each => each.Key is not ("bodyBase64" or "headers" or "contentType"))
            .Select(each => $"&{each.Key}={Uri.EscapeDataString($"{each.Value}")}");
        using var content = new ByteArrayContent(BodyOf(message));
        if ((string?)message["contentType"] is { } contentType)
        {
            content.Headers.Add("Content-Type", contentType);
        }

        foreach ((string name, JsonNode? value) in message["headers"]?.AsObject() ?? [])
        {
            content.Headers.Add(HeaderNames.MessageHeader + name, $"{value}");
        }

        using HttpResponseMessage response = await _http.PostAsync($"{path}?raw=true{string.Concat(query)}", content);
        response.IsSuccessStatusCode.ShouldBeTrue(await response.Content.ReadAsStringAsync());
    }

    /// <summary>All headers of a raw message are texts. The field "omitted" counts the headers that are missing.</summary>
    private async Task<JsonObject> ReadRawAsync(string queue)
    {
        using HttpResponseMessage response = await _http.PostAsync($"/v1/queues/{queue}/receive?raw=true", null);
        Dictionary<string, string> headers =
            response.Headers.ToDictionary(each => each.Key, each => each.Value.Single(), StringComparer.OrdinalIgnoreCase);
        var message = new JsonObject
        {
            ["bodyBase64"] = Convert.ToBase64String(await response.Content.ReadAsByteArrayAsync()),
            ["contentType"] = $"{response.Content.Headers.ContentType}",
            ["omitted"] = int.Parse(headers.GetValueOrDefault(HeaderNames.Omitted, "0"), CultureInfo.InvariantCulture),
            ["headers"] = new JsonObject(
                from header in headers
                where header.Key.StartsWith(HeaderNames.MessageHeader, StringComparison.Ordinal)
                select KeyValuePair.Create(header.Key[HeaderNames.MessageHeader.Length..], (JsonNode?)header.Value)),
        };
        foreach (string name in Properties)
        {
            if (headers.TryGetValue($"RaftMQ-{JsonNamingPolicy.KebabCaseLower.ConvertName(name)}", out string? value))
            {
                message[name] = NumberProperties.Contains(name) ? JsonNode.Parse(value) : Uri.UnescapeDataString(value);
            }
        }

        return message;
    }

    private async Task<JsonNode> PostAsync(string path, JsonObject body)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, path) { Content = JsonContent.Create(body) };
        request.Headers.Authorization = new("Basic", Convert.ToBase64String("guest:guest"u8));
        using HttpResponseMessage response = await _http.SendAsync(request);
        string text = await response.Content.ReadAsStringAsync();
        response.IsSuccessStatusCode.ShouldBeTrue(text);
        return JsonNode.Parse(text)!;
    }
}
