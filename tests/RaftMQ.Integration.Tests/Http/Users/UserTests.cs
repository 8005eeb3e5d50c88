using RaftMQ.Contracts;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Users;

/// <summary>Users and tokens over HTTP, and the audit log.</summary>
public sealed class UserTests : IAsyncLifetime
{
    private SecuredService _node = null!;

    private Service Admin => _node.As("admin");

    public async ValueTask InitializeAsync() => _node = await SecuredService.StartAsync();

    public ValueTask DisposeAsync() => _node.DisposeAsync();

    [Theory]
    [InlineData("""{"password": "another password"}""", 401)]
    [InlineData("""{"role": "none"}""", 403)]
    public async Task An_administrator_gets_the_result_of_a_change_that_ends_its_own_rights(string change, int afterwards)
    {
        await using SecuredService node = await SecuredService.StartAsync();
        await node.AddUserAsync("ada", "admin");

        (await node.As("ada").Patch("/v1/users/ada", change)).Status.ShouldBe(200);

        (await node.As("ada").Get("/v1/users/ada")).Status.ShouldBe(afterwards);
    }

    [Fact]
    public async Task A_user_is_created_changed_and_deleted()
    {
        (await Admin.Put("/v1/users/shop", "{}"))
            .ShouldRespond(201, """{"user":"shop","role":"none","hasPassword":false,"permissions":[],"topicPermissions":[]}""");
        (await Admin.Put("/v1/users/shop", "{}")).ShouldBeProblem(Reason.UserExists, "shop");
        (await _node.As("shop", "").Get("/v1/whoami")).Status.ShouldBe(401);
        await Admin.Put("/v1/users/shop/permissions/%2F", """{"read": "^a"}""");
        (await Admin.Patch("/v1/users/shop", """{"password": "pass:wörd 1"}""")).ShouldRespond(
            200,
            """{"user":"shop","role":"none","hasPassword":true,"""
            + """ "permissions":[{"vhost":"/","configure":"","write":"","read":"^a"}],"topicPermissions":[]}""".Trim());
        await Admin.Patch("/v1/users/shop", """{"role": "monitor"}""");
        (await _node.As("shop", "pass:wörd 1").Get("/v1/whoami")).ShouldRespond(
            200, """{"user":"shop","role":"monitor","permissions":[{"vhost":"/","configure":"","write":"","read":"^a"}]}""");

        await Admin.Patch("/v1/users/shop", """{"password": "password 2"}""");
        (await _node.As("shop", "pass:wörd 1").Get("/v1/whoami")).Status.ShouldBe(401);
        (await Admin.Delete("/v1/users/shop")).Status.ShouldBe(200);
        (await Admin.Patch("/v1/users/shop", "{}")).ShouldBeProblem(Reason.NoSuchUser, "shop");
    }

    [Theory]
    [InlineData("/v1/users/raftmq-node", "{}", "built in")]
    [InlineData("/v1/users/a:b", "{}", "colons")]
    [InlineData("/v1/users/a", """{"password": "short"}""", "8 to 256")]
    [InlineData("/v1/users/a", """{"role": "root"}""", "monitor")]
    [InlineData("/v1/users/admin/permissions/%2F", """{"read": "*"}""", "not a regular expression")]
    public async Task Wrong_input_is_explained(string path, string body, string words) =>
        (await Admin.Put(path, body)).ShouldBeProblem(Reason.BadValue, words);

    [Fact]
    public async Task The_first_administrator_does_not_come_back()
    {
        await _node.AddUserAsync("second", "admin");

        (await _node.As("second").Delete("/v1/users/admin")).Status.ShouldBe(200);

        (await Admin.Get("/v1/whoami")).Status.ShouldBe(401);
    }

    [Fact]
    public async Task A_token_is_shown_once_works_as_a_password_and_goes_with_its_user()
    {
        await _node.AddUserAsync("shop");
        (string id, string token) = await _node.AddTokenAsync("shop");

        string listed = (await Admin.Get("/v1/tokens")).Body;
        listed.ShouldContain(id);
        listed.ShouldNotContain(token[^20..]);
        (await _node.As("", token).Get("/v1/whoami")).Body.ShouldContain("shop");
        await Admin.Delete("/v1/users/shop");
        await _node.AddUserAsync("shop");
        (await _node.With(token).Get("/v1/whoami")).ShouldBeProblem(Reason.NotAuthenticated, "revoked");
    }

