using RaftMQ.Broker.Security;
using RaftMQ.Queues.Operations;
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

    [Theory]
    [InlineData(GuestAccess.Loopback, Here, "ok", "ok")]
    [InlineData(GuestAccess.Loopback, Elsewhere, Refused, Refused)]
    [InlineData(GuestAccess.Off, Here, Refused, Refused)]
    [InlineData(GuestAccess.Anywhere, Elsewhere, "ok", "ok")]
    [InlineData(GuestAccess.Stored, Here, "ok", Refused)]
    [InlineData(GuestAccess.Stored, Elsewhere, "ok", Refused)]
    public async Task The_setting_decides_for_every_login_of_a_stored_guest(
        GuestAccess guest, string address, string withCredentials, string without)
    {
        await using SecuredService node = await StartAsync(guest);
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
        await using SecuredService node = await StartAsync(GuestAccess.Loopback);
        await node.With(null).Put("/v1/vhosts/before");

        (await node.As("guest", "guest").Put("/api/users/guest", UsualGuest)).Status.ShouldBe(204);

        (await node.With(null).PutTopic("""{"topic": "jobs"}""")).Status.ShouldBe(201);
        (await node.With(null).Put("/v1/queues/jobs?vhost=before")).Status.ShouldBe(201);
    }

    [Fact]
    public async Task A_new_password_closes_the_guest_and_requests_without_credentials_do_not_lock_it_out()
    {
        await using SecuredService node = await StartAsync(GuestAccess.Loopback);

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
        await using SecuredService node = await StartAsync(GuestAccess.Loopback);

        await node.PermitAsync("guest", "^mine", "", "");

        (await node.With(null).Put("/v1/queues/mine")).Status.ShouldBe(201);
        (await node.With(null).Put("/v1/queues/other")).Status.ShouldBe(403);
    }

    [Fact]
    public async Task A_deleted_guest_stays_away_but_the_only_administrator_cannot_delete_itself()
    {
        await using SecuredService node = await StartAsync(GuestAccess.Loopback);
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
        await using SecuredService node = await StartAsync(GuestAccess.Loopback);
        node.Http.Node.Lags = true;
        node.Http.Node.Status = node.Http.Node.Status with { IsCaughtUp = false, CaughtUpAtMs = null };

        await node.Http.Node.SubmitAsync(QueueRequest.Of(new SetUser("guest")), CancellationToken.None);

        (await node.TryAsync(Here, null, null)).ShouldBe(Refused);
    }

    [Fact]
    public async Task In_a_container_there_is_no_guest_and_a_client_that_retries_locks_nobody_out()
    {
        await using SecuredService node = await StartAsync(GuestAccess.Stored);

        (await node.TryAsync(Here, "guest", "guest")).ShouldBe(Refused);
        for (int i = 0; i < 40; i++)
        {
            (await node.TryAsync(Elsewhere, "admin", "wrong")).ShouldBe(Refused);
        }

        (await node.TryAsync(Elsewhere, "admin", SecuredService.Password)).ShouldBe("ok");
        (await node.As("admin").Get("/api/users/guest")).Status.ShouldBe(404);
        (await node.With(null).Get("/healthz/live")).Status.ShouldBe(200);
    }

    private static Task<SecuredService> StartAsync(GuestAccess guest) =>
        SecuredService.StartAsync(options => options with { Guest = guest });
}
