using static RaftMQ.Integration.Tests.Mqtt.Device;

namespace RaftMQ.Integration.Tests.Mqtt;

public sealed class FailoverTests : MqttTest
{
    protected override Task<TestCluster> StartAsync() => TestCluster.StartAsync(nodes: 3);

    [Fact]
    public async Task A_session_continues_each_step_of_QoS_2_on_another_node_and_its_will_is_sent_once()
    {
        Device watcher = await SubscriberAsync("w", "will", 0, node: 2);
        Device first = await ConnectAsync("a", Lasting, flags: "04", "[ ] 'will' 'x'", node: 3);
        await first.SubscribeAsync("t", 2);
        Device publisher = await ConnectAsync("p", Lasting, node: 3);
        await publisher.SendAsync("34 [ 't' 0001 00 01 ] 34 [ 't' 0002 00 02 ]");
        await publisher.ExpectAsync("50 [ 0001 ]", "50 [ 0002 ]");
        await first.ExpectAsync("34 [ 't' 0001 00 01 ]", "34 [ 't' 0002 00 02 ]");
        await first.SendAsync("50 [ 0001 ]");
        await first.ExpectAsync("62 [ 0001 ]");

        await Cluster.KillAsync(3);
        Device again = await ConnectAsync("a", Lasting, resumes: true, node: 2);
        publisher = await ConnectAsync("p", Lasting, resumes: true, node: 1);
        await publisher.SendAsync("3C [ 't' 0002 00 02 ] 34 [ 't' 0003 00 03 ]");

        await again.ExpectAsync("62 [ 0001 ]", "3C [ 't' 0002 00 02 ]", "34 [ 't' 0003 00 03 ]");
        await watcher.ExpectAsync("30 [ 'will' 00 78 ]");
        await Eventually.TrueAsync(
            async () => (await Cluster.QueuesOf(1).ReadAsync(state => state.LastRunOf(3), default)).Value?.HasEnded == true,
            () => "the run of the killed node has not ended");
        await watcher.ExpectNothingAsync();
        await again.ExpectNothingAsync();
    }

    [Fact]
    public async Task A_CONNECT_that_its_client_has_abandoned_at_a_stalled_node_does_not_take_the_session_over()
    {
        uint stalled = Cluster.Nodes.Last(node => node != Cluster.Leader);
        Cluster.Lose(stalled, _ => true);
        Device abandoned = await Device.OpenAsync(Cluster, (int)stalled);
        await abandoned.SendAsync(Connect("a"));
        Device live = await ConnectAsync("a", node: (int)Cluster.Leader!.Value);
        abandoned.Dispose();
        await live.PublishAsync("t", "01");

        Cluster.Lose(stalled, null);
        await (await ConnectAsync("other", node: (int)stalled)).PublishAsync("t", "02");

        await live.ExpectNothingAsync();
    }

    [Fact]
    public async Task A_retained_message_survives_the_death_of_the_leader_that_accepted_it()
    {
        uint leader = Cluster.Leader!.Value;
        await (await ConnectAsync("p", node: (int)leader)).PublishAsync("t", "01", retain: true);

        await Cluster.KillAsync(leader);

        Device device = await SubscriberAsync("s", "t", 0, node: leader == 1 ? 2 : 1);
        await device.ExpectAsync("31 [ 't' 00 01 ]");
    }

    [Fact, Slow]
    public async Task A_node_that_is_cut_off_closes_its_connections()
    {
        uint node = Cluster.Nodes.Last(each => each != Cluster.Leader);
        Device device = await ConnectAsync("a", node: (int)node);

        Cluster.Lose(node, _ => true);

        // A lost session has the same code, but comes later.
        string cutOff = Convert.ToHexString("cut off"u8);
        (await device.ReadAsync()).ShouldNotBeNull().ShouldMatch($"^E0..89.*{cutOff}");
        (await device.ReadAsync()).ShouldBeNull();
    }

    [Fact]
    public async Task A_takeover_closes_the_connection_on_another_node()
    {
        Device first = await ConnectAsync("a", node: 2);

        await ConnectAsync("a", node: 3);

        await first.ExpectCloseAsync("8E");
    }
}
