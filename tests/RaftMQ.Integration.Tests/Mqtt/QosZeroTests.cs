using RabbitMQ.Client;
using RaftMQ.Queues.Mqtt;

namespace RaftMQ.Integration.Tests.Mqtt;

/// <summary>A message that promises nothing costs no sync of its own (src/RaftMQ.Mqtt/README.md#qos-0).</summary>
public sealed class QosZeroTests : IAsyncLifetime
{
    private readonly HeldSyncs _syncs = new();
    private readonly List<Device> _devices = [];
    private TestCluster _cluster = null!;

    private long Syncs => _cluster.QueuesOf(1).Status.LogSyncs;

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        _syncs.Dispose();
        _devices.ForEach(device => device.Dispose());
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task A_single_node_delivers_QoS_0_before_the_sync_and_everything_else_after_it()
    {
        await StartAsync(nodes: 1);
        (Device subscriber, Device publisher) = (await ConnectAsync("s"), await ConnectAsync("p"));
        await subscriber.SubscribeAsync("t", 0);
        _syncs.Hold();

        for (int i = 1; i <= 20; i++)
        {
            await publisher.SendAsync($"30 [ 't' 00 {i:X2} ]");
            await subscriber.ExpectAsync($"30 [ 't' 00 {i:X2} ]");
        }

        await publisher.SendAsync("32 [ 't' 0001 00 FF ]");
        await Eventually.PauseAsync();
        await subscriber.SendAsync("C0 [ ]");
        await publisher.SendAsync("C0 [ ]");
        await subscriber.ExpectAsync("D0 [ ]");
        await publisher.ExpectAsync("D0 [ ]");
        _syncs.Release();
        await subscriber.ExpectAsync("30 [ 't' 00 FF ]");
    }

    [Fact]
    public async Task A_single_node_shares_a_late_write_unless_a_quorum_queue_gets_the_message()
    {
        await StartAsync(nodes: 1);
        (Device subscriber, Device publisher) = (await ConnectAsync("s"), await ConnectAsync("p"));
        await subscriber.SubscribeAsync("#", 0);
        await using IConnection amqp = await _cluster.ConnectAsync();
        IChannel channel = await amqp.CreateChannelAsync();
        await channel.QueueDeclareAsync("q", true, false, false, new Dictionary<string, object?> { ["x-queue-type"] = "quorum" });
        await channel.QueueBindAsync("q", "amq.topic", "kept");
        _cluster.FreezeLogTime();
        long before = Syncs;

        for (int i = 0; i < 20; i++)
        {
            await publisher.SendAsync("30 [ 't' 00 01 ]");
            await subscriber.ExpectAsync("30 [ 't' 00 01 ]");
        }

        // The count may have lacked the sync of the binding.
        Syncs.ShouldBeInRange(before, before + 1);
        before = Syncs;
        await publisher.SendAsync("30 [ 'kept' 00 01 ]");
        await TestCluster.EventuallyAsync(() => Syncs == before + 1);
    }

    [Fact]
    public async Task A_message_without_a_binding_needs_no_entry_and_every_node_counts_it()
    {
        await StartAsync(nodes: 3);
        int follower = (int)_cluster.Nodes.First(node => node != _cluster.Leader);
        Device publisher = await ConnectAsync("p", follower);
        await publisher.ExpectNothingAsync();
        var before = _cluster.QueuesOf(_cluster.Leader!.Value).Status.LastLog;

        await publisher.SendAsync(Device.Many(50, _ => "30 [ 'nowhere' 00 01 ]"));

        foreach (uint node in _cluster.Nodes)
        {
            await Eventually.TrueAsync(async () => await UnroutableAsync(node) == 50, () => $"node {node} has not counted 50");
        }

        _cluster.QueuesOf(_cluster.Leader!.Value).Status.LastLog.ShouldBe(before);
    }

    [Fact]
    public async Task A_subscriber_with_its_SUBACK_misses_no_message_from_a_node_that_lags()
    {
        await StartAsync(nodes: 3);
        uint lagging = _cluster.Nodes.First(node => node != _cluster.Leader);
        Device publisher = await ConnectAsync("p", (int)lagging);
        Device subscriber = await ConnectAsync("s", (int)_cluster.Leader!.Value);
        _cluster.Lose(_cluster.Leader!.Value, message => message.To.Node.Value == lagging);

        await subscriber.SubscribeAsync("t", 0);
        await publisher.SendAsync("30 [ 't' 00 01 ]");
        await Eventually.PauseAsync();
        _cluster.Lose(_cluster.Leader!.Value, null);

        await subscriber.ExpectAsync("30 [ 't' 00 01 ]");
    }

    private async Task StartAsync(int nodes) =>
        _cluster = await TestCluster.StartWithAsync(nodes, plan => plan with { WrapFiles = _syncs.Wrap });

    private async Task<Device> ConnectAsync(string id, int node = 1)
    {
        _devices.Add(await Device.ConnectAsync(_cluster, id, node: node));
        return _devices[^1];
    }

    private async Task<long> UnroutableAsync(uint node) =>
        (await _cluster.QueuesOf(node).ReadAsync(state => state.StatisticsOf(0, MqttTopics.Exchange), default))
            .Value?.Counters.Unroutable ?? 0;
}
