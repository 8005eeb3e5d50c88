using System.Text.Json;
using RaftMQ.Contracts;
using RaftMQ.Queues.Limits;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Trash;

/// <summary>The rules of the trash are tested in the engine. These tests are about what the broker adds to them.</summary>
public sealed class TrashTests : IAsyncLifetime
{
    private const string Jobs = "/v1/queues/jobs";

    private Service _service = null!;

    public async ValueTask InitializeAsync()
    {
        _service = await Service.StartAsync(new EngineLimits { MaxMessagesPerPurge = 2 });
        _service.Login = "guest:guest";
    }

    public ValueTask DisposeAsync() => _service.DisposeAsync();

    [Theory]
    [InlineData("POST", "/v1/queues/jobs/purge", "purged")]
    [InlineData("DELETE", "/v1/queues/jobs", "queue-deleted")]
    [InlineData("DELETE", "/api/queues/%2F/jobs/contents", "purged")]
    [InlineData("DELETE", "/api/queues/%2F/jobs", "queue-deleted")]
    public async Task A_removal_is_listed_shown_and_restored_once(string method, string path, string cause)
    {
        await FillAsync("{}", "a", "b", "c", "d", "e");
        string before = (await _service.Get($"{Jobs}/messages")).Body;

        await _service.Send(new(method), path);

        TrashEntryResponse entry = (await ListAsync()).Entries.ShouldHaveSingleItem();
        (entry.Cause, entry.Queue, entry.User, entry.Address, entry.Messages, entry.Kept)
            .ShouldBe((cause, "jobs", "guest", "127.0.0.1", 5, true));
        (await _service.Get("/v1/trash/1/messages")).Body.ShouldBe(before);
        (await _service.Get("/api/overview")).Json.GetProperty("queue_totals").GetProperty("messages").GetInt32().ShouldBe(0);
        (await RestoreAsync(1)).Messages.ShouldBe(5);
        (await _service.Post("/v1/trash/1/restore")).Reason.ShouldBe(Reason.NoSuchTrashEntry.Token);
        (await _service.BodiesOf(Jobs)).ShouldBe(["a", "b", "c", "d", "e"]);
    }

    [Fact]
    public async Task Entries_and_their_messages_come_in_pages()
    {
        for (int i = 0; i < 3; i++)
        {
            await FillAsync("{}", "a", "b", "c");
            (await _service.Post($"{Jobs}/purge")).Body.ShouldBe($$"""{"messages":3,"trash":{{i + 1}}}""");
        }

        TrashListResponse first = await ListAsync("?limit=2");
        TrashListResponse second = await ListAsync($"?limit=2&after={first.Next}");
        JsonElement page = (await _service.Get("/v1/trash/2/messages?limit=2")).Json;
        JsonElement last = (await _service.Get($"/v1/trash/2/messages?after={page.GetProperty("next")}")).Json;

        first.Entries.Concat(second.Entries).Select(each => each.Id).ShouldBe([3u, 2u, 1u]);
        (second.Next, second.Total, (await ListAsync("?search=other")).Total).ShouldBe((null, 3, 0));
        last.GetProperty("messages").EnumerateArray().Select(each => $"{each.GetProperty("body")}").ShouldBe(["c"]);
    }

