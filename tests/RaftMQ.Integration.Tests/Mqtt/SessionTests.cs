using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Statistics;
using RaftMQ.Queues.VirtualHosts;
using static RaftMQ.Integration.Tests.Mqtt.Device;

namespace RaftMQ.Integration.Tests.Mqtt;

public sealed class SessionTests : MqttTest
{
    private const string Will = "[ ] 'will' 'gone'";
    private const string SentWill = "30 [ 'will' 00 676F6E65 ]";

    // A test that advances the clock must not pass the deadline of a close before the node has sent its DISCONNECT.
    protected override Task<TestCluster> StartAsync() => TestCluster.StartWithAsync(
        1, plan => plan with { Mqtt = plan.Mqtt with { MaxQueuedMessages = 2, LeaveMs = int.MaxValue } });

    [Fact]
    public async Task An_offline_session_keeps_its_subscriptions_and_its_messages_with_QoS_1()
    {
        await (await SubscriberAsync("a", "t", 1, Lasting)).DisconnectAsync();
        Device publisher = await ConnectAsync("p");
        await publisher.SendAsync("30 [ 't' 00 00 ]");
        await publisher.PublishAsync("t", "01");

        Device again = await ConnectAsync("a", Lasting, resumes: true);

        await again.ExpectAsync("32 [ 't' 0001 00 01 ]");
        await again.ExpectNothingAsync();
    }

    [Fact]
    public async Task A_clean_start_replaces_the_session()
    {
        await (await SubscriberAsync("a", "t", 1, Lasting)).DisconnectAsync();
        Device publisher = await ConnectAsync("p");
        await publisher.PublishAsync("t", "01");

        Device again = await ConnectAsync("a", Lasting, flags: "02");
        await publisher.PublishAsync("t", "02");

        await again.ExpectNothingAsync();
    }

    [Fact]
    public async Task A_sent_message_is_resent_with_its_id_and_only_unsent_ones_are_dropped()
    {
        Device first = await SubscriberAsync("a", "t", 1, $"{Lasting} 21 0001");
        Device publisher = await ConnectAsync("p");
        await publisher.PublishAsync("t", "01");
        await publisher.PublishAsync("t", "02");
        await first.ExpectAsync("32 [ 't' 0001 00 01 ]");
        await first.DisconnectAsync();
        await publisher.PublishAsync("t", "03");

        Device again = await ConnectAsync("a", Lasting, resumes: true);

        await again.ExpectAsync("3A [ 't' 0001 00 01 ]", "32 [ 't' 0003 00 03 ]");
        (await FindQueueAsync("mqtt-subscription-aqos1"))!.Counters[Departure.OverLimit].ShouldBe(1);
    }

    [Fact]
    public async Task A_session_ends_at_its_expiry_which_DISCONNECT_can_change()
    {
        await (await ConnectAsync("short", Lasting)).DisconnectAsync();
        await (await ConnectAsync("long", Lasting)).DisconnectAsync("00 [ 11 00001000 ]");
        await (await ConnectAsync("none", Lasting)).DisconnectAsync("00 [ 11 00000000 ]");
        await ConnectAsync("none", resumes: false);

        await Cluster.Embedded.AdvanceTimeAsync(TimeSpan.FromSeconds(101), waitForConsumers: false);

        await ConnectAsync("short", resumes: false);
        await ConnectAsync("long", resumes: true);
    }

    [Fact]
    public async Task DISCONNECT_cannot_raise_the_expiry_above_the_maximum_of_one_day()
    {
        await using TestCluster cluster = await TestCluster.StartWithAsync(
            1, plan => plan with { Mqtt = plan.Mqtt with { MaxSessionExpiryMs = 86_400_000 } });
        using Device first = await Device.ConnectAsync(cluster, "a", Lasting);
        await first.DisconnectAsync("00 [ 11 00100000 ]");
        await Eventually.TrueAsync(
            async () => (await cluster.QueuesOf(1).ReadAsync(state => state.Used(0, Resource.Consumers), default)).Value == 0,
            () => "the client is still online");

        await cluster.Embedded.AdvanceTimeAsync(TimeSpan.FromHours(25), waitForConsumers: false);

        using Device second = await Device.ConnectAsync(cluster, "a", resumes: false);
    }

