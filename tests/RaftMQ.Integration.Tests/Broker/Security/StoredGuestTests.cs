using RaftMQ.Broker.Security;
using RaftMQ.Queues.Users;
using RaftMQ.Replica.Requests;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Broker.Security;

/// <summary>A stored user guest, which takes the place of the built-in guest.</summary>
public sealed class StoredGuestTests
{
    private const string Refused = "not-authenticated";
    private const string Here = "127.0.0.1";
    private const string Elsewhere = "192.0.2.1";

    /// <summary>guest/guest as RabbitMQ 4.2 exports it.</summary>
    private const string UsualGuest =
        """{"password_hash": "tqHA/XUuljI0nEZ0bi7KPY8pET2fZNDKJCNOuPuekCznpy0W", "tags": ["administrator"]}""";

    private static readonly AccessPolicy OpenGuest = new() { HasBuiltInGuest = false, OpensFirstGuest = true };

    [Theory]
    [InlineData(Reach.ThisMachine, true, Here, "ok", "ok")]
    [InlineData(Reach.ThisMachine, false, Here, "ok", Refused)]
    [InlineData(Reach.ThisMachine, true, Elsewhere, Refused, Refused)]
    [InlineData(Reach.Nowhere, true, Here, Refused, Refused)]
    [InlineData(Reach.Anywhere, true, Elsewhere, "ok", "ok")]
    [InlineData(Reach.Anywhere, false, Elsewhere, "ok", Refused)]
    public async Task The_policy_decides_for_every_login_of_a_stored_guest(
        Reach guest, bool allowsAnonymous, string address, string withCredentials, string without)
    {
        await using SecuredService node = await StartAsync(new() { Guest = guest, AllowsAnonymous = allowsAnonymous });
        await node.As("admin").Put("/api/users/guest", UsualGuest);
        (_, string token) = await node.AddTokenAsync("guest");

        (await node.TryAsync(address, "guest", "guest")).ShouldBe(withCredentials);
        (await node.TryAsync(address, null, token)).ShouldBe(withCredentials);
        (await node.TryAsync(address, null, null)).ShouldBe(without);
        await node.As("admin").Put("/api/users/guest", """{"password": "another"}""");
        (await node.TryAsync(address, "guest", "another")).ShouldBe(withCredentials);
    }

    [Fact]
    public async Task The_usual_guest_keeps_its_virtual_hosts_and_needs_no_credentials()
    {
        await using SecuredService node = await StartAsync(AccessPolicy.ForDevelopment);
        await node.With(null).Put("/v1/vhosts/before");

        (await node.As("guest", "guest").Put("/api/users/guest", UsualGuest)).Status.ShouldBe(204);

        (await node.With(null).PutTopic("""{"topic": "jobs"}""")).Status.ShouldBe(201);
        (await node.With(null).Put("/v1/queues/jobs?vhost=before")).Status.ShouldBe(201);
    }

    [Fact]
    public async Task A_new_password_closes_the_guest_and_requests_without_credentials_do_not_lock_it_out()
    {
        await using SecuredService node = await StartAsync(AccessPolicy.ForDevelopment);

        (await node.As("guest", "guest").Put("/api/users/guest", """{"password": "another"}""")).Status.ShouldBe(204);

        (await node.TryAsync(Here, "guest", "guest")).ShouldBe(Refused);
        for (int i = 0; i < 40; i++)
        {
            (await node.TryAsync(Here, null, null)).ShouldBe(Refused);
        }

        (await node.As("guest", "another").Get("/v1/whoami")).ShouldRespond(
            200, """{"user":"guest","role":"admin","permissions":[{"vhost":"/","configure":".*","write":".*","read":".*"}]}""");
    }

    [Fact]
    public async Task Narrower_permissions_also_hold_without_credentials()
    {
        await using SecuredService node = await StartAsync(AccessPolicy.ForDevelopment);

        await node.PermitAsync("guest", "^mine", "", "");

        (await node.With(null).Put("/v1/queues/mine")).Status.ShouldBe(201);
        (await node.With(null).Put("/v1/queues/other")).Status.ShouldBe(403);
    }

