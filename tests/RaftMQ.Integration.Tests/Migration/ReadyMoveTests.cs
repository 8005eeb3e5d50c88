using System.Text.Json.Nodes;
using RaftMQ.Integration.Tests.Mqtt;
using RaftMQ.Migration;

namespace RaftMQ.Integration.Tests.Migration;

/// <summary>Between two clusters, <c>raftmq migrate</c> moves ready messages by export and import.</summary>
public sealed class ReadyMoveTests : IAsyncLifetime
{
    private TestBroker _source = null!;
    private TestBroker _target = null!;

    public async ValueTask InitializeAsync() =>
        (_source, _target) = (await TestBroker.StartAsync(), await TestBroker.StartAsync());

    public async ValueTask DisposeAsync()
    {
        await _source.DisposeAsync();
        await _target.DisposeAsync();
    }

    [Fact]
    public async Task A_message_keeps_its_MQTT_headers_its_priority_its_failures_and_its_deaths()
    {
        await _source.SendAsync("PUT", "v1/queues/jobs", """{"maxFailures":5,"retryDelayMs":0,"maxPriority":5}""");
        await _source.SendAsync("POST", "v1/queues/jobs/messages", """{"body":"failed","priority":3}""");
        await SettleNextAsync("jobs", "fail");
        await PublishOverMqttAsync(_source);
        await _source.FillAsync(
            "first", ["dead"], new() { ["x-dead-letter-exchange"] = "", ["x-dead-letter-routing-key"] = "jobs" });
        await SettleNextAsync("first", "reject");
        await Eventually.TrueAsync(async () => await _source.CountAsync("jobs", "ready") == 3, () => "a message is missing");
        string before = await PeekAsync(_source);

        MigrationReport report = await _source.MigrateAsync(_target);

        (report.Moved, report.SourceIsEmpty, report.Warnings.Count).ShouldBe((3, true, 0));
        (await PeekAsync(_target)).ShouldBe(before);
        Array.ForEach(["x-mqtt-client-id", "\"failures\":1", "\"priority\":3", "rejected"], part => before.ShouldContain(part));
    }

    [Fact]
    public async Task A_message_keeps_its_key_and_the_rest_of_its_time_to_live()
    {
        await _source.SendAsync("PUT", "v1/queues/jobs");
        await _source.SendAsync("POST", "v1/queues/jobs/messages", """{"body":"expires","timeToLiveMs":600000}""");
        await _source.SendAsync("POST", "v1/queues/jobs/messages", """{"body":"old","replaceKey":"k"}""");
        await _source.Cluster.Embedded.AdvanceTimeAsync(TimeSpan.FromMinutes(6));
        await _target.Cluster.Embedded.AdvanceTimeAsync(TimeSpan.FromMinutes(6));

        await _source.MigrateAsync(_target);

        await _target.Cluster.Embedded.AdvanceTimeAsync(TimeSpan.FromMinutes(3));
        (await _target.CountAsync("jobs", "ready")).ShouldBe(2);
        await _target.Cluster.Embedded.AdvanceTimeAsync(TimeSpan.FromMinutes(2));
        await _target.SendAsync("POST", "v1/queues/jobs/messages", """{"body":"new","replaceKey":"k"}""");
        (await _target.TakeAllAsync("jobs")).ShouldBe(["new"]);
    }

    [Fact]
    public async Task No_consumer_of_the_source_gets_a_message_that_is_on_its_way()
    {
        await _source.SendAsync("PUT", "v1/queues/jobs", """{"maxPerGroup":1}""");
        await _source.SendAsync(
            "POST", "v1/queues/jobs/messages",
            """{"messages":[{"body":"a","group":"g"},{"body":"b","group":"g"},{"body":"c"}]}""");
        List<string>? atSource = null;
        _target.Before("import", async () => atSource = await _source.TakeAllAsync("jobs"));

        MigrationReport report = await _source.MigrateAsync(_target);

        atSource.ShouldNotBeNull().ShouldBeEmpty();
        (report.Moved, report.MaybeTwice, await _target.CountAsync("jobs", "blocked")).ShouldBe((3, 0, 1));
        (await _target.TakeAllAsync("jobs")).ShouldBe(["a", "b", "c"]);
    }

    [Fact]
    public async Task While_the_command_follows_each_message_is_delivered_in_exactly_one_cluster()
    {
        await _source.FillAsync("jobs", []);
        using var stop = new CancellationTokenSource();
        Task<MigrationReport> following = _source.MigrateAsync(_target, new() { Follows = true }, stop: stop);
        (List<string> published, List<string> atSource) = ([], []);
        while (published.Count < 3_000 || !(await _target.CountAsync("jobs", "ready") > 0))
        {
            string[] bodies = [.. Enumerable.Range(published.Count, 100).Select(number => $"{number}")];
            published.AddRange(bodies);
            await _source.SendAsync("POST", "v1/queues/jobs/messages", JsonOf(bodies));
            atSource.AddRange(await ReceiveAsync("jobs", "accept", count: 50));
        }

        await stop.CancelAsync();
        (await following).MaybeTwice.ShouldBe(0);

        atSource.AddRange(await _source.TakeAllAsync("jobs"));
        atSource.Concat(await _target.TakeAllAsync("jobs")).Order().ShouldBe(published.Order());
    }

