using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using RaftMQ.Integration.Tests.Cli;
using RaftMQ.Migration;
using RaftMQ.Migration.Brokers;
using RaftMQ.Migration.Republishing;
using RaftMQ.Queues.Apply;
using RaftMQ.Server;

namespace RaftMQ.Integration.Tests.Migration;

/// <summary>The source poses as RabbitMQ, so its ready messages move over AMQP.</summary>
public sealed class AmqpMigrationTests : MigrationTests
{
    private protected override bool IsSourceRabbitMq => true;

    [Theory]
    [InlineData("""{"state":"down"}""")]
    [InlineData("""{"state":"stopped"}""")]
    [InlineData("""{"state":"running","members":["a","b","c"],"online":["a"]}""")]
    [InlineData("""{"state":"running"}""")]
    public async Task A_queue_that_cannot_count_its_messages_is_not_taken_as_empty(string fields)
    {
        await Source.FillAsync("jobs", []);
        Source.EditResponse = (path, json) =>
        {
            if (path == "/api/queues")
            {
                JsonNode.Parse(fields)!.AsObject().ToList().ForEach(field => json[0]![field.Key] = field.Value!.DeepClone());
            }
            else if (path.StartsWith("/api/queues?", StringComparison.Ordinal) && !fields.Contains("members"))
            {
                json.AsArray().Clear();
            }
        };

        MigrationReport report = await RunAsync();

        (report.SourceIsEmpty, report.Left.Single().Queue, report.Left.Single().Messages).ShouldBe((false, "jobs", null));
    }

    [Fact]
    public async Task A_node_that_is_not_running_may_have_queues_that_no_list_shows()
    {
        Source.EditResponse = (path, json) => (path == "/api/nodes" ? json.AsArray() : [])
            .Add((JsonNode)new JsonObject { ["name"] = "rabbit@other", ["running"] = false });

        MigrationReport report = await RunAsync();

        report.SourceIsEmpty.ShouldBeFalse();
        report.Left.ShouldHaveSingleItem().Why.ShouldContain("rabbit@other is not running");
    }

    [Fact]
    public async Task A_source_is_refused_while_its_statistics_are_off_because_its_export_lacks_the_queues()
    {
        bool isOff = true;
        Source.EditResponse = (path, json) => (path == "/api/overview" ? json : new JsonObject())["disable_stats"] = isOff;

        (await Should.ThrowAsync<CommandFailedException>(() => RunAsync())).Message.ShouldContain("statistics are off");

        isOff = false;
        (await RunAsync()).SourceIsEmpty.ShouldBeTrue();
    }

    [Fact]
    public async Task A_missing_list_is_not_an_empty_list()
    {
        Func<HttpContext, RequestDelegate, Task> usual = Source.Cluster.Intercept;
        Source.Cluster.Intercept = (context, next) =>
            context.Request.Query.ContainsKey("enable_queue_totals") ? context.Response.WriteAsync("{}") : usual(context, next);

        (await RunAsync()).Left.ShouldHaveSingleItem().Kind.ShouldBe("unknown");
    }

    [Fact]
    public async Task Delayed_messages_of_a_node_that_was_not_asked_are_unknown()
    {
        await Source.SendAsync("PUT", "v1/exchanges/later", """{"type":"fanout","delayed":true}""");
        (await RunAsync()).SourceIsEmpty.ShouldBeTrue();
        Source.EditResponse = (path, json) => (path == "/api/nodes" ? json.AsArray() : [])
            .Add((JsonNode)new JsonObject { ["name"] = "rabbit@other", ["running"] = true });

        (await RunAsync()).Left.ShouldHaveSingleItem().Why.ShouldContain("only the node rabbit@other");
    }

