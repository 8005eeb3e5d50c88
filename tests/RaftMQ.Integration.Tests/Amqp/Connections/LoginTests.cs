using System.Net.Sockets;
using RabbitMQ.Client;
using RabbitMQ.Client.Exceptions;
using RaftMQ.Broker.Security;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Users;

namespace RaftMQ.Integration.Tests.Amqp.Connections;

/// <summary>Stored users and tokens, and the end of a login.</summary>
public sealed class LoginTests
{
    [Fact]
    public async Task Only_valid_credentials_open_only_permitted_virtual_hosts()
    {
        await using TestCluster cluster = await SecuredCluster.StartAsync();
        await cluster.CreateHostAsync("other");
        await cluster.AddUserAsync("shop", "", "", "");
        string expired = (await AddTokenAsync(cluster, TimeSpan.FromSeconds(-1))).Text;

        (await RefusalAsync(cluster.LogInAsync("", expired))).ShouldContain("ACCESS_REFUSED");
        (await RefusalAsync(cluster.LogInAsync("shop", "wrong"))).ShouldContain("the user or the password is wrong");
        (await RefusalAsync(cluster.LogInAsync("nobody"))).ShouldContain("the user or the password is wrong");
        (await RefusalAsync(cluster.LogInAsync("shop", virtualHost: "other"))).ShouldContain("access to vhost 'other' refused");
        await TestCluster.EventuallyAsync(() => cluster.BrokerOf(1).ClientErrors.Recent().SelectMany(tenant => tenant.Errors)
            .Any(error => error is { Code: 530, IsAccessDenied: true }));
        await using IConnection connection = await cluster.LogInAsync("shop");
        cluster.Clients.All.ShouldHaveSingleItem().Caller.Login.User.ShouldBe("shop");
    }

    [Fact]
    public async Task The_time_in_which_a_client_waits_for_its_login_does_not_count_against_it()
    {
        await using TestCluster cluster = await SecuredCluster.StartAsync();
        await cluster.AddUserAsync("shop", "", "", "");
        TaskCompletionSource[] reads = [new(), new()];
        cluster.Clock.Freeze();
        cluster.Node.FallBehind();
        cluster.Node.ReadyToRead = reads[0].Task;

        // The node reads before it sends connection.start, and again for the users.
        Task<IConnection> login = cluster.LogInAsync("shop");
        foreach ((int done, TaskCompletionSource read) in reads.Index())
        {
            await TestCluster.EventuallyAsync(() => cluster.Node.PausedReads > done);

            // The handshake timeout counts ticks, and one advance gives only one tick.
            TimeSpan until = cluster.Clock.Ahead + TimeSpan.FromMinutes(1);
            await cluster.Clock.AdvanceUntilAsync(() => cluster.Clock.Ahead >= until, TimeSpan.FromSeconds(1));
            cluster.Node.ReadyToRead = reads[^1].Task;
            read.SetResult();
        }

        await using IConnection connection = await login;
    }

    [Theory]
    [InlineData("user")]
    [InlineData("permission")]
    [InlineData("token")]
    public async Task A_connection_on_another_node_is_closed_when_this_is_removed(string removed)
    {
        await using TestCluster cluster = await SecuredCluster.StartAsync(nodes: 3);
        await cluster.AddUserAsync("shop", "", "", "");
        (string id, string token) = await AddTokenAsync(cluster, TimeSpan.FromHours(1));
        await using IConnection connection =
            await cluster.LogInAsync("shop", removed == "token" ? token : SecuredCluster.Password, node: 2);

        await cluster.DoAsync<IOperation>(removed switch
        {
            "user" => new DeleteUser("shop"),
            "permission" => new DeletePermission("shop", 0),
            _ => new DeleteToken(id),
        });

        await cluster.Clock.AdvanceUntilAsync(() => !connection.IsOpen, RightsWatch.Interval);
        connection.CloseReason!.ReplyText.ShouldContain("the login of user 'shop' has ended");
    }

