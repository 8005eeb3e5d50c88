using RabbitMQ.Client;
using RabbitMQ.Client.Exceptions;
using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Integration.Tests.Http.Management.Statistics;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Integration.Tests.Monitoring.Diagnosis;

/// <summary>A client uses node 1, and node 3 says what the queue is doing. A sample is five seconds old.</summary>
public sealed class DiagnosisTests : IAsyncLifetime
{
    private WatchedCluster _cluster = null!;
    private IChannel _channel = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _cluster = await WatchedCluster.StartAsync();
        _channel = await _cluster.OpenAsync(1);
        Dictionary<string, object?> arguments = new() { ["x-max-length"] = 100, ["x-max-per-group"] = 1 };
        await _channel.QueueDeclareAsync("jobs", true, false, false, arguments, cancellationToken: Token);
        await _cluster.SampleAsync();
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Theory]
    [InlineData(0, 0, "unused the queue is empty: no message has reached it yet")]
    [InlineData(5, 0,
        "no-consumer nobody is receiving, with 5 messages ready; at this rate the queue is full in about 95 seconds")]
    [InlineData(6, 5,
        "growing the queue grows: 1.2/s arrive and 1/s are acked; at this rate the queue is full in about 8 minutes")]
    [InlineData(5, 5, "flowing messages flow: 1/s arrive and 1/s are acked")]
    [InlineData(100, 0, "dropping the queue keeps only the newest 100 messages, so each new message removes the oldest one")]
    public async Task The_diagnosis_follows_the_traffic(int published, int accepted, string expected)
    {
        await PublishAsync(published);
        for (int i = 0; i < accepted; i++)
        {
            await _channel.BasicAckAsync(await ReceiveAsync(), multiple: false, Token);
        }

        (await DiagnoseAsync()).ShouldBe(expected);
        (await _cluster.GetAsync(3, "/v1/queues?diagnose=true")).GetProperty("queues")[0].Show("diagnosis.lengths")
            .ShouldBe($"[0,{published - accepted}]");
    }

    [Fact]
    public async Task A_worker_that_waits_for_space_is_not_blamed()
    {
        await PublishAsync(3, group: null);
        await _channel.BasicQosAsync(0, 2, false, Token);
        await WatchedCluster.ConsumeAsync(_channel, "jobs", "worker");
        await _cluster.Cluster.DoAsync(new ChangeVirtualHostLimits(0, ResourceLimits.None.With(Resource.Messages, 1)));

        _ = _channel.BasicPublishAsync("", "jobs", new byte[1], Token).AsTask();
        await TestCluster.EventuallyAsync(() => _cluster.Cluster.BrokerOf(1).Clients.All.Any(client => client.IsBlocked));

        (await _cluster.GetAsync(3, "/v1/queues/jobs?diagnose=true")).Show("diagnosis.text")
            .ShouldContain("has 2 unacked; a consumer is blocked because the broker is full");
        await _cluster.Cluster.DoAsync(new ChangeVirtualHostLimits(0, ResourceLimits.None.With(Resource.Messages, 1_000)));
    }

    [Theory]
    [InlineData(null, @"^unacked the only consumer .* 1 message ready: .+ at 127\.0\.0\.1:\d+ has 2 unacked$")]
    [InlineData("a", "^blocked 2 messages wait .* the first waits for message .* unacked at a consumer of node 1")]
    public async Task A_consumer_that_hangs_is_reported_at_once(string? group, string expected)
    {
        await PublishAsync(3, group);
        await _channel.BasicQosAsync(0, 2, false, Token);
        await WatchedCluster.ConsumeAsync(_channel, "jobs", "worker");

        (await DiagnoseAsync()).ShouldMatch(expected);
        (await _cluster.GetAsync(3, "/v1/queues/jobs?diagnose=true")).At("diagnosis.findings")!.Value[0].Show("session")
            .ShouldStartWith("1-");
    }

    [Theory]
    [InlineData(2, false)]
    [InlineData(6, true)]
    public async Task A_message_that_keeps_returning_is_reported_although_no_failure_is_counted(int deliveries, bool isFailing)
    {
        await PublishAsync(1);
        for (int i = 0; i < deliveries; i++)
        {
            await _channel.BasicRejectAsync(await ReceiveAsync(), requeue: true, Token);
        }

        string diagnosis = await DiagnoseAsync();
        diagnosis.StartsWith("failing", StringComparison.Ordinal).ShouldBe(isFailing);
        diagnosis.Contains("no failure limit", StringComparison.Ordinal).ShouldBe(isFailing);
    }

    [Fact]
    public async Task Queues_are_sorted_by_their_rate()
    {
        await _channel.QueueDeclareAsync("bare", true, false, false, cancellationToken: Token);
        await _channel.QueueDeclareAsync("calm", true, false, false, cancellationToken: Token);
        await PublishAsync(5);
        await _channel.BasicPublishAsync("", "calm", new byte[1], Token);

        (await _cluster.GetAsync(3, "/v1/queues?sort=rate&order=desc")).GetProperty("queues").EnumerateArray()
            .Select(queue => queue.Show("queue")).ShouldBe(["jobs", "calm", "bare"]);
    }

    [Fact]
    public async Task A_full_queue_counts_its_refusals_and_an_argument_is_named_even_if_it_equals_the_default()
    {
        Dictionary<string, object?> arguments =
            new() { ["x-max-length"] = 1, ["x-overflow"] = "reject-publish", ["x-single-active-consumer"] = false };
        await _channel.QueueDeleteAsync("jobs", cancellationToken: Token);
        await _channel.QueueDeclareAsync("jobs", true, false, false, arguments, cancellationToken: Token);

        await PublishAsync(1);
        await Should.ThrowAsync<PublishException>(() => PublishAsync(1));
        await Should.ThrowAsync<PublishException>(() => PublishAsync(1));

        (await DiagnoseAsync()).ShouldBe(
            "full the queue is full with 1 message, and refuses new ones (2 so far); "
            + "the limit is 1 message, set in the declaration of the queue");
        (await _cluster.GetAsync(3, "/v1/queues/jobs?diagnose=true")).Show("diagnosis.origins.singleActiveConsumer")
            .ShouldBe("argument");
    }

    [Theory]
    [InlineData(true, "has failed too often")]
    [InlineData(false, "was rejected")]
    public async Task A_parked_message_says_why_and_a_mistyped_argument_is_named(bool requeue, string why)
    {
        Dictionary<string, object?> arguments = new() { ["x-max-failures"] = 1, ["x-park-dead-letters"] = true, ["x-retyr"] = 1 };
        await _channel.QueueDeleteAsync("jobs", cancellationToken: Token);
        await _channel.QueueDeclareAsync("jobs", true, false, false, arguments, cancellationToken: Token);
        await PublishAsync(1);

        await _channel.BasicRejectAsync(await ReceiveAsync(), requeue, Token);

        (await DiagnoseAsync()).ShouldStartWith("parked");
        (await _cluster.GetAsync(3, "/v1/queues/jobs/messages?state=parked")).GetProperty("messages")[0].Show("why")
            .ShouldBe(why);
        (await _cluster.GetAsync(3, "/v1/queues/jobs?diagnose=true")).Show("diagnosis.idleArguments").ShouldBe("""["x-retyr"]""");
    }

    private async Task<ulong> ReceiveAsync() => (await _channel.BasicGetAsync("jobs", autoAck: false, Token))!.DeliveryTag;

    private async Task PublishAsync(int count, string? group = null)
    {
        Dictionary<string, object?>? headers = group is null ? null : new() { ["x-group-id"] = group };
        for (int i = 0; i < count; i++)
        {
            await _channel.BasicPublishAsync("", "jobs", false, new BasicProperties { Headers = headers }, new byte[1], Token);
        }
    }

    private async Task<string> DiagnoseAsync()
    {
        // The reply comes after the earlier settlements of the channel.
        await _channel.QueueDeclarePassiveAsync("jobs", Token);
        return (await _cluster.GetAsync(3, "/v1/queues/jobs?diagnose=true")).Show("diagnosis.state", "diagnosis.text");
    }
}
