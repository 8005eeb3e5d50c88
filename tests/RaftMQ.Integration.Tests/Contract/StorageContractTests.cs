using System.Text.Json;
using RaftMQ.Integration.Tests.Migration;
using RaftMQ.Integration.Tests.Mqtt;
using RaftMQ.Integration.Tests.Rules;
using RaftMQ.Queues;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.State;
using RaftMQ.Replica.Requests;
using RaftMQ.Server.Hosting;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Contract;

/// <summary>Each way to store meets each limit, obeys the permissions, and makes state that can be exported.</summary>
public sealed class StorageContractTests
{
    private const int SegmentBytes = 256 * 1024;
    private const int MaxMessages = 10;

    /// <summary>Enough of the smallest records to use up what a full disk allows.</summary>
    private const int MaxAttempts = 3_000;

    public enum Limit
    {
        QueueLength,
        MessagesOfVirtualHost,
        BytesOfVirtualHost,
        Keys,
        Memory,
        DiskShare,
        Disk,
    }

    /// <summary>The gate tries an eighth of the pairs, and all pairs in which a way is exempt from the engine's checks.</summary>
    public static TheoryData<string, Limit> WaysAndLimits =>
    [
        .. from way in Driver.Names(driver => driver.Stores).Index()
           let what = Driver.Find(way.Item, driver => driver.Stores).What
           from limit in Enum.GetValues<Limit>()
           where Applies(limit, what)
           let isSampled = (way.Index + (int)limit) % 8 == 0
               || way.Item.StartsWith("MQTT 5: retained will", StringComparison.Ordinal)
           where Effort.Of(gate: isSampled, full: true)
           select (way.Item, limit),
    ];

    public static TheoryData<string> Drivers => [.. Driver.All.Select(driver => driver.Name)];

    public static TheoryData<string> Ways =>
        [.. Driver.Names(driver => driver.Stores).Where((_, place) => Effort.Of(gate: place % 4 == 0, full: true))];

    public static TheoryData<string> WaysToQueue =>
        [.. Driver.Names(driver => driver.Stores, way => way.What == Stored.QueueMessage)];

    [Theory]
    [MemberData(nameof(WaysToQueue))]
    public async Task The_error_of_a_refused_publisher_names_no_queue_because_it_explains_no_missing_consumer(string name)
    {
        await using Scene scene = await Scene.StartAsync();
        await scene.PermitAsync("^$");

        (await Driver.Find(name, driver => driver.Stores).TryAsync(scene, 1)).ShouldBeFalse();

        scene.QueuesOfErrors.ShouldHaveSingleItem().ShouldBeNull();
    }

    [Theory, Slow]
    [MemberData(nameof(WaysAndLimits))]
    public async Task A_way_to_store_meets_a_limit_and_an_administrator_can_still_clean_up(string name, Limit limit)
    {
        Store way = Driver.Find(name, driver => driver.Stores);
        await using Scene scene = await Scene.StartAsync(limit >= Limit.DiskShare ? WithSmallDisk : null);
        await scene.AdminAsync(HttpMethod.Post, "/v1/queues/bystander/messages?vhost=other", new { body = "hello" });
        await scene.FillSinkAsync(2);
        await RestrictAsync(scene, limit);
        long before = await StoredBytesAsync(scene);

        int stored = await FloodAsync(scene, way, limit == Limit.QueueLength ? 2 * MaxMessages : MaxAttempts);

        stored.ShouldBeGreaterThanOrEqualTo(limit < Limit.DiskShare || way.What == Stored.ExemptMessage ? 1 : 0);
        await (limit switch
        {
            Limit.QueueLength =>
                RequireAsync(scene.ReadAsync(state => state.CountsOf(QueueName.Of(Scene.Sink))!.Value.Total), MaxMessages),
            Limit.MessagesOfVirtualHost or Limit.BytesOfVirtualHost =>
                RequireAsync(
                    scene.UsedAsync(Resource.Messages), way.What == Stored.ExemptMessage ? 10 * MaxMessages : MaxMessages),
            Limit.Keys or Limit.Memory => RequireAsync(Task.FromResult<long>(stored), MaxAttempts - 1),
            _ => RequireAsync(StoredBytesAsync(scene), before + (limit == Limit.Disk ? SegmentBytes / 8 : SegmentBytes * 3 / 4)),
        });
        if (limit != Limit.Disk)
        {
            await SucceedAsync(() => scene.Admin.Post("/v1/queues/bystander/messages?vhost=other", """{"body":"again"}"""));
        }

        string? key = limit == Limit.Keys ? null : "purge";
        await SucceedAsync(() => scene.Admin.Send(HttpMethod.Post, "/v1/queues/bystander/receive?vhost=other", null, "receive"));
        await SucceedAsync(() => scene.Http.Send(HttpMethod.Post, $"/v1/queues/{Scene.Sink}/receive"));
        await SucceedAsync(() => scene.Admin.Send(HttpMethod.Post, $"/v1/queues/{Scene.Sink}/purge", null, key));
        await SucceedAsync(() => scene.Admin.Send(HttpMethod.Delete, $"/v1/queues/{Scene.Sink}"));

        async Task RequireAsync(Task<long> used, long most) => (await used).ShouldBeLessThanOrEqualTo(most, $"after {stored}");
    }

