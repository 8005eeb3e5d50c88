using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Logging;
using RabbitMQ.Client;
using RaftMQ.Broker.Security;
using RaftMQ.Cli.Serve;
using RaftMQ.Client.Login;
using RaftMQ.Consensus;
using RaftMQ.Contracts;
using RaftMQ.Integration.Tests.Cli;
using RaftMQ.Integration.Tests.Server.Configuration;
using RaftMQ.Replica;
using RaftMQ.Server;
using RaftMQ.Server.Hosting;
using RaftMQ.Server.Ports;
using RaftMQ.Server.Processes;

namespace RaftMQ.Integration.Tests.Server.Startup;

/// <summary>The first user and the definitions at the start of a node, which runs in the test process.</summary>
public sealed partial class NodeStartupTests : IDisposable
{
    private const string Complete = "Server startup complete";
    private const string Definitions = "RAFTMQ_DEFINITIONS_PATH=ROOT/d.json";

    private readonly FakeRoot _root = new();
    private ClusterVersions _versions = ReplicaOptions.Default.Understands;

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    public void Dispose() => _root.Dispose();

    [Fact, Slow]
    public async Task A_deleted_guest_does_not_come_back_and_later_variables_are_not_applied()
    {
        await using (RunningNode first = await StartAsync())
        {
            await first.Log.UntilLine(Complete);
            (await first.SendAsync(HttpMethod.Get, "/v1/whoami", null)).ShouldBe(HttpStatusCode.Unauthorized);
            await first.SendAsync(HttpMethod.Put, "/api/users/ada", "guest:guest", """{"password":"a","tags":"administrator"}""");
            (await first.SendAsync(HttpMethod.Delete, "/api/users/guest", "ada:a")).ShouldBe(HttpStatusCode.NoContent);
        }

        await using RunningNode second = await StartAsync("RABBITMQ_DEFAULT_PASS=guest");

        await second.Log.UntilLine(Wording.Of("settings for the first user are ignored"), "RABBITMQ_DEFAULT_PASS");
        (await second.SendAsync(HttpMethod.Get, "/v1/whoami", "guest:guest")).ShouldBe(HttpStatusCode.Unauthorized);
    }

    [Theory, Slow]
    [InlineData("", HttpStatusCode.OK)]
    [InlineData(""", {"name": "shop", "password": "s", "tags": ""}""", HttpStatusCode.Unauthorized)]
    public async Task The_image_opens_the_guest_of_the_definitions_only_if_they_have_no_other_user_also_without_their_mount(
        string others, HttpStatusCode expected)
    {
        _root.With(FakeRoot.ImageDefaults);
        _root.Write("d.json", $$"""{"users": [{"name": "guest", "password": "guest", "tags": "administrator"}{{others}}]}""");

        foreach (string[] variables in (string[][])[[Definitions], []])
        {
            await using RunningNode node = await StartAsync(variables);
            await node.Log.UntilLine(Complete);
            using var proxy = new HttpClient { BaseAddress = node.Url, DefaultRequestHeaders = { { "Via", "1.1 proxy" } } };
            proxy.DefaultRequestHeaders.Authorization = ClientCredentials.Basic("guest", "guest");

            (await proxy.GetAsync("/v1/whoami", Cancelled)).StatusCode.ShouldBe(expected);
            (await node.SendAsync(HttpMethod.Get, "/v1/whoami", "guest:guest")).ShouldBe(HttpStatusCode.OK);
        }
    }

    [Fact, Slow]
    public async Task A_client_that_comes_early_finds_the_user_and_the_last_queue_of_the_definitions()
    {
        IEnumerable<string> queues = Enumerable.Range(1, 1_000).Select(i => $$"""{"vhost":"/","name":"q{{i}}","durable":true}""");
        _root.Write("d.json", $$"""
            {"users": [{"name": "shop", "password": "s", "tags": ""}], "queues": [{{string.Join(',', queues)}}],
             "permissions": [{"user": "shop", "vhost": "/", "configure": ".*", "write": ".*", "read": ".*"}]}
            """);
        await using RunningNode node = await StartAsync(Definitions, "RAFTMQ_TIMEOUTS_LEADER_WAIT_MS=10000");
        await node.Log.UntilLine("amqp://");
        var factory = new ConnectionFactory { HostName = "127.0.0.1", Port = node.AmqpPort, UserName = "shop", Password = "s" };

        await using IConnection connection = await factory.CreateConnectionAsync(Cancelled);

        await using IChannel channel = await connection.CreateChannelAsync(cancellationToken: Cancelled);
        (await channel.QueueDeclarePassiveAsync("q1000", Cancelled)).QueueName.ShouldBe("q1000");
        (await node.SendAsync(HttpMethod.Get, "/v1/whoami", "guest:guest")).ShouldBe(HttpStatusCode.Unauthorized);
    }

