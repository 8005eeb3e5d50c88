using RaftMQ.Broker;
using RaftMQ.Integration.Tests.Mqtt;
using RaftMQ.Integration.Tests.Rules;
using RaftMQ.Node;
using RaftMQ.Queues;
using RaftMQ.Queues.Limits;
using RaftMQ.Server.Hosting;
using RaftMQ.Testing.Amqp10;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Contract;

/// <summary>A node in the process of the test, for one case of the contract.</summary>
internal sealed class Scene : Stage, IAsyncDisposable
{
    public const int ClientBytes = 24 << 20;

    private Task<RawChannel>? _amqp;
    private Task<RawAmqp10Client>? _amqp10;
    private Task<RawMqttClient?>? _mqtt;

    private Scene(TestCluster cluster)
    {
        Cluster = cluster;
        Admin = new Service(cluster) { Login = FreshHost.Guest };
        Http = new Service(cluster) { Login = $"{User}:{Password}" };
    }

    /// <summary>Small enough for a will that needs no space.</summary>
    public static string Payload { get; } = new('p', 900);

    public TestCluster Cluster { get; }

    public override int LargeBytes => 1_000_000;

    public override int FloodBytes => 48 << 20;

    public override Uri HttpPort => Cluster.Urls[0];

    public override Uri AmqpPort => Cluster.Embedded.Nodes[0].AmqpUri;

    public override Uri MqttPort => Cluster.Embedded.MqttUri;

    public MessageBroker Broker => Cluster.BrokerOf(1);

    public Service Admin { get; }

    /// <summary>The HTTP client of <see cref="Stage.User"/>.</summary>
    public Service Http { get; }

    /// <summary>For each group of client errors: the queue in whose diagnosis it appears, or null.</summary>
    public string?[] QueuesOfErrors =>
        [.. Broker.ClientErrors.Recent().SelectMany(tenant => tenant.Errors, (_, error) => error.Queue)];

    public static async Task<Scene> StartAsync(Func<NodePlan, NodePlan>? configure = null)
    {
        var scene = new Scene(await TestCluster.StartWithAsync(1, plan =>
        {
            NodeOptions node = plan.Node with { ClientBytes = ClientBytes, LendsFreeHeap = false };
            return (configure ?? (same => same))(plan with { Node = node });
        }));
        await scene.SetUpAsync();
        return scene;
    }

    /// <summary>A new name that fills most of the 255 bytes that a name may have.</summary>
    public static string LongName(int number) => $"{number}".PadRight(200, 'n');

    /// <summary>The other virtual host can store a message, and can consume it.</summary>
    public async Task BystanderWorksAsync()
    {
        await AdminAsync(HttpMethod.Post, "/v1/queues/bystander/messages?vhost=other", new { body = "hello" });
        (await AdminAsync(HttpMethod.Post, "/v1/queues/bystander/receive?vhost=other")).Body.ShouldContain("hello");
    }

    public async Task<T> ReadAsync<T>(Func<QueueEngine, T> read) => (await Cluster.QueuesOf(1).ReadAsync(read, default)).Value!;

    public Task<long> UsedAsync(Resource resource) => ReadAsync(state => state.Used(0, resource));

    /// <summary>The one AMQP channel of <see cref="Stage.User"/>.</summary>
    public Task<RawChannel> AmqpAsync() =>
        _amqp ??= KeepAsync<RawChannel>(RawChannel.OpenAsync(Cluster, "/", User, Password)!)!;

    /// <summary>The one client of AMQP 1.0 of <see cref="Stage.User"/>.</summary>
    public Task<RawAmqp10Client> Amqp10Async() => _amqp10 ??= Amqp10Driver.OpenAsync(this);

    /// <summary>The one MQTT client of <see cref="Stage.User"/> that the ways share; null if the broker has refused it.</summary>
    public Task<RawMqttClient?> MqttAsync(MqttConnect connect) =>
        _mqtt ??= KeepAsync(RawMqttClient.TryConnectAsync(Cluster, connect));

    /// <summary>Lets the next way connect again. Some refusals close the connection.</summary>
    public void ForgetClients() => (_mqtt, _amqp, _amqp10) = (null, null, null);

    public override Task CloseClientsAsync()
    {
        DisposeClients();
        return Eventually.TrueAsync(async () => await UsedAsync(Resource.Consumers) == 0, () => "a consumer is left");
    }

    public override async Task WhenCalmAsync()
    {
        long before = -1;
        for (int calmRounds = 0; calmRounds < 10;)
        {
            await Admin.Get("/v1/queues/sink");
            await Eventually.PauseAsync();
            long now = Broker.Memory.BytesOf(MemoryUse.Fixed) + Broker.Memory.UsedBytes;
            calmRounds = now == before ? calmRounds + 1 : 0;
            before = now;
        }
    }

    /// <summary>The end of the cluster also checks that the clients have left no memory in the books.</summary>
    public async ValueTask DisposeAsync()
    {
        DisposeClients();
        await Http.DisposeAsync();
        await Admin.DisposeAsync();
        Cluster.Logs.Lines.ShouldNotContain(line => line.Contains("internal error", StringComparison.Ordinal));
    }

    protected override Task<Reply> SendAsAdminAsync(HttpMethod method, string path, string? json, string? key) =>
        Admin.Send(method, path, json, key);
}
