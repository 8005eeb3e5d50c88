using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RaftMQ.Contracts;
using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Queues.Limits;
using RaftMQ.Testing.Amqp10;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Cli.Watching;

/// <summary>Any node can list and close the connections of the other nodes.</summary>
public sealed class RemoteConnectionTests : IAsyncLifetime
{
    private Service _asked = null!;

    public async ValueTask InitializeAsync() =>
        _asked = new Service(await Service.StartClusterAsync(3, new EngineLimits()), node: 2);

    public ValueTask DisposeAsync() => _asked.DisposeAsync();

    [Fact]
    public async Task A_closed_connection_leaves_the_list_before_its_client_replies()
    {
        _asked.Login = "guest:guest";
        using RawAmqp10Client client = await RawAmqp10Client.OpenAsync(_asked.Cluster.PortOf(3));
        await client.BeginAsync();
        string name = (await _asked.Get("/api/connections")).Json[0].GetProperty("name").GetString()!;

        await _asked.Delete($"/api/connections/{Uri.EscapeDataString(name)}");

        (await _asked.Get("/api/connections")).Json.GetArrayLength().ShouldBe(0);
    }

    [Fact]
    public async Task A_connection_of_AMQP_1_0_on_another_node_is_listed_with_its_protocol()
    {
        _asked.Login = "guest:guest";
        using RawAmqp10Client client = await RawAmqp10Client.OpenAsync(_asked.Cluster.PortOf(3));
        await client.BeginAsync();

        (await _asked.Get("/api/connections")).Json[0].GetProperty("protocol").GetString().ShouldBe("AMQP 1-0");
    }

    [Fact]
    public async Task A_connection_of_AMQP_1_0_is_found_by_its_container_id_and_is_closed_with_the_words_of_RabbitMQ()
    {
        _asked.Login = "guest:guest";
        using RawAmqp10Client client = await RawAmqp10Client.OpenAsync(_asked.Cluster.PortOf(3), ("container-id", "billing"));
        await client.BeginAsync();

        System.Text.Json.JsonElement listed = (await _asked.Get("/api/connections")).Json[0];
        await _asked.Delete($"/api/connections/{Uri.EscapeDataString(listed.GetProperty("name").GetString()!)}");

        listed.GetProperty("container_id").GetString().ShouldBe("billing");
        (await client.ExpectAsync("close")).Text("error.description").ShouldStartWith("Connection forced: ");
    }

    [Fact]
    public async Task A_follower_lists_and_closes_the_connections_and_channels_of_another_follower()
    {
        var factory = new ConnectionFactory { Uri = _asked.Cluster.Embedded.Nodes[2].AmqpUri, AutomaticRecoveryEnabled = false };
        await using IConnection connection = await factory.CreateConnectionAsync("billing");
        IChannel channel = await connection.CreateChannelAsync();
        await channel.QueueDeclareAsync("jobs", true, false, false);
        await channel.BasicQosAsync(0, 10, false);
        await channel.BasicConsumeAsync("jobs", autoAck: false, new AsyncEventingBasicConsumer(channel));
        await _asked.Post("/v1/queues/jobs/messages", """{"body":"m"}""");

        string[] consumer = CellsOf(await RunAsync("queue", "consumers", "jobs"));
        consumer[2..^1].ShouldBe(["subscribed", "1", "10", "none", "false", "0"]);
        consumer[^1].ShouldStartWith("billing at 127.0.0.1:");
        string[] listed = [];
        await Eventually.TrueAsync(
            async () => (listed = CellsOf(await ListAsync("bill")))
                is [_, _, "billing", "guest", "/", "1", "1", "1", "false"],
            () => string.Join(' ', listed));
        listed[0].ShouldStartWith($"{consumer[1]}-");
        listed[0].ShouldStartWith("3-");
        (await ListAsync("nobody")).ShouldBeEmpty();

        await CloseChannelAsync(connection, listed[0]);
        channel.IsOpen.ShouldBeTrue();

        string session = listed[0][..listed[0].LastIndexOf('-')];
        (await RunAsync("connection", "close", session, "--reason", "enough")).ShouldBe("closed\n");

        await Eventually.TrueAsync(() => connection.CloseReason is not null, () => "the connection is open");
        connection.CloseReason!.ReplyText.ShouldContain("enough");
        await UntilAsync(overview => overview.Totals is { Ready: 1, Consumers: 0 });

        // A client of basic.get has no priority. The command closes the connection by its full id.
        await using IConnection getter = await factory.CreateConnectionAsync("getter");
        IChannel getting = await getter.CreateChannelAsync();
        (await getting.BasicGetAsync("jobs", autoAck: false)).ShouldNotBeNull();
        consumer = CellsOf(await RunAsync("queue", "consumers", "jobs"));
        consumer[2..^1].ShouldBe(["cancelled", "1", "0", "none", "false", "0"]);
        await Eventually.TrueAsync(
            async () => (listed = CellsOf(await ListAsync("getter"))) is [_, _, "getter", ..], () => string.Join(' ', listed));
        (await RunAsync("connection", "close", listed[0])).ShouldBe("closed\n");
        await Eventually.TrueAsync(() => getter.CloseReason is not null, () => "the connection is open");
        await UntilAsync(overview => overview.Totals is { Ready: 1, Unacked: 0, Delivered: 2 });

        Task<string> ListAsync(string text) => RunAsync("connection", "list", "--search", text);
    }