    [Fact]
    public async Task A_deleted_queue_returns_with_its_settings_and_with_the_bindings_whose_exchanges_exist()
    {
        await FillAsync("""{"type": "quorum", "maxFailures": 3}""", "a");
        await _service.Put("/v1/exchanges/gone", """{"type": "direct"}""");
        await _service.Post("/v1/exchanges/gone/bindings", """{"queue": "jobs", "routingKey": "k"}""");
        await _service.Post("/v1/exchanges/amq.topic/bindings", """{"queue": "jobs", "routingKey": "a.#"}""");
        string settings = (await _service.Get(Jobs)).Json.GetProperty("settings").GetRawText();
        await _service.Delete(Jobs);
        await _service.Delete("/v1/exchanges/gone");

        RestoreResponse restored = await RestoreAsync(1);

        (restored.Created, restored.Bindings, restored.Notes.Count).ShouldBe((true, 1, 2));
        await _service.Put("/v1/exchanges/gone", """{"type": "direct"}""");
        (await RestoreAsync(1)).Bindings.ShouldBe(1);
        (await ListAsync()).Entries.ShouldHaveSingleItem().Exchange.ShouldBe("gone");
        (await _service.Get(Jobs)).Json.GetProperty("settings").GetRawText().ShouldBe(settings);
        await _service.Post("/v1/exchanges/amq.topic/messages", """{"body": "b", "routingKey": "a.b"}""");
        (await _service.BodiesOf(Jobs)).ShouldBe(["a", "b"]);
    }

    [Fact]
    public async Task A_deleted_queue_gets_its_bindings_back_even_if_its_messages_are_refused()
    {
        await FillAsync("""{"timeToLiveMs": 1000}""", "a");
        await _service.Post("/v1/exchanges/amq.fanout/bindings", """{"queue": "jobs"}""");
        await _service.Delete(Jobs);
        await _service.SkipTimeAsync(2_000);

        (await _service.Post("/v1/trash/1/restore")).Reason.ShouldBe(Reason.PartlyDone.Token);

        (await _service.Get($"{Jobs}/bindings")).Body.ShouldContain("amq.fanout");
        (await ListAsync()).Entries.ShouldHaveSingleItem().Messages.ShouldBe(1);
    }

    [Fact]
    public async Task The_preview_says_which_drops_bypass_the_trash()
    {
        await _service.Put("/v1/queues/dead", """{"maxMessages": 1, "overflow": "drop-oldest"}""");
        await FillAsync("""{"overflow": "drop-oldest", "deadLetterQueue": "dead"}""", "a", "b", "c");

        (await _service.Delete($"{Jobs}?dryRun=true")).Body.ShouldNotContain("permanently");
        (await _service.Delete($"{Jobs}?dryRun=true&permanent=true")).Body.ShouldContain("permanently");
        (await _service.Patch($"{Jobs}?dryRun=true", """{"maxMessages": 0}""")).Body.ShouldContain("2 of 2 messages permanently");
    }

