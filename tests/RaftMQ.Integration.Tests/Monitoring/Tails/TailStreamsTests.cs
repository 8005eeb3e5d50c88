using System.Text.Json;
using RabbitMQ.Client;
using RaftMQ.Broker.Security;
using RaftMQ.Contracts;
using RaftMQ.Monitoring.Tails;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Monitoring.Tails;

public sealed class TailStreamsTests : IAsyncLifetime
{
    private SecuredService _node = null!;

    private Service Admin => _node.As("admin");

    private Service Alice => _node.As("alice");

    public async ValueTask InitializeAsync()
    {
        _node = await SecuredService.StartAsync(access => access with { Policy = AccessPolicy.ForDevelopment });
        await _node.AddUserAsync("alice", "monitor");
        await _node.PermitAsync("alice", "", "^own$", "^(news|jobs)$");
        await Admin.Put("/v1/exchanges/news", """{"type":"topic"}""");
        await Admin.Put("/v1/queues/jobs");
        await Admin.Post("/v1/exchanges/news/bindings", """{"queue":"jobs","routingKey":"a.routed"}""");
    }

    public ValueTask DisposeAsync() => _node.DisposeAsync();

    [Fact]
    public async Task A_user_who_cannot_bind_and_an_exchange_without_publishers_get_no_tail()
    {
        await _node.PermitAsync("alice", "", "^$", ".*");
        await _node.As("admin").Put("/v1/exchanges/inner", """{"type":"fanout","internal":true}""");

        (await Alice.Get("/v1/exchanges/news/tail")).ShouldBeProblem(Reason.NotPermitted, "may not bind");
        (await _node.As("admin").Get("/v1/exchanges/inner/tail")).ShouldBeProblem(Reason.BadValue, "internal");
    }

    [Theory]
    [InlineData("alice", "", 403)]
    [InlineData("alice", "^$", 403)]
    [InlineData("alice", "^no-such-queue$", 200)]
    [InlineData("admin", "", 200)]
    public async Task Only_an_empty_write_pattern_that_applies_to_the_user_refuses_a_tail(string user, string write, int status)
    {
        await _node.PermitAsync(user, "", write, ".*");

        (await _node.As(user).Get("/v1/exchanges/news/tail")).Status.ShouldBe(status);
    }

    [Fact]
    public async Task A_key_that_needs_many_steps_is_shown_only_if_it_matches()
    {
        string words = string.Join('.', Enumerable.Repeat("a", 100));
        using EventReader tail = await Alice.Tail("news", "?key=%23.a.a.a.a.b");

        await PublishAsync($"{words}.c");
        await PublishAsync($"{words}.b");

        (await NextAsync(tail)).ShouldBe($"{words}.b unroutable 0");
    }

    [Fact]
    public async Task A_tail_shows_each_outcome_and_changes_no_result()
    {
        int returned = (await PublishAsync("a.none", mustRoute: true)).Status;
        using (EventReader tail = await Alice.Tail("news", "?key=a.*"))
        {
            await PublishAsync("b.other");
            await PublishAsync("a.routed");
            await PublishAsync("a.none");
            (await PublishAsync("a.none", mustRoute: true)).Status.ShouldBe(returned);

            (await NextAsync(tail)).ShouldBe("a.routed routed 1");
            (await NextAsync(tail)).ShouldBe("a.none unroutable 0");
            (await NextAsync(tail)).ShouldBe("a.none returned 0");
        }

        returned.ShouldBeGreaterThanOrEqualTo(400);
        (await Admin.Post("/v1/queues/jobs/receive", "{}")).Json.GetProperty("messages").GetArrayLength().ShouldBe(1);
        await _node.Clock.AdvanceUntilAsync(() => _node.Monitor.Tap.Count == 0, TimeSpan.FromMilliseconds(10));
    }

    [Fact]
    public async Task The_default_exchange_shows_only_the_named_queue()
    {
        await Admin.Put("/v1/queues/secret");
        (await Alice.Get("/v1/exchanges/amq.default/tail")).Status.ShouldBe(400);
        (await Alice.Get("/v1/exchanges/amq.default/tail?key=secret")).Status.ShouldBe(403);
        (await Admin.Get("/v1/exchanges/amq.default/tail?key=%23")).Status.ShouldBe(404);
        using EventReader tail = await Alice.Tail("amq.default", "?key=jobs");

        await Admin.Post("/v1/queues/secret/messages", """{"body":"m"}""");
        await Admin.Post("/v1/queues/jobs/messages", """{"body":"m"}""");

        (await NextAsync(tail)).ShouldBe("jobs routed 1");
    }

