using System.Text;
using System.Text.Json;
using RabbitMQ.Client;
using RaftMQ.Broker.Security;
using RaftMQ.Integration.Tests.Http.Management.Statistics;
using RaftMQ.Monitoring.Diagnosis;
using RaftMQ.Monitoring.Journal;
using RaftMQ.Queues;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Properties;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Monitoring.Diagnosis;

/// <summary>Messages that vanish: the recent drops, the counts of exchanges, and the warnings about them.</summary>
public sealed class DropTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("order.creatd", "order.created order.paid", "order.created")]
    [InlineData("Order.Paid", "order.created order.paid", "order.paid")]
    [InlineData("order.eu.piad", "order.*.paid order.*.sent", "order.*.paid")]
    [InlineData("oder.eu.north.paid", "invoice.# order.#", "order.#")]
    [InlineData("eu.north.eror", "#.error #.info", "#.error")]
    [InlineData("user.new", "order.created order.*", null)]
    [InlineData("order.paid", "order.* order.pain", null)]
    public void The_closest_binding_is_found_also_through_wildcards(string key, string bindings, string? closest) =>
        new RouteHint("x", RaftMQ.Queues.Exchanges.ExchangeType.Topic, key, [.. bindings.Split(' ').Select(Utf8Text.Of)]).Closest
            .ShouldBe(closest);

    [Theory]
    [InlineData("order.craeted", "order.created", true)]
    [InlineData("Orders.eu.paid", "order.*.paid", true)]
    [InlineData("ORDER.PAID", "order.paid", true)]
    [InlineData("account.unlocked", "account.locked", false)]
    [InlineData("tenant-18", "tenant-17", false)]
    public void Only_a_typo_is_a_near_miss(string key, string binding, bool isTypo) =>
        new RouteHint("x", RaftMQ.Queues.Exchanges.ExchangeType.Topic, key, [Utf8Text.Of(binding)]).IsNearMiss.ShouldBe(isTypo);

    [Theory]
    [InlineData("amq.topic", true)]
    [InlineData("shop", false)]
    public void A_drop_with_a_matching_binding_names_offline_sessions_only_for_the_exchange_of_MQTT(string name, bool isNamed) =>
        new RouteHint(name, RaftMQ.Queues.Exchanges.ExchangeType.Topic, "door.1", [Utf8Text.Of("door.*")]).Text
            .Contains("offline MQTT sessions", StringComparison.Ordinal).ShouldBe(isNamed);

    [Fact]
    public async Task Neither_a_subscriber_that_leaves_nor_a_key_that_goes_to_a_discarding_queue_is_a_warning()
    {
        await using Service service = await Service.StartAsync(new EngineLimits());
        await using IConnection connection = await service.Cluster.ConnectAsync();
        IChannel channel = await DeclareShopAsync(await connection.CreateChannelAsync(new(true, true), Token));
        await channel.ExchangeDeclareAsync("endpoint", "fanout", durable: false, autoDelete: true, cancellationToken: Token);
        await channel.ExchangeBindAsync("endpoint", "amq.fanout", "", cancellationToken: Token);
        await channel.ExchangeDeleteAsync("endpoint", cancellationToken: Token);
        await service.Put("/v1/queues/discard", """{"maxMessages":0,"overflow":"drop-oldest"}""");
        await channel.QueueBindAsync("discard", "shop", "order.creatd", cancellationToken: Token);

        await PublishAsync(channel, "amq.fanout", "", 20);
        await PublishAsync(channel, "shop", "order.creatd", 20);

        (await service.Get("/v1/overview")).Json.Show("problems", "notices").ShouldBe("[] []");
    }

    [Theory]
    [InlineData(33, "")]
    [InlineData(5_000, "…")]
    public void A_hint_quotes_only_the_beginning_of_a_long_value(int characters, string end)
    {
        FieldTable binding = FieldTable.Of([new("wanted", new string('€', characters))]);

        var hint = new RouteHint("x", RaftMQ.Queues.Exchanges.ExchangeType.Headers, "", [new(binding.Encoded)])
        {
            Headers = FieldTable.Of([new("other", "")]),
        };

        hint.Text.ShouldContain($"wanted = \"{new string('€', 33)}{end}\",");
    }

    [Fact]
    public async Task A_typo_in_a_routing_key_is_counted_listed_and_reported_by_every_node()
    {
        await using WatchedCluster cluster = await WatchedCluster.StartAsync();
        IChannel channel = await OpenShopAsync(cluster);
        await cluster.SampleAsync();
        await PublishAsync(channel, "shop", "order.created", 5);
        await PublishAsync(channel, "shop", "order.creatd", 10);

        JsonElement drop = (await cluster.GetAsync(3, "/v1/drops")).GetProperty("drops").EnumerateArray().ShouldHaveSingleItem();
        JsonElement exchange = await cluster.GetAsync(2, "/v1/exchanges/shop");

        drop.Show("reason", "exchange", "routingKey", "count", "messageId", "bytes", "closest")
            .ShouldBe("unroutable shop order.creatd 10 m9 6 order.created");
        drop.GetRawText().ShouldNotContain("secret");
        exchange.Show("counts.published", "counts.routed", "counts.unroutable", "rates.routed", "rates.unroutable")
            .ShouldBe("15 5 10 1 2");
        JsonElement overview = await cluster.GetAsync(3, "/v1/overview");
        overview.Show("rates.unroutable").ShouldBe("2");
        overview.GetProperty("problems").EnumerateArray().ShouldHaveSingleItem().Show("code", "exchange", "text").ShouldBe(
            "unroutable shop exchange shop: 10 messages were dropped, because no binding matched: "
            + "\"order.creatd\" matches nothing; did you mean \"order.created\"?");
    }

    [Theory]
    [InlineData("", "ordrs", DeliveryModes.Persistent, "unroutable warning")]
    [InlineData("amq.direct", "orders", DeliveryModes.Persistent, "unroutable notice")]
    [InlineData("amq.headers", "", DeliveryModes.Persistent, "unroutable notice")]
    [InlineData("shop", "order.creatd", DeliveryModes.Transient, "unroutable warning")]
    [InlineData("shop", "user.joined", DeliveryModes.Persistent, "unroutable notice")]
    [InlineData("amq.fanout", "", DeliveryModes.Persistent, "unroutable normal")]
    [InlineData("amq.topic", "task.sent", DeliveryModes.Transient, "unroutable normal")]
    [InlineData("", "ordrs", DeliveryModes.Transient, "unroutable warning")]
    [InlineData("", "4b1f0c2e-7d3a-3f11-9c55-0a1b2c3d4e5f", DeliveryModes.Transient, "unroutable normal")]
    [InlineData("", "amq.gen-gone", DeliveryModes.Persistent, "unroutable normal")]
    public async Task Events_and_late_replies_that_nobody_waits_for_are_no_warning(
        string exchange, string key, DeliveryModes mode, string state)
    {
        await using Service service = await Service.StartAsync(new EngineLimits());
        await using IConnection connection = await service.Cluster.ConnectAsync();
        IChannel channel = await DeclareShopAsync(await connection.CreateChannelAsync(new(true, true), Token));
        string listener = await channel.QueueDeclareAsync(cancellationToken: Token);
        await channel.QueueBindAsync(listener, "amq.topic", "worker.#", cancellationToken: Token);

        Dictionary<string, object?> headers = new() { ["a"] = 1 };
        var properties = new BasicProperties { ContentType = "a", Headers = headers, DeliveryMode = mode };
        await channel.BasicPublishAsync(exchange, key, false, properties, new byte[1], Token);

        string path = $"/v1/exchanges/{(exchange == "" ? "amq.default" : exchange)}";
        (await service.Get(path)).Json.GetProperty("findings").EnumerateArray().ShouldHaveSingleItem().Show("state", "severity")
            .ShouldBe(state);
        (await service.Get("/v1/overview")).Json.GetProperty("problems").GetArrayLength()
            .ShouldBe(state == "unroutable warning" ? 1 : 0);
        await service.Put($"{path}/muted/unroutable");
        (await service.Get(path)).Json.Show("muted").ShouldBe("""["unroutable"]""");
        (await service.Get("/metrics")).Body.ShouldContain("{state=\"unroutable\",severity=\"warning\"} 0");
    }

    [Theory]
    [InlineData(null, "a consumer rejected them, and the queue has no dead-letter exchange")]
    [InlineData("shpo", "a consumer rejected the message, and the dead letter was dropped: the exchange \"shpo\" does not")]
    [InlineData("shop", "a consumer rejected the message, and the dead letter was dropped: \"work\" matches nothing; the bind")]
    public async Task A_rejected_message_is_counted_as_rejected_and_says_where_it_should_have_gone(string? target, string why)
    {
        await using WatchedCluster cluster = await WatchedCluster.StartAsync();
        IChannel channel = await OpenShopAsync(cluster);
        Dictionary<string, object?> arguments = target is null ? [] : new() { ["x-dead-letter-exchange"] = target };
        await channel.QueueDeclareAsync("work", true, false, false, arguments, cancellationToken: Token);
        await PublishAsync(channel, "", "work", 3);
        await channel.BasicAckAsync((await channel.BasicGetAsync("work", false, Token))!.DeliveryTag, false, Token);
        await channel.BasicRejectAsync((await channel.BasicGetAsync("work", false, Token))!.DeliveryTag, false, Token);
        await channel.QueueDeclarePassiveAsync("work", Token);

        JsonElement queue = await cluster.GetAsync(3, "/v1/queues/work?diagnose=true");
        JsonElement drop = (await cluster.GetAsync(3, "/v1/drops?queue=work")).GetProperty("drops")[0];

        queue.Show("published", "ready", "acked", "rejected", "overLimit", "diagnosis.state").ShouldBe("3 1 1 1 0 losing");
        drop.Show("messageId", "text").ShouldStartWith($"m1 {why}");
        (await cluster.GetAsync(3, "/v1/drops?exchange=work")).GetProperty("drops").GetArrayLength().ShouldBe(0);
    }

    [Theory]
    [InlineData("""{"any":1,"depot":12,"kind":"box"}""", "wants depot = \"12\", and the message has depot = 12")]
    [InlineData("""{"any":1,"depot":14}""", "wants kind = \"box\", and the message has no such header")]
    public async Task A_headers_exchange_names_the_header_that_differs_and_intended_drops_come_last(string headers, string hint)
    {
        await using Service service = await Service.StartAsync(new EngineLimits());
        service.Login = "guest:guest";
        await service.Put("/v1/queues/jobs");
        foreach (string depot in (string[])["13", "\"12\"", "14"])
        {
            string binding = $$$"""{"arguments":{"x-ignored":1,"any":null,"depot":{{{depot}}},"kind":"box"}}""";
            (await service.Post("/api/bindings/%2F/e/amq.match/q/jobs", binding)).Status.ShouldBe(201);
        }

        await service.Post("/v1/exchanges/amq.match/messages", $$"""{"body":"m","mustRoute":false,"headers":{{headers}}}""");
        await service.Post("/v1/exchanges/amq.fanout/messages", """{"body":"m","mustRoute":false}""");

        JsonElement[] drops = [.. (await service.Get("/v1/drops")).Json.GetProperty("drops").EnumerateArray()];
        drops.Select(drop => drop.Show("exchange", "intended")).ShouldBe(["amq.match False", "amq.fanout True"]);
        drops[0].Show("text").ShouldEndWith(hint);
    }

    [Theory]
    [InlineData("[1,2]", "[1,3]", 0, "wants a = an array, and the message has this header with different contents")]
    [InlineData("""{"b":1}""", """{"b":2}""", 0, "wants a = a table, and the message has this header with different contents")]
    [InlineData("1", "1.0", 0, "wants a = 1, and the message has this value with the AMQP type d instead of l")]
    [InlineData("1", "2", JournalEvent.MaxHeaderBytes, "a node remembers only headers of up to 512 bytes")]
    public async Task The_hint_compares_headers_as_the_router_does(string wanted, string sent, int padding, string hint)
    {
        await using Service service = await Service.StartAsync(new EngineLimits());
        service.Login = "guest:guest";
        await service.Put("/v1/queues/jobs");
        await service.Post("/api/bindings/%2F/e/amq.match/q/jobs", $$"""{"arguments":{"a":{{wanted}} } }""");
        string headers = $$"""{"a":{{sent}},"padding":"{{new string('x', padding)}}"}""";

        await service.Post(
            "/api/exchanges/%2F/amq.match/publish",
            $$"""{"routing_key":"","payload":"m","payload_encoding":"string","properties":{"headers":{{headers}} } }""");

        (await service.Get("/v1/drops")).Json.GetProperty("drops")[0].Show("text").ShouldEndWith(hint);
    }

    [Theory]
    [InlineData("admin", "amq.topic jobs", 0)]
    [InlineData("reader", "jobs", 1)]
    [InlineData("monitor", "", 2)]
    public async Task Routing_keys_and_ids_need_the_read_permission(string user, string sources, int hidden)
    {
        await using SecuredService node = await SecuredService.StartAsync();
        await node.AddUserAsync("monitor", "monitor");
        await node.AddUserAsync("reader");
        await node.PermitAsync("reader", "", ".*", "^jobs$");
        await node.Http.Put("/v1/queues/jobs", """{"timeToLiveMs":0}""");
        await node.Http.Post("/v1/queues/jobs/messages", """{"body":"m"}""");
        await node.Http.Post("/v1/exchanges/amq.topic/bindings", """{"queue":"jobs","routingKey":"a"}""");
        await node.Http.Post("/v1/exchanges/amq.topic/messages", """{"body":"m","routingKey":"anna","mustRoute":false}""");

        JsonElement list = (await node.As(user).Get("/v1/drops")).Json;
        string overview = (await node.As(user).Get("/v1/overview")).Body;

        IEnumerable<string> seen = list.GetProperty("drops").EnumerateArray().Select(drop => drop.Show("queue", "exchange"));
        (string.Join(' ', seen.Select(name => name.Trim('-', ' '))), list.GetProperty("hidden").GetInt32())
            .ShouldBe((sources, hidden));
        overview.ShouldContain("exchange amq.topic: 1 message was dropped");
        overview.Contains("anna", StringComparison.Ordinal).ShouldBe(user == "admin");
        (await node.As(user).Put("/v1/queues/jobs/muted/losing")).Status.ShouldBe(user == "admin" ? 200 : 403);
    }

    [Fact]
    public async Task Drops_of_another_virtual_host_and_of_another_users_exclusive_queue_are_not_shown()
    {
        await using SecuredService node =
            await SecuredService.StartAsync(access => access with { Policy = AccessPolicy.ForDevelopment });
        await node.Http.Put("/v1/vhosts/other");
        await node.AddUserAsync("anna");
        await node.PermitAsync("anna", ".*", ".*", ".*");
        await using IConnection connection = await node.Http.Cluster.ConnectAsync();
        IChannel channel = await connection.CreateChannelAsync(new(true, true), Token);
        string own = await channel.QueueDeclareAsync(cancellationToken: Token);
        await PublishAsync(channel, "", own, 1);
        await channel.QueuePurgeAsync(own, Token);

        (await node.As("anna").Get("/v1/drops")).Json.Show("drops", "hidden").ShouldBe("[] 1");
        (await node.As("anna").Get("/v1/drops?vhost=other")).Status.ShouldBe(403);
        (await node.As("admin").Get("/v1/drops?vhost=other")).Json.Show("drops", "hidden").ShouldBe("[] 0");
    }

    private static async Task<IChannel> OpenShopAsync(WatchedCluster cluster) =>
        await DeclareShopAsync(await cluster.OpenAsync(1));

    private static async Task<IChannel> DeclareShopAsync(IChannel channel)
    {
        await channel.ExchangeDeclareAsync("shop", "topic", durable: true, cancellationToken: Token);
        await channel.QueueDeclareAsync("orders", true, false, false, cancellationToken: Token);
        await channel.QueueBindAsync("orders", "shop", "order.created", cancellationToken: Token);
        return channel;
    }

    private static async Task PublishAsync(IChannel channel, string exchange, string key, int count)
    {
        for (int i = 0; i < count; i++)
        {
            await channel.BasicPublishAsync(
                exchange, key, false, new BasicProperties { MessageId = $"m{i}" }, Encoding.UTF8.GetBytes("secret"), Token);
        }
    }
}
