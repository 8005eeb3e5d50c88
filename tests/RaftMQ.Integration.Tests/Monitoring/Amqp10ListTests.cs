using System.Text.Json;
using RaftMQ.Integration.Tests.Http.Management.Statistics;
using RaftMQ.Testing.Amqp10;

namespace RaftMQ.Integration.Tests.Monitoring;

/// <summary>How the APIs and the metrics show AMQP 1.0. The clients are at node 1, and node 2 is asked.</summary>
public sealed class Amqp10ListTests : IAsyncLifetime
{
    private const string Uuid = "ID:748805da-c9ff-4c74-ae86-f484163b2f08:1";

    private readonly List<RawAmqp10Client> _clients = [];
    private WatchedCluster _cluster = null!;

    public async ValueTask InitializeAsync()
    {
        _cluster = await WatchedCluster.StartAsync();
        (await _cluster.SendAsync(1, HttpMethod.Put, "/v1/queues/q")).Status.ShouldBe(201);
    }

    public async ValueTask DisposeAsync()
    {
        _clients.ForEach(client => client.Dispose());
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task The_lists_show_a_connection_with_its_session_and_its_links()
    {
        RawSession session = await BeginAsync("billing");
        await (await session.SenderAsync("/queues/q", ("name", "out"))).PublishAsync("a");
        await (await session.ReceiverAsync("/queues/q", credit: 5, ("name", "in"))).ReceiveAsync();

        JsonElement own = (await GetAsync("/v1/connections?search=AMQP%201.0")).GetProperty("connections")[0];
        string path = $"/api/connections/{Uri.EscapeDataString(own.Show("name"))}";
        JsonElement listed = (await GetAsync($"{path}/sessions")).EnumerateArray().ShouldHaveSingleItem();

        own.Show("protocol", "clientName", "containerId", "channels", "consumers", "unacked", "queues", "withoutConfirms")
            .ShouldBe("""AMQP 1.0 billing billing [0] 1 1 ["q"] False""");
        (await GetAsync(path)).Show("protocol", "container_id").ShouldBe("AMQP 1-0 billing");
        listed.Show("channel_number", "outgoing_unsettled_deliveries").ShouldBe("0 1");
        listed.GetProperty("incoming_links")[0].Show("handle", "link_name", "target_address", "delivery_count")
            .ShouldBe("0 out /queues/q 1");
        listed.GetProperty("outgoing_links")[0].Show("handle", "link_name", "source_address", "queue_name", "credit")
            .ShouldBe("1 in /queues/q q 4");
        (await GetAsync("/api/consumers"))[0].Show("consumer_tag", "queue.name", "ack_required", "credit")
            .ShouldBe("in q True 4");
        (await GetAsync("/v1/queues/q/consumers?clients=true")).GetProperty("consumers")[0].Show("prefetch", "credit", "client")
            .ShouldStartWith("0 4 billing");
        (await GetAsync("/api/health/checks/protocol-listener/amqp10,amqp1.0")).Show("status").ShouldBe("ok");
        (await _cluster.SendAsync(1, HttpMethod.Get, "/metrics")).Body.Split('\n')
            .ShouldContain("raftmq_connections{network_protocol_name=\"amqp10\"} 1");
    }

    [Fact]
    public async Task The_links_of_a_session_may_fill_several_pages()
    {
        RawSession[] sessions = [await BeginAsync("many"), await _clients[0].BeginAsync()];
        foreach ((RawSession session, int handle) in sessions.SelectMany(_ => Enumerable.Range(0, 256), ValueTuple.Create))
        {
            await session.SenderAsync(null, ("name", $"{handle}".PadRight(1_000, 'x')));
        }

        string name = Uri.EscapeDataString((await GetAsync("/api/connections"))[0].Show("name"));
        JsonElement listed = await GetAsync($"/api/connections/{name}/sessions");

        listed.GetArrayLength().ShouldBe(2);
        foreach (JsonElement session in listed.EnumerateArray())
        {
            session.GetProperty("incoming_links").EnumerateArray().Select(link => link.GetProperty("handle").GetInt32())
                .ShouldBe(Enumerable.Range(0, 256));
        }
    }

    [Fact]
    public async Task An_operator_ends_the_session_0_and_then_the_connection()
    {
        RawSession session = await BeginAsync("billing");
        string path = $"/v1/connections/{(await GetAsync("/v1/connections")).GetProperty("connections")[0].Show("id")}";

        (await _cluster.SendAsync(2, HttpMethod.Delete, $"{path}/channels/0?reason=stuck")).Status.ShouldBe(200);
        Composite end = await session.ExpectAsync("end");
        (await _cluster.SendAsync(2, HttpMethod.Delete, $"{path}?reason=enough")).Status.ShouldBe(200);
        Composite close = await session.Client.ExpectAsync("close");

        end.Text("error.description").ShouldNotBeNull().ShouldContain("stuck");
        close.Text("error.condition").ShouldBe("amqp:connection:forced");
        close.Text("error.description").ShouldNotBeNull().ShouldContain("enough");
        (await ErrorsAsync()).Select(error => error.Show("kind", "routine"))
            .ShouldBe(["session-closed True", "connection-closed True"], ignoreOrder: true);
    }

    [Fact]
    public async Task A_refused_link_is_a_client_error_and_appears_in_the_history_of_its_queue()
    {
        RawSession session = await BeginAsync("billing");
        var source = new Composite("source", ("address", "/queues/q"), ("filter", Amqp10Codec.SymbolMap(("selector", "a = 1"))));

        await (await session.AttachReceiverAsync(null, ("source", source))).WhenDetachedAsync();

        (await ErrorsAsync()).ShouldHaveSingleItem().Show("kind", "protocol", "condition", "code", "clientName", "queue")
            .ShouldBe("link-closed amqp10 amqp:not-implemented - billing q");
        (await _cluster.SendAsync(1, HttpMethod.Get, "/v1/queues/q/history")).Body
            .ShouldContain("was refused 1 time with amqp:not-implemented - filters");
    }

    [Theory]
    [InlineData("billing", null, "billing")]
    [InlineData(Uuid, "mailer", "mailer")]
    [InlineData(Uuid, null, "guest")]
    public async Task The_trace_and_the_map_name_a_client_but_never_by_a_UUID(string container, string? name, string shown)
    {
        RawSession session = await BeginAsync(container, name);
        RawLink sender = await session.SenderAsync("/queues/q");
        RawLink receiver = await session.ReceiverAsync("/queues/q", credit: 1);
        await _cluster.SampleAsync();
        await sender.PublishAsync(RawMessage.Of(new Composite("properties", ("message-id", "4711")), RawMessage.Data("a")));
        RawDelivery delivery = await receiver.ReceiveAsync();
        await receiver.FlowAsync(0);
        await session.SettleAsync(delivery.Id, new Composite("released"));
        await receiver.FlowAsync(5);
        await session.AcceptAsync(await receiver.ReceiveAsync());

        JsonElement[] events = [];
        await Eventually.TrueAsync(
            async () => (events = [.. (await GetAsync("/v1/trace?id=4711")).GetProperty("messages").EnumerateArray()
                .SelectMany(message => message.GetProperty("events").EnumerateArray())]).Length == 5,
            () => $"the trace is incomplete: {string.Join(", ", events)}");
        await _cluster.SampleAsync();
        JsonElement map = await GetAsync("/v1/map");

        events.ShouldAllBe(each => each.Show("text").Contains(shown));
        map.GetProperty("nodes").EnumerateArray().Select(node => node.Show("kind", "name"))
            .ShouldBe(["queue q", $"publisher {shown}", $"consumer {shown}"], ignoreOrder: true);
    }

    private Task<JsonElement> GetAsync(string path) => _cluster.GetAsync(2, path);

    private async Task<JsonElement[]> ErrorsAsync() =>
        [.. (await GetAsync("/v1/client-errors")).GetProperty("errors").EnumerateArray()];

    private async Task<RawSession> BeginAsync(string container, string? name = null)
    {
        _clients.Add(await RawAmqp10Client.OpenAsync(
            _cluster.PortOf(1), ("container-id", container), ("properties", Amqp10Codec.SymbolMap(("connection_name", name)))));
        return await _clients[^1].BeginAsync();
    }
}
