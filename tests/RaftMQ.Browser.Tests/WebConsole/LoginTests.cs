using System.Text.Json;
using RabbitMQ.Client;

namespace RaftMQ.Browser.Tests.WebConsole;

/// <summary>Logins, permissions, and attacks by other sites and by other users.</summary>
[Collection(nameof(SharedCluster))]
public sealed class LoginTests(Chromium chromium, SharedCluster shared)
{
    [BrowserFact]
    public async Task A_login_survives_a_reload_without_a_stored_password_and_a_logout_revokes_it()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(2), "queues");

        await tab.LogInAsync("anna", "wrong horse");
        await Expect(tab.Page.GetByRole(AriaRole.Alert)).ToContainTextAsync(Wording.Of("the password is wrong"));
        await tab.LogInAsync("anna");
        await Expect(tab.Row("invoices")).ToBeVisibleAsync();
        await tab.Page.ReloadAsync();
        await Expect(tab.Row("invoices")).ToBeVisibleAsync();

        string token = (await StoredAsync(tab)).ShouldHaveSingleItem();
        token.ShouldMatch("^rmq_login[0-9a-f]{11}_[0-9a-f]{64}$");
        (await tab.Page.Context.CookiesAsync()).ShouldBeEmpty();
        await tab.Button("Log out").ClickAsync();
        await Expect(tab.Button("Log in")).ToBeVisibleAsync();
        (await StoredAsync(tab)).ShouldBeEmpty();
        await Eventually.TrueAsync(
            async () => !(await cluster.SendAsync("GET /v1/tokens")).GetRawText().Contains(token[4..20]),
            () => "the token is not revoked");
    }

    [BrowserFact]
    public async Task A_token_logs_in_and_its_end_shows_the_login_and_removes_it()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        JsonElement token = await cluster.SendAsync("POST /v1/tokens", new { user = "anna" });
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(3));

        await tab.LogInAsync("", token.GetProperty("token").GetString()!);
        await Expect(tab.Row("leader")).ToBeVisibleAsync();
        await cluster.SendAsync($"DELETE /v1/tokens/{token.GetProperty("id")}");

        await Expect(tab.Page.GetByRole(AriaRole.Alert)).ToContainTextAsync("Your login has ended");
        (await StoredAsync(tab)).ShouldBeEmpty();
    }

    [BrowserFact]
    public async Task A_user_sees_and_does_only_what_the_cluster_permits()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(2), "queues/mails");

        await tab.LogInAsync("shop");

        await Expect(tab.Page.Locator("nav a"))
            .ToContainTextAsync(["Overview", "Queues", "Exchanges", "Policies", "Trash", "Limits", "Virtual hosts"]);
        await Expect(tab.Page.Locator("nav a")).ToHaveCountAsync(7);
        await Expect(tab.Card("Browse messages")).ToContainTextAsync(Wording.Of("permission for the", "Rights.cs"));
        await Expect(tab.Button("Delete")).ToHaveCountAsync(0);
        await tab.GoAsync("users");
        await Expect(tab.Page.Locator("main .note.critical")).ToContainTextAsync("admin");
    }

    [BrowserFact]
    public async Task Names_bodies_and_headers_with_markup_are_shown_as_text()
    {
        const string Markup = "\"'><img src=x onerror=alert(1)><i class=injected>";
        string name = Uri.EscapeDataString(Markup);
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync($"PUT /v1/queues/{name}");
        await cluster.SendAsync($"PUT /v1/exchanges/{name}", new { type = "direct" });
        await cluster.SendAsync($"POST /v1/exchanges/{name}/bindings", new { queue = Markup, routingKey = Markup });
        var headers = new Dictionary<string, string> { [Markup] = Markup };
        await cluster.SendAsync($"POST /v1/queues/{name}/messages", new { body = Markup, contentType = "text/html", headers });
        await cluster.SettleNextAsync(Markup, "reject");
        await using IConnection client = await cluster.ConnectAsync(Markup);
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1));

        foreach (string page in (string[])["overview", "queues", "exchanges", "connections", $"queues/{name}?state=parked"])
        {
            await tab.LoadAsync(page);
            await Expect(tab.Page.Locator("main")).ToContainTextAsync(Markup);
            await Expect(tab.Page.Locator(".injected")).ToHaveCountAsync(0);
        }

        await Expect(tab.Bodies()).ToHaveTextAsync(Markup);
        await tab.OpenMessageAsync();
        await Expect(tab.Page.Locator(".message pre")).ToHaveTextAsync(Markup);
        await Expect(tab.Page.Locator(".injected")).ToHaveCountAsync(0);
        await tab.ActAsync("Delete", $"Deleted {Markup}", ($"Type {Markup} to confirm", Markup));
        await cluster.SendAsync($"DELETE /v1/exchanges/{name}");
    }

    [BrowserFact]
    public async Task The_policy_stops_markup_and_requests_to_other_origins()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1));

        await Should.ThrowAsync<PlaywrightException>(tab.Page.EvaluateAsync("document.body.innerHTML = '<b>'"));
        await Should.ThrowAsync<PlaywrightException>(
            tab.Page.EvaluateAsync("url => fetch(url, { mode: 'no-cors' })", $"{cluster.Url(2)}/healthz/live"));

        await Eventually.TrueAsync(() => tab.Errors.Any(error => error.Contains("connect-src")), () => "no violation");
        await tab.Page.CloseAsync();
        tab.Errors.Clear();
    }

    [BrowserFact]
    public async Task Another_site_can_link_to_the_console_but_cannot_act_as_the_guest()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        string node = cluster.Url(1);
        await using Tab tab = await chromium.OpenAsync();

        // Any page of another origin stands for the other site.
        await tab.Page.GotoAsync($"{cluster.Url(2).Replace("127.0.0.1", "localhost")}/healthz/live");
        await tab.Page.EvaluateAsync("url => fetch(url, { method: 'POST', mode: 'no-cors' })", $"{node}/v1/queues/mails/purge");
        await tab.Page.EvaluateAsync("url => { location = url; }", $"{node}/console#/queues/mails");

        await Expect(tab.Button("Ready 2")).ToBeVisibleAsync();
    }

    [BrowserFact]
    public async Task An_image_of_another_site_cannot_remove_a_message_without_TLS()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using Tab tab = await chromium.OpenAsync();
        await tab.Page.GotoAsync($"{cluster.Url(2).Replace("127.0.0.1", "other-host")}/healthz/live");

        await tab.Page.EvaluateAsync(
            "src => new Promise(onerror => Object.assign(new Image(), { onerror, referrerPolicy: 'no-referrer', src }))"
                + ".then(() => 0)",
            $"{cluster.Url(1).Replace("127.0.0.1", "node-host")}/message/mails");

        (await cluster.NumberAsync("/v1/queues/mails", "ready")).ShouldBe(2);
    }

    private static Task<string[]> StoredAsync(Tab tab) =>
        tab.Page.EvaluateAsync<string[]>("[...Object.values(sessionStorage), ...Object.values(localStorage)]");
}
