using System.Text.RegularExpressions;

namespace RaftMQ.Browser.Tests.WebConsole;

/// <summary>Single sign-on through a real provider, at node 2 of three processes.</summary>
public sealed class SignInTests(Chromium chromium) : IAsyncLifetime
{
    private readonly IdentityProvider _provider = new();
    private readonly ConsoleCluster _cluster = new();

    public async ValueTask InitializeAsync()
    {
        await _provider.StartAsync();
        _cluster.Serve.SetEnvironment("RAFTMQ_OIDC_ISSUER", _provider.Issuer);
        _cluster.Serve.SetEnvironment("RAFTMQ_OIDC_AUDIENCE", _provider.Audience);
        _cluster.Serve.SetEnvironment("RAFTMQ_OIDC_CLIENT_ID", IdentityProvider.ClientId);
        _cluster.Serve.SetEnvironment("RAFTMQ_OIDC_GROUPS", "mq-admins=anna");
        await _cluster.StartAsync();
        await _cluster.AddUserAsync("anna", "admin");
        await _cluster.SendAsync("PUT /v1/queues/invoices");
    }

    public ValueTask DisposeAsync()
    {
        _cluster.Dispose();
        return _provider.DisposeAsync();
    }

    [BrowserFact]
    public async Task A_person_signs_in_keeps_the_page_and_signs_in_again_when_the_token_expires()
    {
        await using Tab tab = await chromium.OpenConsoleAsync(_cluster.Url(2), "queues?search=inv");
        await Expect(tab.Button("Sign in")).ToBeVisibleAsync();
        await tab.ShouldBeAccessibleAsync();
        await tab.SaveScreenshotAsync("sign-in");
        (await tab.Page.EvaluateAsync<string[]>("performance.getEntriesByType('resource').map(each => each.name)"))
            .ShouldNotContain(name => name.Contains("oauth4webapi"));

        await SignInAsync(tab);

        await Expect(tab.Row("invoices")).ToBeVisibleAsync();
        await Expect(tab.Page).ToHaveURLAsync($"{_cluster.Url(2)}/console#/queues?search=inv");
        await Expect(tab.Page.Locator("footer")).ToContainTextAsync(new Regex("ada.*user: anna, role: admin"));
        await tab.Page.ReloadAsync();
        await Expect(tab.Row("invoices")).ToBeVisibleAsync();
        await tab.SaveScreenshotAsync("signed-in");
        (await StoredAsync(tab)).ShouldHaveSingleItem().ShouldStartWith("eyJ");
        (await tab.Page.Context.CookiesAsync()).ShouldBeEmpty();
        await tab.Button("Log out").ClickAsync();
        await Expect(tab.Button("Sign in")).ToBeVisibleAsync();
        (await StoredAsync(tab)).ShouldBeEmpty();

        _provider.Lifetime = TimeSpan.FromSeconds(15);
        await SignInAsync(tab);
        await Expect(tab.Page.GetByRole(AriaRole.Alert)).ToContainTextAsync("Your login has ended");
        _provider.Lifetime = TimeSpan.FromHours(1);
        await SignInAsync(tab);
        await Expect(tab.Page).ToHaveURLAsync($"{_cluster.Url(2)}/console#/queues?search=inv");
        await Expect(tab.Row("invoices")).ToBeVisibleAsync();

        // Without a leader.
        await tab.Button("Log out").ClickAsync();
        _cluster.Serve.Kill(1);
        _cluster.Serve.Kill(3);
        await Eventually.TrueAsync(
            async () => await _cluster.Serve[2].ReportAsync() is { Role: not ("leader" or "follower") }, _cluster.Serve.Outputs);
        await SignInAsync(tab);
        await Expect(tab.Banner()).ToContainTextAsync("leader");
        await Expect(tab.Page.Locator("footer")).ToContainTextAsync("ada");
    }

    [BrowserFact]
    public async Task A_sign_in_that_fails_says_why_and_the_password_still_works()
    {
        await using Tab tab = await chromium.OpenConsoleAsync(_cluster.Url(2), "queues");

        await SignInAsync(tab, group: "guests");
        await ShouldFailAsync(tab, "oidc.groups");

        await SignInAsync(tab, button: "Deny");
        await ShouldFailAsync(tab, "access_denied");

        foreach (string field in (string[])["state", "code_challenge"])
        {
            await tab.Button("Sign in").ClickAsync();
            await tab.Page.Locator($"[name={field}]").EvaluateAsync("input => input.value = 'A'.repeat(43)");
            await FillAsync(tab);
            await ShouldFailAsync(tab, field == "state" ? "unexpected \"state\"" : "invalid_grant");
        }

        await tab.Button("Sign in").ClickAsync();
        string state = (await tab.Page.Locator("[name=state]").GetAttributeAsync("value"))!;
        await tab.Page.GotoAsync($"{_cluster.Url(2)}/console/?code=1&state={state}&iss=https://other.example");
        await ShouldFailAsync(tab, "unexpected \"iss\"");

        _provider.Audience = "wiki";
        await SignInAsync(tab);
        await ShouldFailAsync(tab, "oidc.audience");

        await _provider.StopAsync();
        await tab.Button("Sign in").ClickAsync();
        await ShouldFailAsync(tab, "The provider does not respond");
        await tab.LogInAsync("anna");
        await Expect(tab.Row("invoices")).ToBeVisibleAsync();

        // A link with a code does not end a login.
        await tab.Page.GotoAsync($"{_cluster.Url(2)}/console/?code=1&state=2");
        await Expect(tab.Page.Locator("footer")).ToContainTextAsync("anna");
        await Expect(tab.Page).ToHaveURLAsync($"{_cluster.Url(2)}/console");
    }

    private static async Task SignInAsync(Tab tab, string group = "mq-admins", string button = "Continue")
    {
        await tab.Button("Sign in").ClickAsync();
        await FillAsync(tab, group, button);
    }

    private static async Task FillAsync(Tab tab, string group = "mq-admins", string button = "Continue")
    {
        await tab.Field("Name").FillAsync("ada");
        await tab.Field("Group").FillAsync(group);
        await tab.Button(button).ClickAsync();
    }

    private static async Task ShouldFailAsync(Tab tab, string reason)
    {
        await Expect(tab.Page.GetByRole(AriaRole.Alert)).ToContainTextAsync(reason);
        (await StoredAsync(tab)).ShouldBeEmpty();
        tab.Page.Url.ShouldEndWith("/console#/queues");
    }

    private static Task<string[]> StoredAsync(Tab tab) =>
        tab.Page.EvaluateAsync<string[]>("[...Object.values(sessionStorage), ...Object.values(localStorage)]");
}
