using System.Text.Json;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Broker.Session;
using RaftMQ.Integration.Tests.Mqtt;
using RaftMQ.Integration.Tests.Rules;
using RaftMQ.Queues;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Statistics;

namespace RaftMQ.Integration.Tests.Contract;

/// <summary>Each way to read obeys the permissions, is paced, and is counted as the client has seen it.</summary>
public sealed class ReadContractTests
{
    public static TheoryData<string> Ways => [.. Driver.Names(driver => driver.Reads)];

    public static TheoryData<string> WaysByTopic => [.. Driver.Names(driver => driver.Reads, way => way.IsByTopic)];

    public static TheoryData<string> ConsumingWays =>
        [.. Driver.Names(driver => driver.Reads, way => way is { Consumes: not null, MayGetNothing: false })];

    public static TheoryData<string> Drivers => [.. Driver.All.Select(driver => driver.Name)];

    [Theory, Slow]
    [MemberData(nameof(Ways))]
    public async Task The_client_gets_the_message_and_the_counters_and_the_trace_agree(string name)
    {
        Read way = Driver.Find(name, driver => driver.Reads);
        await using Scene scene = await Scene.StartAsync();
        string id = "";

        string? payload = await way.TryAsync(scene, async () => id = await PublishAsync(scene));

        payload.ShouldBe(way.MayGetNothing ? null : Scene.Payload);
        var queue = QueueName.Of(way.Consumes ?? Scene.Sink);
        MessageCounts counts = default;
        int left = way.Consumes is null ? 1 : 0;
        await Eventually.TrueAsync(
            async () => (counts = await scene.ReadAsync(state => state.CountsOf(queue)!.Value)).Total == left, () => $"{counts}");
        int acked = way.Consumes is null || payload is null ? 0 : 1;
        counts.Counters.Accepted.ShouldBe((uint)acked);
        string trace = "";
        await Eventually.TrueAsync(
            async () => (trace = (await scene.AdminAsync(HttpMethod.Get, $"/v1/trace?id={id}")).Body)
                .Split(["\"kind\":\"acked\"", "\"cause\":\"without-ack\""], StringSplitOptions.None).Length == 1 + acked,
            () => trace);
    }

    [Theory, Slow]
    [MemberData(nameof(Ways))]
    public async Task A_client_without_the_permission_gets_nothing(string name)
    {
        await using Scene scene = await Scene.StartAsync();
        await scene.PermitAsync("^mqtt-subscription-");

        (await Driver.Find(name, driver => driver.Reads).TryAsync(scene, () => PublishAsync(scene))).ShouldBeNull();
    }

    [Theory, Slow]
    [MemberData(nameof(ConsumingWays))]
    public async Task A_consumer_that_loses_its_permission_gets_nothing_more(string name)
    {
        await using Scene scene = await Scene.StartAsync();

        string? payload = await Driver.Find(name, driver => driver.Reads).TryAsync(scene, async () =>
        {
            await scene.AdminAsync(
                HttpMethod.Put, $"/api/permissions/%2F/{Scene.User}", new { configure = ".*", write = ".*", read = "^amq" });

            // The consumer of an MQTT session stays, because a client that only publishes needs it, too.
            await Eventually.TrueAsync(
                () => scene.ReadAsync(
                    state => state.Queues().All(queue => queue.Subscribed == 0 || queue.Role == QueueRole.Session)),
                () => "a consumer is left");
            await PublishAsync(scene);
        });

        payload.ShouldBeNull();
    }

    [Theory]
    [MemberData(nameof(ConsumingWays))]
    public async Task The_error_of_a_refused_consumer_names_its_queue(string name)
    {
        Read way = Driver.Find(name, driver => driver.Reads);
        await using Scene scene = await Scene.StartAsync();
        await scene.PermitAsync("^mqtt-subscription-");

        await way.TryAsync(scene, () => PublishAsync(scene));

        scene.QueuesOfErrors.ShouldContain(way.Consumes);
    }

