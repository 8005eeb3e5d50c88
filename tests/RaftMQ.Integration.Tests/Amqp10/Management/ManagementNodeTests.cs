using System.Text;
using RaftMQ.Contracts;
using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Testing.Amqp10;
using RaftMQ.Testing.Http;
using static RaftMQ.Testing.Amqp10.Amqp10Codec;
using Map = System.Collections.Generic.Dictionary<object, object?>;

namespace RaftMQ.Integration.Tests.Amqp10.Management;

/// <summary>The expected statuses and words are those of RabbitMQ 4.2.5.</summary>
public sealed class ManagementNodeTests : ChannelTest
{
    private static readonly Map Defaults = StringMap();

    [Fact]
    public async Task A_queue_is_declared_described_purged_and_deleted()
    {
        using Client client = await Client.OpenAsync(Cluster);
        string node = client.Connection.Opened.Text("properties.node")!;
        const string Path = "/queues/a%2Fb%20+%C3%A4";
        Map declaration = Arguments(("x-queue-type", "quorum"), ("x-max-length", 5));

        (await client.AskAsync("PUT", Path, declaration)).Status.ShouldBe("201");
        (await client.AskAsync("PUT", Path, declaration)).Status.ShouldBe("200");
        await RabbitMQ.Client.IChannelExtensions.BasicPublishAsync(Channel, "", "a/b +ä", "x"u8.ToArray());
        await WhenReadyAsync("a/b +ä", 1);

        Show((await client.AskAsync("GET", Path)).Body).ShouldBe(Show(StringMap(
            ("name", "a/b +ä"), ("vhost", "/"), ("durable", true), ("auto_delete", false), ("exclusive", false),
            ("type", "quorum"), ("arguments", declaration["arguments"]), ("message_count", 1UL), ("consumer_count", 0u),
            ("leader", node), ("replicas", new AmqpArray(node)))));
        ((Map)(await client.AskAsync("DELETE", $"{Path}/messages")).Body!)["message_count"].ShouldBe(1UL);
        ((Map)(await client.AskAsync("DELETE", Path)).Body!)["message_count"].ShouldBe(0UL);
        (await client.AskAsync("DELETE", Path)).Status.ShouldBe("200");
        (await client.AskAsync("GET", Path)).Status.ShouldBe("404");
    }

