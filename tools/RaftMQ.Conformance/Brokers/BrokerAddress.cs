using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using RaftMQ.Conformance.Programs;

namespace RaftMQ.Conformance.Brokers;

/// <summary>The address of a RabbitMQ or RaftMQ node. The node must accept the user guest.</summary>
internal sealed record BrokerAddress(string Host, int AmqpPort, int ManagementPort)
{
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false })
    {
        DefaultRequestHeaders = { Authorization = new("Basic", Convert.ToBase64String("guest:guest"u8)) },
    };

    public EndPoint Amqp =>
        IPAddress.TryParse(Host, out IPAddress? address) ? new IPEndPoint(address, AmqpPort) : new DnsEndPoint(Host, AmqpPort);

    /// <summary>Sends a request to the management API.</summary>
    /// <param name="path">The part after <c>/api/</c>.</param>
    /// <returns>The status code.</returns>
    public async Task<int> RequestAsync(HttpMethod method, string path, Table? body = null)
    {
        using var request = new HttpRequestMessage(method, UrlOf(path));
        request.Content = body is null ? null
            : new StringContent(ToJson(body)!.ToJsonString(), Encoding.UTF8, "application/json");
        using HttpResponseMessage response = await Http.SendAsync(request);
        return (int)response.StatusCode;
    }

    /// <summary>Gets a list from the management API. The keys of each table are sorted.</summary>
    /// <param name="path">The part after <c>/api/</c>.</param>
    public async Task<IEnumerable<Table>> ListAsync(string path) =>
        JsonNode.Parse(await Http.GetStringAsync(UrlOf(path)))!.AsArray().Select(FromJson).Cast<Table>();

    private Uri UrlOf(string path) => new($"http://{Host}:{ManagementPort}/api/{path}");

    private static object? FromJson(JsonNode? node) => node switch
    {
        null => null,
        JsonObject fields => new Table(fields.OrderBy(field => field.Key, StringComparer.Ordinal)
            .Select(field => KeyValuePair.Create(field.Key, FromJson(field.Value)))),
        JsonArray list => list.Select(FromJson).ToList(),
        JsonValue value when value.TryGetValue(out string? text) => text,
        JsonValue value when value.TryGetValue(out bool flag) => flag,
        JsonValue value when value.TryGetValue(out long integer) => integer,
        _ => node.GetValue<double>(),
    };

    private static JsonNode? ToJson(object? value) => value switch
    {
        Table table => new JsonObject(table.Select(field => KeyValuePair.Create(field.Key, ToJson(field.Value)))),
        List<object?> list => new JsonArray([.. list.Select(ToJson)]),
        TypedInteger integer => integer.Value,
        string text => text,
        _ => JsonNode.Parse(Table.Format(value)),
    };
}