    [Theory]
    [InlineData("classic")]
    [InlineData("stream")]
    public async Task A_narrower_permission_closes_only_the_channel_of_a_forbidden_consumer(string type)
    {
        await using TestCluster cluster = await SecuredCluster.StartAsync();
        await cluster.AddUserAsync("shop", ".*", "", ".*");
        await using IConnection connection = await cluster.LogInAsync("shop");
        IChannel kept = await ConsumeAsync("kept");
        IChannel lost = await ConsumeAsync("lost");

        await cluster.DoAsync(new SetPermission(new Permission("shop", 0, ".*", "", "^kept$")));

        await cluster.Clock.AdvanceUntilAsync(() => !lost.IsOpen, RightsWatch.Interval);
        lost.CloseReason!.ReplyText.ShouldStartWith("ACCESS_REFUSED - read access to queue 'lost'");
        (await kept.ConsumerCountAsync("lost"), await kept.ConsumerCountAsync("kept")).ShouldBe((0u, 1u));
        cluster.BrokerOf(1).ClientErrors.Recent().SelectMany(tenant => tenant.Errors).ShouldHaveSingleItem()
            .IsAccessDenied.ShouldBeTrue();

        async Task<IChannel> ConsumeAsync(string queue)
        {
            IChannel channel = await connection.CreateChannelAsync();
            await channel.QueueDeclareAsync(
                queue, durable: true, exclusive: false, autoDelete: false,
                new Dictionary<string, object?> { ["x-queue-type"] = type });
            await channel.BasicQosAsync(0, 10, global: false);
            await channel.BasicConsumeAsync(queue, autoAck: false, new AsyncDefaultBasicConsumer(channel));
            return channel;
        }
    }

    [Fact]
    public async Task A_connection_outlasts_a_change_of_its_password()
    {
        await using TestCluster cluster = await SecuredCluster.StartAsync();
        await cluster.AddUserAsync("shop", ".*", "", "");
        await using IConnection connection = await cluster.LogInAsync("shop");

        await cluster.DoAsync(new SetUser("shop") { PasswordHash = "" });

        (await RefusalAsync(cluster.LogInAsync("shop"))).ShouldContain("the user or the password is wrong");
        await connection.UpdateSecretAsync("anything", "RabbitMQ does not check it");
        await (await connection.CreateChannelAsync()).QueueDeclareAsync("jobs");
    }

    [Fact]
    public async Task A_new_secret_replaces_the_old_one_but_not_the_user()
    {
        await using TestCluster cluster = await SecuredCluster.StartAsync();
        await cluster.AddUserAsync("shop", ".*", "", "");
        (string id, string token) = await AddTokenAsync(cluster, TimeSpan.FromHours(1));
        await using IConnection connection = await cluster.LogInAsync("", token);

        await connection.UpdateSecretAsync((await AddTokenAsync(cluster, TimeSpan.FromHours(1))).Text, "it expires");
        await cluster.DoAsync(new DeleteToken(id));

        await (await connection.CreateChannelAsync()).QueueDeclareAsync("jobs");
        await cluster.AddUserAsync("other", ".*", "", "");
        string foreign = (await AddTokenAsync(cluster, TimeSpan.FromHours(1), "other")).Text;
        (await RefusalAsync(connection.UpdateSecretAsync(foreign, "no"))).ShouldContain("another user");
    }

    [Fact]
    public async Task A_publisher_loses_a_permission_that_it_has_used()
    {
        await using TestCluster cluster = await SecuredCluster.StartAsync();
        await cluster.AddUserAsync("shop", ".*", "^jobs$", "");
        await using IConnection connection = await cluster.LogInAsync("shop");
        IChannel channel = await connection.CreateChannelAsync(new CreateChannelOptions(true, true));
        await channel.QueueDeclareAsync("jobs");
        await channel.BasicPublishAsync("", "jobs", true, new BasicProperties { UserId = "shop" }, "m"u8.ToArray());
        IChannel second = await connection.CreateChannelAsync(new CreateChannelOptions(true, true));
        (await RefusalAsync(second.BasicPublishAsync("", "other", "m"u8.ToArray()).AsTask())).ShouldContain("ACCESS_REFUSED");

        await cluster.DoAsync(new SetPermission(new Permission("shop", 0, "", "", "")));
        await TestCluster.EventuallyAsync(() => cluster.Node.Status.Accounts.FindPermission("shop", 0)!.Write == "");

        (await RefusalAsync(channel.BasicPublishAsync("", "jobs", "m"u8.ToArray()).AsTask())).ShouldContain("ACCESS_REFUSED");
    }

