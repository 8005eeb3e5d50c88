using System.Text.Json;
using System.Text.Json.Nodes;
using RaftMQ.Broker.Previews;
using RaftMQ.Contracts;
using RaftMQ.Queues;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Statistics;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Previews;

public sealed class DryRunTests : IAsyncLifetime
{
    private const string Definitions = "/api/definitions";
    private const string Small = """{"maxMessages": 2, "overflow": "drop-oldest"}""";

    private Service _service = null!;

    public async ValueTask InitializeAsync()
    {
        _service = await Service.StartAsync(new EngineLimits());
        _service.Login = "guest:guest";
    }

    public ValueTask DisposeAsync() => _service.DisposeAsync();

    [Fact]
    public async Task In_random_states_a_dry_run_changes_nothing_and_names_what_the_request_then_does()
    {
        var random = new RandomDefinitions(seed: 1);
        long dropped = 0;
        for (int round = 0; round < Effort.Of(quick: 25, gate: 30, full: 500); round++)
        {
            await random.FillAsync(_service);
            await random.ChangeAsync(_service, 2);
            await PublishAsync(RandomDefinitions.Queues[round % 3], 8, RandomDefinitions.Hosts[round % 2]);
            (string method, string path, string? body) = random.NextWithDryRun();
            (Dictionary<string, string> before, long droppedBefore) = (await ObjectsAsync(), await DroppedAsync());
            (ulong, ulong) state = _service.Node.State;

            Reply tried = await _service.Send(new(method), $"{path}{(path.Contains('?') ? '&' : '?')}dryRun=true", body);
            _service.Node.State.ShouldBe(state);
            Reply real = await _service.Send(new(method), path, body);

            (tried.Status, tried.Reason).ShouldBe((real.Status, real.Reason), path);
            PreviewResponse? preview = tried.Status == 200 ? PreviewOf(tried) : null;
            Dictionary<string, string> after = await ObjectsAsync();
            (preview?.Dropped ?? 0).ShouldBe(await DroppedAsync() - droppedBefore, path);
            (preview?.Changes ?? []).Select(change => $"{change.Kind} {change.Name} {change.Vhost}").Distinct().Order()
                .ShouldBe(
                    before.Keys.Union(after.Keys).Where(key => before.GetValueOrDefault(key) != after.GetValueOrDefault(key))
                        .Select(key => key.Split('|')[0]).Distinct().Order(),
                    $"{method} {path} {body}");
            dropped += preview?.Dropped ?? 0;
        }

        dropped.ShouldBePositive();
    }

    [Theory]
    [InlineData(null, 3L)]
    [InlineData(120_000, 3L)]
    [InlineData(30_000, null)]
    public async Task The_messages_of_an_unused_queue_count_if_it_expires_sooner(int? formerMs, long? expiring)
    {
        await _service.Put("/v1/queues/jobs");
        await _service.Put("/v1/queues/used");
        await PublishAsync("jobs", 3);
        await PublishAsync("used", 5);
        await _service.Post("/v1/queues/used/receive", "{}");
        await _service.Put("/v1/policies/idle", formerMs is null ? PolicyOf("^none", 1) : PolicyOf("", formerMs.Value));

        PreviewResponse preview = PreviewOf(await _service.Put("/v1/policies/idle?dryRun=true", PolicyOf("", 60_000)));

        (preview.Dropped, preview.Expiring).ShouldBe((0, expiring));
        RaftMQ.Cli.ChangePreview.IsDestructive(preview).ShouldBe(expiring is not null);
        preview.Changes.Any(change => change.Text.Contains("expires with 3 messages")).ShouldBe(expiring is not null);

        static string PolicyOf(string pattern, int expiresUnusedMs) =>
            JsonSerializer.Serialize(new { pattern, settings = new { expiresUnusedMs } });
    }