    [Fact, Slow]
    public async Task The_node_is_not_ready_before_its_definitions_are_imported()
    {
        IEnumerable<string> users = Enumerable.Range(1, 100).Select(i => $$"""{"name":"u{{i}}","password":"password"}""");
        _root.Write("d.json", $$"""{"users": [{{string.Join(',', users)}}]}""");
        await using RunningNode node = await StartAsync(Definitions);
        await node.Log.UntilLine("amqp://");

        await Eventually.TrueAsync(
            async () => await node.SendAsync(HttpMethod.Get, "/healthz/ready", null) == HttpStatusCode.OK, () => "not ready");

        node.Log.Lines.ShouldContain(line => line.Contains(Wording.Of("is imported", "NodeStartup.Definitions.cs")));
    }

    [Fact]
    public async Task Refused_definitions_end_the_start_with_all_problems()
    {
        _root.Write("d.json", """{"queues": [{"vhost": "one", "name": "a"}, {"vhost": "two", "name": "b"}]}""");
        RunningNode node = await StartAsync(Definitions);

        CommandFailedException failure =
            await Should.ThrowAsync<CommandFailedException>(() => node.Running.WaitAsync(Eventually.Patience, Cancelled));

        failure.ExitCode.ShouldBe(ExitCode.Configuration);
        node.Log.Lines.Count(line => line.StartsWith("Error", StringComparison.Ordinal)).ShouldBe(2);
        node.Log.Lines.ShouldNotContain(line => line.Contains(Complete));
    }

    [Fact, Slow]
    public async Task A_client_that_has_reached_a_limit_cannot_keep_the_node_from_starting()
    {
        await using (RunningNode first = await StartAsync())
        {
            await first.Log.UntilLine(Complete);
            await first.SendAsync(HttpMethod.Put, "/api/vhost-limits/%2F/max-queues", "guest:guest", """{"value":1}""");
            await first.SendAsync(HttpMethod.Put, "/api/queues/%2F/other", "guest:guest", """{"durable":true}""");
        }

        _root.Write("d.json", """{"queues": [{"vhost": "/", "name": "q", "durable": true}]}""");
        await using RunningNode second = await StartAsync(Definitions);

        await second.Log.UntilLine("Error", "d.json", Wording.Of("is not imported"));
        await second.Log.UntilLine(Complete);
    }

    [Fact, Slow]
    public async Task A_client_that_has_deleted_the_queue_of_a_binding_cannot_keep_the_node_from_starting()
    {
        _root.Write("d.json", """
            {"bindings": [{"vhost": "/", "source": "amq.fanout", "destination": "gone", "destination_type": "queue"}]}
            """);
        await using RunningNode node = await StartAsync(Definitions);

        await node.Log.UntilLine("Error", "gone");
        await node.Log.UntilLine(Complete);
    }

    [Fact, Slow]
    public async Task Three_nodes_that_start_at_once_create_the_first_user_once()
    {
        string[] members = [.. Enumerable.Range(1, 3).Select(MemberOf)];
        Task<RunningNode> Start(int id) => StartAsync(
            $"RAFTMQ_NODE_ID={id}", $"RAFTMQ_MEMBERS={string.Join(',', members)}", $"RAFTMQ_DATA_FOLDER=ROOT/{id}",
            "RAFTMQ_CLIENT_LISTEN=" + members[id - 1][2..].Split('/')[0], "RAFTMQ_PEER_LISTEN=" + members[id - 1].Split('/')[1],
            "RABBITMQ_DEFAULT_USER=shop", "RABBITMQ_DEFAULT_PASS=s", "RABBITMQ_DEFAULT_VHOST=v");

        await using RunningNode one = await Start(1), two = await Start(2), three = await Start(3);

        RunningNode[] nodes = [one, two, three];
        await Task.WhenAll(nodes.Select(node => node.Log.UntilLine(Complete)));
        nodes.SelectMany(node => node.Log.Lines).Count(line => line.Contains("set-user shop")).ShouldBe(1);
        (await three.SendAsync(HttpMethod.Put, "/api/queues/v/q", "shop:s", "{}")).ShouldBe(HttpStatusCode.Created);
    }

