using System.Globalization;
using RabbitMQ.Client;
using RaftMQ.Broker.Problems;
using RaftMQ.Contracts;
using RaftMQ.Queues.Limits;
using RaftMQ.Replica.Peers;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Monitoring.Status;

/// <summary>Whatever refuses or stalls clients shows in the log, the overview and the metrics.</summary>
public sealed class StalledClientsTests
{
    [Theory]
    [InlineData(Stall.Writes)]
    [InlineData(Stall.Reads)]
    public async Task A_hung_disk_that_the_majority_needs_is_critical_and_its_node_is_not_ready(Stall stall)
    {
        await using Service node = await Service.StartAsync();

        node.Node.Status = node.Node.Status with { Stall = stall };

        (await ProblemsAsync(node)).ShouldBe(["critical stalled", "warning member-stalled"]);
        string metrics = (await node.Get("/metrics")).Body;
        metrics.ShouldContain("""raftmq_problems{code="stalled",severity="critical",member=""} 1""");
        metrics.ShouldContain("raftmq_node_ready 0");
        (await node.Get("/healthz/ready")).Body.ShouldContain("disk");
    }

    [Fact]
    public async Task Requests_that_are_not_executed_are_critical_although_the_node_has_a_leader()
    {
        await using Service node = await Service.StartAsync();

        node.Node.Status = node.Node.Status with { AreRequestsStuck = true };

        (await ProblemsAsync(node)).ShouldBe(["critical stalled"]);
    }

    [Fact]
    public async Task Scrapes_ask_the_members_at_most_once_a_second()
    {
        await using Service node = await Service.StartAsync();
        node.Cluster.Clock.Freeze();
        await node.Get("/metrics");
        node.Node.Status = node.Node.Status with { AreRequestsStuck = true };

        (await node.Get("/metrics")).Body.ShouldNotContain("code=\"stalled\"");
        node.Cluster.Clock.Advance(TimeSpan.FromSeconds(1));
        (await node.Get("/metrics")).Body.ShouldContain("code=\"stalled\"");
    }

    [Fact]
    public async Task A_blocked_publisher_is_critical_only_when_it_has_waited_for_a_while()
    {
        await using Service node = await Service.StartAsync(new EngineLimits { MaxMessages = 2 });
        node.Cluster.Clock.Freeze();
        await using IConnection connection = await node.Cluster.ConnectAsync();
        IChannel channel = await connection.CreateChannelAsync();
        await channel.QueueDeclareAsync("jobs", durable: true, exclusive: false, autoDelete: false);
        for (int i = 0; i < 3; i++)
        {
            await channel.BasicPublishAsync("", "jobs", "m"u8.ToArray());
        }

        await TestCluster.EventuallyAsync(() => node.Broker.Backpressure.BlockedConnections == 1);
        node.Broker.Backpressure.Lasting().ShouldBeEmpty();
        node.Cluster.Clock.Advance(TimeSpan.FromSeconds(10));

        (await ProblemsAsync(node)).ShouldContain("critical backpressure");
        (await node.Get("/metrics")).Body.ShouldContain("raftmq_connections_blocked 1");
        await node.Post("/v1/queues/jobs/purge");
        await node.Cluster.Clock.AdvanceUntilAsync(
            () => node.Broker.Backpressure.BlockedConnections == 0, TimeSpan.FromMilliseconds(100));
    }

    [Fact]
    public void Refusals_are_logged_once_a_minute_and_last_only_while_they_go_on()
    {
        (var log, var clock) = (new RecordedLog(), new TestClock());
        clock.Freeze();
        var backpressure = new Backpressure(log, clock);

        for (int second = 0; second <= 60; second += 5)
        {
            backpressure.OnRefused(Reason.Overloaded);
            backpressure.OnRefused(Reason.NotAuthenticated);
            backpressure.Lasting().Length.ShouldBe(second >= 10 ? 1 : 0);
            clock.Advance(TimeSpan.FromSeconds(5));
        }

        log.Lines.Count.ShouldBe(2);
        clock.Advance(TimeSpan.FromSeconds(5));
        backpressure.Lasting().ShouldBeEmpty();
    }

    [Fact]
    public async Task The_metrics_of_RabbitMQs_dashboard_count_what_clients_did()
    {
        await using Service node = await Service.StartAsync();
        await using IConnection connection = await node.Cluster.ConnectAsync();
        IChannel channel = await connection.CreateChannelAsync(new CreateChannelOptions(true, true));
        await channel.QueueDeclareAsync("jobs", durable: true, exclusive: false, autoDelete: false);
        await channel.BasicPublishAsync("", "jobs", new byte[50]);
        await channel.BasicPublishAsync("", "jobs", new byte[500]);
        await channel.BasicPublishAsync("", "nowhere", new byte[50]);
        await channel.BasicAckAsync((await channel.BasicGetAsync("jobs", autoAck: false))!.DeliveryTag, multiple: false);
        await channel.BasicGetAsync("jobs", autoAck: true);
        await channel.BasicGetAsync("jobs", autoAck: true);

        var values = (await node.Get("/metrics")).Body.Split('\n').Select(line => line.Split(' '))
            .Where(words => words[0].StartsWith("rabbitmq_", StringComparison.Ordinal) && words.Length == 2)
            .ToDictionary(words => words[0]["rabbitmq_".Length..], words => double.Parse(words[1], CultureInfo.InvariantCulture));

        Dictionary<string, double> expected = new()
        {
            ["global_messages_received_total"] = 3,
            ["global_messages_received_confirm_total"] = 3,
            ["global_messages_confirmed_total"] = 3,
            ["global_messages_routed_total"] = 2,
            ["global_messages_unroutable_dropped_total"] = 1,
            ["global_messages_delivered_get_manual_ack_total"] = 1,
            ["global_messages_delivered_get_auto_ack_total"] = 1,
            ["global_messages_get_empty_total"] = 1,
            ["global_messages_acknowledged_total"] = 1,
            ["global_publishers"] = 1,
            ["queues_declared_total"] = 1,
            ["queues_created_total"] = 1,
            ["message_size_bytes_bucket{le=\"100.0\"}"] = 2,
            ["message_size_bytes_sum"] = 600,
        };
        expected.Where(metric => values[metric.Key] != metric.Value).Select(metric => $"{metric.Key} {values[metric.Key]}")
            .ShouldBeEmpty();
    }

    private static async Task<string[]> ProblemsAsync(Service node) =>
    [
        .. (await node.Get("/v1/overview")).Json.GetProperty("problems").EnumerateArray()
            .Select(problem => $"{problem.GetProperty("severity")} {problem.GetProperty("code")}"),
    ];
}