    [Fact]
    public async Task Direct_replies_and_the_exclusive_queue_of_another_user_are_not_shown()
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        await using IConnection connection = await _node.Http.Cluster.ConnectAsync();
        IChannel channel = await connection.CreateChannelAsync(new(true, true), token);
        using EventReader tail = await Alice.Tail("amq.default", "?key=jobs");

        await channel.QueueDeleteAsync("jobs", cancellationToken: token);
        await channel.QueueDeclareAsync("jobs", exclusive: true, cancellationToken: token);
        await channel.BasicPublishAsync("", "jobs", "secret"u8.ToArray(), token);

        Task<List<string>> names = tail.NamesAsync(int.MaxValue);
        await _node.Clock.AdvanceUntilAsync(names, TimeSpan.FromSeconds(1));
        (await names).ShouldBe(["start", "end"]);
        (await Alice.Get("/v1/exchanges/amq.default/tail?key=jobs")).ShouldBeProblem(Reason.NotPermitted, "exclusive");
        (await Admin.Get("/v1/exchanges/amq.default/tail?key=amq.rabbitmq.reply-to.1.a")).Status.ShouldBe(404);
    }

    [Fact]
    public async Task A_topic_permission_applies_to_the_pattern_and_to_each_message()
    {
        await Admin.Put("/api/topic-permissions/%2F/alice", """{"exchange":"news","write":"","read":"^a[.][^s]"}""");
        (await Alice.Get("/v1/exchanges/news/tail")).Status.ShouldBe(403);
        (await Alice.Get("/v1/exchanges/amq.topic/tail")).Status.ShouldBe(403);
        using EventReader tail = await Alice.Tail("news", "?key=a.*");

        await PublishAsync("a.secret");
        await PublishAsync("a.routed");

        (await NextAsync(tail)).ShouldBe("a.routed routed 1");
    }

    [Fact]
    public async Task A_tail_ends_with_its_permission_its_exchange_its_virtual_host_or_its_node()
    {
        await Admin.Put("/v1/vhosts/shop");
        using EventReader ofAlice = await Alice.Tail("news");
        using EventReader ofExchange = await Admin.Tail("news");
        using EventReader ofHost = await Admin.Tail("amq.direct", "?vhost=shop");
        using EventReader ofNode = await Admin.Tail("amq.direct");

        await _node.PermitAsync("alice", "", "", "");
        await ShouldEndAsync(ofAlice, Reason.NotPermitted);
        await Admin.Delete("/v1/exchanges/news");
        await ShouldEndAsync(ofExchange, Reason.NoSuchExchange);
        await Admin.Delete("/v1/vhosts/shop");
        await ShouldEndAsync(ofHost, Reason.NoSuchVirtualHost);
        _node.Http.Connections.BeginDraining();
        await ofNode.ShouldEndAsync(Reason.Stopping.Token);
    }

    [Fact]
    public async Task One_user_cannot_take_all_tails()
    {
        EventReader[] tails = await Task.WhenAll(Enumerable.Range(0, TailStreams.MaxTailsOfUser).Select(_ => Alice.Tail("news")));

        (await Alice.Get("/v1/exchanges/news/tail")).ShouldBeProblem(Reason.Overloaded, "8 tails");
        (await Admin.Get("/v1/exchanges/news/tail")).Status.ShouldBe(200);
        Array.ForEach(tails, tail => tail.Dispose());
    }

    private static async Task<string> NextAsync(EventReader tail)
    {
        JsonElement message = await tail.NextAsync("message");
        return $"{message.GetProperty("routingKey")} {message.GetProperty("outcome")} {message.GetProperty("queues")}";
    }

    private Task ShouldEndAsync(EventReader tail, Reason reason) =>
        _node.Clock.AdvanceUntilAsync(tail.ShouldEndAsync(reason.Token), TimeSpan.FromSeconds(1));

    private Task<Reply> PublishAsync(string routingKey, bool mustRoute = false) =>
        Admin.Post("/v1/exchanges/news/messages", JsonSerializer.Serialize(new { body = "m", routingKey, mustRoute }));
}
