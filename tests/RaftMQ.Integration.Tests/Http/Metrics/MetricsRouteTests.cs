using System.Buffers;
using System.Diagnostics.Metrics;
using System.Text;
using RaftMQ.Contracts;
using RaftMQ.Monitoring.Metrics;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Settings;
using RaftMQ.Replica.Requests;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Metrics;

/// <summary><c>GET /metrics</c></summary>
public sealed class MetricsRouteTests : IAsyncLifetime
{
    private Service _service = null!;

    public async ValueTask InitializeAsync()
    {
        _service = await Service.StartAsync(new EngineLimits());
    }

    public ValueTask DisposeAsync() => _service.DisposeAsync();

    [Fact]
    public async Task By_default_it_has_the_totals_and_no_single_queue()
    {
        await _service.Put("/v1/queues/jobs");
        await _service.Post("/v1/queues/jobs/messages", """{"messages":[{"body":"a"},{"body":"b"},{"body":"c"}]}""");
        await _service.Post("/v1/queues/jobs/messages", """{"body":"d","delayMs":900000}""");
        await _service.Post("/v1/queues/jobs/receive", "{}");

        Reply metrics = await _service.Get("/metrics");

        metrics.Header("Content-Type").ShouldBe("text/plain; version=0.0.4; charset=utf-8");
        string[] expected =
        [
            "raftmq_messages{state=\"ready\"} 2", "raftmq_messages{state=\"held\"} 1", "raftmq_messages{state=\"delayed\"} 1",
            "raftmq_messages_published_total 4", "raftmq_messages_delivered_total 1", "raftmq_messages_accepted_total 0",
            "# TYPE raftmq_messages_published_total counter", "raftmq_raft_role{role=\"leader\"} 1", "raftmq_raft_term 1",
        ];
        expected.Except(metrics.Body.Split('\n')).ShouldBeEmpty();
        metrics.Body.ShouldNotContain("jobs");
    }

    [Fact]
    public async Task Only_messages_that_are_dropped_without_an_error_count_as_unroutable()
    {
        await _service.Put("/v1/queues/jobs");
        await _service.Post("/v1/queues/jobs/messages", """{"body":"a"}""");
        await _service.Post("/v1/queues/missing/messages", """{"body":"b"}""");
        await _service.Post("/v1/exchanges/amq.topic/messages", """{"body":"c","routingKey":"job.new"}""");
        await _service.Post("/v1/exchanges/amq.topic/messages", """{"body":"d","routingKey":"job.new","mustRoute":false}""");

        (await _service.Get("/metrics")).Body.ShouldContain("\nraftmq_messages_unroutable_total 1\n");
    }

    [Fact]
    public async Task A_node_that_replays_its_log_has_no_counts_of_messages()
    {
        (await _service.Get("/metrics")).Body.ShouldContain("\nraftmq_messages_published_total ");

        _service.Node.Status = _service.Node.Status with { IsCaughtUp = false, CaughtUpAtMs = null };

        (await _service.Get("/metrics")).Body.ShouldNotContain("\nraftmq_messages_published_total ");
    }

    [Theory]
    [InlineData("queue=*", "/ a|/ ab|/ b\\\"\\\\|shop a")]
    [InlineData("queue=a", "/ a|shop a")]
    [InlineData("queue=a*&vhost=/", "/ a|/ ab")]
    [InlineData("queue=ab&queue=b*", "/ ab|/ b\\\"\\\\")]
    [InlineData("vhost=shop", "shop a")]
    [InlineData("queue=none", "")]
    public async Task Parameters_select_single_queues(string query, string selected)
    {
        // Only AMQP can create a queue with this name.
        var declare = new DeclareQueue(QueueName.Of("b\"\\"), QueueSettings.Default);
        await _service.Node.SubmitAsync(QueueRequest.Of(declare), CancellationToken.None);
        foreach (string path in (string[])["vhosts/shop", "queues/a", "queues/ab", "queues/a?vhost=shop"])
        {
            (await _service.Put($"/v1/{path}")).Status.ShouldBeInRange(200, 201);
        }

        string body = (await _service.Get($"/metrics?{query}")).Body;

        body.Split('\n').Where(line => line.StartsWith("raftmq_queue_consumers", StringComparison.Ordinal)).ShouldBe(
            selected.Split('|', StringSplitOptions.RemoveEmptyEntries).Select(queue => queue.Split(' '))
                .Select(queue => $"raftmq_queue_consumers{{vhost=\"{queue[0]}\",messaging_destination_name=\"{queue[1]}\"}} 0"),
            ignoreOrder: true);
        body.ShouldNotContain("raftmq_raft_term");
    }

    [Fact]
    public async Task A_long_response_has_each_series_once()
    {
        for (int i = 0; i < 250; i++)
        {
            await _service.Put($"/v1/queues/{i}-{new string('q', 240)}");
        }

        string[] lines = (await _service.Get("/metrics?queue=*")).Body.Split('\n');

        lines.Count(line => line.StartsWith("raftmq_queue_", StringComparison.Ordinal)).ShouldBe(250 * 9);
        lines.Distinct().Count().ShouldBe(lines.Length);
    }

    [Fact]
    public async Task An_unknown_parameter_and_too_many_names_are_refused()
    {
        (await _service.Get("/metrics?queues=a")).ShouldBeProblem(Reason.UnknownField, "queue, vhost");
        (await _service.Get("/metrics?" + string.Join('&', Enumerable.Repeat("queue=a", 101))))
            .ShouldBeProblem(Reason.BadValue, "100 are allowed");
    }

    [Fact]
    public void The_buckets_of_a_histogram_add_up_and_include_their_bound()
    {
        using var meter = new Meter("test");
        var family = new MetricFamily(meter.CreateHistogram(
            "a.b", "s", "Help", tags: null, new InstrumentAdvice<double> { HistogramBucketBoundaries = [0.00005, 1] }));
        Array.ForEach([0.5, 1, 4], value => family.Record(value, [new("c.d", "e")]));
        var text = new ArrayBufferWriter<byte>();

        family.Write(text);

        Encoding.UTF8.GetString(text.WrittenSpan).ShouldBe("""
            # HELP a_b_seconds Help
            # TYPE a_b_seconds histogram
            a_b_seconds_bucket{c_d="e",le="0.00005"} 0
            a_b_seconds_bucket{c_d="e",le="1"} 2
            a_b_seconds_bucket{c_d="e",le="+Inf"} 3
            a_b_seconds_sum{c_d="e"} 5.5
            a_b_seconds_count{c_d="e"} 3

            """);
    }
}
