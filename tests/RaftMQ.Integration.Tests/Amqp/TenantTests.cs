using System.Net.Sockets;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RabbitMQ.Client.Exceptions;
using RaftMQ.Broker.Cluster;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Users;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Integration.Tests.Amqp;

/// <summary>
/// One virtual host or user cannot starve the others. The error texts of their limits are those of RabbitMQ 4.2.
/// </summary>
public sealed class TenantTests
{
    [Fact]
    public async Task The_limits_of_a_virtual_host_refuse_connections_and_queues()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await cluster.DoAsync(
            new ChangeVirtualHostLimits(0, ResourceLimits.None.With(Resource.Connections, 1).With(Resource.Queues, 0)));
        IConnection first = await cluster.ConnectAsync();
        IChannel channel = await first.CreateChannelAsync();

        (await RefusalAsync(cluster.ConnectAsync()))
            .ShouldBe("530 NOT_ALLOWED - access to vhost '/' refused for user 'guest': connection limit (1) is reached");
        (await RefusalAsync(channel.QueueDeclareAsync("c")))
            .ShouldBe("406 PRECONDITION_FAILED - cannot declare queue 'c': queue limit in vhost '/' (0) is reached");

        await first.CloseAsync();
        await using IConnection second = await cluster.ConnectAsync();
        await second.CreateChannelAsync();
    }

    [Fact]
    public async Task The_limit_of_a_virtual_host_counts_the_connections_on_other_nodes()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await cluster.DoAsync(new ChangeVirtualHostLimits(0, ResourceLimits.None.With(Resource.Connections, 1)));
        cluster.Clients.Counts.AskOtherNodes = _ => Task.FromResult(new ClientUse(0, 1, 1));

        (await RefusalAsync(cluster.ConnectAsync())).ShouldEndWith("connection limit (1) is reached");
    }

    [Fact]
    public async Task The_limits_of_a_user_count_the_connections_and_channels_on_other_nodes()
    {
        await using TestCluster cluster = await SecuredCluster.StartAsync();
        await cluster.AddUserAsync("shop", "", "", "");
        await cluster.DoAsync(
            new SetUser("shop") { Limits = ResourceLimits.None.With(Resource.Connections, 2).With(Resource.Channels, 2) });
        await TestCluster.EventuallyAsync(() => cluster.Node.Status.Accounts.FindUser("shop")?.Limits.Resources.Any() == true);
        cluster.Clients.Counts.AskOtherNodes = _ => Task.FromResult(new ClientUse(1, 1, 1));
        await using IConnection connection = await cluster.LogInAsync("shop");
        await connection.CreateChannelAsync();

        (await RefusalAsync(cluster.LogInAsync("shop")))
            .ShouldBe("530 NOT_ALLOWED - connection refused for user 'shop': user connection limit (2) is reached");
        (await RefusalAsync(connection.CreateChannelAsync())).ShouldBe(
            "530 NOT_ALLOWED - number of channels opened for user 'shop' has reached the maximum allowed user limit of (2)");
    }

    [Fact]
    public async Task A_virtual_host_leaves_connections_and_channels_of_a_node_to_others()
    {
        await using TestCluster cluster =
            await TestCluster.StartAsync(limits: options => options with { MaxConnections = 40, MaxNodeChannels = 10 });
        await cluster.CreateHostAsync("other");
        var greedy = new List<IConnection>();
        while (greedy.Count < 36)
        {
            greedy.Add(await cluster.ConnectAsync());
        }

        await TestCluster.EventuallyAsync(() => cluster.Clients.Count == greedy.Count);
        await Task.WhenAll(greedy.Take(9).Select(connection => connection.CreateChannelAsync()));

        (await RefusalAsync(cluster.ConnectAsync())).ShouldContain("its share of the 40 connections of this node");
        (await RefusalAsync(greedy[^1].CreateChannelAsync())).ShouldContain("its share of the 10 channels of this node");
        await using IConnection other = await cluster.ConnectAsync(virtualHost: "other");
        await other.CreateChannelAsync();
        greedy.ForEach(connection => connection.Dispose());
    }

    [Fact]
    public async Task Clients_that_do_not_log_in_cannot_fill_the_last_places()
    {
        await using TestCluster cluster =
            await TestCluster.StartAsync(limits: options => options with { MaxConnections = 8, HandshakeMs = 3_600_000 });
        TcpClient[] silent = [.. Enumerable.Range(0, 8).Select(_ => new TcpClient("127.0.0.1", cluster.PortOf(1)))];
        int Closed() => silent.Count(client => client.Client.Poll(0, SelectMode.SelectRead));

        await Eventually.TrueAsync(
            () => Closed() == 3,
            () => $"{Closed()} connections are closed: "
                + string.Join('\n', cluster.Logs.Lines.Concat(cluster.ClientErrors.Lines)));

        await using IConnection connection = await cluster.ConnectAsync();
        await connection.CreateChannelAsync();
        Array.ForEach(silent, client => client.Dispose());
    }

    [Fact]
    public async Task A_full_node_closes_a_new_connection_at_once()
    {
        await using TestCluster cluster =
            await TestCluster.StartAsync(limits: options => options with { MaxConnections = 1, HandshakeMs = 3_600_000 });
        await using IConnection first = await cluster.ConnectAsync();
        await first.CreateChannelAsync();

        using var second = new TcpClient("127.0.0.1", cluster.PortOf(1));

        await TestCluster.EventuallyAsync(() => second.Client.Poll(0, SelectMode.SelectRead));
    }

    [Fact]
    public async Task Open_transactions_of_a_virtual_host_leave_memory_to_others()
    {
        await using TestCluster cluster =
            await TestCluster.StartAsync(configure: node => node with { ClientBytes = 1_150_000 });
        await cluster.CreateHostAsync("other");
        async Task<IConnection> HoldAsync(string host, int bytes)
        {
            IConnection connection = await cluster.ConnectAsync(virtualHost: host);
            IChannel channel = await connection.CreateChannelAsync();
            await channel.TxSelectAsync();
            await channel.BasicPublishAsync("", "q", new byte[bytes]);
            await channel.BasicQosAsync(0, 1, global: false);
            return connection;
        }

        await using IConnection first = await HoldAsync("/", 500_000), second = await HoldAsync("/", 900_000);
        Task<IConnection> third = HoldAsync("/", 900_000);
        await TestCluster.EventuallyAsync(() => cluster.BrokerOf(1).Backpressure.BlockedConnections == 1);

        await using IConnection other = await HoldAsync("other", 900_000);

        third.IsCompleted.ShouldBeFalse();
        await second.CloseAsync();
        await other.CloseAsync();
        await using IConnection last = await third;
    }

    [Fact]
    public async Task A_user_who_may_only_read_leaves_consumers_to_other_users()
    {
        await using TestCluster cluster = await SecuredCluster.StartAsync();
        await cluster.DoAsync(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxConsumers, 20)));
        await cluster.DoAsync(new DeclareQueue(QueueName.Of("jobs"), QueueSettings.Default));
        await cluster.AddUserAsync("greedy", "", "", "^jobs$");
        await cluster.AddUserAsync("modest", "", "", "^jobs$");
        await using IConnection greedy = await cluster.LogInAsync("greedy"), modest = await cluster.LogInAsync("modest");
        static Task ConsumeAsync(IChannel channel) =>
            channel.BasicConsumeAsync("jobs", autoAck: false, new AsyncEventingBasicConsumer(channel));
        IChannel many = await greedy.CreateChannelAsync();
        for (int i = 0; i < 17; i++)
        {
            await ConsumeAsync(many);
        }

        (await RefusalAsync(ConsumeAsync(await greedy.CreateChannelAsync()))).ShouldContain("is kept for other users");
        await ConsumeAsync(await modest.CreateChannelAsync());
    }

    [Fact]
    public async Task The_idle_connections_of_a_deleted_virtual_host_are_closed_also_if_its_name_is_used_again()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await cluster.CreateHostAsync("shop");
        await using IConnection connection = await cluster.ConnectAsync(virtualHost: "shop");
        await connection.CreateChannelAsync();

        await cluster.DoAsync(new DeleteVirtualHost(Utf8Text.Of("shop")));
        await cluster.CreateHostAsync("shop");

        await TestCluster.EventuallyAsync(() => connection.CloseReason is not null);
        connection.CloseReason!.ReplyText.ShouldBe("CONNECTION_FORCED - vhost 'shop' is deleted");
    }

    /// <summary>The stock client may return a connection before it has read the response to connection.open.</summary>
    private static Task<string> RefusalAsync(Task<IConnection> attempt)
    {
        return RefusalAsync(UseAsync());

        async Task UseAsync()
        {
            await using IConnection connection = await attempt;
            await connection.CreateChannelAsync();
        }
    }

    private static async Task<string> RefusalAsync(Task attempt)
    {
        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => attempt);
        ShutdownEventArgs reason =
            (refusal as OperationInterruptedException ?? (OperationInterruptedException)refusal.InnerException!).ShutdownReason!;
        return $"{reason.ReplyCode} {reason.ReplyText}";
    }
}