    [Fact]
    public async Task In_random_states_the_import_of_an_export_gives_each_of_its_objects_its_earlier_state()
    {
        var random = new RandomDefinitions(seed: 2);
        for (int round = 0; round < Effort.Of(quick: 8, gate: 10, full: 300); round++)
        {
            await random.FillAsync(_service);
            await random.ChangeAsync(_service, 6);
            Dictionary<string, string> before = await ObjectsAsync(isStored: true);
            string export = (await _service.Get(Definitions)).Body;
            await random.FillAsync(_service);
            await random.ChangeAsync(_service, 15);

            (await _service.Post(Definitions, export)).Status.ShouldBe(204);

            Dictionary<string, string> after = await ObjectsAsync(isStored: true);
            before.Except(after).ShouldBeEmpty($"round {round}: {string.Join("; ", after.Except(before))}");
            PreviewOfImport(await _service.Post($"{Definitions}?dry-run=true", export)).Changes.ShouldBeEmpty();
        }
    }

    [Fact]
    public async Task An_administrator_gets_no_stored_permission_from_its_export_and_a_handwritten_file_removes_no_limit()
    {
        await _service.Put("/v1/users/boss", """{"role": "admin"}""");
        string export = (await _service.Get(Definitions)).Body;
        await _service.Patch("/v1/users/boss/limits", """{"maxChannels": 3}""");

        await _service.Post(Definitions, """{"users": [{"name": "boss", "tags": "administrator"}]}""");
        (await _service.Get("/api/user-limits/boss")).Body.ShouldContain("max-channels");
        await _service.Post(Definitions, export);

        (await _service.Get("/api/user-limits/boss")).Body.ShouldBe("[]");
        (await _service.Get("/v1/users/boss")).Json.GetProperty("permissions").GetArrayLength().ShouldBe(0);
    }

    [Fact]
    public async Task The_dry_run_of_an_import_names_the_losses_and_no_secret()
    {
        await _service.Put("/v1/queues/invoices");
        await PublishAsync("invoices", 5);
        foreach (string user in (string[])["same", "shop"])
        {
            await _service.Put($"/v1/users/{user}", """{"password": "production"}""");
            await _service.Put($"/v1/users/{user}/permissions/%2F", """{"configure": "^a", "write": "^a", "read": "^a"}""");
        }

        (ulong, ulong) state = _service.Node.State;
        Reply reply = await _service.Post($"{Definitions}?dry-run=true", """
            {"vhosts": [{"name": "new"}], "queues": [{"name": "jobs", "vhost": "new"}],
             "users": [{"name": "shop", "password": "staging-secret"}, {"name": "same", "password": "production"}],
             "permissions": [{"user": "shop", "configure": "^b", "write": "^a", "read": "^a"},
                             {"user": "same", "configure": ".*", "write": "^a", "read": "^a"}],
             "policies": [{"name": "small", "pattern": "", "apply-to": "queues",
                           "definition": {"max-length": 2, "overflow": "drop-head"}}]}
            """);

        PreviewResponse preview = PreviewOfImport(reply);
        (preview.Complete, preview.Dropped, preview.PasswordsReplaced, preview.RightsNarrowed).ShouldBe((true, 3, 1, 1));
        preview.Changes.Select(change => $"{change.Action} {change.Kind} {change.Name}").ShouldBe([
            "change user shop", "change permission shop", "change queue invoices", "change permission same", "create vhost new",
            "create policy small", "create queue jobs",
        ]);
        reply.Body.ShouldNotContain("staging-secret");
        reply.Body.ShouldNotContain("argon");
        _service.Node.State.ShouldBe(state);
    }

    [Theory]
    [InlineData(1, "; the policy has no effect on 2 matching queues, because another policy, such as 'old', takes precedence")]
    [InlineData(9, "")]
    public async Task A_preview_says_where_a_policy_matches_but_does_not_apply(int priority, string note)
    {
        await _service.Post(Definitions, """{"queues": [{"name": "a1"}, {"name": "a2"}, {"name": "a"}, {"name": "b3"}]}""");
        await _service.Put("/v1/policies/old", $$"""{"pattern": "^a", "priority": 5, "settings": {{Small}} }""");

        PreviewResponse preview = PreviewOf(await _service.Put(
            "/v1/policies/new?dryRun=true", $$"""{"pattern": "[0-9]", "priority": {{priority}}, "settings": {{Small}} }"""));

        preview.Summary.ShouldEndWith($"creates 1 policy{note}");
    }