    [Fact, Slow]
    public async Task A_first_user_without_its_permission_is_completed_at_the_next_start()
    {
        // This is the state that a node leaves if it is killed between the two steps.
        await using (RunningNode first = await StartAsync("RAFTMQ_CONTAINER=false", "RAFTMQ_DATA_FOLDER=ROOT/d"))
        {
            await first.Log.UntilLine(Complete);
            await first.SendAsync(HttpMethod.Put, "/api/users/ada", "guest:guest", """{"password":"a","tags":"administrator"}""");
        }

        await using RunningNode second =
            await StartAsync("RAFTMQ_DATA_FOLDER=ROOT/d", "RABBITMQ_DEFAULT_USER=ada", "RABBITMQ_DEFAULT_PASS=a");

        await second.Log.UntilLine(Complete);
        (await second.SendAsync(HttpMethod.Get, "/api/permissions/%2F/ada", "ada:a")).ShouldBe(HttpStatusCode.OK);
    }

    [Fact, Slow]
    public async Task Definitions_replace_a_lost_password_and_keep_the_permissions()
    {
        await using (RunningNode first = await StartAsync("RABBITMQ_DEFAULT_USER=shop", "RABBITMQ_DEFAULT_PASS=lost"))
        {
            await first.Log.UntilLine(Complete);
        }

        _root.Write("d.json", """{"users": [{"name": "shop", "password": "found", "tags": "administrator"}]}""");
        await using RunningNode second = await StartAsync(Definitions);

        await second.Log.UntilLine(Complete);
        (await second.SendAsync(HttpMethod.Put, "/api/queues/%2F/q", "shop:found", "{}")).ShouldBe(HttpStatusCode.Created);
        (await second.SendAsync(HttpMethod.Get, "/v1/whoami", "shop:lost")).ShouldBe(HttpStatusCode.Unauthorized);
    }

    [Fact, Slow]
    public async Task The_consumer_timeout_of_the_file_applies_to_queues_without_their_own()
    {
        _root.Write("etc/rabbitmq/rabbitmq.conf", "consumer_timeout = 1000\nmanagement.path_prefix = /mq");
        await using RunningNode node = await StartAsync();
        await node.Log.UntilLine(Complete);
        (await node.SendAsync(HttpMethod.Put, "/mq/api/queues/%2F/usual", "guest:guest", "{}")).ShouldBe(HttpStatusCode.Created);
        await node.SendAsync(
            HttpMethod.Put, "/api/queues/%2F/own", "guest:guest", """{"arguments":{"x-consumer-timeout":99000}}""");
        var factory = new ConnectionFactory { HostName = "127.0.0.1", Port = node.AmqpPort };
        await using IConnection connection = await factory.CreateConnectionAsync(Cancelled);

        await using IChannel own = await HoldAsync("own"), usual = await HoldAsync("usual");

        await Eventually.TrueAsync(() => usual.IsClosed, () => "the channel is open");
        usual.CloseReason!.ReplyText.ShouldContain("1000 ms");
        own.IsOpen.ShouldBeTrue();

        async Task<IChannel> HoldAsync(string queue)
        {
            IChannel channel = await connection.CreateChannelAsync(new(true, true), Cancelled);
            await channel.BasicPublishAsync("", queue, "job"u8.ToArray(), Cancelled);
            (await channel.BasicGetAsync(queue, autoAck: false, Cancelled)).ShouldNotBeNull();
            return channel;
        }
    }

    [Theory, Slow]
    [InlineData("", 5)]
    [InlineData("mqtt.allow_anonymous = true", 0)]
    public async Task A_device_without_a_user_name_logs_in_if_the_file_allows_that(string keys, int returnCode)
    {
        _root.Write("etc/rabbitmq/rabbitmq.conf", keys);
        string address = $"{FreePorts.TakeAddress()}";
        await using RunningNode node = await StartAsync($"RAFTMQ_MQTT_LISTEN={address}");
        await node.Log.UntilLine(Complete);
        using var device = new TcpClient();
        await device.ConnectAsync(IPEndPoint.Parse(address), Cancelled);

        await device.GetStream().WriteAsync((byte[])[0x10, 13, 0, 4, .. "MQTT"u8, 4, 2, 0, 0, 0, 1, (byte)'d'], Cancelled);

        byte[] reply = new byte[4];
        await device.GetStream().ReadExactlyAsync(reply, Cancelled);
        ((int)reply[3]).ShouldBe(returnCode);
    }