    [Fact]
    public async Task No_default_shortens_the_expiry_that_a_client_asks_for()
    {
        await (await ConnectAsync("a", "11 00100000")).DisconnectAsync();
        await UntilOfflineAsync("a");

        await Cluster.Embedded.AdvanceTimeAsync(TimeSpan.FromDays(12), waitForConsumers: false);

        await ConnectAsync("a", resumes: true);
    }

    [Fact]
    public async Task A_second_connection_closes_the_first_whose_will_precedes_the_messages_of_the_second()
    {
        Device watcher = await SubscriberAsync("w", "will", 0);
        Device first = await ConnectAsync("a", Lasting, flags: "04", Will);

        Device second = await OpenAsync();
        await second.SendAsync($"{Connect("a", Lasting)} 30 [ 'will' 00 01 ]");

        await first.ExpectCloseAsync("8E");
        await watcher.ExpectAsync(SentWill, "30 [ 'will' 00 01 ]");
        await watcher.ExpectNothingAsync();
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("E0 [ ]", false)]
    [InlineData("E0 [ 04 ]", true)]
    [InlineData("F0 [ ]", true)]
    public async Task Only_a_normal_DISCONNECT_withdraws_the_will(string last, bool isSent)
    {
        Device watcher = await SubscriberAsync("w", "will", 0);
        Device device = await ConnectAsync("a", Lasting, flags: "04", Will);

        await device.SendAsync(last);
        device.Dispose();
        await UntilOfflineAsync("a");

        await watcher.ExpectAsync(isSent ? [SentWill] : []);
        await watcher.ExpectNothingAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_client_that_leaves_without_waiting_and_returns_at_once_loses_no_message_and_sends_no_will(bool resets)
    {
        Needs.Linux("the bytes before a reset");
        Device watcher = await SubscriberAsync("w", "#", 0);

        for (int i = 0; i < 20; i++)
        {
            Device device = await ConnectAsync("a", flags: "06", rest: Will);

            // One write, so the node has received all packets before a reply to the closed socket fails.
            await device.SendAsync($"82 [ 0001 00 'x' 00 ] A2 [ 0002 00 'x' ] 30 [ 't' 00 {i:X2} ] E0 [ ]");
            device.Close(resets);
        }

        await watcher.ExpectAsync([.. Enumerable.Range(0, 20).Select(i => $"30 [ 't' 00 {i:X2} ]")]);
        await watcher.ExpectNothingAsync();
    }

    [Fact]
    public async Task Replies_keep_the_order_of_the_clients_packets()
    {
        Device device = await ConnectAsync("a");

        await device.SendAsync("32 [ 't' 0001 00 ] 82 [ 0002 00 'x' 00 ] 62 [ 0003 ] A2 [ 0004 00 'x' ]");

        await device.ExpectAsync("40 [ 0001 ]", "90 [ 0002 00 00 ]", "70 [ 0003 92 ]", "B0 [ 0004 00 00 ]");
    }

    [Fact]
    public async Task A_delayed_will_is_sent_and_retained_unless_its_client_returns_in_time()
    {
        foreach (string id in (string[])["back", "lost"])
        {
            (await ConnectAsync(id, Lasting, flags: "24", $"[ 18 0000003C ] 'will/{id}' 'x'")).Dispose();
            await UntilOfflineAsync(id);
        }

        await ConnectAsync("back", Lasting, resumes: true);
        await Cluster.Embedded.AdvanceTimeAsync(TimeSpan.FromSeconds(61), waitForConsumers: false);

        Device watcher = await SubscriberAsync("w", "will/#", 0);
        await watcher.ExpectAsync("31 [ 'will/lost' 00 78 ]");
        await watcher.ExpectNothingAsync();
    }

    [Fact]
    public async Task A_message_with_QoS_2_is_stored_once_until_its_id_is_released()
    {
        Device watcher = await SubscriberAsync("w", "t", 0);
        Device first = await ConnectAsync("p", Lasting);
        await first.SendAsync("34 [ 't' 0007 00 01 ]");
        await first.ExpectAsync("50 [ 0007 ]");

        Device second = await ConnectAsync("p", Lasting, resumes: true);
        await second.SendAsync("3C [ 't' 0007 00 01 ]");
        await second.ExpectAsync("50 [ 0007 ]");
        await second.SendAsync("62 [ 0007 ]");
        await second.ExpectAsync("70 [ 0007 ]");
        await second.SendAsync("34 [ 't' 0007 00 02 ]");

        await watcher.ExpectAsync("30 [ 't' 00 01 ]", "30 [ 't' 00 02 ]");
    }

    [Fact]
    public async Task A_client_that_does_not_wait_for_the_replies_of_QoS_2_loses_no_message()
    {
        Device watcher = await SubscriberAsync("w", "t", 0);
        Device hasty = await ConnectAsync("p");

        await hasty.SendAsync("34 [ 't' 0007 00 01 ] 62 [ 0007 ] 34 [ 't' 0007 00 02 ] 62 [ 0007 ] 34 [ 't' 0007 00 03 ]");

        await watcher.ExpectAsync("30 [ 't' 00 01 ]", "30 [ 't' 00 02 ]", "30 [ 't' 00 03 ]");
    }

    [Fact]
    public async Task A_received_message_with_QoS_2_is_only_released_again_until_it_is_completed()
    {
        Device first = await SubscriberAsync("a", "t", 2, Lasting);
        await (await ConnectAsync("p")).SendAsync("34 [ 't' 0007 00 01 ]");
        await first.ExpectAsync("34 [ 't' 0001 00 01 ]");
        await first.SendAsync("50 [ 0001 ]");
        await first.ExpectAsync("62 [ 0001 ]");

        Device second = await ConnectAsync("a", Lasting, resumes: true);
        await second.ExpectAsync("62 [ 0001 ]");
        await second.SendAsync("70 [ 0001 ]");
        await second.DisconnectAsync();

        await (await ConnectAsync("a", Lasting, resumes: true)).ExpectNothingAsync();
    }

    [Fact]
    public async Task A_silent_client_is_closed_and_a_client_that_pings_is_not()
    {
        Device silent = await OpenAsync();
        Device pinging = await OpenAsync();
        await silent.SendAsync("10 [ 'MQTT' 05 00 0050 00 'silent' ] C0 [ ]");
        await pinging.SendAsync("10 [ 'MQTT' 05 00 0050 00 'pinging' ]");
        await Task.WhenAll(silent.ReadAsync(), pinging.ReadAsync());
        await silent.ExpectAsync("D0 [ ]");

        int seconds = 0;
        Task closed = silent.ExpectCloseAsync("8D");
        for (; !closed.IsCompleted && seconds < 2 * 80; seconds += 10)
        {
            await pinging.SendAsync("C0 [ ]");
            await pinging.ExpectAsync("D0 [ ]");
            Cluster.Clock.Advance(TimeSpan.FromSeconds(10) + Node.Sweep.Resolution);
            await Eventually.PauseAsync();
        }

        // The clock stops after two keep-alives, so a node that waits much longer never closes.
        await closed;
        seconds.ShouldBeGreaterThanOrEqualTo(120);
        await pinging.ExpectNothingAsync();
    }

    [Fact]
    public async Task A_silent_client_is_not_closed_while_its_publish_waits_for_space()
    {
        Device subscriber = await SubscriberAsync("a", "t", 1);
        await (await ConnectAsync("p")).PublishAsync("t", "01");
        await subscriber.ExpectAsync("32 [ 't' 0001 00 01 ]");
        await Cluster.DoAsync(new ChangeVirtualHostLimits(0, ResourceLimits.None.With(Resource.Messages, 1)));
        Device paused = await OpenAsync();
        Device silent = await OpenAsync();
        await paused.SendAsync("10 [ 'MQTT' 05 00 0008 00 'paused' ] 32 [ 't' 0005 00 02 ]");
        await silent.SendAsync("10 [ 'MQTT' 05 00 0010 00 'silent' ]");
        await Task.WhenAll(paused.ReadAsync(), silent.ReadAsync());
        await TestCluster.EventuallyAsync(() => Cluster.PausedBytes > 0);

        // The other client has twice the keep-alive, so its close shows that enough time has passed.
        await Cluster.Clock.AdvanceUntilAsync(silent.ExpectCloseAsync("8D"), TimeSpan.FromSeconds(1));
        await subscriber.SendAsync("40 [ 0001 ]");

        await Cluster.Clock.AdvanceUntilAsync(paused.ExpectAsync("40 [ 0005 ]"), TimeSpan.FromMilliseconds(100));
    }
}