    [Fact]
    public async Task A_connection_is_listed_as_blocked_while_its_publishes_are_paused()
    {
        _asked.Login = "guest:guest";
        await using IConnection connection = await _asked.Cluster.ConnectAsync(node: 3);
        IChannel channel = await connection.CreateChannelAsync(new CreateChannelOptions(true, true));
        await channel.QueueDeclareAsync("jobs", true, false, false);
        await channel.BasicPublishAsync("", "jobs", "first"u8.ToArray());
        await LimitMessagesAsync(1);

        Task paused = channel.BasicPublishAsync("", "jobs", "second"u8.ToArray()).AsTask();

        await UntilStateAsync("blocked");
        string list = await RunAsync("connection", "list");
        list.Split('\n')[0].ShouldEndWith("\tblocked");
        CellsOf(list)[^1].ShouldBe("true");

        await LimitMessagesAsync(1_000);
        await paused.WaitAsync(Eventually.Patience);

        await UntilStateAsync("running");
        (await RunAsync("connection", "list")).ShouldNotContain("blocked");

        Task LimitMessagesAsync(long most) =>
            _asked.Cluster.DoAsync(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMessages, most)));

        Task UntilStateAsync(string state) => Eventually.TrueAsync(
            async () => (await _asked.Get("/api/connections")).Json[0].GetProperty("state").GetString() == state,
            () => $"the connection is not {state}");
    }

    /// <summary>The cells of a list, without its titles.</summary>
    private static string[] CellsOf(string list) => list[(list.IndexOf('\n') + 1)..].TrimEnd().Split('\t');

    private async Task CloseChannelAsync(IConnection connection, string id)
    {
        IChannel second = await connection.CreateChannelAsync();

        (await RunAsync("connection", "close", id, "--channel", "2", "--reason", "stuck")).ShouldBe("closed\n");

        await Eventually.TrueAsync(() => second.CloseReason is not null, () => "the channel is open");
        second.CloseReason!.ReplyText.ShouldEndWith("stuck");
        (await _asked.Delete($"/v1/connections/{id}/channels/9")).Body.ShouldContain("no channel 9");
    }

    private Task UntilAsync(Func<Overview, bool> matches) => Eventually.TrueAsync(
        async () =>
        {
            // A node keeps its overview for a second.
            _asked.Cluster.Clock.Advance(TimeSpan.FromSeconds(1));
            return matches((await RunAsync("top", "--json")).As<Overview>());
        },
        () => "the overview does not match");

    private async Task<string> RunAsync(params string[] arguments)
    {
        (int code, string output, string error) = await Commands.RunAsync([.. arguments, "--url", $"http://{_asked.Address}"]);
        code.ShouldBe(0, error);
        return output;
    }
}