    [Fact]
    public async Task A_deleted_guest_stays_away_but_the_only_administrator_cannot_delete_itself()
    {
        await using SecuredService node = await StartAsync(AccessPolicy.ForDevelopment);
        await node.As("admin").Delete("/api/users/admin");
        (await node.As("guest", "guest").Delete("/api/users/guest")).Status.ShouldBe(400);
        await node.As("guest", "guest").Put("/api/users/boss", """{"password": "boss", "tags": "administrator"}""");

        (await node.As("guest", "guest").Delete("/api/users/guest")).Status.ShouldBe(204);

        (await node.TryAsync(Here, "guest", "guest"), await node.TryAsync(Here, null, null)).ShouldBe((Refused, Refused));
        (await node.As("boss", "boss").Get("/api/users?columns=name")).Body.ShouldBe("""[{"name":"boss"}]""");
    }

    [Fact]
    public async Task A_node_that_has_just_started_asks_the_cluster_whether_the_guest_was_replaced()
    {
        await using SecuredService node = await StartAsync(AccessPolicy.ForDevelopment);
        node.Http.Node.Lags = true;
        node.Http.Node.Status = node.Http.Node.Status with { IsCaughtUp = false, CaughtUpAtMs = null };

        await node.Http.Node.SubmitAsync(QueueRequest.Of(new SetUser("guest")), CancellationToken.None);

        (await node.TryAsync(Here, null, null)).ShouldBe(Refused);
    }

    [Fact]
    public async Task In_a_container_there_is_no_guest_and_a_client_that_retries_locks_nobody_out()
    {
        await using SecuredService node = await SecuredService.StartAsync(
            options => options with { Policy = new() { HasBuiltInGuest = false }, ClientsShareAddress = true });

        (await node.TryAsync(Here, "guest", "guest")).ShouldBe(Refused);
        for (int i = 0; i < 40; i++)
        {
            (await node.TryAsync(Elsewhere, "admin", "wrong")).ShouldBe(Refused);
        }

        (await node.TryAsync(Elsewhere, "admin", SecuredService.Password)).ShouldBe("ok");
        (await node.As("admin").Get("/api/users/guest")).Status.ShouldBe(404);
        (await node.With(null).Get("/healthz/live")).Status.ShouldBe(200);
    }

    [Fact]
    public async Task The_first_guest_stays_open_after_an_import_of_its_password_and_with_a_new_password()
    {
        await using SecuredService node = await StartWithOpenGuestAsync("guest");

        (await node.As("admin").Put("/api/users/guest", UsualGuest)).Status.ShouldBe(204);
        (await node.TryAsync(Elsewhere, "guest", "guest")).ShouldBe("ok");

        await node.As("admin").Put("/api/users/guest", """{"password": "another"}""");
        (await node.TryAsync(Elsewhere, "guest", "another")).ShouldBe("ok");
    }

    [Theory]
    [InlineData("chosen", false)]
    [InlineData("guest", true)]
    public async Task An_import_that_brings_the_known_password_back_does_not_open_it(string firstPassword, bool isDeleted)
    {
        await using SecuredService node = await StartWithOpenGuestAsync(firstPassword);
        (await node.TryAsync(Elsewhere, "guest", firstPassword)).ShouldBe("ok");
        await (isDeleted ? node.As("admin").Delete("/api/users/guest") : Task.CompletedTask);

        await node.As("admin").Put("/api/users/guest", UsualGuest);

        (await node.TryAsync(Elsewhere, "guest", "guest")).ShouldBe(Refused);
        (await node.TryAsync(Here, "guest", "guest")).ShouldBe("ok");
    }

    private static Task<SecuredService> StartWithOpenGuestAsync(string password) => SecuredService.StartAsync(
        options => options with { Policy = OpenGuest, FirstUser = new FirstUser("guest", password, "default user") });

    private static Task<SecuredService> StartAsync(AccessPolicy policy) =>
        SecuredService.StartAsync(options => options with { Policy = policy });
}