    [Theory, Slow]
    [MemberData(nameof(WaysByTopic))]
    public async Task A_client_gets_no_topic_that_its_permission_forbids(string name)
    {
        Read way = Driver.Find(name, driver => driver.Reads);
        await using Scene scene = await Scene.StartAsync();
        await ForbidTopicAsync(scene);

        string? payload = await way.TryAsync(scene, () => PublishAsync(scene));

        payload.ShouldBeNull();
    }

    [Theory]
    [MemberData(nameof(Drivers))]
    public async Task The_reads_of_a_user_who_has_used_much_time_wait_for_their_turn_and_those_of_others_do_not(string name)
    {
        await using Scene scene = await Scene.StartAsync();
        TaskCompletionSource<bool> turn = await GetIntoDebtBehindScanAsync(scene);

        Task<bool> login = Driver.Named(name).LogInAsync(scene);

        await TestCluster.EventuallyAsync(() => scene.Broker.Reads.WaitingOf(Scene.User) > 0 || login.IsCompleted);
        await scene.AdminAsync(HttpMethod.Get, "/v1/vhosts/other/limits");
        login.IsCompleted.ShouldBeFalse();
        turn.SetResult(true);
        (await login).ShouldBeTrue();
    }

    [Fact]
    public async Task A_read_leaves_the_line_when_its_user_has_repaid_the_debt()
    {
        await using Scene scene = await Scene.StartAsync();
        TaskCompletionSource<bool> turn = await GetIntoDebtBehindScanAsync(scene);
        Task<Reply> read = scene.Http.Get($"/v1/queues/{Scene.Sink}");
        await TestCluster.EventuallyAsync(() => scene.Broker.Reads.WaitingOf(Scene.User) > 0);

        scene.Cluster.Clock.Advance(TimeSpan.FromSeconds(1));
        await scene.AdminAsync(HttpMethod.Get, "/v1/vhosts/other/limits");

        (await read.WaitAsync(TestCluster.Patience)).Status.ShouldBe(200);
        turn.SetResult(true);
    }

    /// <summary>Publishes the message that <see cref="Read.TryAsync"/> describes, and returns its id.</summary>
    internal static async Task<string> PublishAsync(Scene scene)
    {
        await scene.BindAsync(Scene.Stream);
        using RawMqttClient publisher = await RawMqttClient.ConnectAsync(scene.Cluster, new(IsV5: true, "publisher"));
        (await publisher.TryPublishAsync("t/1", Scene.Payload, qos: 2, retain: true)).ShouldBeTrue();
        JsonElement stored =
            (await scene.AdminAsync(HttpMethod.Get, $"/v1/queues/{Scene.Sink}/messages")).Json.Items("messages")[0];
        return stored.Text("id")!;
    }

    /// <summary>Permits all topics and filters of <see cref="Stage.User"/> except <c>t/1</c>.</summary>
    internal static Task ForbidTopicAsync(Scene scene) => scene.AdminAsync(
        HttpMethod.Put, $"/api/topic-permissions/%2F/{Scene.User}",
        new { exchange = "amq.topic", write = @"^(?!t\.1$)", read = @"^(?!t\.1$)" });

    /// <summary>Stops the clock, and lets one read of the tenant take long. Another user then holds the line.</summary>
    /// <returns>Ends the turn of the other user.</returns>
    private static async Task<TaskCompletionSource<bool>> GetIntoDebtBehindScanAsync(Scene scene)
    {
        var credentials = new Credentials(System.Net.IPAddress.Loopback) { User = Scene.User, Secret = Scene.Password };
        BrokerSession session = await scene.Broker.LogInAsync(credentials, new NoConnection());
        scene.Cluster.Clock.Freeze();
        await session.ReadAsync(_ =>
        {
            scene.Cluster.Clock.Advance(TimeSpan.FromMilliseconds(100));
            return true;
        });
        var turn = new TaskCompletionSource<bool>();
        _ = scene.Broker.Reads.RunInTurnAsync("scanner", _ => true, _ => new ValueTask<bool>(turn.Task), null, default);
        return turn;
    }

    private sealed class NoConnection : IClientConnection
    {
        public string Protocol => "test";

        public object Id => this;

        public CancellationToken Aborted => default;
    }
}