    [Theory, Slow]
    [InlineData("restore")]
    [InlineData("recover")]
    public async Task A_restored_folder_starts_beside_other_members_only_after_it_has_run_alone(string command)
    {
        string[] three =
            ["RAFTMQ_DATA_FOLDER=ROOT/new", "RAFTMQ_NODE_ID=1", $"RAFTMQ_MEMBERS={MemberOf(1)},{MemberOf(2)},{MemberOf(3)}"];
        string[] source = await MakeSourceAsync(command);
        (int code, _, string error) = await Commands.RunAsync([command, .. source, "--data", _root.PathOf("new")]);
        code.ShouldBe(0, error);

        for (int attempt = 0; attempt < 2; attempt++)
        {
            Task start = (await StartAsync(three)).Running.WaitAsync(Eventually.Patience, Cancelled);
            CommandFailedException refused = await Should.ThrowAsync<CommandFailedException>(() => start);
            refused.ExitCode.ShouldBe(ExitCode.DataRefused);
            refused.Message.ShouldMatch(@"\b2\b\D+\b3\b");
        }

        foreach (string[] variables in new[] { three[..1], three })
        {
            await using RunningNode node = await StartAsync(variables);
            await node.Log.UntilLine(Complete);
        }
    }

    /// <summary>Runs a node, and returns the arguments that name its backup or its folder.</summary>
    private async Task<string[]> MakeSourceAsync(string command)
    {
        await using RunningNode old = await StartAsync("RAFTMQ_CONTAINER=false", "RAFTMQ_DATA_FOLDER=ROOT/old");
        await old.Log.UntilLine(Complete);
        using var client = new HttpClient { BaseAddress = old.Url };
        client.DefaultRequestHeaders.Authorization = ClientCredentials.Basic("guest", "guest");
        await File.WriteAllBytesAsync(_root.PathOf("backup"), await client.GetByteArrayAsync("/v1/backup", Cancelled), Cancelled);
        string cluster = (await client.GetStringAsync("/v1/cluster", Cancelled)).As<ClusterReport>().Cluster!;
        return command == "restore" ? [_root.PathOf("backup")] : [_root.PathOf("old"), "--confirm", cluster[..8]];
    }

    private static string MemberOf(int id) => $"{id}={FreePorts.TakeAddress()}/{FreePorts.TakeAddress()}";

    /// <summary>Starts a node with the defaults of a container, but on loopback.</summary>
    private async Task<RunningNode> StartAsync(params string[] variables)
    {
        string[] ports = ["CLIENT", "PEER", "AMQP", "MANAGEMENT", "METRICS"];
        string[] all = [.. variables, FakeRoot.Container, .. ports.Select(p => $"RAFTMQ_{p}_LISTEN={FreePorts.TakeAddress()}")];
        NodePlan plan = await ServeCommand.PlanAsync(_root.Load([.. all.DistinctBy(each => each.Split('=')[0])]).Configuration);
        return new RunningNode(plan with
        {
            Access = plan.Access with { PasswordCost = HashCost.Fast },
            Node = plan.Node with { Replica = plan.Node.Replica with { Understands = _versions } },
        });
    }

    private sealed class RunningNode : IAsyncDisposable, ILoggerFactory
    {
        private readonly StopSignal _stop = new();
        private readonly NodePlan _plan;

        public RunningNode(NodePlan plan) => (_plan, Running) = (plan, NodeProcess.RunAsync(plan, this, _stop));

        public RecordedLog Log { get; } = new();

        public Task Running { get; }

        public Uri Url => new($"http://{_plan.Clients}");

        public int AmqpPort => _plan.ListenersOf(Protocol.Amqp)[0].Address.Port;

        public async Task<HttpStatusCode> SendAsync(HttpMethod method, string path, string? login, string? json = null)
        {
            using var client = new HttpClient();
            using var request = new HttpRequestMessage(method, $"http://{_plan.Clients}{path}");
            request.Content = json is null ? null : new StringContent(json, Encoding.UTF8, "application/json");
            request.Headers.Authorization =
                login is null ? null : new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(login)));
            using HttpResponseMessage response = await client.SendAsync(request, Cancelled);
            return response.StatusCode;
        }

        public async ValueTask DisposeAsync()
        {
            _stop.Request(new StopRequest("the test ends", HandsOver: false));
            await Running.WaitAsync(Eventually.Patience);
        }

        ILogger ILoggerFactory.CreateLogger(string categoryName) => Log;

        void ILoggerFactory.AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        void IDisposable.Dispose()
        {
        }
    }
}