    [Fact]
    public async Task The_permission_for_one_queue_does_not_open_others_through_CC()
    {
        await using TestCluster cluster = await SecuredCluster.StartAsync();
        await cluster.AddUserAsync("shop", ".*", "^jobs$", "");
        await using IConnection connection = await cluster.LogInAsync("shop");
        IChannel channel = await connection.CreateChannelAsync(new CreateChannelOptions(true, true));
        await channel.BasicPublishAsync("", "jobs", "m"u8.ToArray());
        var copied = new BasicProperties { Headers = new Dictionary<string, object?> { ["CC"] = new List<object> { "other" } } };

        Task publish = channel.BasicPublishAsync("", "jobs", mandatory: false, copied, "m"u8.ToArray()).AsTask();

        (await RefusalAsync(publish)).ShouldContain("ACCESS_REFUSED");
    }

    [Fact]
    public async Task A_user_leaves_connections_and_channels_of_a_node_to_the_other_users_of_its_virtual_host()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            limits: options => options with { MaxConnections = 20, MaxNodeChannels = 30 },
            access: new AccessOptions { PasswordCost = HashCost.Fast });
        await cluster.AddUserAsync("leaking", "", "", "");
        await cluster.AddUserAsync("shop", "", "", "");
        var leaked = new List<IConnection>();
        while (leaked.Count < 17)
        {
            leaked.Add(await cluster.LogInAsync("leaking"));
        }

        // Each login has opened and closed a channel. The node may send close-ok just before it stops counting the channel.
        await TestCluster.EventuallyAsync(() => cluster.Clients.Counts.OfVirtualHosts(Resource.Channels).Length == 0);
        await Task.WhenAll(Enumerable.Range(0, 25).Select(_ => leaked[0].CreateChannelAsync()));

        (await RefusalAsync(cluster.LogInAsync("leaking")))
            .ShouldContain("user 'leaking' has used up its share of the 20 connections");
        (await RefusalAsync(leaked[0].CreateChannelAsync()))
            .ShouldContain("user 'leaking' has used up its share of the 30 channels");

        // The first connection has ended, and no longer counts against the limits.
        await TestCluster.EventuallyAsync(() => Record.ExceptionAsync(async () =>
            await (await cluster.LogInAsync("leaking")).CreateChannelAsync()).AsTask().Result is null);
        await using IConnection other = await cluster.LogInAsync("shop");
        await other.CreateChannelAsync();
        leaked.ForEach(connection => connection.Dispose());
    }

    [Fact]
    public async Task Silent_strangers_do_not_keep_a_user_out()
    {
        // The handshake timeout is out of reach, so only the arrival of the user can end a stranger.
        await using TestCluster cluster = await TestCluster.StartAsync(
            limits: options => options with { MaxHandshakes = 2, HandshakeMs = 3_600_000 },
            access: new AccessOptions { PasswordCost = HashCost.Fast });
        await using IConnection before = await cluster.LogInAsync("guest", "guest");
        using var stranger = new TcpClient();
        using var laterStranger = new TcpClient();
        foreach (TcpClient silent in new[] { stranger, laterStranger })
        {
            await silent.ConnectAsync("127.0.0.1", cluster.PortOf(1));
            await silent.GetStream().WriteAsync("AMQP\0\0\u0009\u0001"u8.ToArray());
            (await silent.GetStream().ReadAsync(new byte[1])).ShouldBe(1);
        }

        await using IConnection after = await cluster.LogInAsync("guest", "guest");

        Task ended = Record.ExceptionAsync(() => stranger.GetStream().CopyToAsync(Stream.Null)).AsTask();
        await ended.WaitAsync(Eventually.Patience);
        await before.CreateChannelAsync();
        cluster.ClientErrors.Lines.ShouldContain(line => line.Contains("too many clients have not logged in"));
    }

    private static async Task<(string Id, string Text)> AddTokenAsync(TestCluster cluster, TimeSpan life, string user = "shop")
    {
        (Token stored, string text) = TokenText.Create(user, DateTimeOffset.UtcNow + life, "");
        await cluster.DoAsync(new AddToken(stored));
        return (stored.Id, text);
    }

    private static async Task<string> RefusalAsync(Task attempt) =>
        (await Assert.ThrowsAnyAsync<Exception>(() => attempt)) is var refusal && refusal is BrokerUnreachableException
            ? refusal.InnerException!.Message
            : refusal.Message;
}
