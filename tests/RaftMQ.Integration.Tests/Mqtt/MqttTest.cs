using RaftMQ.Contracts;
using RaftMQ.Mqtt;
using RaftMQ.Mqtt.Connections;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.State;

namespace RaftMQ.Integration.Tests.Mqtt;

/// <summary>A test with one node, whose end also checks that no connection has left memory or an internal error behind.</summary>
public abstract class MqttTest : IAsyncLifetime
{
    /// <summary>While the result of the SUBSCRIBE is held, the node reads nothing after these packets.</summary>
    protected const string StopsTheReader = "82 [ 0002 00 'x' 00 ] A2 [ 0003 00 'x' ] 30 [ 'nowhere' 00 ]";

    private readonly List<Device> _devices = [];
    private readonly List<TaskCompletionSource> _holds = [];

    protected TestCluster Cluster { get; private set; } = null!;

    protected IEnumerable<ClientErrorReport> Errors =>
        Cluster.BrokerOf(1).ClientErrors.Recent().SelectMany(tenant => tenant.Errors);

    protected MqttHandler Handler => Cluster.HostOf(1).Protocols.Select(each => each.Handler).OfType<MqttHandler>().First();

    public async ValueTask InitializeAsync() => Cluster = await StartAsync();

    public async ValueTask DisposeAsync()
    {
        _holds.ForEach(hold => hold.TrySetResult());
        _devices.ForEach(device => device.Dispose());
        await Cluster.DisposeAsync();
        Cluster.Logs.Lines.ShouldNotContain(line => line.Contains("internal error", StringComparison.Ordinal));
        GC.SuppressFinalize(this);
    }

    protected virtual Task<TestCluster> StartAsync() => TestCluster.StartAsync();

    private protected async Task<Device> OpenAsync(int node = 1) => Keep(await Device.OpenAsync(Cluster, node));

    /// <inheritdoc cref="Device.ConnectAsync"/>
    private protected async Task<Device> ConnectAsync(
        string id, string properties = "", string flags = "00", string rest = "", bool resumes = false, int node = 1) =>
        Keep(await Device.ConnectAsync(Cluster, id, properties, flags, rest, resumes, node));

    /// <summary>Connects with MQTT 3.1.1, and a session that stays.</summary>
    private protected async Task<Device> ConnectWithMqtt3Async(string id)
    {
        Device device = await OpenAsync();
        await device.SendAsync($"10 [ 'MQTT' 04 00 0000 '{id}' ]");
        await device.ExpectAsync("20 [ 00 00 ]");
        return device;
    }

    private protected async Task<Device> SubscriberAsync(
        string id, string filter, byte options, string properties = "", int node = 1)
    {
        Device device = await ConnectAsync(id, properties, node: node);
        await device.SubscribeAsync(filter, options);
        return device;
    }

    /// <summary>Waits until the cluster knows that a lasting session has no connection.</summary>
    protected Task UntilOfflineAsync(string id) => Eventually.TrueAsync(
        async () => await FindQueueAsync($"mqtt-subscription-{id}qos1") is { Owner: 0 }, () => $"{id} is still online");

    protected async Task<QueueInfo?> FindQueueAsync(string name) =>
        (await Cluster.QueuesOf(Cluster.Leader!.Value)
            .ReadAsync(state => state.FindQueue(QueueName.Of(name)), default)).Value;

    /// <summary>The node's side of the connection that has a session.</summary>
    private protected MqttConnection ConnectionOf(string id) => Handler.Owners.Find(MqttQueues.SessionOf(id, 0))!.Connection;

    /// <summary>Runs an action in a turn of the connection that has a session.</summary>
    private protected Task InTurnAsync(string id, Action<MqttConnection> action)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        MqttConnection connection = ConnectionOf(id);
        connection.Enter(() =>
        {
            action(connection);
            done.SetResult();
        });
        return done.Task;
    }

    /// <summary>The node executes requests, but withholds their results until the returned source is completed.</summary>
    protected TaskCompletionSource HoldResults()
    {
        TaskCompletionSource hold = NewHold();
        Cluster.Node.HoldsResults = hold.Task;
        return hold;
    }

    /// <summary>Sends packets whose one request is not executed until the returned source is completed.</summary>
    private protected async Task<TaskCompletionSource> SendDelayedAsync(Device device, string packets)
    {
        TaskCompletionSource hold = NewHold();
        int before = Cluster.Node.Submitted.Count;
        Cluster.Node.Pause = hold.Task;
        await device.SendAsync(packets);
        await TestCluster.EventuallyAsync(() => Cluster.Node.Submitted.Count > before);
        Cluster.Node.Pause = Task.CompletedTask;
        return hold;
    }

    /// <summary>Lets another client connect and commit. Then a step that the node takes too early has happened.</summary>
    protected async Task LetTheNodeWorkAsync()
    {
        Device other = await ConnectAsync("");
        for (int i = 0; i < 3; i++)
        {
            await Eventually.PauseAsync();
            await other.ExpectNothingAsync();
        }
    }

    protected int Submitted(OperationKind kind) => Cluster.Node.Submitted.Count(each => each == kind);

    protected long BytesOf(MemoryUse use) => Cluster.BrokerOf(1).Memory.BytesOf(use);

    /// <summary>Waits until the counted memory of all connections is in a range.</summary>
    protected Task UntilCountedAsync(MemoryUse use, long minBytes, long maxBytes) => Eventually.TrueAsync(
        () => BytesOf(use) is var bytes && bytes >= minBytes && bytes <= maxBytes,
        () => $"{BytesOf(use)} bytes count as {use}, and not {minBytes} to {maxBytes}", TestCluster.Patience);

    private TaskCompletionSource NewHold()
    {
        _holds.Add(new(TaskCreationOptions.RunContinuationsAsynchronously));
        return _holds[^1];
    }

    private Device Keep(Device device)
    {
        _devices.Add(device);
        return device;
    }
}
