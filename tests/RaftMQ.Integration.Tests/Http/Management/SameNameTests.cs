using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RaftMQ.Queues.Limits;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Management;

/// <summary>The management API tells apart two things that differ in only one field.</summary>
public sealed class SameNameTests : IAsyncLifetime
{
    private Service _service = null!;

    public async ValueTask InitializeAsync()
    {
        _service = await Service.StartAsync(new EngineLimits());
        _service.Login = "guest:guest";
    }

    public ValueTask DisposeAsync() => _service.DisposeAsync();

    [Fact]
    public async Task A_queue_and_an_exchange_of_one_name_have_their_own_bindings()
    {
        await _service.Put("/api/queues/%2F/same", """{"durable":true}""");
        await _service.Put("/api/exchanges/%2F/same", """{"type":"fanout"}""");
        await _service.Post("/api/bindings/%2F/e/amq.direct/q/same", """{"routing_key":"to-queue"}""");
        await _service.Post("/api/bindings/%2F/e/amq.direct/e/same", """{"routing_key":"to-exchange"}""");

        (await TextsAsync("/api/bindings/%2F/e/amq.direct/q/same", "routing_key")).ShouldBe(["to-queue"]);
        (await TextsAsync("/api/bindings/%2F/e/amq.direct/e/same", "routing_key")).ShouldBe(["to-exchange"]);
    }

    [Fact]
    public async Task Queues_of_one_name_in_two_virtual_hosts_have_their_own_consumers()
    {
        await _service.Put("/api/vhosts/shop");
        await using IConnection first = await ConsumeAsync("/");
        await using IConnection second = await ConsumeAsync("shop");

        Reply queue = await _service.Get("/api/queues/shop/jobs");

        queue.Json.GetProperty("consumer_details").EnumerateArray().Select(each => each.GetProperty("consumer_tag").GetString())
            .ShouldBe(["shop"]);

        async Task<IConnection> ConsumeAsync(string host)
        {
            IConnection connection = await _service.Cluster.ConnectAsync(virtualHost: host);
            IChannel channel = await connection.CreateChannelAsync();
            await channel.QueueDeclareAsync("jobs", durable: true, exclusive: false, autoDelete: false);
            await channel.BasicConsumeAsync("jobs", autoAck: false, consumerTag: host, new AsyncEventingBasicConsumer(channel));
            return connection;
        }
    }

    [Theory]
    [InlineData("write")]
    [InlineData("read")]
    public async Task A_topic_permission_changes_if_only_one_pattern_differs(string pattern)
    {
        const string Path = "/api/topic-permissions/%2F/anna";
        const string Permission = """{"exchange":"amq.topic","write":"old-write","read":"old-read"}""";
        await _service.Put("/api/users/anna", """{"password":"a long password","tags":""}""");
        await _service.Put(Path, Permission);

        await _service.Put(Path, Permission.Replace($"old-{pattern}", "new"));

        (await TextsAsync(Path, pattern)).ShouldBe(["new"]);
    }

    private async Task<string?[]> TextsAsync(string path, string field) =>
        [.. (await _service.Get(path)).Json.EnumerateArray().Select(each => each.GetProperty(field).GetString())];
}
