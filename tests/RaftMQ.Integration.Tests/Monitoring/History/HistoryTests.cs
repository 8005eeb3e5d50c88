using System.Text.Json;
using RaftMQ.Broker.Session;
using RaftMQ.Integration.Tests.Http.Management.Statistics;
using RaftMQ.Monitoring.History;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Statistics;
using RaftMQ.Replica.Requests;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Monitoring.History;

/// <summary>The history of one node, as the management API shows it.</summary>
public sealed class HistoryTests : IAsyncLifetime
{
    private const string Jobs = "/api/queues/%2F/jobs";
    private const string PublishRate = "message_stats.publish_details.rate";

    private SecuredService _node = null!;

    private Service Http => _node.Http;

    public async ValueTask InitializeAsync()
    {
        _node = await SecuredService.StartAsync();
        await Http.Put("/v1/queues/jobs");
    }

    public ValueTask DisposeAsync() => _node.DisposeAsync();

    [Fact]
    public async Task A_node_takes_samples_without_being_asked_and_reads_no_queue_while_nothing_changes()
    {
        using IDisposable history = _node.Monitor.StartHistory(error => Assert.Fail($"{error}"));
        await TickAsync();
        int reads = Http.Node.LocalReads;

        for (int i = 0; i < 6; i++)
        {
            await TickAsync();
        }

        Http.Node.LocalReads.ShouldBe(reads);
        await PublishAsync(50);
        (await Http.Get(Jobs)).Json.At(PublishRate)!.Value.GetDouble().ShouldBeInRange(5, 10);

        Task TickAsync()
        {
            int before = _node.Monitor.History.Latest.Moments.Length;
            return Eventually.TrueAsync(HasNewSample, () => "the timer takes no sample");

            bool HasNewSample()
            {
                bool isTaken = _node.Monitor.History.Latest.Moments.Length > before;
                _node.Clock.Advance(isTaken ? TimeSpan.Zero : Samples.Interval);
                return isTaken;
            }
        }
    }

    [Fact]
    public async Task The_event_stream_begins_with_the_earlier_counts_and_rates()
    {
        await Http.Patch("/v1/queues/jobs", """{"maxPerGroup":1,"groupByRoutingKey":true}""");
        await SampleAsync();
        await PublishAsync(9);
        await Http.Post("/v1/queues/jobs/messages", """{"body":"m","delayMs":3600000}""");
        await SampleAsync();

        using EventReader events = await Http.Listen("?history=true&queue=jobs");

        (await events.NextAsync("history")).EnumerateObject()
            .Select(series => series.Value[1].Show("totals.ready", "totals.blocked", "totals.delayed", "rates.published"))
            .ShouldBe(["1 8 1 2", "1 8 1 2"]);
    }

    [Fact]
    public async Task A_rate_is_left_out_without_a_sample_and_falls_to_0_after_the_traffic()
    {
        (await Http.Get(Jobs)).Json.Show("message_stats.publish", PublishRate).ShouldBe("0 -");
        await SampleAsync();
        await PublishAsync(10);

        (await Http.Get(Jobs)).Json.Show(PublishRate, "messages_details.rate", "idle_since").ShouldBe("2 2 -");
        DateTimeOffset sampled = _node.Clock.GetUtcNow();
        await SampleAsync();

        (await Http.Get(Jobs)).Json.Show(PublishRate, "idle_since")
            .ShouldBe(FormattableString.Invariant($"0 {sampled:s}.000+00:00"));
    }

    [Fact]
    public async Task A_queue_that_is_declared_again_begins_at_0_and_its_virtual_host_goes_on_counting()
    {
        await PublishAsync(100);
        await SampleAsync();
        await Http.Delete("/v1/queues/jobs");
        await Http.Put("/v1/queues/jobs");
        await PublishAsync(5);

        (await Http.Get(Jobs)).Json.Show("message_stats.publish", PublishRate).ShouldBe("5 1");
        (await Http.Get("/api/overview")).Json
            .Show("message_stats.publish", PublishRate, "queue_totals.messages_details.rate", "churn_rates.queue_deleted")
            .ShouldBe("105 1 -19 1");
        await SampleAsync();
        _node.Monitor.History.Latest.Series.Keys.Count(subject => subject.Kind == SubjectKind.Queue).ShouldBe(1);
    }

    [Fact]
    public async Task Catching_up_does_not_look_like_a_burst()
    {
        await SampleAsync();
        Http.Node.FallBehind();
        for (int i = 0; i < 19; i++)
        {
            await SampleAsync();
        }

        await PublishAsync(1_000);
        Http.Node.Status = Http.Node.Status with { IsCaughtUp = true };

        (await Http.Get(Jobs)).Json.Show(PublishRate).ShouldBe("10");
    }

    [Fact]
    public async Task The_counters_that_a_snapshot_resets_give_no_negative_rate()
    {
        await PublishAsync(10);
        await Http.Post("/v1/queues/jobs/receive", """{"maxMessages":10}""");
        await SampleAsync();

        Http.Node.ReadsSnapshots = true;

        (await Http.Get(Jobs)).Json.Show("message_stats.deliver_get_details.rate").ShouldBe("-");
        Http.Node.ReadsSnapshots = false;
        await PublishAsync(1);
        await SampleAsync();
        await PublishAsync(5);
        (await Http.Get(Jobs)).Json.Show("message_stats.deliver_get_details.rate", PublishRate).ShouldBe("0 1");
    }