    [Theory, Slow]
    [MemberData(nameof(Drivers))]
    public async Task A_consumer_that_is_no_administrator_can_connect_and_consume_while_the_disk_is_full(string name)
    {
        Read[] ways = Driver.Named(name).Reads;
        foreach (Read way in ways.Where(way => way is { Consumes: Scene.Sink } or { Name: "retained message" }))
        {
            await using Scene scene = await Scene.StartAsync(WithSmallDisk);

            string? payload = await way.TryAsync(scene, async () =>
            {
                await ReadContractTests.PublishAsync(scene);
                await RestrictAsync(scene, Limit.Disk);
            });

            payload.ShouldBe(Scene.Payload, way.Name);
        }
    }

    /// <summary>Devices often log in as the guest, who is an administrator.</summary>
    [Theory, Slow]
    [InlineData("MQTT 3.1.1: session")]
    [InlineData("AMQP: queue")]
    public async Task Connected_administrators_use_up_only_the_space_for_new_consumers_and_the_old_ones_return(string name)
    {
        await using Scene scene = await Scene.StartAsync(WithSmallDisk);
        await scene.AdminAsync(HttpMethod.Put, "/api/users/worker", new { password = Scene.Password });
        await scene.AdminAsync(
            HttpMethod.Put, "/api/permissions/%2F/worker", new { configure = ".*", write = ".*", read = ".*" });
        await scene.AdminAsync(
            HttpMethod.Put, $"/api/users/{Scene.User}", new { password = Scene.Password, tags = "administrator" });
        var device = new MqttConnect(IsV5: true, "old") { User = "worker", Password = Scene.Password, IsLasting = true };
        using (RawMqttClient first = await RawMqttClient.ConnectAsync(scene.Cluster, device))
        {
            (await first.TrySubscribeAsync("t/1")).ShouldBeTrue();
        }

        await ReadContractTests.PublishAsync(scene);
        await RestrictAsync(scene, Limit.Disk);

        int stored = await FloodAsync(scene, Driver.Find(name, driver => driver.Stores), MaxAttempts);

        stored.ShouldBeInRange(5, 50);
        await Eventually.TrueAsync(
            () => scene.Admin.Monitor.LimitsOf(scene.Cluster.QueuesOf(1).Status)
                .Any(limit => limit.Name == "fixed.exemptBytes" && limit.Used >= limit.Limit * 9 / 10),
            () => "no limit is used up");
        using RawMqttClient second = await RawMqttClient.ConnectAsync(scene.Cluster, device);
        (await second.TrySubscribeAsync("t/1")).ShouldBeTrue();
        (await second.NextAsync()).ShouldNotBeNull().Payload.ShouldBe(Scene.Payload);
        (await second.SyncAsync()).ShouldBeTrue("a retained message that finds no space closes no connection");
        await using var worker = new Service(scene.Cluster) { Login = $"worker:{Scene.Password}" };
        await SucceedAsync(() => worker.Send(HttpMethod.Post, $"/v1/queues/{Scene.Sink}/purge", null, "purge"));
    }