    [Fact]
    public async Task The_management_API_has_users_tags_and_permissions()
    {
        (await Admin.Put("/api/users/ops", """{"password": "password 1", "tags": "management, monitoring"}"""))
            .Status.ShouldBe(201);
        (await Admin.Get("/api/users/ops")).ShouldRespond(
            200,
            """{"name":"ops","tags":["management","monitoring"],"password_hash":"","""
            + """ "hashing_algorithm":"rabbit_password_hashing_sha256","limits":{}}""".Trim());
        (await Admin.Put("/api/users/ops", """{"tags": ["policymaker"]}""")).Status.ShouldBe(204);
        (await _node.As("ops", "password 1").Get("/v1/whoami")).Status.ShouldBe(401, "a PUT without a password removes it");
        (await Admin.Put("/api/users/ops", """{"password": "password 1"}""")).Status.ShouldBe(204);
        (await _node.As("ops", "password 1").Get("/api/whoami")).ShouldRespond(200, """{"name":"ops","tags":["policymaker"]}""");
        (await Admin.Put("/api/users/ops", """{"password_hash": "abc"}""")).Status.ShouldBe(400);

        (await Admin.Put("/api/permissions/%2F/ops", """{"configure": "a", "write": "b", "read": "c"}""")).Status.ShouldBe(201);
        (await Admin.Get("/api/permissions"))
            .ShouldRespond(200, """[{"user":"ops","vhost":"/","configure":"a","write":"b","read":"c"}]""");
        (await Admin.Delete("/api/permissions/%2F/ops")).Status.ShouldBe(204);
        (await Admin.Get("/api/permissions/%2F/ops")).Status.ShouldBe(404);
    }

    [Fact]
    public async Task The_audit_log_has_changes_and_refusals_and_no_secret()
    {
        await _node.AddUserAsync("shop");
        (string id, string token) = await _node.AddTokenAsync("shop");
        await Admin.Put("/v1/vhosts/test");
        await Admin.Put("/v1/queues/jobs?vhost=test");
        await Admin.Put("/v1/queues/jobs?vhost=test");
        await Admin.Post("/v1/queues/jobs/messages?vhost=test", """{"body": "m"}""");
        await Admin.Delete("/v1/cluster/members/2");
        await _node.With(token).Get("/v1/users");
        await _node.As("shop", "a wrong password").Get("/v1/users");
        await _node.As("a password\nas the name").Get("/v1/users");

        const string Change = "audit: admin from 127.0.0.1 (password):";
        _node.Audit.Select(line => line.Split("; client ")[0]).ShouldBe(
        [
            "audit: raftmq-node from 127.0.0.1 (admin.hash): set-user admin, role admin, new password; vhost \"\"; done",
            $"{Change} set-user shop, role none, new password; vhost \"\"; done",
            $"{Change} add-token {id} for shop; vhost \"\"; done",
            $"{Change} create-virtual-host test; vhost \"\"; done",
            $"{Change} declare-queue jobs; vhost \"test\"; done",
            $"{Change} DELETE /v1/cluster/members/2; vhost \"\"; done",
        ]);
        const string Client = "for the http client 127.0.0.1 \"\"";
        const string End = "(0 similar lines were left out before this one)";
        const string Wrong = $"401 not-authenticated: the user or the password is wrong {End}";
        _node.Http.Cluster.ClientErrors.Lines.ShouldBe(
        [
            $"Warning: request-refused {Client} (user shop, vhost -): 403 not-permitted: \"shop\" needs the role admin {End}",
            $"Warning: login-refused {Client} (user shop, vhost -): {Wrong}",
            $"Warning: login-refused {Client} (user -, vhost -): {Wrong}",
        ]);
    }

    [Theory]
    [InlineData("/v1/cluster/members/2", "", "done")]
    [InlineData("/v1/connections/1-7", "?reason=secret", "no-such-connection")]
    [InlineData("/api/connections/gone", "", "no-such-connection")]
    public async Task Removing_a_member_or_closing_a_connection_is_logged_with_its_outcome(
        string path, string query, string outcome)
    {
        await Admin.Get("/v1/queues");
        _node.Http.Cluster.Audit.Clear();

        await Admin.Delete(path + query);

        _node.Audit.ShouldBe([$"audit: admin from 127.0.0.1 (password): DELETE {path}; vhost \"\"; {outcome}; client \"\""]);
    }

    [Theory]
    [InlineData("purge", "purge-queue jobs")]
    [InlineData("redrive", "redrive-queue jobs")]
    public async Task A_purge_or_redrive_is_logged_only_if_it_finds_a_message(string action, string line)
    {
        await Admin.Put("/v1/queues/jobs");
        _node.Http.Cluster.Audit.Clear();
        (await Admin.Post($"/v1/queues/jobs/{action}")).Status.ShouldBe(200);
        _node.Audit.ShouldBeEmpty();

        await Admin.Post("/v1/queues/jobs/messages", """{"body": "m"}""");
        string? receipt = (await Admin.Post("/v1/queues/jobs/receive")).Json.GetProperty("messages")[0]
            .GetProperty("receipt").GetString();
        string outcome = action == "purge" ? "release" : "reject";
        (await Admin.Post("/v1/queues/jobs/settle", $$"""{"outcome": "{{outcome}}", "receipts": ["{{receipt}}"]}"""))
            .Status.ShouldBe(200);
        await Admin.Post($"/v1/queues/jobs/{action}");

        _node.Audit.ShouldHaveSingleItem().ShouldContain(line);
    }

    [Fact]
    public async Task A_flood_of_refusals_is_counted_and_not_logged()
    {
        for (int i = 0; i < 50; i++)
        {
            await _node.With(null).Get("/v1/users");
        }

        RecordedLog log = _node.Http.Cluster.ClientErrors;
        log.Lines.ShouldHaveSingleItem().ShouldStartWith("Information: login-refused");
        _node.Clock.AdvanceTo(TimeSpan.FromSeconds(10));
        await log.UntilLine("(48 similar lines were left out");
    }
}
