using System.Collections.Concurrent;
using RaftMQ.Broker.Session;
using RaftMQ.Connections;
using RaftMQ.Contracts;
using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Mqtt.Connections;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.VirtualHosts;
using static RaftMQ.Integration.Tests.Mqtt.Device;

namespace RaftMQ.Integration.Tests.Mqtt;

public sealed class MqttConnectionTests : MqttTest
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(200);

    /// <summary>The ways in which the node ends a connection, with the code, and whether the client has behaved well.</summary>
    private static readonly (Action<MqttConnection> Close, int Code, bool IsRoutine)[] Closes =
    [
        (connection => connection.Dismiss(Dismissal.Shutdown), 0x8B, true),
        (connection => connection.Dismiss(new Dismissal(DismissalCause.Operator, "go")), 0x98, true),
        (connection => connection.Deliveries.OnEnded(), 0x98, true),
        (connection => connection.Close(SessionEnd.Lost), 0x89, false),
        (connection => connection.Close(SessionEnd.CutOff), 0x89, false),
        (connection => connection.Close(SessionEnd.LoginEnded), 0x87, false),
        (connection => connection.Close(SessionEnd.VirtualHostDeleted), 0x98, false),
        (connection => connection.Close(SessionEnd.TakenOver), 0x8E, false),
        (connection => connection.CloseAsSilent("silent"), 0x8D, false),
        (connection => connection.OnEvicted(), 0x97, false),
        (connection => connection.OnError(new InvalidOperationException()), 0x80, false),
    ];

    // A test that advances the clock must not pass the deadline of a close before the node has sent its DISCONNECT.
    protected override Task<TestCluster> StartAsync() =>
        TestCluster.StartWithAsync(1, plan => plan with { Mqtt = plan.Mqtt with { LeaveMs = int.MaxValue } });

    [Fact]
    public async Task Each_close_has_its_code_is_reported_and_counts_as_broken_unless_it_is_routine()
    {
        ConcurrentQueue<EndSession> ends = RecordEnds();
        foreach ((int index, (Action<MqttConnection> close, int code, bool isRoutine)) in Closes.Index())
        {
            Device device = await ConnectAsync($"d{index}");

            await InTurnAsync($"d{index}", close);

            await device.ExpectCloseAsync($"{code:X2}");
            await TestCluster.EventuallyAsync(() => ends.Count > index);
            ends.Last().HasBroken.ShouldBe(!isRoutine, $"close {index}");
            ClientErrorReport error = Errors.Single(each => each.ClientName == $"d{index}");
            (error.Kind, error.Code, error.Routine, error.User)
                .ShouldBe((ClientErrorReport.ConnectionClosed, code, isRoutine, "guest"));
        }

        await TestCluster.EventuallyAsync(() => Handler.Owners.Count == 0);
        Cluster.Logs.Clear();
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("E0 [ ]", false)]
    [InlineData("E0 [ 04 ]", false)]
    [InlineData("E0 [ 00 [ 11 00000000 ] ]", false)]
    [InlineData("E0 [ 00 [ 11 00000001 ] ]", true)]
    public async Task A_client_that_leaves_without_a_valid_DISCONNECT_has_a_broken_connection(string last, bool hasBroken)
    {
        ConcurrentQueue<EndSession> ends = RecordEnds();
        Device device = await ConnectAsync("a");

        await device.SendAsync(last);
        device.Dispose();

        await TestCluster.EventuallyAsync(() => !ends.IsEmpty);
        ends.Single().HasBroken.ShouldBe(hasBroken);
    }

    [Fact]
    public async Task A_client_of_MQTT_3_is_closed_without_a_packet()
    {
        Device device = await ConnectWithMqtt3Async("a");

        await InTurnAsync("a", connection => connection.Dismiss(Dismissal.Shutdown));

        (await device.ReadAsync()).ShouldBeNull();
    }

    [Theory]
    [InlineData("10 [ 'MQTT' 05 00 0000 00 'a' ] F0 [ ]")]
    [InlineData("10 [ 'MQTT' 04 00 0000 '' ]")]
    public async Task The_socket_lingers_after_the_last_packet_so_that_late_input_causes_no_reset(string refused)
    {
        Device device = await OpenAsync();
        long began = Cluster.Clock.GetTimestamp();

        await device.SendAsync(refused);

        while (await device.ReadAsync() is not null)
        {
        }

        Cluster.Clock.GetElapsedTime(began).ShouldBeInRange(TimeSpan.FromMilliseconds(99), TestCluster.Patience);
    }

    [Fact]
    public async Task A_client_that_leaves_before_its_CONNACK_loses_no_message()
    {
        Needs.Linux("the bytes before a reset");
        Device watcher = await SubscriberAsync("w", "t", 0);

        for (int i = 0; i < 10; i++)
        {
            Device device = await OpenAsync();
            await device.SendAsync($"{Connect($"d{i}")} 30 [ 't' 00 {i:X2} ] E0 [ ]");
            device.Dispose();

            await watcher.ExpectAsync($"30 [ 't' 00 {i:X2} ]");
        }
    }

    [Fact]
    public async Task A_client_that_is_sent_away_during_its_claim_gets_only_a_refusal()
    {
        Device device = await OpenAsync();
        TaskCompletionSource claim = await SendDelayedAsync(device, Connect("a"));

        await Handler.StopAsync(TestCluster.Patience);
        claim.SetResult();

        await Cluster.Clock.AdvanceUntilAsync(device.ExpectCloseAsync("88"), Step);
    }

    [Theory]
    [InlineData("32 [ 't' 0001 00 ]", "40 [ 0001 ]")]
    [InlineData("62 [ 0001 ]", "70 [ 0001 92 ]")]
    [InlineData("82 [ 0001 00 't' 00 ]", "90 [ 0001 00 00 ]")]
    public async Task A_ping_waits_for_no_commit(string request, string reply)
    {
        Device device = await ConnectAsync("a");
        Cluster.Clock.Freeze();

        TaskCompletionSource slow = await SendDelayedAsync(device, $"{request} C0 [ ]");

        await device.ExpectAsync("D0 [ ]");
        slow.SetResult();
        await device.ExpectAsync(reply);
    }

    [Fact]
    public async Task PINGRESP_does_not_wait_for_a_publish_that_waits_for_space()
    {
        await (await SubscriberAsync("offline", "t", 1, Lasting)).DisconnectAsync();
        Device device = await ConnectAsync("a");
        await device.PublishAsync("t", "01");
        await Cluster.DoAsync(new ChangeVirtualHostLimits(0, ResourceLimits.None.With(Resource.Messages, 1)));
        Cluster.Clock.Freeze();

        await device.SendAsync("32 [ 't' 0002 00 ] C0 [ ]");

        await device.ExpectAsync("D0 [ ]");
        await Cluster.DoAsync(new ChangeVirtualHostLimits(0, ResourceLimits.None.With(Resource.Messages, 9)));
        await Cluster.Clock.AdvanceUntilAsync(device.ExpectAsync("40 [ 0002 ]"), Step);
    }

    [Theory]
    [InlineData("32 [ 't' 0001 00 ]")]
    [InlineData("62 [ 0001 ]")]
    public async Task A_close_waits_only_briefly_for_a_result_but_the_session_ends_after_that_result(string request)
    {
        Device device = await ConnectAsync("a");
        TaskCompletionSource result = await SendDelayedAsync(device, request);

        await device.SendAsync("F0 [ ]");

        await Cluster.Clock.AdvanceUntilAsync(device.ExpectCloseAsync("82"), Step);
        Submitted(OperationKind.EndSession).ShouldBe(0);
        result.SetResult();
        await TestCluster.EventuallyAsync(() => Submitted(OperationKind.EndSession) == 1);
    }

    [Theory]
    [InlineData("30 [ 't' 00 ]")]
    [InlineData("32 [ 't' 0001 00 ]")]
    [InlineData("62 [ 0001 ]")]
    [InlineData("82 [ 0001 00 't' 00 ]")]
    public async Task An_unknown_outcome_closes_the_connection_without_a_reply(string request)
    {
        Device device = await ConnectAsync("a");
        Cluster.Node.LosesResults = true;

        TaskCompletionSource result = await SendDelayedAsync(device, request);
        Cluster.Node.LosesResults = false;
        result.SetResult();

        await device.ExpectCloseAsync("89");
    }

    [Fact]
    public async Task A_takeover_lets_the_former_connection_execute_the_packets_that_it_has_sent()
    {
        Device watcher = await SubscriberAsync("w", "#", 0);
        Device former = await ConnectAsync("a", flags: "04", rest: "[ ] 'will' 'x'");
        Cluster.Clock.Freeze();
        TaskCompletionSource subscribe = await SendDelayedAsync(former, "82 [ 0001 00 'x' 00 ] 30 [ 't' 00 01 ] E0 [ ]");
        Device next = await OpenAsync();
        await next.SendAsync($"{Connect("a")} 30 [ 't' 00 02 ]");
        await LetTheNodeWorkAsync();

        subscribe.SetResult();

        await watcher.ExpectAsync("30 [ 't' 00 01 ]", "30 [ 't' 00 02 ]");
    }

    [Fact]
    public async Task A_takeover_waits_only_a_second_for_a_stuck_connection_whose_late_message_is_locked_out()
    {
        Device watcher = await SubscriberAsync("w", "t", 0);
        Device former = await ConnectAsync("a", Lasting);
        MqttConnection stuck = ConnectionOf("a");

        // Log time must pass, too. The engine compares the times of the two CONNECTs.
        await Cluster.SkipTimeAsync(60_000);
        TaskCompletionSource publish = await SendDelayedAsync(former, "32 [ 't' 0001 00 01 ]");
        Device next = await OpenAsync();
        long began = Cluster.Clock.GetTimestamp();
        await next.SendAsync(Connect("a", Lasting));
        Task<TimeSpan> waited = TimeOfConnAckAsync();
        await LetTheNodeWorkAsync();

        (await Cluster.Clock.AdvanceUntilAsync(waited, Step)).ShouldBeGreaterThanOrEqualTo(TimeSpan.FromSeconds(1));
        publish.SetResult();

        await former.ExpectCloseAsync("8E");
        await TestCluster.EventuallyAsync(() => Submitted(OperationKind.EndSession) == 1);
        await watcher.ExpectNothingAsync();
        await next.ExpectNothingAsync();
        ConnectionOf("a").ShouldNotBeSameAs(stuck);

        async Task<TimeSpan> TimeOfConnAckAsync()
        {
            (await next.ReadAsync()).ShouldNotBeNull().ShouldMatch("^20..0100");
            return Cluster.Clock.GetElapsedTime(began);
        }
    }

    [Theory]
    [InlineData(4, null)]
    [InlineData(5, "20 [ 00 95 00 ]")]
    [InlineData(15, "20 [ 00 95 00 ]")]
    public async Task A_client_whose_Maximum_Packet_Size_is_below_its_CONNACK_is_refused(int maxBytes, string? refusal)
    {
        Device device = await OpenAsync();

        await device.SendAsync(Connect("a", $"27 {maxBytes:X8}"));

        await device.ExpectAsync(refusal is null ? [] : [refusal]);
        (await device.ReadAsync()).ShouldBeNull();
    }

    [Theory]
    [InlineData("82", " 00", "90", "00")]
    [InlineData("A2", "", "B0", "11")]
    public async Task A_reply_over_the_Maximum_Packet_Size_loses_its_reason_or_closes_the_connection(
        string type, string options, string replyType, string code)
    {
        string Request(int filters) => $"{type} [ 0001 00 {string.Join(' ', Many(filters, each => $"'t{each}'{options}"))} ]";
        Device device = await ConnectAsync("a", "27 00000010");

        await device.SendAsync($"32 [ '$SYS' 0001 00 ] 82 [ 0002 00 '{new string('x', 256)}' 00 ] {Request(11)} {Request(12)}");

        await device.ExpectAsync("40 [ 0001 90 ]", "90 [ 0002 00 8F ]");
        await device.ExpectAsync($"{replyType} [ 0001 00 {string.Join(' ', Many(11, _ => code))} ]", "E0 [ 95 ]");
    }

    [Fact]
    public async Task A_parsed_CONNECT_counts_as_memory_until_its_CONNACK()
    {
        const int PropertyBytes = 96 + (2 * 5);
        string properties = string.Join(' ', Many(500, _ => "26 '' ''"));
        Device device = await OpenAsync();

        TaskCompletionSource claim = await SendDelayedAsync(device, Connect("a", properties, "04", $"[ {properties} ] 'w' ''"));

        BytesOf(MemoryUse.Buffered).ShouldBeInRange(1_000 * PropertyBytes, 1_100 * PropertyBytes);
        claim.SetResult();
        await UntilCountedAsync(MemoryUse.Buffered, 0, 2_000);
    }

    [Fact]
    public async Task A_client_at_the_limit_of_connections_can_connect_again_after_it_has_left()
    {
        await Cluster.AddUserAsync("ann", ".*", ".*", ".*");
        await Cluster.DoAsync(new ChangeVirtualHostLimits(0, ResourceLimits.None.With(Resource.Connections, 1)));
        string login = $"'ann' 000D {Convert.ToHexString("correct horse"u8)}";
        Device first = await ConnectAsync("a", flags: "C0", rest: login);
        Device second = await OpenAsync();
        await second.SendAsync(Connect("b", flags: "C0", rest: login));
        await second.ExpectCloseAsync("97");

        await first.DisconnectAsync();

        await ConnectAsync("b", flags: "C0", rest: login);
    }

    [Fact]
    public async Task The_statistics_count_the_payloads_and_the_deliveries()
    {
        Device device = await SubscriberAsync("a", "topic", 0);

        await device.SendAsync("30 [ 'topic' [ 03 'text' ] 010203 ]");

        await device.ReadAsync();
        Cluster.Clients.Counters.BodyBytes.ShouldBe(3);
        await Cluster.Clock.AdvanceUntilAsync(() => Cluster.Clients.All[0].Rates is ( > 0, > 0), TimeSpan.FromSeconds(1));
    }

    private ConcurrentQueue<EndSession> RecordEnds()
    {
        ConcurrentQueue<EndSession> ends = [];
        Cluster.Node.OnSubmit = request =>
        {
            if (request.Kind == OperationKind.EndSession)
            {
                ends.Enqueue((EndSession)Request.Decode(request.Encoded));
            }
        };
        return ends;
    }
}