    [Fact]
    public async Task A_refusal_has_the_status_and_the_words_of_RabbitMQ()
    {
        await DeclareAsync("q");
        await DeclareAsync("s", ("x-queue-type", "stream"));
        await Channel.QueueDeclareAsync("e", durable: false, exclusive: true, autoDelete: false);
        using Client client = await Client.OpenAsync(Cluster);
        (string Method, string Path, object? Body, string Response)[] cases =
        [
            ("GET", "/queues/no", null, "404 queue 'no' in vhost '/' not found"),
            ("GET", "/queues/amq.rabbitmq.reply-to.x", null, "404"),
            ("GET", "/queues/e", null, "200"),
            ("PUT", "/queues/e", StringMap(("exclusive", true)), "400 cannot obtain exclusive access to locked queue 'e'"),
            ("DELETE", "/queues/e", null, "400 cannot obtain exclusive access to locked queue 'e'"),
            ("PUT", "/queues/q", StringMap(("durable", false)), "409 inequivalent arg 'durable' for queue 'q' in vhost '/'"),
            ("PUT", "/queues/", Defaults, "400 declare queue with empty name not allowed"),
            ("PUT", "/queues/amq.x", Defaults, "403 queue 'amq.x' in vhost '/' starts with reserved prefix 'amq.'"),
            ("PUT", "/queues/a%0Ab", Defaults, "400"),
            ("PUT", $"/queues/{new string('a', 256)}", Defaults, "400"),
            ("PUT", "/queues/z", null, "400"),
            ("PUT", "/queues/z", StringMap(("foo", 1)), "400 bad queue property"),
            ("PUT", "/queues/z", StringMap(("durable", 1)), "400 bad queue property"),
            ("PUT", "/queues/z", Arguments(("x-message-ttl", -1)), "409 invalid arg 'x-message-ttl' for queue 'z'"),
            ("PUT", "/queues/z", Arguments(("x-dead-letter-exchange", 1L)), "400 invalid type 'long' for arg"),
            ("PUT", "/queues/z", new Map(Arguments(("x-queue-type", "stream"))) { ["durable"] = false }, "400 invalid property"),
            ("DELETE", "/queues/no/messages", null, "404 no queue 'no' in vhost '/'"),
            ("DELETE", "/queues/s/messages", null, "400 purge not supported by queue 's' in vhost '/'"),
            ("DELETE", "/queues/q?if-empty=true", null, "400"),
            ("PUT", "/exchanges/amq.direct", Defaults, "204"),
            ("PUT", "/exchanges/amq.topic", Defaults, "409 inequivalent arg 'type' for exchange 'amq.topic'"),
            ("PUT", "/exchanges/x", StringMap(("type", "no")), "400"),
            ("PUT", "/exchanges/", Defaults, "403 operation not permitted on the default exchange"),
            ("PUT", "/exchanges/amq.x", Defaults, "403 exchange 'amq.x' in vhost '/' starts with reserved prefix 'amq.'"),
            ("DELETE", "/exchanges/amq.direct", null, "403 exchange 'amq.direct' in vhost '/' starts with reserved prefix"),
            ("DELETE", "/exchanges/no", null, "204"),
            ("POST", "/bindings", Binding("no", "none"), "400 no exchange 'no' in vhost '/'"),
            ("POST", "/bindings", Binding("amq.direct", "no"), "400 no queue 'no' in vhost '/'"),
            ("POST", "/bindings", Binding("", "q"), "403 operation not permitted on the default exchange"),
            ("POST", "/bindings", Binding("amq.headers", "q", ("x-match", "z")), "400 Invalid x-match field value"),
            ("DELETE", "/bindings/src=no;dstq=no;key=k;args=", null, "204"),
            ("DELETE", "/bindings/zz", null, "400 bad binding path segment 'zz'"),
            ("GET", "/bindings?src=x", null, "400"),
            ("GET", "/users", null, "400"),
        ];

        foreach ((string method, string path, object? body, string expected) in cases)
        {
            (string status, object? text) = await client.AskAsync(method, path, body);
            $"{status} {text}".ShouldStartWith(expected, customMessage: $"{method} {path}");
        }

        // A node keeps only the latest groups of errors of a tenant.
        ClientErrorReport[] errors = [.. Cluster.BrokerOf(1).ClientErrors.Recent().SelectMany(each => each.Errors)];
        errors.ShouldContain(error => error.Code == 403 && error.Queue == "q" && !error.Routine);
        errors.ShouldContain(error => error.Code == 404 && error.Text == "queue 'no' in vhost '/' not found" && error.Routine);
    }

    [Fact]
    public async Task Each_listed_binding_is_removed_by_its_location()
    {
        await DeclareAsync("q");
        using Client client = await Client.OpenAsync(Cluster);
        await client.AskAsync("PUT", "/exchanges/x", Defaults);
        await client.AskAsync("POST", "/bindings", Binding("x", "q"));
        await client.AskAsync("POST", "/bindings", Binding("x", "q", ("a", 1)));
        await client.AskAsync("POST", "/bindings", Binding("amq.direct", "q", ("a", 1)));
        string[] locations = await LocationsAsync("x");

        locations.Length.ShouldBe(2);
        locations[0].ShouldBe("/bindings/src=x;dstq=q;key=a%20b%2F%2B%3B;args=");
        await client.AskAsync("DELETE", locations[1].Replace("src=x", "src=amq.direct", StringComparison.Ordinal));
        (await LocationsAsync("x")).ShouldBe(locations);
        await client.AskAsync("DELETE", locations[1]);
        (await LocationsAsync("x")).ShouldBe(locations[..1]);
        await client.AskAsync("DELETE", locations[0]);
        (await LocationsAsync("x")).ShouldBeEmpty();
        (await LocationsAsync("amq.direct")).Length.ShouldBe(1);

        async Task<string[]> LocationsAsync(string source) =>
        [
            .. ((IEnumerable<object?>)(await client.AskAsync("GET", $"/bindings?key=a+b/%2B%3B&dstq=q&src={source}")).Body!)
                .Select(binding => (string)((Map)binding!)["location"]!),
        ];
    }

