using System.Text;
using System.Text.Json;
using RaftMQ.Integration.Tests.Mqtt;
using RaftMQ.Integration.Tests.Rules;
using RaftMQ.Server.Ports;

namespace RaftMQ.Integration.Tests.Contract;

/// <summary><c>/v1</c>, the management API and the course API.</summary>
internal sealed class HttpDriver : Driver
{
    private const string Sink = $"/v1/queues/{Scene.Sink}";
    private const string Topics = "/v1/exchanges/amq.topic";

    public static readonly string Login =
        $"Host: localhost\r\nAuthorization: Basic {Convert.ToBase64String(Bytes($"{Scene.User}:{Scene.Password}"))}\r\n";

    private static readonly MqttConnect Victim = new(IsV5: true, "victim") { IsLasting = true };

    public override string Name => "HTTP";

    public override Protocol[] Protocols => [Protocol.Http, Protocol.Metrics];

    public override UnfinishedHandshake[] Handshakes =>
    [
        new("headers", async scene =>
        {
            byte[] head = Bytes($"GET /v1/queues?{new string('q', 4_000)} HTTP/1.1\r\nCookie: {new string('c', 16_000)}");
            Stream connection = await scene.OpenAsync(scene.HttpPort);
            await connection.WriteAsync(head);
            return (connection, head.Length);
        }),
    ];

    public override Hold[] Holds =>
    [
        new("half of a body", MemoryUse.Incoming, scene => scene.FloodUnfinishedAsync(scene.HttpPort, _ =>
            Bytes($"POST {Sink}/messages?raw=true HTTP/1.1\r\n{Login}Content-Length: {scene.LargeBytes}\r\n\r\n"
                .PadRight(scene.LargeBytes)))),
        new("unread messages", MemoryUse.Outgoing, scene => scene.FloodUnfinishedAsync(scene.HttpPort, _ =>
            Bytes($"POST {Sink}/receive HTTP/1.1\r\n{Login}Content-Length: 0\r\n\r\n".PadRight(scene.LargeBytes, '\n'))))
        {
            PrepareAsync = scene => scene.FillWithLargeAsync(),
        },
    ];

    public override Pile[] Piles =>
    [
        new("long polls", (scene, _) => scene.SendOnManySocketsAsync(scene.HttpPort, _ => Bytes(
            $"POST {Sink}/receive HTTP/1.1\r\n{Login}Content-Type: application/json\r\nContent-Length: 16\r\n\r\n"
            + """{"waitMs":60000}"""))),
    ];

    public override Store[] Stores =>
    [
        new("publish", Stored.TopicMessage, (scene, n) => TryAsync(scene, HttpMethod.Post, $"{Topics}/messages", Message(n))),
        new("list", Stored.TopicMessage, (scene, n) =>
            TryAsync(scene, HttpMethod.Post, $"{Topics}/messages", new { messages = new[] { Message(n) } })),
        new("transaction", Stored.TopicMessage, (scene, n) => TryAsync(
            scene, HttpMethod.Post, "/v1/transactions",
            new { publish = new[] { new { exchange = "amq.topic", routingKey = $"t.{n}", body = Scene.Payload } } })),
        new("management publish", Stored.TopicMessage, (scene, n) => TryAsync(
            scene, HttpMethod.Post, "/api/exchanges/%2F/amq.topic/publish",
            new { routing_key = $"t.{n}", payload = Scene.Payload, properties = new { } })),
        new("delayed message", Stored.QueueMessage, (scene, _) =>
            TryAsync(scene, HttpMethod.Post, $"{Sink}/messages", new { body = Scene.Payload, delayMs = 600_000 })),
        new("course message", Stored.QueueMessage, (scene, _) =>
            TryAsync(scene, HttpMethod.Put, "/message", new { topic = Scene.Sink, message = Scene.Payload })),
        new("queue", Stored.Record, (scene, n) => TryAsync(scene, HttpMethod.Put, $"/v1/queues/{Scene.LongName(n)}")),
        new("exchange", Stored.Record, (scene, n) =>
            TryAsync(scene, HttpMethod.Put, $"/v1/exchanges/{Scene.LongName(n)}", new { type = "direct" })),
        new("binding", Stored.Record, (scene, n) =>
            TryAsync(scene, HttpMethod.Post, $"{Topics}/bindings", new { queue = Scene.Sink, routingKey = Scene.LongName(n) })),
        new("policy", Stored.Record, (scene, n) => TryAsync(
            scene, HttpMethod.Put, $"/api/policies/%2F/{Scene.LongName(n)}",
            new { pattern = $"^{Scene.LongName(n)}$", definition = new Dictionary<string, int> { ["max-length"] = 1 } })),
        new("offset", Stored.Record, (scene, n) =>
            TryAsync(scene, HttpMethod.Put, $"/v1/queues/{Scene.Stream}/offsets/{Scene.LongName(n)}", new { offset = 0 })),
        new("change with an idempotency key", Stored.Key, (scene, n) =>
            TryAsync(scene, HttpMethod.Patch, Sink, new { maxFailures = 2 + n }, key: $"key-{n}")),
    ];

