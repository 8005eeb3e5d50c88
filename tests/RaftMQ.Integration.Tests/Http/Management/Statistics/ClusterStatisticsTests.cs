using System.Globalization;
using System.Text.Json;
using RabbitMQ.Client;

namespace RaftMQ.Integration.Tests.Http.Management.Statistics;

/// <summary>Clients use nodes 1 and 2, and tools ask node 3.</summary>
public sealed class ClusterStatisticsTests : IAsyncLifetime
{
    private const uint Asked = 3;
    private const string Warning = "RaftMQ-Warning";

    private WatchedCluster _cluster = null!;
    private IChannel _first = null!;
    private IChannel _second = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _cluster = await WatchedCluster.StartAsync();
        (_first, _second) = (await _cluster.OpenAsync(1), await _cluster.OpenAsync(2));
        await DeclareAsync("jobs-a");
        await DeclareAsync("jobs-b");
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    /// <summary>KEDA's scaler sends one of two requests, and computes all its modes from four fields.</summary>
    [Fact]
    public async Task KEDA_gets_a_value_for_each_of_its_modes_from_a_node_that_has_no_clients()
    {
        await DeclareAsync("other");
        await PublishAsync("jobs-a", 10);
        await _cluster.SampleAsync();
        await PublishAsync("jobs-a", 20);
        await PublishAsync("jobs-b", 10);
        await PublishAsync("other", 1);
        await _second.BasicQosAsync(0, 10, false, Token);
        await WatchedCluster.ConsumeAsync(_second, "jobs-a", "worker");

        JsonElement one = await _cluster.GetAsync(Asked, "/api/queues/%2F/jobs-a");
        JsonElement page = await _cluster.GetAsync(
            Asked, "/api/queues/%2F?page=1&use_regex=true&pagination=false&name=%5Ejobs-.%2A%24&page_size=100");

        ModesOf([one]).ShouldBe((30, 20, 4, 2, 2, 16));
        page.Show("page_count").ShouldBe("1");
        ModesOf([.. page.GetProperty("items").EnumerateArray()]).ShouldBe((40, 30, 6, 2, 3, 22));

        static (double Length, double Ready, double MessageRate, double DeliverGetRate, double Ratio, double Seconds) ModesOf(
            JsonElement[] queues)
        {
            double Sum(string path) => queues.Sum(queue => queue.At(path)?.GetDouble() ?? 0);
            (double published, double delivered) =
                (Sum("message_stats.publish_details.rate"), Sum("message_stats.deliver_get_details.rate"));
            return (
                Sum("messages"), Sum("messages_ready"), published, delivered, published / delivered,
                (published - delivered + Sum("messages")) / delivered);
        }
    }

    [Fact]
    public async Task Each_kind_of_delivery_is_counted_as_RabbitMQ_counts_it()
    {
        await _cluster.SampleAsync();
        await PublishAsync("jobs-a", 15);
        await PublishAsync("jobs-b", 10);
        await WatchedCluster.ConsumeAsync(_second, "jobs-b", "without-acks", autoAck: true);
        await _second.BasicGetAsync("jobs-a", autoAck: true, Token);
        await _second.BasicAckAsync((await _second.BasicGetAsync("jobs-a", false, Token))!.DeliveryTag, false, Token);
        await _second.BasicNackAsync((await _second.BasicGetAsync("jobs-a", false, Token))!.DeliveryTag, false, true, Token);
        await _second.BasicQosAsync(0, 5, false, Token);
        await WatchedCluster.ConsumeAsync(_second, "jobs-a", "with-acks");
        await Eventually.TrueAsync(
            async () => (await _cluster.GetAsync(Asked, "/api/vhosts/%2F")).Show("messages") == "13",
            () => "the settlements are not applied");

        JsonElement queue = await _cluster.GetAsync(Asked, "/api/queues/%2F/jobs-a");
        JsonElement overview = await _cluster.GetAsync(Asked, "/api/overview");

        string[] counters = ["publish", "deliver", "deliver_no_ack", "get", "get_no_ack", "deliver_get", "redeliver", "ack"];
        queue.GetProperty("message_stats").Show(counters).ShouldBe("15 5 0 2 1 8 1 1");
        overview.GetProperty("message_stats").Show(counters).ShouldBe("25 5 10 2 1 18 1 1");
        overview.GetProperty("message_stats").Show([.. counters.Select(name => $"{name}_details.rate")])
            .ShouldBe("5 1 2 0.4 0.2 3.6 0.2 0.2");
        overview.GetProperty("queue_totals").Show("messages", "messages_ready_details.rate", "messages_unacknowledged")
            .ShouldBe("13 1.6 5");
        queue.Show("message_bytes", "message_bytes_ready", "message_bytes_unacknowledged", "consumer_capacity")
            .ShouldBe("39 24 15 0");
        queue.Show("head_message_timestamp").ShouldBe("1700000002");
    }