    [Fact]
    public async Task The_search_for_a_policy_that_takes_precedence_is_bounded()
    {
        var queues = new JsonArray(
            [.. Enumerable.Range(0, 250).Select(i => new JsonObject { ["name"] = $"{i}".PadLeft(250, 'a') })]);
        await _service.Post(Definitions, new JsonObject { ["queues"] = queues }.ToJsonString());
        await _service.Put("/v1/policies/old", $$"""{"pattern": "^a", "priority": 5, "settings": {{Small}} }""");
        string costly = $$"""{"pattern": "(a|aa){1,60}b", "settings": {{Small}} }""";

        PreviewResponse preview = PreviewOf(await _service.Put("/v1/policies/new?dryRun=true", costly));

        preview.Summary.ShouldEndWith("too much time to find out where another policy takes precedence");
    }

    [Fact]
    public async Task The_list_is_bounded_and_the_totals_are_not()
    {
        var queues = new JsonArray([.. Enumerable.Range(0, 250).Select(i => new JsonObject { ["name"] = $"q{i}" })]);
        await _service.Post(Definitions, new JsonObject { ["queues"] = queues }.ToJsonString());
        await PublishAsync("q249", 5);

        PreviewResponse preview =
            PreviewOf(await _service.Put("/v1/policies/small?dryRun=true", $$"""{"pattern": "q", "settings": {{Small}} }"""));

        (preview.Changes.Count, preview.Omitted, preview.Dropped, preview.Changes[0].Name).ShouldBe((200, 51, 3, "q249"));
    }

    [Theory]
    [InlineData(PreviewStop.Time)]
    [InlineData(PreviewStop.Memory)]
    [InlineData(PreviewStop.Busy)]
    public async Task A_preview_at_a_limit_is_incomplete_and_leaves_nothing_behind(PreviewStop limit)
    {
        await _service.Put("/v1/queues/jobs");
        await PublishAsync("jobs", 5);
        _service.Broker.PreviewLimits = new PreviewLimits
        {
            MaxWork = limit == PreviewStop.Time ? TimeSpan.Zero : TimeSpan.MaxValue,
            MaxBytes = limit == PreviewStop.Memory ? 1_000 : long.MaxValue,
            MaxWait = TimeSpan.FromMilliseconds(20),
        };
        using (limit == PreviewStop.Busy ? await _service.Broker.Previews.TakeAsync("other", CancellationToken.None) : null)
        {
            PreviewOf(await _service.Patch("/v1/queues/jobs?dryRun=true", Small)).Complete.ShouldBeFalse();
        }

        _service.Broker.PreviewLimits = new PreviewLimits();
        PreviewResponse preview = PreviewOf(await _service.Patch("/v1/queues/jobs?dryRun=true", Small));
        (preview.Complete, preview.Dropped).ShouldBe((true, 3));
        (await ReadAsync(state => state.HasOpenCapture)).ShouldBeFalse();
    }

    [Fact]
    public async Task A_user_without_the_permission_is_refused_before_its_preview_waits_or_copies()
    {
        await _service.Put("/v1/queues/jobs");
        await _service.Put("/v1/users/ann", """{"password": "long enough"}""");
        await _service.Put("/v1/users/ann/permissions/%2F", """{"configure": "^own", "write": "", "read": ""}""");
        using IDisposable turn = await _service.Broker.Previews.TakeAsync("other", CancellationToken.None);

        _service.Login = "ann:long enough";

        (await _service.Patch("/v1/queues/jobs?dryRun=true", Small)).Status.ShouldBe(403);
    }

    [Theory]
    [InlineData("/v1/cluster/limits?dryrun=true")]
    [InlineData("/v1/cluster/limits?dryRun=yes")]
    [InlineData("/v1/cluster/limits?dryRun=True")]
    [InlineData("/v1/cluster/limits?dryRun=true&dryRun=true")]
    public async Task A_misspelled_dry_run_is_refused(string path) =>
        (await _service.Patch(path, """{"maxQueues": 5}""")).Status.ShouldBe(400);