    public override Read[] Reads =>
    [
        new("receive", async (scene, publish) =>
        {
            if (await FirstAsync(scene, publish, HttpMethod.Post, $"{Sink}/receive") is not { } message)
            {
                return null;
            }

            await SettleAsync(scene, [message]);
            return message.Text("body");
        })
        {
            Consumes = Scene.Sink,
        },
        new("course get", (scene, publish) => BodyAsync(scene, publish, HttpMethod.Get, $"/message/{Scene.Sink}"))
        {
            Consumes = Scene.Sink,
        },
        new("management get", (scene, publish) =>
            BodyAsync(scene, publish, HttpMethod.Post, $"/api/queues/%2F/{Scene.Sink}/get", new { count = 1 })),
        new("peek", (scene, publish) => BodyAsync(scene, publish, HttpMethod.Get, $"{Sink}/messages")),
        new("search", (scene, publish) => BodyAsync(scene, publish, HttpMethod.Get, "/v1/search?text=ppp")),
        new("stream", (scene, publish) => BodyAsync(scene, publish, HttpMethod.Post, $"/v1/queues/{Scene.Stream}/read")),
        new("dead letters of another user's session", async (scene, publish) =>
        {
            await TryAsync(scene, HttpMethod.Put, "/v1/queues/own");
            Dictionary<string, object> definition =
                new() { ["max-length"] = 0, ["dead-letter-exchange"] = "", ["dead-letter-routing-key"] = "own" };
            await TryAsync(scene, HttpMethod.Put, "/api/policies/%2F/p", new { pattern = "victim", definition });
            using (RawMqttClient victim = await RawMqttClient.ConnectAsync(scene.Cluster, Victim))
            {
                await victim.TrySubscribeAsync("t/1");
            }

            await scene.CloseClientsAsync();
            return await BodyAsync(scene, publish, HttpMethod.Get, "/v1/queues/own/messages");
        })
        {
            IsByTopic = true,
        },
        new("the topic of another user's will", async (scene, publish) =>
        {
            await publish();
            await scene.AdminAsync(
                HttpMethod.Put, $"/api/users/{Scene.User}", new { password = Scene.Password, tags = "monitoring" });
            scene.Keep(await RawMqttClient.ConnectAsync(scene.Cluster, Victim with { Will = ("t/1", "", false) }));
            string list = "";
            await Eventually.TrueAsync(
                async () => (list = (await scene.Http.Get("/v1/connections")).Body).Contains("victim"), () => list);
            return list.Contains("t/1", StringComparison.Ordinal) ? Scene.Payload : null;
        })
        {
            IsByTopic = true,
            MayGetNothing = true,
        },
    ];