    [Fact, Slow]
    public async Task A_list_of_bindings_beyond_4_MiB_is_refused()
    {
        await DeclareAsync("q");
        using Client client = await Client.OpenAsync(Cluster);
        List<string> statuses = [];
        for (int i = 1; i <= 280; i++)
        {
            await client.AskAsync("POST", "/bindings", Binding("amq.direct", "q", ($"{i}", new string('a', 16_000))));
            statuses.AddRange(
                i is 240 or 280 ? [(await client.AskAsync("GET", "/bindings?src=amq.direct&dstq=q&key=a+b/%2B%3B")).Status] : []);
        }

        statuses.ShouldBe(["200", "400"]);
    }

    [Fact]
    public async Task A_missing_permission_ends_the_session_and_a_foreign_token_the_connection()
    {
        await using SecuredService service = await SecuredService.StartAsync();
        await service.AddUserAsync("app");
        await service.PermitAsync("app", "^own$", "", "");
        string token = (await service.AddTokenAsync("app")).Text;
        using Client denied = await Client.OpenAsync(service.Http.Cluster, "app", token);
        using Client renewing = await Client.OpenAsync(service.Http.Cluster, "app", token);

        (await denied.AskAsync("PUT", "/queues/own", Defaults)).Status.ShouldBe("201");
        await denied.SendAsync("PUT", "/queues/other", Defaults);
        (await denied.Connection.ExpectAsync("end")).Text("error.condition").ShouldBe("amqp:unauthorized-access");

        (await renewing.AskAsync("PUT", "/auth/tokens", Encoding.UTF8.GetBytes(token))).Status.ShouldBe("204");
        await renewing.SendAsync("PUT", "/auth/tokens", Encoding.UTF8.GetBytes((await service.AddTokenAsync("admin")).Text));
        (await renewing.Connection.ExpectAsync("close")).Text("error.condition").ShouldBe("amqp:unauthorized-access");
    }

    [Fact]
    public async Task A_topic_permission_is_refused_while_it_forbids_a_binding_of_its_user()
    {
        await using SecuredService service = await SecuredService.StartAsync();
        await service.AddUserAsync("app");
        await service.PermitAsync("app", ".*", ".*", ".*");
        using Client client = await Client.OpenAsync(service.Http.Cluster, "app", SecuredService.Password);
        await client.AskAsync("PUT", "/queues/own", Defaults);
        (await client.AskAsync("POST", "/bindings", Binding("amq.topic", "own"))).Status.ShouldBe("204");

        Reply reply = await service.As("admin")
            .Put("/api/topic-permissions/%2F/app", """{"exchange": "amq.topic", "write": "", "read": "^news"}""");

        reply.Status.ShouldBe(400);
        reply.Body.ShouldContain("would still get forbidden topics");
    }

    private static Map Arguments(params (string, object?)[] arguments) => StringMap(("arguments", StringMap(arguments)));

    private static Map Binding(string source, string queue, params (string, object?)[] arguments) => StringMap(
        ("source", source), ("destination_queue", queue), ("binding_key", "a b/+;"), ("arguments", StringMap(arguments)));

    private sealed record Client(RawAmqp10Client Connection, RawLink Requests, RawLink Responses) : IDisposable
    {
        private ulong _lastId;

        public static async Task<Client> OpenAsync(TestCluster cluster, string user = "guest", string password = "guest")
        {
            RawAmqp10Client connection =
                await RawAmqp10Client.Connect(cluster.PortOf(1)).OpenAsync(RawAmqp10Client.Plain(user, password));
            RawSession session = await connection.BeginAsync();
            (string, object?)[] pair = [("name", "pair"), ("snd-settle-mode", 1), ("properties", SymbolMap(("paired", true)))];
            RawLink requests = await session.AttachSenderAsync("/management", pair);
            RawLink responses = await session.ReceiverAsync("/management", 1_000, pair);
            await requests.ExpectAsync("flow");
            return new Client(connection, requests, responses);
        }

        public Task<uint> SendAsync(string method, string path, object? body) => Requests.SendAsync(
            RawMessage.Of(
                new Composite("properties", ("message-id", ++_lastId), ("to", path), ("subject", method), ("reply-to", "$me")),
                RawMessage.ValueSection(body)),
            ("settled", true));

        public async Task<(string Status, object? Body)> AskAsync(string method, string path, object? body = null)
        {
            await SendAsync(method, path, body);
            RawMessage response = (await Responses.ReceiveAsync()).Message;
            response.Properties["correlation-id"].ShouldBe(_lastId);
            return (response.Properties.Text("subject")!, response.Value);
        }

        public void Dispose() => Connection.Dispose();
    }
}
