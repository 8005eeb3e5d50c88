using System.Text.Json;
using RabbitMQ.Client;
using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Broker.Security;

/// <summary>A topic permission that would forbid a binding which exists.</summary>
public sealed class NarrowedTopicTests : IAsyncLifetime
{
    private SecuredService _node = null!;

    public async ValueTask InitializeAsync()
    {
        _node = await SecuredService.StartAsync();
        await _node.AddUserAsync("partner");
        await _node.PermitAsync("partner", ".*", ".*", ".*");
        (await _node.As("admin").Put("/v1/queues/inbox", "{}")).Status.ShouldBe(201);
    }

    public ValueTask DisposeAsync() => _node.DisposeAsync();

    [Theory]
    [InlineData("amqp", "queue \"inbox\"")]
    [InlineData("amqp to an exchange", "exchange \"amq.fanout\"")]
    [InlineData("http", "queue \"inbox\"")]
    public async Task The_change_is_refused_until_the_binding_of_the_user_is_removed(string way, string target)
    {
        await using IConnection connection = await _node.Http.Cluster.LogInAsync("partner", SecuredService.Password);
        await using IChannel channel = await connection.CreateChannelAsync();
        await channel.QueueBindAsync("inbox", "amq.topic", "news.#");
        await (way switch
        {
            "amqp" => channel.QueueBindAsync("inbox", "amq.topic", "#"),
            "http" => BindAsync("partner", "#"),
            _ => channel.ExchangeBindAsync("amq.fanout", "amq.topic", "#"),
        });

        Reply refused = await LimitAsync("^news[.]");
        await channel.QueueUnbindAsync("inbox", "amq.topic", "#");
        await channel.ExchangeUnbindAsync("amq.fanout", "amq.topic", "#");
        Reply accepted = await LimitAsync("^news[.]");

        (refused.Status, accepted.Status).ShouldBe((400, 201));
        refused.Json.GetProperty("reason").GetString().ShouldNotBeNull().ShouldContain($"\"amq.topic\": \"#\" to the {target};");
    }

    [Fact]
    public async Task An_import_with_such_a_change_is_refused_before_its_first_step()
    {
        await BindAsync("partner", "#");

        Reply refused = await _node.As("admin").Post("/api/definitions", """
            {"queues": [{"vhost": "/", "name": "new", "durable": true}],
             "topic_permissions": [{"user": "partner", "vhost": "/", "exchange": "amq.topic", "write": "", "read": "^news"}]}
            """);

        (refused.Status, (await _node.As("admin").Get("/v1/queues/new")).Status).ShouldBe((400, 404));
        refused.Body.ShouldContain("through its bindings");
    }

    [Fact]
    public async Task A_worker_that_may_bind_nothing_still_reads_the_queue_that_others_have_bound()
    {
        await _node.AddUserAsync("deployer");
        await _node.PermitAsync("deployer", ".*", ".*", ".*");
        await BindAsync("admin", "orders.#");
        await BindAsync("deployer", "#");

        (await LimitAsync("^$")).Status.ShouldBe(201);

        await _node.As("admin").Post("/v1/exchanges/amq.topic/messages", """{"body": "x", "routingKey": "orders.eu"}""");
        (await _node.As("partner").Post("/v1/queues/inbox/receive", "{}")).Json.GetProperty("messages").GetArrayLength()
            .ShouldBe(1);
    }

    [Fact]
    public async Task A_binding_may_stay_if_its_key_is_permitted_or_if_it_is_of_another_exchange()
    {
        await BindAsync("partner", "partner./.*");

        (await LimitAsync("^$", exchange: "other")).Status.ShouldBe(201);
        (await LimitAsync(@"^{username}\.{vhost}\.\*$")).Status.ShouldBe(201);
    }

    private async Task BindAsync(string user, string routingKey) => (await _node.As(user).Post(
        "/v1/exchanges/amq.topic/bindings", JsonSerializer.Serialize(new { queue = "inbox", routingKey }))).Status.ShouldBe(201);

    private Task<Reply> LimitAsync(string read, string exchange = "amq.topic") =>
        _node.As("admin").Put("/api/topic-permissions/%2F/partner", JsonSerializer.Serialize(new { exchange, write = "", read }));
}
