using System.Text;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RabbitMQ.Client.Exceptions;
using RaftMQ.Contracts;
using RaftMQ.Node.Telemetry;

namespace RaftMQ.Cluster.Tests.Monitoring;

/// <summary>What real nodes tell Prometheus and a collector.</summary>
public sealed class TelemetryTests(MonitoredCluster cluster) : IClassFixture<MonitoredCluster>
{
    private const string Publisher = "00f067aa0ba902b7";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact, Slow]
    public async Task A_trace_leads_from_an_HTTP_publisher_to_an_AMQP_consumer_on_another_node()
    {
        string trace = new('a', 32);
        await cluster.SendAsync(1, HttpMethod.Put, "/v1/queues/to-amqp");
        await using IConnection connection = await cluster.ConnectAsync(2);
        await using IChannel channel = await connection.CreateChannelAsync(cancellationToken: Stop);
        var received = new TaskCompletionSource<IDictionary<string, object?>>();
        var consumer = new AsyncEventingBasicConsumer(channel);
        consumer.ReceivedAsync += (_, message) => Task.FromResult(received.TrySetResult(message.BasicProperties.Headers!));
        await channel.BasicConsumeAsync("to-amqp", autoAck: true, consumer, Stop);

        await cluster.SendAsync(
            1, HttpMethod.Post, "/v1/queues/to-amqp/messages", """{"body":"m","messageId":"m1"}""",
            ("traceparent", $"00-{trace}-{Publisher}-01"), ("tracestate", "a=b"));

        (await received.Task.WaitAsync(Eventually.Patience, Stop)).Values.Select(text => Encoding.UTF8.GetString((byte[])text!))
            .ShouldBe([$"00-{trace}-{Publisher}-01", "a=b"]);
        ReceivedSpan publish = await SpanAsync(trace, "publish to-amqp");
        (publish.Parent, publish.State).ShouldBe((Publisher, "a=b"));
        string[] names = ["system", "operation.name", "operation.type", "destination.name", "message.id"];
        names.Select(name => publish.Attributes[$"messaging.{name}"]).ShouldBe(["raftmq", "publish", "send", "to-amqp", "m1"]);
        foreach (string stage in (string[])["queue", "append", "commit", "apply", "confirm"])
        {
            (await SpanAsync(trace, stage)).Parent.ShouldBe(publish.Id);
        }

        (await SpanAsync(trace, "deliver to-amqp")).Parent.ShouldBe(Publisher);
    }

    [Fact, Slow]
    public async Task A_trace_leads_from_an_AMQP_publisher_to_an_HTTP_worker_and_to_basic_get()
    {
        string[] traces = [new('b', 32), new('c', 32)];
        await cluster.SendAsync(1, HttpMethod.Put, "/v1/queues/from-amqp");
        await using IConnection connection = await cluster.ConnectAsync(2);
        await using IChannel channel = await connection.CreateChannelAsync(new(true, true), Stop);
        foreach (string trace in traces)
        {
            var headers = new Dictionary<string, object?> { ["traceparent"] = $"00-{trace}-{Publisher}-01" };
            await channel.BasicPublishAsync("", "from-amqp", true, new BasicProperties { Headers = headers }, default, Stop);
        }

        string response = await cluster.SendAsync(3, HttpMethod.Post, "/v1/queues/from-amqp/receive", "{}");
        await channel.BasicGetAsync("from-amqp", autoAck: true, Stop);

        response.As<ReceiveResponse>().Messages[0].Headers!.Value.GetProperty("traceparent").GetString()
            .ShouldBe($"00-{traces[0]}-{Publisher}-01");
        (await SpanAsync(traces[0], "publish from-amqp")).Parent.ShouldBe(Publisher);
        (await SpanAsync(traces[0], "deliver from-amqp")).Attributes["network.protocol.name"].ShouldBe("http");
        (await SpanAsync(traces[1], "deliver from-amqp")).Attributes["network.protocol.name"].ShouldBe("amqp");
    }

    [Fact, Slow]
    public async Task The_collector_gets_the_metrics()
    {
        await PublishOnLeaderAsync("exported");

        foreach (string name in (string[])[MetricTable.StageDuration.Name, MetricTable.Published.Name, MetricTable.PeerLag.Name])
        {
            await Eventually.TrueAsync(() => cluster.Collector.Metrics.ContainsKey(name), () => $"no {name}");
            cluster.Collector.Metrics[name]["service.name"].ShouldBe("shop-mq");
            cluster.Collector.Metrics[name]["service.instance.id"].ShouldBeOneOf("1", "2", "3");
        }
    }

    [Fact, Slow]
    public async Task Refusals_and_failed_logins_are_counted()
    {
        await cluster.SendAsync(3, HttpMethod.Put, "/v1/queues/small", """{"maxMessages":1}""");

        // On a busy machine, the client may give up before the node has checked the password.
        int logins = 1;
        while ((await Should.ThrowAsync<BrokerUnreachableException>(cluster.ConnectAsync(3, "wrong"))).InnerException
            is not AuthenticationFailureException)
        {
            (++logins).ShouldBeLessThan(5);
        }

        await using IConnection connection = await cluster.ConnectAsync(3);
        await using IChannel channel = await connection.CreateChannelAsync(new(true, true), Stop);
        await channel.BasicPublishAsync("", "small", default, Stop);

        await Should.ThrowAsync<PublishException>(channel.BasicPublishAsync("", "small", default, Stop).AsTask());
        await Should.ThrowAsync<OperationInterruptedException>(channel.QueueDeclarePassiveAsync("missing", Stop));
        await cluster.SendAsync(3, HttpMethod.Post, "/v1/queues/small/messages", """{"body":"m"}""");

        (await cluster.ValueAsync(3, MetricTable.Refusals, "amqp", Reason.QueueFull.Token)).ShouldBe(1);
        (await cluster.ValueAsync(3, MetricTable.Refusals, "http", Reason.QueueFull.Token)).ShouldBe(1);
        (await cluster.ValueAsync(3, MetricTable.AmqpErrors, "404")).ShouldBe(1);
        (await cluster.ValueAsync(3, MetricTable.Connections, "amqp")).ShouldBe(1);
        (await cluster.ValueAsync(3, MetricTable.FailedLogins)).ShouldBeInRange(1, logins);
    }

    [Fact, Slow]
    public async Task Snapshots_and_changes_of_the_leader_are_counted()
    {
        int leader = await PublishOnLeaderAsync("large", new string('m', 600_000), times: 4);
        await UntilAboveAsync(0, MetricTable.Snapshots, "written");
        double changes = await cluster.ValueAsync(leader, MetricTable.LeaderChanges);

        await cluster.SendAsync(leader, HttpMethod.Put, "/v1/cluster/leader", "{}");

        await UntilAboveAsync(changes, MetricTable.LeaderChanges);

        Task UntilAboveAsync(double value, Metric metric, params string[] labels) => Eventually.TrueAsync(
            async () => await cluster.ValueAsync(leader, metric, labels) > value, () => $"{metric.Name} stays {value}");
    }

    private async Task<int> PublishOnLeaderAsync(string queue, string body = "m", int times = 1)
    {
        int leader = (await cluster.Serve.LeaderAsync()).Id;
        await cluster.SendAsync(leader, HttpMethod.Put, $"/v1/queues/{queue}");
        for (int i = 0; i < times; i++)
        {
            string response =
                await cluster.SendAsync(leader, HttpMethod.Post, $"/v1/queues/{queue}/messages", $$"""{"body":"{{body}}"}""");
            response.As<PublishResponse>().Messages.ShouldHaveSingleItem(response).Id.ShouldNotBeNull();
        }

        return leader;
    }

    private async Task<ReceivedSpan> SpanAsync(string trace, string name)
    {
        bool IsIt(ReceivedSpan span) => span.Trace == trace && span.Name == name;
        await Eventually.TrueAsync(() => cluster.Collector.Spans.Any(IsIt), () => $"no {name}\n{cluster.Serve.Outputs()}");
        return cluster.Collector.Spans.Single(IsIt);
    }
}
