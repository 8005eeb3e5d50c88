using System.Text.Json.Nodes;
using RaftMQ.Queues.Limits;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Trash;

/// <summary>The undo of a deleted virtual host or exchange. The exported definitions are the oracle.</summary>
public sealed class DefinitionRestoreTests : IAsyncLifetime
{
    private const string Definitions = """
        {"vhosts": [{"name": "shop", "metadata": {"description": "sells", "tags": ["a"], "default_queue_type": "quorum"}}],
         "users": [{"name": "ann", "password": "long enough", "tags": []}],
         "permissions": [{"user": "ann", "vhost": "shop", "configure": "^a", "write": ".*", "read": "^b"},
                         {"user": "guest", "vhost": "shop", "configure": ".*", "write": ".*", "read": ".*"}],
         "topic_permissions": [{"user": "ann", "vhost": "shop", "exchange": "news", "write": "^x", "read": "^y"}],
         "policies": [{"vhost": "shop", "name": "short", "pattern": "^o", "definition": {"max-length": 9}}],
         "exchanges": [{"vhost": "shop", "name": "news", "type": "topic", "durable": true},
                       {"vhost": "shop", "name": "all", "type": "headers", "durable": true}],
         "queues": [{"vhost": "shop", "name": "orders", "durable": true, "arguments": {"x-queue-type": "quorum"}},
                    {"vhost": "shop", "name": "empty", "durable": true, "arguments": {"x-queue-type": "classic"}},
                    {"vhost": "shop", "name": "log", "durable": true, "arguments": {"x-queue-type": "stream"}}],
         "bindings": [
            {"vhost": "shop", "source": "news", "destination": "orders", "destination_type": "queue", "routing_key": "a.#"},
            {"vhost": "shop", "source": "news", "destination": "all", "destination_type": "exchange", "routing_key": "#"},
            {"vhost": "shop", "source": "amq.fanout", "destination": "news", "destination_type": "exchange", "routing_key": ""},
            {"vhost": "shop", "source": "all", "destination": "log", "destination_type": "queue", "routing_key": "",
             "arguments": {"x-match": "all"}}]}
        """;

    private Service _service = null!;
    private string _before = "";

    public async ValueTask InitializeAsync()
    {
        _service = await Service.StartAsync(new EngineLimits());
        _service.Login = "guest:guest";
        await SucceedsAsync(_service.Post("/api/definitions", Definitions));
        await SucceedsAsync(_service.Put("/api/vhost-limits/shop/max-queues", """{"value": 3}"""));
        await PublishAsync("one");
        await PublishAsync("two");
        _before = await ExportAsync();
    }

    public ValueTask DisposeAsync() => _service.DisposeAsync();