    [Fact, Slow]
    public async Task Samples_are_five_seconds_apart_for_ten_minutes_and_a_minute_apart_for_an_hour()
    {
        for (int i = 0; i < 800; i++)
        {
            await SubmitAsync(new Publish(MessageContent.For(QueueName.Of("jobs"), new byte[1])));
            await SampleAsync();
        }

        JsonElement queue = (await Http.Get(Jobs + "?lengths_age=20&lengths_incr=10&msg_rates_age=86400&msg_rates_incr=5")).Json;

        ValuesOf("messages_details").ShouldBe([800, 798, 796]);
        queue.Show("messages_details.avg", "messages_details.avg_rate").ShouldBe("798 0.2");
        ValuesOf("message_stats.publish_details").ShouldBe(
            [.. Enumerable.Range(680, 121).Reverse(), .. Enumerable.Range(6, 51).Select(minute => (minute * 12) + 1).Reverse()]);
        (await Http.Get(Jobs + "?lengths_age=20&lengths_incr=0")).Status.ShouldBe(400);

        IEnumerable<int> ValuesOf(string details) =>
            queue.At($"{details}.samples")!.Value.EnumerateArray().Select(sample => sample.GetProperty("sample").GetInt32());
    }

    [Fact]
    public async Task Many_busy_queues_get_a_shorter_history_but_keep_their_rates()
    {
        const int Count = Steps.Items + 1;
        const int BudgetBytes = Count * 8 * Samples.PointBytes;
        using var sampler = new Sampler(Http.Node, new(), _node.Clock, BudgetBytes);
        QueueName[] names = [.. Enumerable.Range(0, Count).Select(i => QueueName.Of($"q{i}"))];
        await Task.WhenAll(names.Select(name => SubmitAsync(new DeclareQueue(name, QueueSettings.Default))));
        for (int i = 0; i < 12; i++)
        {
            _node.Clock.Advance(Samples.Interval);
            await Task.WhenAll(names.Select(name => SubmitAsync(new Publish(MessageContent.For(name, default)))));
            await sampler.SampleAsync();
        }

        QueueStatistics last =
            (await Http.Node.ReadAsync(state => state.StatisticsOfQueues().Last(), TestContext.Current.CancellationToken)).Value;

        (sampler.Latest.Series.Values.Sum(series => series.Length) * Samples.PointBytes).ShouldBeLessThan(BudgetBytes);
        Trend trend = sampler.View().Of(last);
        trend.RateOf(Figure.Enqueued).ShouldBe(0.2);
        trend.SamplesOf(Figure.Ready, TimeSpan.FromHours(1), Samples.Interval).Select(each => each.Value)
            .ShouldBe([12, 11, 10, 9, 8]);
        sampler.Latest.Series[new(SubjectKind.VirtualHost, 0)].Length.ShouldBe(12);
    }

    [Fact]
    public async Task A_user_sees_only_the_figures_of_its_virtual_hosts()
    {
        await Http.Put("/v1/vhosts/shop");
        await Http.Put("/v1/queues/jobs?vhost=shop");
        await Http.Put("/api/users/shop", $$"""{"password": "{{SecuredService.Password}}", "tags": "management"}""");
        await _node.PermitAsync("shop", "", "", ".*", "shop");
        await SampleAsync();
        await PublishAsync(20);
        await PublishAsync(5, "?vhost=shop");

        string[] paths = ["queue_totals.messages", PublishRate, "object_totals.queues", "churn_rates.connection_created"];
        (await _node.As("shop").Get("/api/overview")).Json.Show(paths).ShouldBe("5 1 1 -");
        (await _node.As("admin").Get("/api/overview")).Json.Show(paths).ShouldBe("25 5 2 0");
    }

    [Fact]
    public async Task A_client_sorts_by_a_rate_or_asks_for_no_statistics()
    {
        await Http.Put("/v1/queues/a-quiet-one");
        await SampleAsync();
        await PublishAsync(5);

        (await Http.Get($"/api/queues?sort={PublishRate}&sort_reverse=true&columns=name,{PublishRate}")).Json[0].GetRawText()
            .ShouldBe("""{"name":"jobs","message_stats":{"publish_details":{"rate":1}}}""");
        string[] paths = ["name", "messages", "messages_details", "message_stats"];
        (await Http.Get("/api/queues?disable_stats=true")).Json[1].Show(paths).ShouldBe("jobs - - -");
        (await Http.Get("/api/queues?disable_stats=true&enable_queue_totals=true")).Json[1].Show(paths).ShouldBe("jobs 5 - -");
    }

    [Fact]
    public async Task A_list_with_too_many_samples_is_refused()
    {
        await Task.WhenAll(
            Enumerable.Range(1, 599).Select(i => SubmitAsync(new DeclareQueue(QueueName.Of($"q{i}"), QueueSettings.Default))));

        Reply refused = await Http.Get("/api/queues?lengths_age=86400&lengths_incr=5");

        refused.Status.ShouldBe(400);
        refused.Body.ShouldContain("600 items with 173 samples each");
        (await Http.Get("/api/queues?lengths_age=60&lengths_incr=5")).Status.ShouldBe(200);
    }

    private async Task SampleAsync()
    {
        await _node.Monitor.History.SampleAsync();
        _node.Clock.Advance(Samples.Interval);
        await Http.SkipTimeAsync((long)Samples.Interval.TotalMilliseconds);
    }

    private async Task PublishAsync(int count, string query = "")
    {
        string messages = JsonSerializer.Serialize(new { messages = Enumerable.Repeat(new { body = "m" }, count) });
        (await Http.Post($"/v1/queues/jobs/messages{query}", messages)).Status.ShouldBe(200);
    }

    /// <summary>The sampler looks at the status of the node, which follows a result a moment later.</summary>
    private async Task SubmitAsync<T>(T operation)
        where T : IOperation
    {
        ulong index = (await Http.Node.SubmitAsync(QueueRequest.Of(operation), CancellationToken.None)).Index;
        await TestCluster.EventuallyAsync(() => Http.Node.Status.AppliedIndex.Value >= index);
    }
}