    [Fact]
    public async Task A_queue_that_exists_again_keeps_its_new_messages_and_settings()
    {
        await FillAsync("""{"maxFailures": 3}""", "old");
        await _service.Delete(Jobs);
        await FillAsync("{}", "new");

        RestoreResponse restored = await RestoreAsync(1);

        restored.Notes.ShouldBe(["the queue existed again, and keeps its new settings"]);
        (await _service.BodiesOf(Jobs)).ShouldBe(["new", "old"]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_stream_gets_its_readers_back_only_with_its_old_offsets(bool hasNewMessages)
    {
        await FillAsync("""{"stream": true}""", "a", "b", "c");
        await _service.Put($"{Jobs}/offsets/audit", """{"offset": 2}""");
        await _service.Delete(Jobs);
        await FillAsync("""{"stream": true}""", hasNewMessages ? ["new"] : []);

        RestoreResponse restored = await RestoreAsync(1);

        (restored.Notes.Count, (await _service.Get($"{Jobs}/offsets/audit")).Status)
            .ShouldBe(hasNewMessages ? (1, 404) : (0, 200));
    }

    [Fact]
    public async Task The_overview_names_a_change_that_has_dropped_messages_until_they_are_restored()
    {
        await FillAsync("""{"overflow": "drop-oldest"}""", "a", "b", "c", "d");
        await _service.Put("/v1/policies/small", """{"pattern": "obs", "settings": {"maxMessages": 1}}""");

        JsonElement problem = (await _service.Get("/v1/overview")).Json.GetProperty("problems").EnumerateArray().Single();
        Reply refused = await _service.Post("/v1/trash/1/restore");
        await _service.Delete("/v1/policies/small");
        await RestoreAsync(1);

        $"{problem.GetProperty("text")}".ShouldMatch(
            @"^jobs: a change of the policy small by the user guest \(127.0.0.1\) dropped 3 messages.*; the trash has them$");
        $"{problem.GetProperty("advice")}".ShouldEndWith("raftmq trash restore 1");
        (refused.Status, refused.Reason).ShouldBe((409, Reason.RestoreBlocked.Token));
        (await _service.Get($"{Jobs}?diagnose=true")).Body.ShouldNotContain("\"warning\"");
        (await _service.BodiesOf(Jobs)).ShouldBe(["a", "b", "c", "d"]);
    }

    [Fact]
    public async Task Expired_messages_return_only_on_request_and_can_go_to_another_queue()
    {
        await FillAsync("""{"timeToLiveMs": 1000}""", "a");
        await _service.Post($"{Jobs}/purge");
        await _service.SkipTimeAsync(2_000);
        await _service.Put("/v1/queues/other");

        (await _service.Post("/v1/trash/1/restore")).Reason.ShouldBe(Reason.RestoreBlocked.Token);
        (await _service.Post("/v1/trash/1/restore?to=missing")).Reason.ShouldBe(Reason.NoSuchQueue.Token);
        await RestoreAsync(1, "?to=other&renew=true");

        (await _service.BodiesOf("/v1/queues/other")).ShouldBe(["a"]);
    }

    [Fact]
    public async Task A_permanent_removal_an_erased_entry_and_a_trash_that_is_off_leave_nothing()
    {
        await FillAsync("{}", "a");
        (await _service.Post($"{Jobs}/purge?permanent=true")).Body.ShouldBe("""{"messages":1}""");
        (await _service.Delete($"{Jobs}?permanent=true")).Body.ShouldBe("""{"messages":0}""");
        (await ListAsync()).Total.ShouldBe(0);
        foreach (string erase in (string[])["/v1/trash/1", "/v1/trash"])
        {
            await FillAsync("{}", "a");
            await _service.Post($"{Jobs}/purge");
            (await _service.Delete(erase)).Body.ShouldBe("""{"entries":1,"messages":1}""");
        }

        await _service.Patch("/v1/cluster/limits", """{"trashMs": 0}""");
        await FillAsync("{}", "a");

        (await _service.Post($"{Jobs}/purge?dryRun=true")).Body.ShouldContain("drops 1 of 1 message permanently");
        (await _service.Post($"{Jobs}/purge")).Body.ShouldBe("""{"messages":1}""");
        (await _service.Get("/v1/trash")).Body.ShouldBe("""{"entries":[],"next":null,"total":0,"keepsMs":0}""");
    }

    [Fact]
    public async Task The_trace_and_the_history_show_the_way_through_the_trash()
    {
        await _service.Put(Jobs);
        await _service.Post($"{Jobs}/messages", """{"body": "a", "messageId": "order-1"}""");
        await _service.Post($"{Jobs}/purge");
        await RestoreAsync(1);

        TraceResponse trace = (await _service.Get("/v1/trace?id=order-1")).Json.Deserialize(ContractJson.Default.TraceResponse)!;
        HistoryResponse history = (await _service.Get($"{Jobs}/history")).Json.Deserialize(ContractJson.Default.HistoryResponse)!;

        trace.Messages[0].Events.Select(each => (each.Kind, each.Trash, each.IsLoss))
            .ShouldBe([("published", null, false), ("dropped", 1, false), ("enqueued", 1, false)]);
        trace.Messages[0].Copies.ShouldHaveSingleItem().State.ShouldBe("ready");
        history.Events.Select(each => (each.Kind, each.Trash)).ShouldBe([("restored", 1), ("purged", 1), ("declared", null)]);
    }

    [Fact]
    public async Task An_entry_exists_only_for_administrators_and_for_its_user_while_that_user_may_read_the_queue()
    {
        await _service.Put("/v1/vhosts/other");
        await FillAsync("{}", "secret");
        await PermitAsync("ann", ".*", ".*", ".*");
        await PermitAsync("bob", ".*", ".*", ".*");
        await PermitAsync("ops", ".*", ".*", ".*", role: "operator");
        await AsAsync("ann", "POST", $"{Jobs}/purge");

        (await AsAsync("ann", "GET", "/v1/trash/1/messages")).Body.ShouldContain("secret");
        await ShouldNotExistAsync("bob");
        await ShouldNotExistAsync("ops");
        await ShouldNotExistAsync("guest", "?vhost=other");
        await PermitAsync("ann", ".*", ".*", "^other$");
        await ShouldNotExistAsync("ann");
        (await RestoreAsync(1)).Messages.ShouldBe(1);

        async Task ShouldNotExistAsync(string user, string host = "")
        {
            (await AsAsync(user, "GET", $"/v1/trash{host}")).Json.GetProperty("total").GetInt32().ShouldBe(0, user);
            foreach (string route in (string[])["GET /1", "GET /1/messages", "POST /1/restore", "DELETE /1"])
            {
                Reply reply = await AsAsync(user, route.Split(' ')[0], $"/v1/trash{route.Split(' ')[1]}{host}");
                reply.Reason.ShouldBe(Reason.NoSuchTrashEntry.Token, $"{route} as {user}");
            }
        }
    }

    [Theory]
    [InlineData("^other$", ".*", ".*")]
    [InlineData(".*", "^other$", ".*")]
    [InlineData(".*", "^amq.default$", ".*")]
    [InlineData(".*", ".*", "^jobs$")]
    public async Task A_restore_without_the_permission_to_declare_publish_or_bind_does_nothing(
        string configure, string write, string read)
    {
        await FillAsync("{}", "a");
        await _service.Post("/v1/exchanges/amq.topic/bindings", """{"queue": "jobs", "routingKey": "#"}""");
        await PermitAsync("ann", ".*", ".*", ".*");
        await AsAsync("ann", "DELETE", Jobs);
        await PermitAsync("ann", configure, write, read);
        (ulong, ulong) before = _service.Node.State;

        (await AsAsync("ann", "POST", "/v1/trash/1/restore")).Status.ShouldBe(403);

        _service.Node.State.ShouldBe(before);
    }

    private async Task FillAsync(string settings, params string[] bodies)
    {
        await _service.Put(Jobs, settings);
        foreach (string body in bodies)
        {
            await _service.Post($"{Jobs}/messages", $$"""{"body": "{{body}}"}""");
        }
    }

    private async Task<TrashListResponse> ListAsync(string query = "") =>
        (await _service.Get($"/v1/trash{query}")).Json.Deserialize(ContractJson.Default.TrashListResponse)!;

    private async Task<RestoreResponse> RestoreAsync(int id, string query = "")
    {
        Reply reply = await _service.Post($"/v1/trash/{id}/restore{query}");
        reply.Status.ShouldBe(200, reply.Body);
        return reply.Json.Deserialize(ContractJson.Default.RestoreResponse)!;
    }

    /// <summary>The user has the permission in the default virtual host.</summary>
    private async Task PermitAsync(string user, string configure, string write, string read, string role = "none")
    {
        await _service.Put($"/v1/users/{user}", $$"""{"password": "long enough", "role": "{{role}}"}""");
        await _service.Put(
            $"/v1/users/{user}/permissions/%2F",
            $$"""{"configure": "{{configure}}", "write": "{{write}}", "read": "{{read}}"}""");
    }

    private async Task<Reply> AsAsync(string user, string method, string path)
    {
        _service.Login = user == "guest" ? "guest:guest" : $"{user}:long enough";
        Reply reply = await _service.Send(new(method), path);
        _service.Login = "guest:guest";
        return reply;
    }
}
