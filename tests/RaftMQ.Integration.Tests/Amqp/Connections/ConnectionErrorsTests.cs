using System.Text;
using System.Text.Json;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RabbitMQ.Client.Exceptions;
using RaftMQ.Amqp.Wire;
using RaftMQ.Contracts;
using RaftMQ.Integration.Tests.Cli;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Users;

namespace RaftMQ.Integration.Tests.Amqp.Connections;

/// <summary>What the log, the API and the command line say about the clients of AMQP.</summary>
public sealed class ConnectionErrorsTests
{
    [Fact]
    public async Task Channels_that_are_closed_with_406_are_logged_and_every_node_lists_them()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 3);
        foreach (uint node in (uint[])[2, 2, 3])
        {
            var factory = new ConnectionFactory { HostName = "127.0.0.1", Port = cluster.PortOf(node) };
            await using IConnection client = await factory.CreateConnectionAsync("billing");
            IChannel channel = await client.CreateChannelAsync();
            await channel.QueueDeclareAsync("orders", durable: true, false, false);
            var other = new Dictionary<string, object?> { ["x-max-length"] = 5 };
            await Should.ThrowAsync<OperationInterruptedException>(
                channel.QueueDeclareAsync("orders", true, false, false, other));
        }

        cluster.ClientErrors.Lines[0].ShouldMatch(
            """^Warning: channel-closed for the amqp client 127.0.0.1:\d+ "billing" \(user guest, vhost /\): 406 """
            + "PRECONDITION_FAILED - inequivalent arg 'x-max-length' for queue 'orders'");
        ClientErrorReport error = (await ErrorsAsync(cluster)).ShouldHaveSingleItem();
        (error.Count, error.Code, error.ClientName, error.Node, error.Routine).ShouldBe((3, 406, "billing", 3u, false));
        (await ErrorsAsync(cluster, search: "billing")).Count.ShouldBe(1);
        (await ErrorsAsync(cluster, search: "shipping")).ShouldBeEmpty();
        (await RunAsync(cluster, [], "errors")).ShouldMatch(
            "^406 PRECONDITION_FAILED - .*\n  channel closed 3 times, user guest, vhost /, last at .* UTC, client billing 127");
    }

    [Theory]
    [InlineData("a passive queue", "Information: channel-closed", "404 NOT_FOUND - no queue 'a'")]
    [InlineData("a passive exchange", "Information: channel-closed", "404 NOT_FOUND - no exchange 'a'")]
    [InlineData("a get", "Warning: channel-closed", "404 NOT_FOUND - no queue 'a'")]
    [InlineData("a publish", "Warning: channel-closed", "404 NOT_FOUND - no exchange 'a'")]
    [InlineData("a closed channel", "Warning: connection-closed", "504 CHANNEL_ERROR")]
    [InlineData("a virtual host", "Warning: connection-closed", "(user guest, vhost -): 530 NOT_ALLOWED - vhost a not found")]
    [InlineData("a password", "Warning: login-refused", "(user -, vhost -): 403 ACCESS_REFUSED - the user or the password")]
    [InlineData("silence", "Warning: connection-closed", "missed heartbeats")]
    [InlineData("AMQP 0-10", "Warning: connection-closed", "another version of AMQP")]
    [InlineData("AMQP 1.0", "Warning: connection-closed", "began without SASL")]
    [InlineData("a balancer", "Warning: connection-closed", "proxyProtocol.amqpFrom")]
    [InlineData("a health check", "Information: connection-closed", "does not speak AMQP")]
    public async Task Each_error_is_one_line(string cause, string start, string text)
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        using var client = new RawConnection(cluster);
        FrameWriter frames = cause switch
        {
            "a virtual host" => RawClient.WithChannel(virtualHost: "a"),
            "a password" => RawClient.WithChannel(user: "secret", password: "secret"),
            "silence" => RawClient.WithChannel(heartbeatSeconds: 5),
            "AMQP 0-10" or "AMQP 1.0" or "a balancer" or "a health check" => new FrameWriter(),
            _ => RawClient.WithChannel(),
        };
        AddCause(frames, cause);
        await client.SendAsync(frames.Written);

        Task<string> line = cluster.ClientErrors.UntilLine(text);
        await cluster.Clock.AdvanceUntilAsync(line, TimeSpan.FromSeconds(cause == "silence" ? 1 : 0));

        (await line).ShouldStartWith(start);
        cluster.ClientErrors.Lines.ShouldHaveSingleItem().ShouldNotContain("secret");
        (await ErrorsAsync(cluster)).ShouldHaveSingleItem().Routine.ShouldBe(start.StartsWith('I'));
    }

    [Fact]
    public async Task A_normal_close_and_a_reset_upload_are_no_errors()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using (IConnection normal = await cluster.ConnectAsync())
        {
            await (await normal.CreateChannelAsync()).CloseAsync();
            await normal.CloseAsync();
        }

        using (var reset = new RawConnection(cluster))
        {
            FrameWriter frames = RawClient.WithChannel();
            frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
            frames.ContentHeader(1, [0, 0], 600_000);
            frames.Body(1, new byte[400_000], 0, 400_000, 131_072);
            await reset.SendAsync(frames.Written);
            await TestCluster.EventuallyAsync(() => cluster.MemoryBytes > 300_000);
            reset.Reset();
        }

        await TestCluster.EventuallyAsync(() => cluster.BrokerOf(1).Memory.IsEmpty);
        cluster.Logs.Lines.Concat(cluster.ClientErrors.Lines).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_user_sees_only_its_own_errors_in_its_virtual_hosts()
    {
        await using TestCluster cluster = await SecuredCluster.StartAsync();
        foreach (string user in (string[])["anna", "ben"])
        {
            await cluster.AddUserAsync(user, configure: "", write: "", read: "");
            await using IConnection client = await cluster.LogInAsync(user);
            await Should.ThrowAsync<OperationInterruptedException>((await client.CreateChannelAsync()).QueueDeclareAsync(user));
            await Should.ThrowAsync<BrokerUnreachableException>(cluster.LogInAsync(user, "wrong"));
        }

        (await ErrorsAsync(cluster)).Count.ShouldBe(4);
        ClientErrorReport own = (await ErrorsAsync(cluster, user: "anna")).ShouldHaveSingleItem();
        (own.Kind, own.Code, own.User).ShouldBe((ClientErrorReport.ChannelClosed, 403, "anna"));

        await cluster.DoAsync(new DeletePermission("anna", 0));
        await Eventually.TrueAsync(async () => (await ErrorsAsync(cluster, user: "anna")).Count == 0, () => "anna sees errors");
    }

    [Fact]
    public async Task A_connection_has_rates_and_names_its_queues()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        cluster.Clock.Freeze();
        await using IConnection client = await cluster.ConnectAsync();
        IChannel channel = await client.CreateChannelAsync(new CreateChannelOptions(true, true));
        await channel.QueueDeclareAsync("orders", true, false, false);
        await channel.BasicConsumeAsync("orders", autoAck: false, new AsyncEventingBasicConsumer(channel));
        await channel.BasicConsumeAsync("orders", autoAck: false, new AsyncEventingBasicConsumer(channel));
        for (int i = 0; i < 12; i++)
        {
            await channel.BasicPublishAsync("", i < 8 ? "orders" : "nowhere", new byte[1]);
        }

        await TestCluster.EventuallyAsync(() => cluster.Clients.All[0].Rates == (12, 8));
        cluster.Clock.Advance(TimeSpan.FromSeconds(4));

        ConnectionReport listed = JsonSerializer
            .Deserialize(await RunAsync(cluster, [], "list", "--json"), ContractJson.Default.ConnectionList)!.Connections[0];
        (listed.PublishRate, listed.DeliveryRate, listed.Queues!.Single()).ShouldBe((3, 2, "orders"));
        await cluster.Clock.AdvanceUntilAsync(() => cluster.Clients.All[0].Rates == (0, 0), TimeSpan.FromSeconds(1));
    }

    [Theory]
    [InlineData("sort=consumers&order=desc&limit=3", "c5 c4 c3")]
    [InlineData("sort=unacked&order=desc&limit=2&offset=1", "c1 c2")]
    [InlineData("order=desc&limit=1", "c5")]
    [InlineData("sort=name&limit=2", "c0 c1")]
    public async Task A_sorted_page_has_the_first_connections_of_all_nodes(string query, string names)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 3);
        List<IConnection> clients = [];
        foreach (int i in (int[])[2, 3, 1, 0, 5, 4])
        {
            var factory = new ConnectionFactory { HostName = "127.0.0.1", Port = cluster.PortOf(i == 3 ? 1u : 2u) };
            clients.Add(await factory.CreateConnectionAsync($"c{i}"));
            IChannel channel = await clients[^1].CreateChannelAsync(new CreateChannelOptions(true, true));
            string queue = await channel.QueueDeclareAsync();

            // The client has i consumers, and holds 6 - i messages.
            for (int n = 0; n < 6 - i; n++)
            {
                await channel.BasicPublishAsync("", queue, new byte[1]);
                await channel.BasicGetAsync(queue, autoAck: false);
            }

            for (int n = 0; n < i; n++)
            {
                await channel.BasicConsumeAsync(queue, autoAck: false, new AsyncEventingBasicConsumer(channel));
            }
        }

        using var http = new HttpClient { BaseAddress = cluster.Urls[2] };
        ConnectionList list = JsonSerializer.Deserialize(
            await http.GetStringAsync($"/v1/connections?{query}"), ContractJson.Default.ConnectionList)!;

        (string.Join(' ', list.Connections.Select(each => each.ClientName)), list.Total).ShouldBe((names, 6));
        await Task.WhenAll(clients.Select(client => client.DisposeAsync().AsTask()));
    }

    [Fact]
    public async Task A_sorted_list_continues_over_several_pages_of_a_node()
    {
        const int Clients = 120;
        await using TestCluster cluster = await TestCluster.StartAsync();
        var factory = new ConnectionFactory { HostName = "127.0.0.1", Port = cluster.PortOf(1) };

        // With such names, a page has room for about 70 connections.
        string[] names = [.. Enumerable.Range(0, Clients).Select(i => $"worker-{i}{string.Concat(Enumerable.Repeat("-0", 90))}")];
        IConnection[] clients = await Task.WhenAll(names.Select(name => factory.CreateConnectionAsync(name)));
        await TestCluster.EventuallyAsync(() => cluster.Clients.Count == Clients);

        using var http = new HttpClient { BaseAddress = cluster.Urls[0] };
        ConnectionList list = JsonSerializer.Deserialize(
            await http.GetStringAsync("/v1/connections?sort=name&order=desc&limit=110"), ContractJson.Default.ConnectionList)!;

        list.Connections.Select(each => each.ClientName).ShouldBe(names.Reverse().Take(110));
        await Task.WhenAll(clients.Select(client => client.DisposeAsync().AsTask()));
    }

    private static void AddCause(FrameWriter frames, string cause)
    {
        const byte Passive = 1;
        switch (cause)
        {
            case "a passive queue":
                frames.Add(1, AmqpMethod.QueueDeclare, (ushort)0, "a", Passive, default(FieldTable));
                break;
            case "a passive exchange":
                frames.Add(1, AmqpMethod.ExchangeDeclare, (ushort)0, "a", "direct", Passive, default(FieldTable));
                break;
            case "a get" or "a closed channel":
                frames.Add(cause == "a get" ? (ushort)1 : (ushort)2, AmqpMethod.BasicGet, (ushort)0, "a", (byte)0);
                break;
            case "a publish":
                frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "a", "", (byte)0);
                frames.Content(1, default, "one"u8, 131_072);
                break;
            case "AMQP 0-10":
                frames.Bytes("AMQP\u0001\u0001\0\n"u8);
                break;
            case "AMQP 1.0":
                frames.Bytes("AMQP\0\u0001\0\0"u8);
                break;
            case "a balancer" or "a health check":
                frames.Bytes(Encoding.ASCII.GetBytes(cause == "a balancer" ? "PROXY TCP4" : "GET / HTTP"));
                break;
        }
    }

    private static async Task<IReadOnlyList<ClientErrorReport>> ErrorsAsync(
        TestCluster cluster, string? user = null, string? search = null)
    {
        string[] login = user is null ? [] : [$"RAFTMQ_USER={user}", $"RAFTMQ_PASSWORD={SecuredCluster.Password}"];
        string json = await RunAsync(
            cluster, login, search is null ? ["errors", "--json"] : ["errors", "--json", "--search", search]);
        return JsonSerializer.Deserialize(json, ContractJson.Default.ClientErrorList)!.Errors;
    }

    private static async Task<string> RunAsync(TestCluster cluster, string[] variables, params string[] arguments)
    {
        (int code, string output, string error) =
            await Commands.RunWithAsync(variables, ["connection", .. arguments, "--url", $"{cluster.Urls[0]}"]);
        code.ShouldBe(0, error);
        return output;
    }
}