    public override Burst[] Bursts =>
    [
        new("a list of messages", scene => scene.FillSinkAsync(Scene.Many)) { MaxSyncs = 5 },
        new("requests on many connections", scene => Parallel.ForAsync(
            0, Scene.Many, new ParallelOptions { MaxDegreeOfParallelism = 100 }, async (_, _) => await scene.FillSinkAsync(1))),
        new("receives and their receipts", scene => Task.WhenAll(Enumerable.Range(0, Scene.Many / 100).Select(async _ =>
            await SettleAsync(
                scene, (await scene.Http.Post($"{Sink}/receive", """{"maxMessages":100}""")).Json.Items("messages")))))
        {
            PrepareAsync = scene => scene.FillSinkAsync(Scene.Many),
            MaxSyncs = 25,
        },
    ];

    public override HeaderPublish[] HeaderPublishes =>
    [
        new("publish", (scene, name, value) =>
            TryAsync(scene, HttpMethod.Post, $"{Sink}/messages", new { body = "m", headers = Header(name, value) })),
        new("transaction", (scene, name, value) => TryAsync(
            scene, HttpMethod.Post, "/v1/transactions",
            new { publish = new[] { new { queue = Scene.Sink, body = "m", headers = Header(name, value) } } })),
        new("management publish", (scene, name, value) => TryAsync(
            scene, HttpMethod.Post, "/api/exchanges/%2F/amq.topic/publish",
            new { routing_key = "t.1", payload = "m", properties = new { headers = Header(name, value) } })),
        new("raw publish", async (scene, name, value) =>
        {
            Stream connection = await scene.OpenAsync(scene.HttpPort);
            await connection.WriteAsync(Bytes(
                $"POST {Sink}/messages?raw=true HTTP/1.1\r\n{Login}RaftMQ-Header-{name}: {value}\r\nContent-Length: 1\r\n\r\nm"));
            return await IsOkAsync(connection);
        }),
    ];

    public override async Task<bool> LogInAsync(Scene scene, bool isLarge = false)
    {
        Stream connection = await scene.OpenAsync(scene.HttpPort);
        await connection.WriteAsync(
            Bytes($"GET {Sink} HTTP/1.1\r\n{Login}Cookie: {new string('c', isLarge ? 15_000 : 1)}\r\n\r\n"));
        return await IsOkAsync(connection);
    }

    private static Dictionary<string, object> Header(string name, object value) => new() { [name] = value };

    private static async Task<bool> IsOkAsync(Stream connection)
    {
        byte[] status = new byte["HTTP/1.1 200".Length];
        await connection.ReadExactlyAsync(status).AsTask().WaitAsync(TestCluster.Patience);
        return status.AsSpan().EndsWith("200"u8);
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static object Message(int number) => new { routingKey = $"t.{number}", body = Scene.Payload };

    private static async Task<bool> TryAsync(Scene scene, HttpMethod method, string path, object? body = null, string? key = null)
    {
        Reply reply = await scene.Http.Send(method, path, body is null ? null : FreshHost.JsonOf(body), key);
        return reply is { Status: < 300, Reason: null };
    }

    private static async Task SettleAsync(Scene scene, JsonElement[] messages) =>
        (await TryAsync(
            scene, HttpMethod.Post, $"{Sink}/settle", new { receipts = messages.Texts("receipt"), outcome = "accept" }))
        .ShouldBeTrue();

    private static async Task<JsonElement?> FirstAsync(Scene scene, Func<Task> publish, HttpMethod method, string path)
    {
        await publish();
        Reply reply = await scene.Http.Send(method, path);
        return reply.Status < 300 && reply.Json.Items("messages") is [var first, ..] ? first : null;
    }

    /// <summary>Some responses have only the first part of a payload.</summary>
    private static async Task<string?> BodyAsync(
        Scene scene, Func<Task> publish, HttpMethod method, string path, object? body = null)
    {
        await publish();
        Reply reply = await scene.Http.Send(method, path, body is null ? null : FreshHost.JsonOf(body));
        return reply.Body.Contains(Scene.Payload[..20], StringComparison.Ordinal) ? Scene.Payload : null;
    }
}