    [Fact]
    public async Task An_import_whose_response_is_lost_has_no_second_effect()
    {
        await _source.FillAsync("jobs", ["a", "b"]);
        _target.Before("import", () =>
        {
            _target.Cluster.Node.LosesResults = true;
            _target.Before("import", () => Task.FromResult(_target.Cluster.Node.LosesResults = false));
            return Task.CompletedTask;
        });

        MigrationReport report = await _source.MigrateAsync(_target);

        (report.Moved, report.MaybeTwice, report.SourceIsEmpty).ShouldBe((2, 0, true));
        (await _target.TakeAllAsync("jobs")).ShouldBe(["a", "b"]);
    }

    /// <summary>The requests are the lease, the import and the removal.</summary>
    [Theory]
    [InlineData(1, "a b")]
    [InlineData(2, "a b a b")]
    [InlineData(3, "a b")]
    public async Task After_a_kill_the_next_command_moves_the_leased_messages_at_once(int requests, string arrived)
    {
        await _source.FillAsync("jobs", ["a", "b"]);
        (await _source.MigrateUntilKilledAsync(_target, requests)).ShouldBeTrue();

        (await _source.MigrateAsync(_target)).SourceIsEmpty.ShouldBeTrue();

        string.Join(' ', await _target.TakeAllAsync("jobs")).ShouldBe(arrived);
    }

    [Fact]
    public async Task After_a_kill_the_lease_ends_without_a_failure()
    {
        await _source.SendAsync("PUT", "v1/queues/jobs", """{"maxFailures":1}""");
        await _source.SendAsync("POST", "v1/queues/jobs/messages", JsonOf(["a"]));
        string before = await PeekAsync(_source);
        await _source.MigrateUntilKilledAsync(_target, requests: 1);
        (await _source.CountAsync("jobs", "unacked")).ShouldBe(1);

        await _source.Cluster.Embedded.AdvanceTimeAsync(TimeSpan.FromSeconds(121), waitForConsumers: false);

        (await PeekAsync(_source)).ShouldBe(before);
    }

    [Fact]
    public async Task A_full_target_pauses_the_move_and_the_consumers_of_the_source_get_the_other_messages()
    {
        await _source.FillAsync("jobs", ["a", "b", "c", "d"]);
        await _target.SendAsync("PATCH", "v1/vhosts/%2F/limits", """{"maxMessages":1}""");
        List<string> atSource = [];
        int imports = 0;
        _target.Cluster.Intercept = async (context, next) =>
        {
            if (context.Request.Path.StartsWithSegments("/v1/migration") && ++imports == 10)
            {
                atSource = await _source.TakeAllAsync("jobs");
                await _target.SendAsync("PATCH", "v1/vhosts/%2F/limits", """{"maxMessages":null}""");
            }

            await next(context);
        };

        (await _source.MigrateAsync(_target)).SourceIsEmpty.ShouldBeTrue();

        atSource.ShouldBe(["c", "d"]);
        (await _target.TakeAllAsync("jobs")).ShouldBe(["a", "b"]);
    }

    [Fact]
    public async Task From_RabbitMQ_the_command_says_what_is_lost_and_what_stays()
    {
        await using TestBroker source = await TestBroker.StartAsync(posesAsRabbitMq: true);
        await source.SendAsync("PUT", "v1/queues/jobs");
        await SessionMoveTests.LeaveSessionAsync(source, "lamp", "t");
        await PublishOverMqttAsync(source);

        MigrationReport report = await source.MigrateAsync(_target);

        report.Warnings.ShouldContain(text => text.Contains("'jobs': moved messages have lost", StringComparison.Ordinal));
        report.Left.Select(left => $"{left.Queue} {left.Messages}").ShouldBe(["mqtt-subscription-lampqos1 1"]);
        (await _target.CountAsync("jobs", "ready")).ShouldBe(1);
    }

    private static string JsonOf(string[] bodies) =>
        $$"""{"messages":[{{string.Join(',', bodies.Select(body => $$"""{"body":"{{body}}"}"""))}}]}""";

    private static async Task PublishOverMqttAsync(TestBroker broker)
    {
        await broker.SendAsync("POST", "api/bindings/%2F/e/amq.topic/q/jobs", """{"routing_key":"t"}""");
        using Device device = await Device.ConnectAsync(broker.Cluster, "sensor");
        await device.PublishAsync("t", "31", properties: "01 01 26 'k' 'v'");
    }

    /// <summary>The ready messages, without the fields that belong to their cluster.</summary>
    private static async Task<string> PeekAsync(TestBroker broker)
    {
        JsonArray messages = (await broker.GetAsync("v1/queues/jobs/messages"))!["messages"]!.AsArray();
        foreach (JsonNode? message in messages)
        {
            Array.ForEach(["id", "handle", "deliveries"], field => message!.AsObject().Remove(field));
        }

        return messages.ToJsonString();
    }

    private async Task SettleNextAsync(string queue, string outcome) =>
        (await ReceiveAsync(queue, outcome, 1)).Length.ShouldBe(1);

    /// <summary>Receives and settles messages at the source, and returns their bodies.</summary>
    private async Task<string[]> ReceiveAsync(string queue, string outcome, int count)
    {
        JsonNode? response = await _source.SendAsync("POST", $"v1/queues/{queue}/receive", $$"""{"maxMessages":{{count}}}""");
        JsonArray messages = response!["messages"]!.AsArray();
        string receipts = string.Join(',', messages.Select(message => $"\"{message!["receipt"]}\""));
        await (messages.Count == 0 ? Task.CompletedTask : _source.SendAsync(
            "POST", $"v1/queues/{queue}/settle", $$"""{"outcome":"{{outcome}}","receipts":[{{receipts}}]}"""));
        return [.. messages.Select(message => $"{message!["body"]}")];
    }
}