    [Fact]
    public async Task A_deleted_virtual_host_returns_with_all_that_it_had()
    {
        uint entry = await DeleteAsync("/v1/vhosts/shop");

        Reply restored = await SucceedsAsync(_service.Post($"/v1/trash/{entry}/restore"));

        (restored.Json.GetProperty("messages").GetInt32(), await ExportAsync()).ShouldBe((4, _before));
        await PublishAsync("three");
        (await BodiesAsync("orders")).ShouldBe(["one", "two", "three"]);
        (await BodiesAsync("log")).ShouldBe(["one", "two", "three"]);
        (await _service.Get("/v1/trash")).Json.GetProperty("total").GetInt32().ShouldBe(0);
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 1)]
    public async Task A_new_user_does_not_get_the_permissions_of_an_old_user_of_that_name(bool isReplaced, int permissions)
    {
        uint entry = await DeleteAsync("/v1/vhosts/shop");
        await SucceedsAsync(isReplaced ? _service.Delete("/api/users/ann") : _service.Get("/api/users/ann"));
        foreach (string password in (string[])["a new password", "another password"])
        {
            await SucceedsAsync(_service.Put("/api/users/ann", $$"""{"password": "{{password}}", "tags": ""}"""));
        }

        Reply restored = await SucceedsAsync(_service.Post($"/v1/trash/{entry}/restore"));

        (await _service.Get("/api/users/ann/permissions")).Json.GetArrayLength().ShouldBe(permissions);
        (await _service.Get("/api/users/ann/topic-permissions")).Json.GetArrayLength().ShouldBe(permissions);
        restored.Body.Contains("the permission of ann is not back, because a new user").ShouldBe(isReplaced);
    }

    [Fact]
    public async Task A_virtual_host_that_exists_again_gets_what_it_lacks()
    {
        uint entry = await DeleteAsync("/v1/vhosts/shop");
        await SucceedsAsync(_service.Post("/api/definitions", Definitions));
        await PublishAsync("new");

        await SucceedsAsync(_service.Post($"/v1/trash/{entry}/restore"));

        (await ExportAsync()).ShouldBe(_before);
        (await BodiesAsync("orders")).ShouldBe(["one", "two", "new"], ignoreOrder: true);
    }

    [Fact]
    public async Task A_delayed_message_that_has_become_due_meanwhile_reaches_its_queue()
    {
        await SucceedsAsync(_service.Put(
            "/api/exchanges/shop/later", """{"type": "x-delayed-message", "arguments": {"x-delayed-type": "fanout"}}"""));
        await SucceedsAsync(_service.Post("/api/bindings/shop/e/later/q/empty", "{}"));
        await SucceedsAsync(_service.Post(
            "/v1/exchanges/later/messages?vhost=shop", """{"body": "due", "headers": {"x-delay": 1000}}"""));
        uint entry = await DeleteAsync("/v1/vhosts/shop");
        await _service.SkipTimeAsync(2_000);

        await SucceedsAsync(_service.Post($"/v1/trash/{entry}/restore"));

        await _service.SkipTimeAsync(1);
        (await BodiesAsync("empty")).ShouldBe(["due"]);
    }

    [Fact]
    public async Task A_permanent_purge_of_a_reader_spares_the_earlier_queue_that_another_user_has_deleted()
    {
        await SucceedsAsync(_service.Put("/v1/users/ann/permissions/shop", """{"configure": "", "write": "", "read": ".*"}"""));
        uint entry = await DeleteAsync("/v1/queues/orders?vhost=shop");
        await SucceedsAsync(_service.Put("/v1/queues/orders?vhost=shop", "{}"));

        _service.Login = "ann:long enough";
        await SucceedsAsync(_service.Post("/v1/queues/orders/purge?vhost=shop&permanent=true"));

        _service.Login = "guest:guest";
        (await _service.Get($"/v1/trash/{entry}?vhost=shop")).Json.GetProperty("messages").GetInt32().ShouldBe(2);
    }

    [Theory]
    [InlineData("/v1/vhosts/shop", "")]
    [InlineData("/v1/queues/orders?vhost=shop", "?vhost=shop")]
    public async Task A_paused_queue_returns_paused(string path, string hostOfEntry)
    {
        await SucceedsAsync(_service.Post("/v1/queues/orders/pause?vhost=shop"));
        uint entry = await DeleteAsync(path);

        await SucceedsAsync(_service.Post($"/v1/trash/{entry}/restore{hostOfEntry}"));

        (await _service.Post("/v1/queues/orders/receive?vhost=shop", "{}")).Json.GetProperty("messages").GetArrayLength()
            .ShouldBe(0);
        (await BodiesAsync("orders")).ShouldBe(["one", "two"]);
    }

    [Theory]
    [InlineData("DELETE", "/v1/vhosts/shop?", null, false)]
    [InlineData("DELETE", "/v1/exchanges/news?vhost=shop&", null, false)]
    [InlineData("DELETE", "/v1/queues/orders?vhost=shop&", null, false)]
    [InlineData("DELETE", "/v1/policies/short?vhost=shop&", null, true)]
    [InlineData("DELETE", "/v1/bindings/1?vhost=shop&", null, true)]
    [InlineData("DELETE", "/v1/users/ann?", null, true)]
    [InlineData("PATCH", "/v1/queues/empty?vhost=shop&", """{"autoDelete": true}""", true)]
    public async Task A_preview_is_final_if_the_trash_cannot_undo_the_change(
        string method, string path, string? body, bool isFinal)
    {
        Reply preview = await SucceedsAsync(_service.Send(new HttpMethod(method), $"{path}dryRun=true", body));

        preview.Json.TryGetProperty("final", out _).ShouldBe(isFinal, preview.Body);
    }

    [Fact]
    public async Task A_compaction_beyond_the_end_of_the_log_is_refused() =>
        (await _service.Post("/v1/cluster/compaction?upTo=999999999")).Status.ShouldBe(400);

    [Fact]
    public async Task Only_an_administrator_sees_and_restores_a_deleted_virtual_host()
    {
        uint entry = await DeleteAsync("/v1/vhosts/shop");
        await _service.Put("/v1/users/ann/permissions/%2F", """{"configure": ".*", "write": ".*", "read": ".*"}""");

        _service.Login = "ann:long enough";

        (await _service.Get("/v1/trash")).Body.ShouldNotContain("shop");
        (await _service.Post($"/v1/trash/{entry}/restore")).Status.ShouldBeInRange(403, 404);
        (await _service.Delete($"/v1/trash/{entry}")).Status.ShouldBeInRange(403, 404);
    }

    [Fact]
    public async Task A_deleted_exchange_returns_with_the_bindings_from_it_and_to_it()
    {
        uint entry = await DeleteAsync("/v1/exchanges/news?vhost=shop");

        await SucceedsAsync(_service.Post($"/v1/trash/{entry}/restore?vhost=shop"));

        (await ExportAsync()).ShouldBe(_before);
    }

    private static async Task<Reply> SucceedsAsync(Task<Reply> request)
    {
        Reply reply = await request;
        reply.Status.ShouldBeInRange(200, 299, reply.Body);
        return reply;
    }

    private async Task<uint> DeleteAsync(string path)
    {
        Reply reply = await SucceedsAsync(_service.Delete(path));
        (await ExportAsync()).ShouldNotBe(_before);
        return reply.Json.GetProperty("trash").GetUInt32();
    }

    private Task<Reply> PublishAsync(string body) => SucceedsAsync(
        _service.Post("/v1/exchanges/news/messages?vhost=shop", $$"""{"body": "{{body}}", "routingKey": "a.b"}"""));

    private async Task<string[]> BodiesAsync(string queue) =>
    [
        .. (await _service.Get($"/v1/queues/{queue}/messages?vhost=shop")).Json.GetProperty("messages").EnumerateArray()
            .Select(message => $"{message.GetProperty("body")}"),
    ];

    /// <summary>One line for each object, sorted.</summary>
    private async Task<string> ExportAsync() => string.Join(
        '\n',
        JsonNode.Parse((await _service.Get("/api/definitions")).Body)!.AsObject().Select(list => list.Value).OfType<JsonArray>()
            .SelectMany(list => list.Select(each => each!.ToJsonString())).Order(StringComparer.Ordinal));
}