    [Theory]
    [MemberData(nameof(Drivers))]
    public async Task No_way_stores_anything_without_the_permission(string name)
    {
        // A policy needs a tag instead of a pattern.
        Store[] ways = [.. Driver.Named(name).Stores.Where(way => way.Name != "policy")];
        await using Scene scene = await Scene.StartAsync();
        await scene.PermitAsync("^mqtt-subscription-deviceqos1$");

        foreach ((int number, Store way) in ways.Index())
        {
            (await way.TryAsync(scene, number)).ShouldBeFalse(way.Name);
        }

        (await scene.UsedAsync(Resource.Messages), await scene.UsedAsync(Resource.Bindings)).ShouldBe((0, 1));
    }

    [Theory]
    [MemberData(nameof(Drivers))]
    public async Task No_way_stores_a_message_for_a_forbidden_topic(string name)
    {
        await using Scene scene = await Scene.StartAsync();
        await ReadContractTests.ForbidTopicAsync(scene);

        foreach (Store way in Driver.Named(name).Stores.Where(way => way.What is Stored.TopicMessage or Stored.ExemptMessage))
        {
            scene.ForgetClients();
            (await way.TryAsync(scene, 1)).ShouldBeFalse(way.Name);
        }

        (await scene.UsedAsync(Resource.Messages)).ShouldBe(0);
    }

    [Theory, Slow]
    [MemberData(nameof(Ways))]
    public async Task What_a_way_has_stored_moves_to_another_cluster_without_a_change(string name)
    {
        Store way = Driver.Find(name, driver => driver.Stores);
        await using Scene scene = await Scene.StartAsync();
        await using TestBroker target = await TestBroker.StartAsync();
        (await way.TryAsync(scene, 1)).ShouldBeTrue();
        await Eventually.TrueAsync(
            async () => way.What >= Stored.Key || (await StateAsync(scene.Cluster)).Contains("message"), () => "no message");
        await scene.CloseClientsAsync();
        string before = await StateAsync(scene.Cluster);

        await new TestBroker(scene.Cluster).MigrateAsync(target);

        (await StateAsync(target.Cluster)).ShouldBe(before);
    }

    private static bool Applies(Limit limit, Stored what) => limit switch
    {
        Limit.Keys => what == Stored.Key,
        Limit.Memory => what != Stored.Key,
        Limit.DiskShare or Limit.Disk => true,
        _ => what < Stored.Key,
    };

    private static NodePlan WithSmallDisk(NodePlan plan) => plan with
    {
        Node = plan.Node with
        {
            DiskBudgetBytes = 48 * SegmentBytes,
            Wal = new() { SegmentBytes = SegmentBytes, MaxPayloadBytes = SegmentBytes / 4 },
            Replica = plan.Node.Replica with { SnapshotLogBytes = SegmentBytes },
        },
    };

    private static Task<long> StoredBytesAsync(Scene scene) =>
        scene.ReadAsync(state => state.MessageBytes + state.MaxSnapshotBytes);

    /// <summary>
    /// Each write takes a page of the log, and a full disk reuses its segments only once a second. So a flood can fill the small
    /// segments of this test for a moment. Such a refusal does not end the flood, and must not last.
    /// </summary>
    /// <returns>How many attempts have succeeded before a limit has refused one.</returns>
    private static async Task<int> FloodAsync(Scene scene, Store way, int attempts)
    {
        int stored = 0;
        while (stored < attempts)
        {
            if (await TryAsync(scene, way, stored))
            {
                stored++;
            }
            else if (await IsLogFullAsync())
            {
                await Eventually.TrueAsync(async () => !await IsLogFullAsync(), () => $"the log stays full after {stored}");
                scene.ForgetClients();
            }
            else
            {
                break;
            }
        }

        return stored;

        async Task<bool> IsLogFullAsync() => (await scene.Http.Send(HttpMethod.Post, "/v1/queues/none/purge")).Status == 507;
    }

    /// <summary>Repeats the request while the log is full for a moment; see <see cref="FloodAsync"/>.</summary>
    private static async Task SucceedAsync(Func<Task<Reply>> send)
    {
        Reply reply = null!;
        await Eventually.TrueAsync(async () => (reply = await send()).Status != 507, () => reply.Body);
        reply.Status.ShouldBeLessThan(300, reply.Body);
    }

    /// <summary>A publisher that the broker has paused counts as refused.</summary>
    private static async Task<bool> TryAsync(Scene scene, Store way, int number)
    {
        Task<bool> attempt = way.TryAsync(scene, number);
        while (!attempt.IsCompleted && scene.Broker.Backpressure.BlockedConnections == 0)
        {
            await Task.WhenAny(attempt, Eventually.PauseAsync());
        }

        return scene.Broker.Backpressure.BlockedConnections == 0 && await attempt;
    }

