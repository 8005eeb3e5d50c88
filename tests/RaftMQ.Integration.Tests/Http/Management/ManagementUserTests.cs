using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Management;

/// <summary>Topic permissions, tags and virtual hosts, as the management API sets them.</summary>
public sealed class ManagementUserTests : IAsyncLifetime
{
    private const string Topics = "/api/topic-permissions/%2F/app";
    private const string OwnKeys = """{"exchange": "amq.topic", "write": "^{username}[.]", "read": "^{vhost}$"}""";

    private SecuredService _node = null!;

    private Service Admin => _node.As("admin");

    private Service App => _node.As("app");

    public async ValueTask InitializeAsync()
    {
        _node = await SecuredService.StartAsync();
        await _node.AddUserAsync("app");
        await _node.PermitAsync("app", ".*", ".*", ".*");
    }

    public ValueTask DisposeAsync() => _node.DisposeAsync();

    [Fact]
    public async Task A_topic_permission_reads_back_and_is_deleted()
    {
        const string Shown =
            """[{"user":"app","vhost":"/","exchange":"amq.topic","write":"^{username}[.]","read":"^{vhost}$"}]""";
        (await Admin.Put(Topics, OwnKeys)).Status.ShouldBe(201);
        (await Admin.Put(Topics, OwnKeys)).Status.ShouldBe(204);
        await Admin.Put(Topics + "/other", """{"write": "", "read": ""}""");
        (await Admin.Delete(Topics + "/other")).Status.ShouldBe(204);

        foreach (string path in new[] { Topics, "/api/topic-permissions", "/api/users/app/topic-permissions" })
        {
            (await Admin.Get(path)).ShouldRespond(200, Shown);
        }

        (await Admin.Get("/api/users/admin/topic-permissions")).ShouldRespond(200, "[]");
        (await Admin.Get("/v1/users/app")).Body.ShouldContain("""[{"vhost":"/","exchange":"amq.topic","write":""");
        (await Admin.Put(Topics, """{"exchange": "a", "write": "*", "read": ""}""")).Status.ShouldBe(400);
        (await Admin.Delete(Topics)).Status.ShouldBe(204);
        (await Admin.Get(Topics)).Status.ShouldBe(404);
    }

    [Theory]
    [InlineData("none")]
    [InlineData("admin")]
    public async Task A_topic_permission_holds_for_every_request_that_publishes_or_binds(string role)
    {
        await TagAppAsync("management");
        await Admin.Patch("/v1/users/app", $$"""{"role": "{{role}}"}""");
        await Admin.Put("/v1/queues/jobs");
        await Admin.Post("/v1/exchanges/amq.topic/bindings", """{"queue": "jobs", "routingKey": "#"}""");
        await Admin.Put(Topics, OwnKeys);
        (string Path, string Body, string Key)[] requests =
        [
            ("/v1/exchanges/amq.topic/messages", """{"body": "m", "routingKey": "KEY"}""", "app.a"),
            ("/v1/exchanges/amq.topic/messages", """{"messages": [{"body": "m", "routingKey": "app.b"}, """
                + """{"body": "m", "routingKey": "KEY"}]}""", "app.a"),
            ("/v1/transactions", """{"publish": [{"exchange": "amq.topic", "routingKey": "KEY", "body": "m"}]}""", "app.a"),
            ("/api/exchanges/%2F/amq.topic/publish", """{"payload": "m", "routing_key": "KEY"}""", "app.a"),
            ("/v1/exchanges/amq.topic/bindings", """{"queue": "jobs", "routingKey": "KEY"}""", "/"),
            ("/api/bindings/%2F/e/amq.topic/q/jobs", """{"routing_key": "KEY"}""", "/"),
        ];

        foreach ((string path, string body, string key) in requests)
        {
            Reply refused = await App.Post(path, body.Replace("KEY", "other.a"));
            refused.Status.ShouldBe(403, $"{body}: {refused.Body}");
            (await App.Post(path, body.Replace("KEY", key))).Status.ShouldBeLessThan(300, body);
        }

        (await App.Delete("/v1/bindings/1")).Status.ShouldBe(403);
    }

    [Fact]
    public async Task An_administrator_with_tags_obeys_its_permissions_and_gets_them_in_its_new_virtual_host()
    {
        await Admin.Put("/api/vhosts/foreign");
        await TagAppAsync("administrator");
        await _node.PermitAsync("app", "^mine", "", "");

        await App.Put("/api/vhosts/own");

        (await App.Put("/api/queues/%2F/mine")).Status.ShouldBe(201);
        (await App.Put("/api/queues/%2F/other")).Status.ShouldBe(403);
        (await App.Put("/api/queues/foreign/mine")).Status.ShouldBe(403);
        (await App.Put("/api/queues/own/other")).Status.ShouldBe(201);
    }

    [Fact]
    public async Task A_policymaker_sets_policies_in_its_virtual_hosts_only()
    {
        const string Policy = """{"pattern": "^a", "definition": {"max-length": 5}}""";
        await Admin.Put("/api/vhosts/foreign");

        await TagAppAsync("policymaker");

        (await App.Put("/api/policies/%2F/short", Policy)).Status.ShouldBe(201);
        (await App.Delete("/api/policies/%2F/short")).Status.ShouldBe(204);
        (await App.Put("/api/policies/foreign/short", Policy)).Status.ShouldBe(403);
        (await App.Put("/api/operator-policies/%2F/short", Policy)).Status.ShouldBe(403);
    }

    [Fact]
    public async Task Users_without_permissions_are_listed_and_deleted_together()
    {
        await Admin.Put("/api/users/a:b", """{"tags": "", "limits": {"max-channels": 3}}""");
        (await Admin.Get("/api/users/without-permissions?columns=name,limits"))
            .ShouldRespond(200, """[{"name":"a:b","limits":{"max-channels":3}}]""");

        (await Admin.Post("/api/users/bulk-delete", """{"users": ["a:b", "missing", "app"]}""")).Status.ShouldBe(204);

        (await Admin.Get("/api/users?columns=name")).ShouldRespond(200, """[{"name":"admin"}]""");
    }

    [Fact]
    public async Task A_virtual_host_reads_back_and_a_second_request_replaces_its_metadata()
    {
        const string Path = "/api/vhosts/shop";
        const string Metadata = """{"description":"for ü","tags":["a","b"],"default_queue_type":"quorum"}""";

        Reply created = await Admin.Put(
            Path, """{"description": "for ü", "tags": "a, b", "default_queue_type": "quorum", "tracing": true}""");

        created.Header("RaftMQ-Warning")!.ShouldContain("tracing");
        (await Admin.Get(Path)).Body.ShouldStartWith($"{{\"name\":\"shop\",{Metadata[1..^1]}");
        (await Admin.Get(Path)).Body.ShouldContain($"\"metadata\":{Metadata}");
        (await Admin.Put("/v1/vhosts/shop")).Status.ShouldBe(200);
        (await Admin.Get(Path)).Body.ShouldContain(Metadata);
        (await Admin.Put(Path, "{}")).Status.ShouldBe(204);
        (await Admin.Get(Path)).Body.ShouldContain("""{"description":"","tags":[],"default_queue_type":"classic"}""");
    }

    private Task<Reply> TagAppAsync(string tags) =>
        Admin.Put("/api/users/app", $$"""{"password": "{{SecuredService.Password}}", "tags": "{{tags}}"}""");
}