    [Fact]
    public async Task An_exchange_counts_a_message_once_and_each_of_its_copies()
    {
        await _first.QueueBindAsync("jobs-a", "amq.direct", "both", cancellationToken: Token);
        await _first.QueueBindAsync("jobs-b", "amq.direct", "both", cancellationToken: Token);
        await _cluster.SampleAsync();
        await PublishAsync("both", 5, "amq.direct");
        await PublishAsync("nowhere", 2);
        await Should.ThrowAsync<Exception>(_first.BasicPublishAsync("", "nowhere", true, "m"u8.ToArray(), Token).AsTask());

        JsonElement exchanges = await _cluster.GetAsync(Asked, "/api/exchanges");

        exchanges.EnumerateArray().Where(each => each.At("message_stats") is not null).Select(each => each.Show(
                "name", "message_stats.publish_in", "message_stats.publish_out", "message_stats.publish_out_details.rate"))
            .ShouldBe([" 3 0 0", "amq.direct 5 10 2"]);
        (await _cluster.GetAsync(Asked, "/api/exchanges/%2F/amq.direct")).Show("message_stats.publish_in_details.rate")
            .ShouldBe("1");
        (await _cluster.GetAsync(Asked, "/api/vhosts"))[0].GetProperty("message_stats")
            .Show("publish", "drop_unroutable", "return_unroutable").ShouldBe("8 2 1");
    }

    [Fact]
    public async Task Any_node_lists_the_consumers_channels_and_connections_of_all_nodes_and_closes_a_connection()
    {
        await DeclareAsync("single", new() { ["x-single-active-consumer"] = true });
        await _cluster.SampleAsync();
        await _second.BasicQosAsync(0, 7, false, Token);
        await WatchedCluster.ConsumeAsync(_second, "single", "active", arguments: new() { ["x-priority"] = 3 });
        await WatchedCluster.ConsumeAsync(_first, "single", "next", autoAck: true);
        await _first.BasicCancelAsync(await WatchedCluster.ConsumeAsync(_first, "jobs-a", "gone"), cancellationToken: Token);
        await _first.BasicConsumeAsync(
            "jobs-b", false, "alone", false, exclusive: true, null, new AsyncDefaultBasicConsumer(_first), Token);
        await _cluster.OpenAsync(1);

        JsonElement consumers = await _cluster.GetAsync(Asked, "/api/consumers/%2F?sort=consumer_tag");

        consumers.EnumerateArray().Select(each => each.Show(
            "consumer_tag", "queue.name", "channel_details.node", "ack_required", "prefetch_count", "exclusive", "active",
            "activity_status", "arguments")).ShouldBe(
        [
            """active single raftmq@2 True 7 False True single_active {"x-priority":3}""",
            "alone jobs-b raftmq@1 True 0 True True up {}",
            "next single raftmq@1 False 0 False False waiting {}",
        ]);
        JsonElement queue = await _cluster.GetAsync(Asked, "/api/queues/%2F/single");
        (queue.GetProperty("consumer_details").GetArrayLength(), queue.Show("single_active_consumer_tag"))
            .ShouldBe((2, "active"));
        (await _cluster.GetAsync(Asked, "/api/overview")).Show(
            "object_totals.connections", "object_totals.channels", "object_totals.consumers", "churn_rates.connection_created",
            "churn_rates.connection_created_details.rate", "churn_rates.queue_created").ShouldBe("3 3 3 3 0.2 3");
        (await _cluster.GetAsync(Asked, $"/api/channels/{NameOf("name")}"))
            .Show("confirm", "prefetch_count", "consumer_count").ShouldBe("True 7 1");
        (await _cluster.GetAsync(Asked, $"/api/connections/{NameOf("connection_name")}/channels")).GetArrayLength().ShouldBe(1);
        (await _cluster.GetAsync(Asked, "/api/vhosts/%2F/channels")).GetArrayLength().ShouldBe(3);

        (await _cluster.SendAsync(Asked, HttpMethod.Delete, $"/api/connections/{NameOf("connection_name")}"))
            .Status.ShouldBe(204);

        await Eventually.TrueAsync(() => _second.IsClosed, () => "the connection stays open");
        _first.IsOpen.ShouldBeTrue();

        string NameOf(string field) => Uri.EscapeDataString(consumers[0].Show($"channel_details.{field}"));
    }

    [Fact]
    public async Task A_node_that_does_not_respond_is_named_and_is_not_asked_about_a_queue_without_its_consumers()
    {
        await WatchedCluster.ConsumeAsync(_first, "jobs-a", "a");
        await WatchedCluster.ConsumeAsync(_second, "jobs-b", "b");
        _cluster.Hanging = 2;

        foreach (string path in (string[])["connections", "channels", "consumers", "overview", "queues/%2F/jobs-b"])
        {
            Reply reply = await _cluster.SendAsync(Asked, HttpMethod.Get, $"/api/{path}");
            (reply.Status, reply.Headers[Warning]).ShouldBe((200, "node 2 does not respond; its clients are not listed"), path);
        }

        (await _cluster.GetAsync(Asked, "/api/connections")).EnumerateArray().Select(each => each.Show("node"))
            .ShouldBe(["raftmq@1"]);
        (await _cluster.SendAsync(Asked, HttpMethod.Get, "/api/queues/%2F/jobs-a")).Headers.ShouldNotContainKey(Warning);
        (await _cluster.SendAsync(Asked, HttpMethod.Delete, "/api/connections/any"))
            .Json.Show("error").ShouldBe("outcome_unknown");
    }