    [Theory]
    [InlineData(0, "missing")]
    [InlineData(20, "ready")]
    public async Task A_message_that_cannot_move_is_reported_also_if_its_return_removes_it(int limit, string kind)
    {
        await Target.SendAsync("PATCH", "v1/cluster/limits", """{"maxMessageBytes":2048}""");
        await Source.FillAsync("dead", []);
        await Source.SendAsync("POST", "v1/exchanges/amq.fanout/bindings", """{"queue":"dead"}""");
        await Source.FillAsync(
            "jobs", ["a", new string('x', 3000), "c"],
            new() { ["x-queue-type"] = "quorum", ["x-delivery-limit"] = limit, ["x-dead-letter-exchange"] = "amq.fanout" });

        MigrationReport report = await RunAsync(new() { Queues = ["jobs"] });

        report.Left.Select(left => $"{left.Queue} {left.Messages} {left.Kind}").ShouldBe([$"jobs 1 {kind}"]);
        report.Warnings.Any(text => text.Contains("delivery limit is low", StringComparison.Ordinal)).ShouldBe(limit == 0);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    [InlineData(9)]
    public async Task Waiting_dead_letters_are_not_blamed_on_consumers_even_if_their_count_is_old(int counted)
    {
        await Source.FillAsync("jobs", [], new() { ["x-queue-type"] = "quorum" });
        Source.EditResponse = (path, json) =>
        {
            if (path == "/api/queues")
            {
                json[0]!.AsObject().Remove("messages_delayed");
                json[0]!["messages_dlx"] = counted;
            }
            else if (path.StartsWith("/api/queues?", StringComparison.Ordinal))
            {
                json[0]!["messages"] = 2;
            }
        };

        (await RunAsync()).Left.Select(left => $"{left.Messages} {left.Kind}").ShouldBe(["2 delayed"]);
    }

    [Fact]
    public async Task A_message_is_not_acknowledged_before_its_confirm_and_is_sent_again_after_a_lost_connection()
    {
        await Source.FillAsync("jobs", []);
        using var stop = new CancellationTokenSource();
        Task<MigrationReport> running = RunAsync(new() { Follows = true }, stop: stop);
        await Eventually.TrueAsync(async () => await Target.CountAsync("jobs", "ready") == 0, () => "no queue");
        var pause = new TaskCompletionSource();
        Target.Cluster.Node.Pause = pause.Task;

        await Source.FillAsync("jobs", ["a"]);
        await Eventually.TrueAsync(() => Target.Cluster.Node.Submitted.Contains(OperationKind.Publish), () => "no publish");

        // The target drops the paused publish. An early acknowledgement would have lost the message.
        (await Source.CountAsync("jobs", "unacked")).ShouldBe(1);
        Target.Cluster.Node.IsRefusing = true;
        pause.SetResult();
        await Eventually.TrueAsync(() => Target.Cluster.Node.Refused > 0, () => "no refusal");
        Source.Cluster.Node.Settles.ShouldBe(0);
        Target.Cluster.Node.IsRefusing = false;

        await Eventually.TrueAsync(async () => await Target.CountAsync("jobs", "ready") == 1, () => "it was not sent again");
        await stop.CancelAsync();
        (await running).SourceIsEmpty.ShouldBeTrue();
        (await Target.TakeAllAsync("jobs")).ShouldBe(["a"]);
    }

    [Theory]
    [InlineData(503, true)]
    [InlineData(403, false)]
    public async Task A_move_continues_after_a_failure_of_the_target_but_not_after_a_refusal(int status, bool continues)
    {
        await Source.FillAsync("jobs", ["a"]);
        await Target.FillAsync("jobs", []);

        // Otherwise the command finds the real HTTP port of the target, and fails over to it.
        Target.Cluster.HostOf(1).Monitor.Ports = [];
        using FakeApi api = new FakeApi().On("GET /v1/queues/jobs?vhost=%2F", """{"code":"not-permitted"}""", status)
            .On("GET /v1/queues/jobs?vhost=%2F", $"{await Target.GetAsync("v1/queues/jobs")}");
        api.Fallback = async path => (await Target.GetAsync(path))?.ToJsonString();
        await using var source =
            new RemoteBroker(BrokerAddress.Parse("--from", [Source.AmqpUrl, Source.HttpUrl], user => user));
        await using var target = new RemoteBroker(BrokerAddress.Parse("--to", [Target.AmqpUrl, api.Url], user => user));
        await Task.WhenAll(source.FindAsync(null, Cancelled), target.FindAsync(null, Cancelled));
        var queue = new ListedQueue(new() { ["vhost"] = "/", ["name"] = "jobs" });
        var move = new AmqpMove(new(source, target, new(), MaxMessageBytes: 100, Cancelled), queue);

        await move.PassAsync(TimeSpan.MaxValue);
        move.Problem.ShouldNotBeNull();
        move.IsInterrupted.ShouldBe(continues);
        await move.PassAsync(TimeSpan.MaxValue);

        (move.Problem is null).ShouldBe(continues);
        (await Source.CountAsync("jobs", "ready")).ShouldBe(continues ? 0 : 1);
        (await Target.CountAsync("jobs", "ready")).ShouldBe(continues ? 1 : 0);
    }
}
