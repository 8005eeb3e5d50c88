using RaftMQ.Queues.Apply;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Broker.Security;

public sealed class LastAdminTests
{
    public static TheoryData<string, string, string?> Removals => new()
    {
        { "DELETE", "/v1/users/NAME", null },
        { "PATCH", "/v1/users/NAME", """{"role": "operator"}""" },
        { "DELETE", "/api/users/NAME", null },
        { "PUT", "/api/users/NAME", """{"password": "correct horse", "tags": "monitoring"}""" },
        { "POST", "/api/users/bulk-delete", """{"users": ["shop", "NAME"]}""" },
        { "POST", "/api/definitions", """{"users": [{"name": "new", "tags": ""}, {"name": "NAME", "tags": ""}]}""" },
    };

    [Theory]
    [MemberData(nameof(Removals))]
    public async Task No_route_removes_the_last_administrator_and_each_removes_another(string method, string path, string? body)
    {
        await using SecuredService secured = await SecuredService.StartAsync();
        await using Service withGuest = await Service.StartAsync();
        withGuest.Login = "guest:guest";
        foreach ((Service node, string name) in new[] { (secured.Http, "admin"), (withGuest, "guest") })
        {
            await node.Put("/v1/users/shop", "{}");
            long before = node.Broker.Accounts.Latest.Version;

            Reply refused = await RemoveAsync();

            refused.Status.ShouldBe(400, refused.Body);
            refused.Body.ShouldContain("last administrator");
            node.Broker.Accounts.Latest.Version.ShouldBe(before);
            await node.Put("/v1/users/boss", """{"role": "admin"}""");
            (await RemoveAsync()).Status.ShouldBeLessThan(300);
            (await node.Broker.Accounts.ReadAsync(default)).Admins.ShouldBe(["boss"]);

            Task<Reply> RemoveAsync() => node.Send(new(method), path.Replace("NAME", name), body?.Replace("NAME", name));
        }
    }

    [Theory]
    [MemberData(nameof(Removals))]
    [InlineData(
        "POST", "/api/definitions", """{"users": [{"name": "guest", "tags": "administrator"}, {"name": "NAME", "tags": ""}]}""")]
    public async Task A_stored_guest_that_cannot_log_in_is_no_administrator(string method, string path, string? body)
    {
        await using SecuredService node = await SecuredService.StartAsync();
        await node.AddUserAsync("shop");
        await node.AddUserAsync("guest", "admin");

        Reply refused = await node.Http.Send(new(method), path.Replace("NAME", "admin"), body?.Replace("NAME", "admin"));

        refused.Body.ShouldContain("last administrator");
        (await node.Http.Delete("/v1/users/guest")).Status.ShouldBe(200);
    }

    [Fact]
    public async Task An_import_may_hand_the_role_to_another_user()
    {
        await using SecuredService node = await SecuredService.StartAsync();

        Reply reply = await node.Http.Post(
            "/api/definitions", """{"users": [{"name": "admin", "tags": ""}, {"name": "boss", "tags": "administrator"}]}""");

        reply.Status.ShouldBeLessThan(300, reply.Body);
        (await node.Access.Accounts.ReadAsync(default)).Admins.ShouldBe(["boss"]);
    }

    [Fact]
    public async Task Of_two_concurrent_requests_one_is_refused()
    {
        await using SecuredService node = await SecuredService.StartAsync();
        await node.AddUserAsync("boss", "admin");
        var pause = new TaskCompletionSource();
        node.Http.Node.Submitted.Clear();
        node.Http.Node.Pause = pause.Task;

        Task<Reply>[] requests = [node.Http.Delete("/v1/users/boss"), node.Http.Patch("/v1/users/admin", """{"role": "none"}""")];
        await TestCluster.EventuallyAsync(() => node.Http.Node.Submitted.Contains(OperationKind.DeleteUser)
            && node.Http.Node.Submitted.Contains(OperationKind.SetUser));
        pause.SetResult();

        (await Task.WhenAll(requests)).Select(reply => reply.Status).ShouldBe([200, 400], ignoreOrder: true);
        (await node.Access.Accounts.ReadAsync(default)).Admins.Count.ShouldBe(1);
    }
}