    [Fact, Slow]
    public async Task A_list_that_needs_several_peer_messages_has_each_consumer_once()
    {
        Dictionary<string, object?> large = new() { ["note"] = new string('n', 1_000) };
        string[] tags = [.. Enumerable.Range(100, 360).Select(i => $"{i}")];
        IChannel[] channels = [_first, await _cluster.OpenAsync(1)];
        for (int i = 0; i < tags.Length; i++)
        {
            await WatchedCluster.ConsumeAsync(channels[i % 2], "jobs-a", tags[i], arguments: large);
        }

        int before = _cluster.Questions;
        JsonElement consumers = await _cluster.GetAsync(Asked, "/api/consumers?columns=consumer_tag&sort=consumer_tag");

        consumers.EnumerateArray().Select(each => each.Show("consumer_tag")).ShouldBe(tags);
        (_cluster.Questions - before).ShouldBeGreaterThan(3);
    }

    [Fact]
    public async Task Large_arguments_of_a_consumer_are_listed_by_their_size()
    {
        Dictionary<string, object?> large = new() { ["note"] = new string('n', 50_000) };
        await WatchedCluster.ConsumeAsync(_first, "jobs-a", "large", arguments: large);

        JsonElement consumers = await _cluster.GetAsync(Asked, "/api/consumers");

        consumers[0].GetProperty("arguments").EnumerateObject().Select(field => field.Name).ShouldBe(["raftmq_omitted_bytes"]);
    }

    [Fact]
    public async Task A_sum_of_the_rabbitmq_gauges_over_all_nodes_counts_everything_once()
    {
        await PublishAsync("jobs-a", 5);
        await PublishAsync("jobs-b", 2);
        await _second.BasicQosAsync(0, 1, false, Token);
        await WatchedCluster.ConsumeAsync(_second, "jobs-a", "worker");
        await _cluster.SampleAsync();

        (await SumsAsync(
            "/metrics", "queue_messages", "queue_messages_ready", "queue_messages_unacked", "queue_consumers", "queues",
            "consumers", "connections", "channels", "build_info{", "identity_info{", "alarms_memory_used_watermark"))
            .ShouldBe([7, 6, 1, 1, 2, 1, 2, 2, 3, 3, 0]);
        (await SumsAsync(
            "/metrics/per-object", """queue_messages_ready{vhost="/",queue="jobs-a"}""", "queue_messages{", "queues"))
            .ShouldBe([4, 7, 2]);
        (await SumsAsync("/metrics/detailed?family=queue_coarse_metrics&vhost=%2F", "detailed_queue_messages{")).ShouldBe([7]);
    }

    [Fact]
    public async Task Gauges_and_totals_count_blocked_messages_as_ready()
    {
        await DeclareAsync("ordered", new() { ["x-max-per-group"] = 1, ["x-group-by-routing-key"] = true });
        await PublishAsync("ordered", 3);
        await _cluster.SampleAsync();

        (await SumsAsync("/metrics", "queue_messages", "queue_messages_ready")).ShouldBe([3, 3]);
        (await _cluster.GetAsync(Asked, "/api/overview")).Show("queue_totals.messages_ready").ShouldBe("3");
    }

    /// <param name="series">Whole names without the prefix, or names that end with a brace for any labels.</param>
    private async Task<double[]> SumsAsync(string path, params string[] series)
    {
        Reply[] replies = await Task.WhenAll(((uint[])[1, 2, 3]).Select(node => _cluster.SendAsync(node, HttpMethod.Get, path)));
        string[] lines = [.. replies.SelectMany(reply => reply.Body.Split('\n'))];
        return Array.ConvertAll(series, name => lines
            .Where(line => line.StartsWith($"rabbitmq_{name}{(name.EndsWith('{') ? "" : " ")}", StringComparison.Ordinal))
            .Select(line => double.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture)).DefaultIfEmpty(double.NaN).Sum());
    }

    private Task<QueueDeclareOk> DeclareAsync(string queue, Dictionary<string, object?>? arguments = null) =>
        _first.QueueDeclareAsync(queue, true, false, false, arguments, cancellationToken: Token);

    private async Task PublishAsync(string key, int count, string exchange = "")
    {
        for (int i = 0; i < count; i++)
        {
            var properties = new BasicProperties { Timestamp = new(1_700_000_000 + i) };
            await _first.BasicPublishAsync(exchange, key, false, properties, "abc"u8.ToArray(), Token);
        }
    }
}
