using System.Text;
using Microsoft.AspNetCore.Http;
using RabbitMQ.Client;
using RaftMQ.Integration.Tests.Cli;
using RaftMQ.Migration;
using RaftMQ.Server;
using RaftMQ.Testing.Processes;

namespace RaftMQ.Integration.Tests.Migration;

/// <summary>
/// <c>raftmq migrate</c> from one cluster in this process to another. These promises hold for both ways to move
/// ready messages; <see cref="AmqpMigrationTests"/> repeats them.
/// </summary>
public class MigrationTests : IAsyncLifetime
{
    private protected TestBroker Source { get; private set; } = null!;

    private protected TestBroker Target { get; private set; } = null!;

    private protected virtual bool IsSourceRabbitMq => false;

    private protected static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() =>
        (Source, Target) = (await TestBroker.StartAsync(IsSourceRabbitMq), await TestBroker.StartAsync());

    public async ValueTask DisposeAsync()
    {
        await Source.DisposeAsync();
        await Target.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    [Fact]
    public async Task Messages_move_in_order_and_an_auto_delete_queue_survives()
    {
        await Source.FillAsync("jobs", Numbers(300));
        await Source.FillAsync("short", Numbers(30), isAutoDelete: true);

        MigrationReport report = await RunAsync();

        (report.Moved, report.SourceIsEmpty).ShouldBe((330, true));
        (await Target.TakeAllAsync("jobs")).ShouldBe(Numbers(300));
        (await Target.TakeAllAsync("short")).ShouldBe(Numbers(30));
        (await Source.CountAsync("short", "ready")).ShouldBe(0);
    }

    [Fact]
    public async Task Messages_of_different_users_with_the_same_key_all_arrive()
    {
        await Source.FillAsync("jobs", []);
        await Source.SendAsync("PUT", "api/users/other", """{"password":"a chosen password","tags":""}""");
        await Source.SendAsync("PUT", "api/permissions/%2F/other", """{"configure":"","write":".*","read":""}""");
        var properties = new BasicProperties { Headers = new Dictionary<string, object?> { ["x-replace-key"] = "k" } };
        foreach ((string user, string password) in new[] { ("guest", "guest"), ("other", "a chosen password") })
        {
            IChannel channel = await Source.OpenAsync("/", user, password);
            await channel.BasicPublishAsync("", "jobs", mandatory: true, properties, Encoding.UTF8.GetBytes(user), Cancelled);
        }

        await Eventually.TrueAsync(async () => await Source.CountAsync("jobs", "ready") == 2, () => "a message is missing");
        await RunAsync();

        (await Target.TakeAllAsync("jobs")).ShouldBe(["guest", "other"], ignoreOrder: true);
    }

    [Fact]
    public async Task The_queue_of_an_MQTT_session_is_neither_copied_nor_moved()
    {
        await Source.FillAsync("jobs", ["a"]);
        await Source.FillAsync("mqtt-subscription-lampqos1", ["b"]);

        MigrationReport report = await RunAsync();

        report.Moved.ShouldBe(1);
        (await Source.CountAsync("mqtt-subscription-lampqos1", "ready")).ShouldBe(1);
        (await Target.CountAsync("mqtt-subscription-lampqos1", "ready")).ShouldBeNull();
    }

    [Theory]
    [InlineData("--dry-run", "would move 3 messages of 2 queues; nothing was changed", 2)]
    [InlineData("--queue=jobs", "moved 2 messages of 1 queue; nothing is left in the named queues", 0)]
    public async Task The_command_follows_its_options_and_prints_a_report(string option, string summary, int left)
    {
        await Source.FillAsync("jobs", ["a", "b"]);
        await Source.FillAsync("other", ["c"]);

        (int code, string output, string error) = await Commands.RunAsync(
            "migrate", "--from", Source.AmqpUrl, "--from", Source.HttpUrl, "--to", Target.AmqpUrl, "--to", Target.HttpUrl,
            option);

        code.ShouldBe(0, error);
        output.ShouldContain(summary);
        (await Source.CountAsync("jobs", "ready")).ShouldBe(left);
        (await Source.CountAsync("other", "ready")).ShouldBe(1);
    }

    [Fact]
    public async Task A_virtual_host_moves_with_its_users_and_a_message_keeps_its_sender_and_its_routing_key()
    {
        await Source.SendAsync("PUT", "api/vhosts/shop");
        await Source.SendAsync("PUT", "api/users/alice", """{"password":"of-alice","tags":""}""");
        await Source.SendAsync("PUT", "api/users/bob", """{"password":"of-bob-1","tags":""}""");
        await Source.SendAsync("PUT", "api/permissions/shop/alice", """{"configure":".*","write":".*","read":".*"}""");
        IChannel channel = await Source.OpenAsync("shop", "alice", "of-alice");
        await channel.QueueDeclareAsync("a", true, false, false, cancellationToken: Cancelled);
        await channel.QueueDeclareAsync("b", true, false, false, cancellationToken: Cancelled);
        var properties =
            new BasicProperties { UserId = "alice", Headers = new Dictionary<string, object?> { ["CC"] = new[] { "b" } } };
        await channel.BasicPublishAsync("", "a", false, properties, "x"u8.ToArray(), Cancelled);
        await channel.QueueDeclarePassiveAsync("b", Cancelled);

        (await RunAsync(new() { VirtualHost = "shop", TargetHost = "store" })).Moved.ShouldBe(2);

        IChannel moved = await Target.OpenAsync("store", "alice", "of-alice");
        BasicGetResult copy = (await moved.BasicGetAsync("b", autoAck: true, Cancelled)).ShouldNotBeNull();
        (copy.RoutingKey, copy.BasicProperties.UserId, copy.MessageCount).ShouldBe(("a", "alice", 0u));
        copy.BasicProperties.Headers!.Keys.ShouldBe(["CC"]);
        (await moved.MessageCountAsync("a", Cancelled)).ShouldBe(1u);
        (await Target.GetAsync("api/users/bob")).ShouldBeNull();
    }

    [Fact]
    public async Task The_user_of_the_command_keeps_its_password_and_its_permissions()
    {
        await Source.SendAsync("PUT", "api/users/admin", """{"password":"of-source","tags":"administrator"}""");
        await Target.SendAsync("PUT", "api/users/admin", """{"password":"of-target","tags":"administrator"}""");
        await Source.SendAsync("PUT", "api/permissions/%2F/admin", """{"configure":"","write":"","read":""}""");
        await Target.SendAsync("PUT", "api/permissions/%2F/admin", """{"configure":".*","write":".*","read":".*"}""");
        await Source.FillAsync("jobs", ["a"]);

        MigrationReport report = await RunAsync(to: [Target.AmqpUrl.Replace("//", "//admin:of-target@"), Target.HttpUrl]);

        report.Moved.ShouldBe(1);
        report.Definitions.Warnings.Where(note => note.Name == "admin").Select(note => note.Kind)
            .ShouldBe(["user", "permission"]);
        (await Target.OpenAsync("/", "admin", "of-target")).IsOpen.ShouldBeTrue();
    }

    [Fact]
    public async Task The_command_warns_of_each_hash_exchange()
    {
        await Source.SendAsync("PUT", "api/exchanges/%2F/c", """{"type":"x-consistent-hash"}""");
        await Source.SendAsync("PUT", "api/exchanges/%2F/f", """{"type":"fanout"}""");
        await Source.SendAsync(
            "PUT", "api/exchanges/%2F/m", """{"type":"x-delayed-message","arguments":{"x-delayed-type":"x-modulus-hash"}}""");

        MigrationReport report = await RunAsync();

        report.Definitions.Warnings.Where(note => note.Text.Contains("empty its queues", StringComparison.Ordinal))
            .Select(note => note.Name).ShouldBe(["c", "m"], ignoreOrder: true);
    }

    [Fact]
    public async Task A_repeated_command_does_not_lower_a_limit_that_was_raised_at_the_target()
    {
        await Source.SendAsync("PUT", "api/policies/%2F/short", """{"pattern":"jobs","definition":{"max-length":2}}""");
        await Source.FillAsync("jobs", ["a", "b"]);
        await RunAsync();
        await Target.SendAsync("PUT", "api/policies/%2F/short", """{"pattern":"jobs","definition":{"max-length":4}}""");
        await Source.FillAsync("jobs", ["c", "d"]);

        MigrationReport report = await RunAsync();

        (await Target.TakeAllAsync("jobs")).ShouldBe(["a", "b", "c", "d"]);
        report.Definitions.Warnings.ShouldContain(note => note.Kind == "policy" && note.Name == "short");
    }

    [Fact]
    public async Task A_repeated_command_does_not_reset_a_permission_that_was_changed_at_the_target()
    {
        await Source.SendAsync("PUT", "api/users/alice", """{"password":"of-alice","tags":""}""");
        await Source.SendAsync("PUT", "api/permissions/%2F/alice", """{"configure":"","write":"^a$","read":""}""");
        await RunAsync();
        await Target.SendAsync("PUT", "api/permissions/%2F/alice", """{"configure":"","write":"^b$","read":""}""");

        MigrationReport report = await RunAsync();

        $"{(await Target.GetAsync("api/permissions/%2F/alice"))?["write"]}".ShouldBe("^b$");
        report.Definitions.Warnings.ShouldContain(note => note.Kind == "permission" && note.Name == "alice");
    }

    [Fact]
    public async Task An_auto_delete_queue_with_a_consumer_is_not_copied()
    {
        await Source.FillAsync("events", [], isAutoDelete: true);
        IChannel channel = await Source.OpenAsync();
        await channel.QueueBindAsync("events", "amq.fanout", "", cancellationToken: Cancelled);
        await channel.BasicConsumeAsync("events", autoAck: true, new AsyncDefaultBasicConsumer(channel), Cancelled);

        MigrationReport report = await RunAsync();

        (report.Definitions.Accepted, await Target.CountAsync("events", "ready")).ShouldBe((true, null));
    }

    [Fact]
    public async Task Following_copies_a_new_binding_and_reports_a_queue_that_has_vanished_at_the_target()
    {
        await Source.FillAsync("jobs", []);
        await Source.FillAsync("short", ["a"], new() { ["x-expires"] = 600_000 });
        using var stop = new CancellationTokenSource();
        Task<MigrationReport> running = RunAsync(new() { Follows = true }, stop: stop);
        await Eventually.TrueAsync(
            async () => (await Source.CountAsync("short", "ready"), await Source.CountAsync("short", "unacked")) == (0, 0),
            () => "nothing has moved");

        await Source.SendAsync("POST", "api/bindings/%2F/e/amq.fanout/q/jobs");
        await Target.SendAsync("DELETE", "api/queues/%2F/short");
        await stop.CancelAsync();

        (await running).Left.ShouldHaveSingleItem().Why.ShouldContain("deleted at the target");
        (await Target.GetAsync("api/bindings/%2F/e/amq.fanout/q/jobs"))!.AsArray().Count.ShouldBe(1);
    }

    [Fact]
    public async Task A_full_queue_of_the_target_drops_nothing()
    {
        await Source.FillAsync("jobs", Numbers(3), new() { ["x-max-length"] = 3 });
        await Target.FillAsync("jobs", ["old"], new() { ["x-max-length"] = 3 });

        LeftMessages left = (await RunAsync()).Left.ShouldHaveSingleItem();

        (left.Kind, left.Messages).ShouldBe(("ready", 1));
        left.Why.ShouldContain("full");
        (await Target.TakeAllAsync("jobs")).ShouldBe(["old", "0", "1"]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Messages_do_not_move_into_a_stream(bool isDryRun)
    {
        await Source.FillAsync("jobs", Numbers(3));
        await Target.SendAsync("PUT", "v1/queues/jobs", """{"stream":true}""");

        (await RunAsync(new() { IsDryRun = isDryRun })).Left.ShouldHaveSingleItem().Why.ShouldContain("is a stream");

        (await Source.CountAsync("jobs", "ready"), await Target.CountAsync("jobs", "nextOffset")).ShouldBe((3, 0));
    }

    [Fact]
    public async Task Overrides_are_copied_once_and_the_one_for_auto_delete_does_not_delete_the_source()
    {
        await Source.FillAsync("jobs", Numbers(30));
        await Source.SendAsync("PATCH", "v1/queues/jobs", """{"maxMessages":30,"autoDelete":true}""");
        await RunAsync();
        $"{(await Target.GetAsync("v1/queues/jobs"))?["overrides"]?["maxMessages"]}".ShouldBe("30");
        (await Source.CountAsync("jobs", "ready")).ShouldBe(0);
        await Target.SendAsync("PATCH", "v1/queues/jobs", """{"maxMessages":32}""");
        await Source.FillAsync("jobs", ["a", "b"]);

        MigrationReport report = await RunAsync();

        (await Target.CountAsync("jobs", "ready")).ShouldBe(32);
        report.Definitions.Warnings.ShouldContain(note => note.Kind == "queue" && note.Name == "jobs");
    }

    [Fact]
    public async Task Messages_that_stay_in_an_exchange_are_named()
    {
        await Source.FillAsync("jobs", []);
        await Source.SendAsync("PUT", "v1/exchanges/later", """{"type":"fanout","delayed":true}""");
        await Source.SendAsync("POST", "v1/exchanges/later/messages", """{"body":"x","delayMs":600000}""");

        LeftMessages left = (await RunAsync(new() { Queues = ["jobs"] })).Left.ShouldHaveSingleItem();

        (left.Messages, left.Kind).ShouldBe((1, "delayed"));
        left.Why.ShouldContain("they wait in the exchange 'later'");
    }

    [Fact]
    public async Task Messages_that_a_deleted_exchange_has_left_in_RaftMQ_are_named()
    {
        await using TestBroker source = await TestBroker.StartAsync();
        await source.SendAsync("PUT", "v1/exchanges/later", """{"type":"fanout","delayed":true}""");
        await source.SendAsync("POST", "v1/exchanges/later/messages", """{"body":"x","delayMs":600000}""");
        await source.FillAsync("jobs", []);
        await source.MigrateAsync(Target, new() { Queues = ["jobs"] });

        await source.SendAsync("DELETE", "api/exchanges/%2F/later");
        source.Cluster.Clock.Advance(TimeSpan.FromSeconds(2));
        await Eventually.TrueAsync(
            async () => (await source.MigrateAsync(Target)).Left
                .Any(each => each.Why.Contains("exchange is deleted", StringComparison.Ordinal)),
            () => "the report does not name the deleted exchange");
        ((bool?)(await Target.GetAsync("v1/exchanges/later"))?["delayed"]).ShouldBe(true);
    }

    [Fact]
    public async Task Messages_that_cannot_move_are_named()
    {
        await Target.SendAsync("PATCH", "v1/cluster/limits", """{"maxMessageBytes":2048}""");
        await Source.FillAsync("jobs", ["held", new string('x', 3000), "small"]);
        IChannel channel = await Source.OpenAsync();
        await channel.BasicGetAsync("jobs", autoAck: false, Cancelled);
        await channel.QueueDeclareAsync("own", cancellationToken: Cancelled);
        await channel.BasicPublishAsync("", "own", Encoding.UTF8.GetBytes("x"), Cancelled);
        await channel.QueueDeclarePassiveAsync("own", Cancelled);
        await Source.SendAsync("PUT", "v1/queues/later", """{"maxFailures":3}""");
        await Source.SendAsync("POST", "v1/queues/later/messages", """{"body":"x","delayMs":600000}""");

        MigrationReport report = await RunAsync();

        string[] delayed = IsSourceRabbitMq ? ["later 1 delayed"] : [];
        report.Left.Select(left => $"{left.Queue} {left.Messages} {left.Kind}")
            .ShouldBe(["jobs 1 ready", "jobs 1 unacknowledged", "own 1 exclusive", .. delayed], ignoreOrder: true);
        (await Target.TakeAllAsync("jobs")).ShouldBe(["small"]);
        ((int?)(await Target.GetAsync("v1/queues/later"))?["overrides"]?["maxFailures"]).ShouldBe(3);
    }

    [Theory]
    [InlineData("""{"clusterVersion":2}""")]
    [InlineData("{}")]
    public async Task A_cluster_of_an_older_release_is_refused_before_anything_changes(string node)
    {
        await Source.FillAsync("jobs", ["a"]);
        TestBroker broker = IsSourceRabbitMq ? Target : Source;
        broker.Cluster.Intercept =
            (context, next) => context.Request.Path == "/v1/node" ? context.Response.WriteAsync(node) : next(context);

        CommandFailedException refused = await Should.ThrowAsync<CommandFailedException>(() => RunAsync());

        refused.Message.ShouldStartWith(IsSourceRabbitMq ? "--to" : "--from");
        refused.Message.ShouldContain("older than RaftMQ 0.3.0");
        (await Source.CountAsync("jobs", "ready"), await Target.CountAsync("jobs", "ready")).ShouldBe((1, null));
    }

    [Theory, Slow]
    [InlineData("""{"maxPerGroup":1}""")]
    [InlineData("""{"maxPerGroup":1,"maxMessages":1000}""")]
    [InlineData("""{"maxPerGroup":1,"singleActiveConsumer":true}""")]
    public async Task Each_group_moves_completely_and_in_order(string settings)
    {
        string[] bodies = [.. Numbers(40).Select(number => $"a{number}"), .. Numbers(10).Select(number => $"b{number}")];
        await FillGroupsAsync(Source, settings, bodies);

        MigrationReport report = await RunAsync();

        (report.Moved, report.SourceIsEmpty, await Target.CountAsync("jobs", "blocked")).ShouldBe((50, true, 48));
        await Target.SendAsync("PATCH", "v1/queues/jobs", """{"singleActiveConsumer":false}""");
        (await Target.TakeAllAsync("jobs")).OrderBy(body => body[0]).ShouldBe(bodies);
    }

    [Fact]
    public async Task A_group_stays_behind_its_held_message_and_other_groups_move()
    {
        await FillGroupsAsync(Source, """{"maxPerGroup":1}""", [.. Numbers(30).Select(number => $"a{number}"), "b0", "b1"]);
        await (await Source.OpenAsync()).BasicGetAsync("jobs", autoAck: false, Cancelled);

        MigrationReport report = await RunAsync();

        report.Left.Select(left => $"{left.Messages} {left.Kind}").ShouldBe(["29 ready", "1 unacknowledged"]);
        report.Left[0].Why.ShouldContain("blocks their group");
        (await Target.TakeAllAsync("jobs")).ShouldBe(["b0", "b1"]);
    }

    [Fact]
    public async Task Blocked_messages_of_the_target_count_towards_its_limit()
    {
        const string Settings = """{"maxPerGroup":1,"maxMessages":3,"overflow":"drop-oldest"}""";
        await FillGroupsAsync(Source, Settings, ["a2", "a3"]);
        await FillGroupsAsync(Target, Settings, ["a0", "a1"]);

        (await RunAsync()).Left.ShouldHaveSingleItem().Why.ShouldContain("full");

        (await Target.TakeAllAsync("jobs")).ShouldBe(["a0", "a1", "a2"]);
    }

    [Fact]
    public async Task A_dry_run_changes_nothing()
    {
        await Source.FillAsync("jobs", Numbers(3));

        (await RunAsync(new() { IsDryRun = true })).Moved.ShouldBe(3);

        (await Source.CountAsync("jobs", "ready"), await Target.CountAsync("jobs", "ready")).ShouldBe((3, null));
    }

    [Fact, Slow]
    public async Task Following_moves_a_new_queue_and_stops_without_duplicates()
    {
        await Source.FillAsync("first", ["a"]);
        using var stop = new CancellationTokenSource();
        Task<MigrationReport> running = RunAsync(new() { Follows = true }, stop: stop);
        await Eventually.TrueAsync(async () => await Target.CountAsync("first", "ready") == 1, () => "nothing has moved");

        await Source.FillAsync("later", Numbers(5000));
        await Eventually.TrueAsync(async () => await Target.CountAsync("later", "ready") > 0, () => "the new queue is missing");
        await stop.CancelAsync();
        await running;

        (await Source.CountAsync("later", "ready") + await Target.CountAsync("later", "ready")).ShouldBe(5000);
    }

    [Fact]
    public async Task The_same_cluster_and_ports_of_different_clusters_are_refused()
    {
        (await Should.ThrowAsync<CommandFailedException>(RunAsync(to: [Source.AmqpUrl, Source.HttpUrl])))
            .Message.ShouldContain(IsSourceRabbitMq ? "the target must be RaftMQ" : "same cluster");
        (await Should.ThrowAsync<CommandFailedException>(RunAsync(to: [Source.AmqpUrl, Target.HttpUrl])))
            .Message.ShouldContain("another broker");
    }

    [Fact]
    public async Task Messages_move_over_TLS_between_brokers_with_different_authorities()
    {
        await Source.FillAsync("jobs", ["a"]);
        (TestAuthority ofSource, TestAuthority ofTarget) = (new(), new());
        using var from = new TlsProxy(Source.Cluster.PortOf(1), ofSource.Node());
        using var to = new TlsProxy(Target.Cluster.PortOf(1), ofTarget.Node());
        using var fromCa = new ConfigurationFile(ofSource.Certificate.ExportCertificatePem());
        using var toCa = new ConfigurationFile(ofTarget.Certificate.ExportCertificatePem());

        (int code, _, string error) = await Commands.RunAsync(
            "migrate", "--from", $"amqps://localhost:{from.Port}", "--from", Source.HttpUrl, "--from-ca", fromCa.Path,
            "--to", $"amqps://localhost:{to.Port}", "--to", Target.HttpUrl, "--to-ca", toCa.Path);

        code.ShouldBe(0, error);
        (await Target.TakeAllAsync("jobs")).ShouldBe(["a"]);
    }

    /// <summary>Creates the queue "jobs". The first letter of a body is its group.</summary>
    private static async Task FillGroupsAsync(TestBroker broker, string settings, string[] bodies)
    {
        await broker.SendAsync("PUT", "v1/queues/jobs", settings);
        string messages = string.Join(',', bodies.Select(body => $$"""{"body":"{{body}}","group":"{{body[0]}}"}"""));
        await broker.SendAsync("POST", "v1/queues/jobs/messages", $$"""{"messages":[{{messages}}]}""");
    }

    private static string[] Numbers(int count) => [.. Enumerable.Range(0, count).Select(number => $"{number}")];

    private protected Task<MigrationReport> RunAsync(
        MigrationOptions? options = null, string[]? to = null, CancellationTokenSource? stop = null) =>
        Source.MigrateAsync(Target, options, to, stop);
}
