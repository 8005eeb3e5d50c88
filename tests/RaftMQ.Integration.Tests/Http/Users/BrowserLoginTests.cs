using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Users;

/// <summary>The token that a user gets for its password, with <c>POST /v1/login</c>.</summary>
public sealed class BrowserLoginTests
{
    [Fact]
    public async Task The_token_has_the_rights_of_its_user_for_twelve_hours()
    {
        await using SecuredService node = await StartAsync();
        string token = await LogInAsync(node, "anna");

        node.Clock.AdvanceTo(TimeSpan.FromHours(11.9));
        (await node.With(token).Get("/v1/whoami")).Body.ShouldBe("""{"user":"anna","role":"monitor","permissions":[]}""");
        (await node.With(token).Get("/v1/users")).Status.ShouldBe(403);
        node.Clock.AdvanceTo(TimeSpan.FromHours(12.1));
        (await StatusAsync(node, token)).ShouldBe(401);
        string.Concat([.. node.Audit, .. node.Http.Cluster.ClientErrors.Lines]).ShouldNotContain(token[^20..]);
    }

    [Fact]
    public async Task A_logout_ends_only_its_own_token()
    {
        await using SecuredService node = await StartAsync();
        (string first, string second) = (await LogInAsync(node, "anna"), await LogInAsync(node, "anna"));
        (_, string ofProgram) = await node.AddTokenAsync("anna");

        (await node.With(first).Delete("/v1/login")).Status.ShouldBe(200);
        (await node.With(ofProgram).Delete("/v1/login")).Status.ShouldBe(200);

        (await StatusAsync(node, first)).ShouldBe(401);
        (await StatusAsync(node, second)).ShouldBe(200);
        (await StatusAsync(node, ofProgram)).ShouldBe(200);
    }

    [Fact]
    public async Task A_new_password_ends_the_token()
    {
        await using SecuredService node = await StartAsync();
        string token = await LogInAsync(node, "anna");

        await node.As("admin").Patch("/v1/users/anna", """{"password": "another one"}""");

        (await StatusAsync(node, token)).ShouldBe(401);
    }

    [Fact]
    public async Task A_token_cannot_renew_itself()
    {
        await using SecuredService node = await StartAsync();
        string token = await LogInAsync(node, "anna");

        (await node.With(token).Post("/v1/login")).Body.ShouldBe("""{"token":null}""");
    }

    [Fact]
    public async Task The_eleventh_login_ends_the_first_and_no_other_token()
    {
        await using SecuredService node = await StartAsync();
        List<string> tokens = [(await node.AddTokenAsync("anna")).Text, await LogInAsync(node, "admin")];

        for (int i = 1; i <= 11; i++)
        {
            node.Clock.AdvanceTo(TimeSpan.FromMinutes(i));
            tokens.Add(await LogInAsync(node, "anna"));
        }

        foreach ((int i, string token) in tokens.Index())
        {
            (await StatusAsync(node, token)).ShouldBe(i == 2 ? 401 : 200, $"token {i}");
        }
    }

    [Fact]
    public async Task A_user_gets_twenty_tokens_in_a_minute_and_further_requests_write_nothing()
    {
        await using SecuredService node = await StartAsync();
        for (int i = 0; i < 20; i++)
        {
            await LogInAsync(node, "anna");
        }

        node.Clock.AdvanceTo(TimeSpan.FromSeconds(45));
        (string tokens, int lines) = ((await node.As("admin").Get("/v1/tokens")).Body, node.Audit.Count);
        Reply refused = await node.As("anna").Post("/v1/login");

        (refused.Status, refused.Reason, refused.Header("Retry-After")).ShouldBe((429, "overloaded", "15"));
        ((await node.As("admin").Get("/v1/tokens")).Body, node.Audit.Count).ShouldBe((tokens, lines));
        (await node.As("admin").Post("/v1/login")).Status.ShouldBe(200);
        node.Clock.AdvanceTo(TimeSpan.FromSeconds(60));
        (await node.As("anna").Post("/v1/login")).Status.ShouldBe(200);
    }

    private static async Task<SecuredService> StartAsync()
    {
        SecuredService node = await SecuredService.StartAsync();
        await node.AddUserAsync("anna", "monitor");
        return node;
    }

    private static async Task<string> LogInAsync(SecuredService node, string user)
    {
        Reply reply = await node.As(user).Post("/v1/login");
        return reply.Json.GetProperty("token").GetString()!;
    }

    private static async Task<int> StatusAsync(SecuredService node, string token) =>
        (await node.With(token).Get("/v1/whoami")).Status;
}
