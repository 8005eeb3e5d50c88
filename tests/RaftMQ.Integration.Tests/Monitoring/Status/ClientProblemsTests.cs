using System.Text.Json;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RabbitMQ.Client.Exceptions;
using RaftMQ.Amqp.Wire;
using RaftMQ.Broker.Problems;
using RaftMQ.Contracts;
using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Monitoring.Status;

public sealed class ClientProblemsTests : IAsyncLifetime
{
    private readonly List<IConnection> _connections = [];
    private readonly List<RawConnection> _pool = [];
    private SecuredService _node = null!;

    private TestCluster Cluster => _node.Http.Cluster;

    private ClientErrors Errors => Cluster.BrokerOf(1).ClientErrors;

    public async ValueTask InitializeAsync() => _node = await SecuredService.StartAsync();

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_connections.Select(connection => connection.DisposeAsync().AsTask()));
        _pool.ForEach(connection => connection.Dispose());
        await _node.DisposeAsync();
    }

    [Fact]
    public async Task The_same_error_again_and_again_warns_its_user_and_the_monitors_until_it_ends()
    {
        await _node.AddUserAsync("shop");
        await _node.PermitAsync("shop", ".*", ".*", ".*");
        await _node.AddUserAsync("other");
        await _node.PermitAsync("other", ".*", ".*", ".*");
        IConnection checkout = await ConnectAsync("checkout", "shop");
        for (int i = 0; i < 5; i++)
        {
            (await ProblemsAsync()).ShouldBeEmpty();
            Cluster.Clock.Advance(TimeSpan.FromSeconds(10));
            IChannel channel = await checkout.CreateChannelAsync(new(true, true));
            await Should.ThrowAsync<OperationInterruptedException>(channel.QueueBindAsync("jobs", "payments-prod", ""));
        }

        (await ProblemsAsync()).ShouldHaveSingleItem()
            .ShouldMatch("^failing-client: checkout as shop .* 5 times with 404 NOT_FOUND");
        (await ProblemsAsync("shop")).Length.ShouldBe(1);
        (await ProblemsAsync("other")).ShouldBeEmpty();
        Cluster.Clock.Advance(TimeSpan.FromSeconds(61));
        (await ProblemsAsync()).ShouldBeEmpty();
    }

    [Theory]
    [InlineData("amqp", 406, false, 10, true)]
    [InlineData("amqp", null, false, 130, true)]
    [InlineData("amqp", 406, false, 0, false)]
    [InlineData("amqp", 406, false, 400, false)]
    [InlineData("amqp", 404, true, 10, false)]
    [InlineData("amqp", 320, false, 10, false)]
    [InlineData("mqtt", 0x8D, false, 10, false)]
    [InlineData("mqtt", 0x87, false, 10, true)]
    public async Task One_event_rare_errors_and_the_errors_of_healthy_clients_are_no_loop(
        string protocol, int? code, bool isRoutine, int intervalSeconds, bool warns)
    {
        for (int i = 0; i < 8; i++)
        {
            Cluster.Clock.Advance(TimeSpan.FromSeconds(intervalSeconds));
            Errors.Record(new(ClientErrorReport.ConnectionClosed, protocol, "the cause", code, Routine: isRoutine));
        }

        (await ProblemsAsync()).Length.ShouldBe(warns ? 1 : 0);
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 0)]
    public async Task A_refusal_warns_if_its_publisher_has_no_confirms(bool hasConfirms, int problems)
    {
        IChannel channel = await (await ConnectAsync("bookings")).CreateChannelAsync(new(hasConfirms, false));
        var arguments = new Dictionary<string, object?> { ["x-max-length"] = 2, ["x-overflow"] = "reject-publish" };
        await channel.QueueDeclareAsync("mails", true, false, false, arguments);
        for (int i = 0; i < 3; i++)
        {
            await channel.BasicPublishAsync("", "mails", new byte[1]);
        }

        await channel.BasicAckAsync((await channel.BasicGetAsync("mails", autoAck: false))!.DeliveryTag, multiple: false);
        await channel.QueueDeclarePassiveAsync("mails");

        string[] found = await ProblemsAsync();
        found.Length.ShouldBe(problems, string.Join("\n", found));
        found.ShouldAllBe(text => text.StartsWith("full: mails: the full queue has refused 1 message, and bookings"));
    }

    [Theory]
    [InlineData(25, 25, 1)]
    [InlineData(130, 0, 0)]
    public async Task Connections_that_only_grow_warn_but_a_large_pool_does_not(int atFirst, int eachMinute, int problems)
    {
        await ConnectManyAsync(atFirst);
        for (int minute = 0; minute < 6; minute++)
        {
            Cluster.Clock.Advance(TimeSpan.FromSeconds(61));
            await ProblemsAsync();
            await ConnectManyAsync(eachMinute);
        }

        string[] found = await ProblemsAsync();
        found.Length.ShouldBe(problems, string.Join("\n", found));
        found.ShouldAllBe(text => text.StartsWith("connection-leak: the connections of pool#"));

        async Task ConnectManyAsync(int count)
        {
            for (int i = 0; i < count; i++)
            {
                // A stock client has heartbeats, which it would miss when the clock jumps.
                _pool.Add(new RawConnection(Cluster));
                await _pool[^1].SendAsync(
                    RawClient.WithChannel(user: "admin", password: SecuredService.Password, name: $"pool#{_pool.Count}").Written);
                await _pool[^1].ReadAsync(AmqpMethod.ChannelOpenOk);
            }
        }
    }

    [Theory]
    [InlineData(25, 25, 1)]
    [InlineData(130, 0, 0)]
    public async Task Channels_that_only_grow_warn_but_a_large_pool_does_not(int atFirst, int eachMinute, int problems)
    {
        using var client = new RawConnection(Cluster);
        await client.SendAsync(RawClient.WithChannel(user: "admin", password: SecuredService.Password, name: "shop").Written);
        await client.ReadAsync(AmqpMethod.ChannelOpenOk);
        ushort last = 1;
        await OpenManyAsync(atFirst);
        for (int minute = 0; minute < 6; minute++)
        {
            Cluster.Clock.Advance(TimeSpan.FromSeconds(61));
            await ProblemsAsync();
            await OpenManyAsync(eachMinute);
        }

        string[] found = await ProblemsAsync();
        found.Length.ShouldBe(problems, string.Join("\n", found));
        found.ShouldAllBe(text => text.StartsWith("connection-leak: the channels of shop"));

        async Task OpenManyAsync(int count)
        {
            for (int i = 0; i < count; i++)
            {
                var frames = new FrameWriter();
                frames.Add(++last, AmqpMethod.ChannelOpen, "");
                await client.SendAsync(frames.Written);
                await client.ReadAsync(AmqpMethod.ChannelOpenOk);
            }
        }
    }

    [Theory]
    [InlineData("amq.gen-", 1)]
    [InlineData("jobs-", 0)]
    public async Task The_consumers_of_several_queues_are_one_client_only_if_the_names_are_generated(string prefix, int problems)
    {
        for (int i = 0; i < 8; i++)
        {
            Cluster.Clock.Advance(TimeSpan.FromSeconds(10));
            Errors.Record(new(ClientErrorReport.ChannelClosed, "amqp", "tag", 406) { Queue = prefix + i, WasConsuming = true });
        }

        (await ProblemsAsync()).Length.ShouldBe(problems);
    }

    [Fact]
    public async Task Errors_before_a_long_pause_do_not_count()
    {
        foreach (int seconds in (int[])[.. Enumerable.Repeat(10, 200), 3_000])
        {
            Cluster.Clock.Advance(TimeSpan.FromSeconds(seconds));
            Errors.Record(new(ClientErrorReport.ChannelClosed, "amqp", "the cause", 406));
        }

        (await ProblemsAsync()).ShouldBeEmpty();
    }

    [Theory]
    [InlineData(true, "images", true)]
    [InlineData(true, "videos", false)]
    [InlineData(null, "images", false)]
    public async Task A_queue_names_the_error_of_its_consumer_instead_of_a_guess(
        bool? wasConsuming, string firstQueue, bool namesIt)
    {
        IChannel channel = await (await ConnectAsync("resizer")).CreateChannelAsync();
        await channel.QueueDeclareAsync("images", true, false, false);
        await channel.BasicPublishAsync("", "images", new byte[1]);
        for (int i = 0; i < 12; i++)
        {
            BasicGetResult image = (await channel.BasicGetAsync("images", autoAck: false))!;
            await channel.BasicNackAsync(image.DeliveryTag, multiple: false, requeue: true);
        }

        foreach (string queue in (string[])[firstQueue, "images", "images"])
        {
            var error = new ClientErrorReport(ClientErrorReport.ConnectionClosed, "amqp", "missed heartbeats", User: "admin");
            Errors.Record(
                error with { Queue = queue, WasConsuming = wasConsuming }, Cluster.BrokerOf(1).Clients.All[0].VirtualHost);
        }

        var ofPublisher = new ClientErrorReport(ClientErrorReport.ChannelClosed, "amqp", "inequivalent arg") { Queue = "images" };
        Errors.Record(ofPublisher, Cluster.BrokerOf(1).Clients.All[0].VirtualHost);

        (await ProblemsAsync()).Any(text => !text.StartsWith("no-consumer", StringComparison.Ordinal)
            && text.Contains("was disconnected 3 times with missed heartbeats", StringComparison.Ordinal)).ShouldBe(namesIt);
    }

    [Fact]
    public async Task A_stopped_service_is_one_warning_also_for_a_user_who_sees_only_one_of_its_queues()
    {
        string[] queues = ["invoices", "refunds"];
        IConnection billing = await ConnectAsync("billing");
        IChannel worker = await billing.CreateChannelAsync();
        foreach (string queue in queues)
        {
            await _node.AddUserAsync(queue);
            await _node.PermitAsync(queue, $"^{queue}$", $"^{queue}$", $"^{queue}$");
            await worker.QueueDeclareAsync(queue, true, false, false);
            await worker.BasicConsumeAsync(queue, autoAck: true, new AsyncEventingBasicConsumer(worker));
        }

        IChannel publisher = await (await ConnectAsync("shop")).CreateChannelAsync(new(true, true));
        await billing.CloseAsync();
        foreach (string queue in queues)
        {
            await publisher.BasicPublishAsync("", queue, new byte[1]);
            var error = new ClientErrorReport(ClientErrorReport.ChannelClosed, "amqp", "inequivalent arg") { Queue = queue };
            for (int i = 0; i < 3; i++)
            {
                Errors.Record(error with { WasConsuming = true }, Cluster.BrokerOf(1).Clients.All[^1].VirtualHost);
            }
        }

        (await ProblemsAsync()).ShouldHaveSingleItem().ShouldStartWith("no-consumer");
        foreach (string queue in queues)
        {
            (await ProblemsAsync(queue)).ShouldHaveSingleItem().ShouldMatch($"^no-consumer.*{queue}");
        }
    }

    private async Task<IConnection> ConnectAsync(string name, string user = "admin")
    {
        var factory = new ConnectionFactory
        {
            HostName = "127.0.0.1",
            Port = Cluster.PortOf(1),
            UserName = user,
            Password = SecuredService.Password,
            RequestedHeartbeat = TimeSpan.FromHours(10),
            AutomaticRecoveryEnabled = false,
        };
        _connections.Add(await factory.CreateConnectionAsync(name));
        return _connections[^1];
    }

    /// <summary>The problems of clients and queues in a new sample.</summary>
    private async Task<string[]> ProblemsAsync(string user = "admin")
    {
        Cluster.Clock.Advance(TimeSpan.FromSeconds(1));
        JsonElement problems = (await _node.As(user).Get("/v1/overview")).Json.GetProperty("problems");
        return [.. problems.EnumerateArray().Select(each => $"{each.GetProperty("code")}: {each.GetProperty("text")}")];
    }
}