    private static async Task RestrictAsync(Scene scene, Limit limit)
    {
        const string Limits = "/v1/vhosts/%2F/limits";
        await (limit switch
        {
            Limit.QueueLength =>
                scene.AdminAsync(HttpMethod.Patch, $"/v1/queues/{Scene.Sink}", new { maxMessages = MaxMessages }),
            Limit.MessagesOfVirtualHost => scene.AdminAsync(HttpMethod.Patch, Limits, new { maxMessages = MaxMessages }),
            Limit.BytesOfVirtualHost => scene.AdminAsync(HttpMethod.Patch, Limits, new { maxBytes = 4 * Scene.Payload.Length }),
            Limit.Keys => scene.AdminAsync(HttpMethod.Patch, Limits, new { maxIdempotencyKeys = 10 }),
            Limit.Memory => scene.AdminAsync(
                HttpMethod.Patch, Limits, new { maxMemoryBytes = await scene.UsedAsync(Resource.MemoryBytes) + 20_000 }),
            _ => FillDiskAsync(scene, obeysShare: limit == Limit.DiskShare),
        });
    }

    /// <summary>The share does not apply to the definitions of a node. So messages that pose as such fill the disk.</summary>
    private static async Task FillDiskAsync(Scene scene, bool obeysShare)
    {
        Node.IQueueService node = scene.Cluster.QueuesOf(1);
        foreach (int bytes in (int[])[16_000, 3_500])
        {
            var message = new MessageContent(default, Utf8Text.Of(Scene.Sink).Bytes, new byte[bytes]);
            QueueRequest publish = QueueRequest.Of(new Queues.Publishes.Publish(message)) with
            {
                Stores = obeysShare ? SpaceDemand.Messages : SpaceDemand.Definition,
            };

            // A snapshot may free some space after a refusal.
            for (int refusals = 0; refusals < 5;)
            {
                bool isStored = (await node.SubmitAsync(publish, null, default)).IsComplete;
                refusals = isStored ? 0 : refusals + 1;
                await (isStored ? Task.CompletedTask : Eventually.PauseAsync());
            }

            // Publishes stop before the reserve. Other entries go on, and then the node uses its reserve.
            while (!obeysShare && bytes < 16_000 && !node.Status.IsClusterFull)
            {
                await node.SubmitAsync(publish with { Stores = SpaceDemand.Nothing }, null, default);
                await Eventually.PauseAsync();
            }
        }
    }

    /// <summary>The definitions and the messages of the default virtual host, without ids and times.</summary>
    private static async Task<string> StateAsync(TestCluster cluster)
    {
        using var http = new HttpClient { BaseAddress = cluster.Urls[0] };
        List<string> lines = (await cluster.QueuesOf(1).ReadAsync<List<string>>(
            state =>
            [
                // A moved session has the rest of its expiry.
                .. state.Queues().Where(queue => queue.Name.VirtualHost == 0).Select(queue => $"{queue.Name} "
                    + (queue.Role == QueueRole.Session ? queue.Settings with { ExpiresUnusedMs = 0 } : queue.Settings)),
                .. state.Exchanges().Where(exchange => exchange.VirtualHost == 0).Select(exchange => $"{exchange.Name}"),
                .. state.Bindings().Select(binding => $"{binding.Exchange} {binding.RoutingKey} {binding.Target}"),
                .. state.Policies().Select(policy => $"{policy.Name} {policy.Pattern} {policy.Settings}"),
                $"{state.Used(Resource.Offsets)} offsets, {state.Used(Resource.Messages)} stored",
            ],
            default)).Value!;
        foreach (string state in (string[])["ready", "delayed"])
        {
            JsonElement page = JsonElement.Parse(await http.GetStringAsync($"/v1/queues/{Scene.Sink}/messages?state={state}"));
            lines.AddRange(page.Items("messages").Select(message =>
                $"{state} message {message.Text("body")} {(message.TryGetProperty("headers", out JsonElement all) ? all : "")}"));
        }

        return string.Join('\n', lines.Order(StringComparer.Ordinal));
    }
}