    [Theory]
    [InlineData("DELETE", "/api/queues/%2F/jobs?dryRun=true")]
    [InlineData("DELETE", "/api/queues/%2F/jobs/contents?dry-run=true")]
    [InlineData("DELETE", "/api/vhosts/%2F?DRY_RUN")]
    [InlineData("PUT", "/api/queues/%2F/other?x=1&dryrun=1")]
    [InlineData("POST", "/api/definitions?dryRun=true")]
    public async Task The_management_API_refuses_a_dry_run_that_it_cannot_make(string method, string target)
    {
        await _service.Put("/v1/queues/jobs");
        await PublishAsync("jobs", 3);
        (ulong, ulong) state = _service.Node.State;

        Reply reply = await _service.Send(new HttpMethod(method), target, method == "DELETE" ? null : "{}");

        reply.Status.ShouldBe(400);
        reply.Body.ShouldContain("dry");
        _service.Node.State.ShouldBe(state);
    }

    private static PreviewResponse PreviewOf(Reply reply)
    {
        (reply.Status, reply.Header("Content-Type")).ShouldBe((200, PreviewResponse.MediaType), reply.Body);
        return reply.Json.Deserialize(ContractJson.Default.PreviewResponse)!;
    }

    private static PreviewResponse PreviewOfImport(Reply reply) =>
        reply.Json.Deserialize(ContractJson.Default.ImportReport)!.Preview.ShouldNotBeNull(reply.Body);

    private Task<Reply> PublishAsync(string queue, int count, string host = "%2F") => _service.Post(
        $"/v1/queues/{queue}/messages?vhost={host}",
        $$"""{"messages": [{{string.Join(',', Enumerable.Repeat("""{"body": "m"}""", count))}}]}""");

    private async Task<T> ReadAsync<T>(Func<QueueEngine, T> read) =>
        (await _service.Node.ReadAsync(read, TestContext.Current.CancellationToken)).Value!;

    private Task<long> DroppedAsync() => ReadAsync(state =>
        state.Totals().Counters is var left ? left.Departed - left[Departure.DeadLettered] : 0);

    /// <summary>The state of each object, by its kind, name and virtual host.</summary>
    /// <param name="isStored">Leaves out what follows from other objects, from messages, and from the node's defaults.</param>
    private Task<Dictionary<string, string>> ObjectsAsync(bool isStored = false) => ReadAsync(state =>
    {
        Dictionary<uint, string> hosts = state.VirtualHosts().ToDictionary(host => host.Id, host => $"{host.Name}");
        IEnumerable<(string, string)> all =
        [
            .. state.VirtualHosts().Select(each => ($"vhost {each.Name} ", $"{each.Description} {each.Tags} {each.Limits}")),
            .. state.Policies().Select(each => (
                $"{(each.IsOperator ? "operator " : "")}policy {each.Name} {hosts[each.VirtualHost]}",
                $"{each.Pattern} {each.Priority} {each.Scope} {each.Settings}")),
            .. state.Queues().Select(each => (
                $"queue {each.Name} {hosts[each.Name.VirtualHost]}",
                $"{each.Declaration.Type} {each.Layers.Overrides} " + (isStored ? ""
                    : $"{each.Settings} {each.Policy} {each.OperatorPolicy} {each.Counters.Departed + each.Delayed}"))),
            .. state.Bindings().Select(each => (
                $"binding {each.Exchange} {hosts[each.VirtualHost]}|{each.Target} {each.RoutingKey}", "")),
            .. state.Accounts.Users.Select(each => (
                $"user {each.Name} ", $"{each.Role} {each.PasswordHash} {each.Limits} {TagsOf(each.Tags)}")),
            .. state.Accounts.Permissions.Select(each => (
                $"permission {each.User} {hosts[each.VirtualHost]}", $"{each.Configure} {each.Write} {each.Read}")),
            .. state.Accounts.TopicPermissions.Select(each => (
                $"topic permission {each.User} {hosts[each.VirtualHost]}", $"{each.Write} {each.Read}")),
        ];
        return all.ToDictionary();

        // The tag of a role follows from the role.
        static string TagsOf(string? tags) => tags is null ? "no tags"
            : string.Join(',', tags.Split(',').Except(["", .. RaftMQ.Broker.Security.UserRules.RoleTags]));
    });
}
