using System.Text.Json;
using RabbitMQ.Client;

namespace RaftMQ.Browser.Tests.WebConsole;

/// <summary>The buttons change the cluster.</summary>
[Collection(nameof(SharedCluster))]
public sealed class ActionTests(Chromium chromium, SharedCluster shared)
{
    [BrowserFact]
    public async Task A_queue_is_created_changed_used_purged_and_deleted()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "queues");

        await tab.ActAsync("Create queue", "Created jobs", ("Name", "jobs"), ("Message limit", "7"), ("Retry factor", "3"));
        await Expect(tab.Card("Settings")).ToContainTextAsync("Retry factor3");
        await tab.ActAsync("Change settings", "Changed", ("Message limit", ""), ("Failure limit", "2"));
        (await cluster.SendAsync("GET /v1/queues/jobs")).GetProperty("settings").GetRawText()
            .ShouldMatch("\"maxFailures\":2,.*\"retryFactor\":3,.*\"maxMessages\":null");
        await tab.ActAsync("Publish", "Published", ("Body", "first"), ("Headers", "user=42"));
        await tab.ActAsync("Publish", "Published", ("Body", "second"));
        await tab.BeginAsync("Receive one");
        await tab.SubmitAsync();
        await Expect(tab.Dialog().Locator(".message")).ToContainTextAsync("firstHeadersuser42");
        await tab.Field("What to do with the message").SelectOptionAsync("accept");
        await tab.FinishAsync("removed");
        await Expect(tab.Button("Ready 1")).ToBeVisibleAsync();

        await tab.BeginAsync("Purge", ("Type jobs to confirm", "job"));
        await Expect(tab.Dialog()).ToContainTextAsync("will be removed: 1 message");
        await Expect(tab.Dialog().Locator(".danger")).ToBeDisabledAsync();
        await tab.Page.Keyboard.PressAsync("Enter");
        (await cluster.NumberAsync("/v1/queues/jobs", "ready")).ShouldBe(1);
        await tab.Field("Type jobs to confirm").FillAsync("jobs");
        await tab.FinishAsync("Purged 1 message");
        await tab.ActAsync("Delete", "Deleted jobs", ("Type jobs to confirm", "jobs"));
        (await cluster.NumberAsync("/v1/queues?search=jobs", "total")).ShouldBe(0);
    }

    [BrowserFact]
    public async Task The_form_has_every_setting_with_its_default_and_shows_a_refusal()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "queues");

        string ofForm = await tab.Page.EvaluateAsync<string>("""
            import(document.querySelector('link[href$="queue-settings.js"]').href)
                .then(({ settingsOf }) => settingsOf('classic').map(({ id, usual }) => [id, usual]))
                .then(entries => JSON.stringify(Object.fromEntries(entries)))
            """);
        await tab.BeginAsync("Create queue", ("Name", "a/b"));
        await tab.SubmitAsync();

        JsonElement ofApi = (await cluster.SendAsync("GET /v1/queues/unrouted")).GetProperty("settings");
        JsonElement.DeepEquals(JsonElement.Parse(ofForm), ofApi).ShouldBeTrue($"{ofForm}\n{ofApi}");
        await Expect(tab.Dialog().GetByRole(AriaRole.Alert)).ToContainTextAsync(Wording.Of("holds a slash"));
    }

    [BrowserFact]
    public async Task A_publish_whose_response_is_lost_is_stored_once_when_it_is_repeated()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/queues/once");
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "queues/once");
        await tab.Page.RouteAsync("**/once/messages", LoseResponseAsync, new() { Times = 1 });

        await tab.ActAsync("Publish", "The change may have been made", ("Body", "paid"));
        await tab.Page.RouteAsync("**/once/messages", route => route.FulfillAsync(new() { Status = 503 }), new() { Times = 1 });
        await tab.FinishAsync("The response was 503");
        await tab.FinishAsync("was not stored again");

        (await cluster.NumberAsync("/v1/queues/once", "published")).ShouldBe(1);

        static async Task LoseResponseAsync(IRoute route)
        {
            await route.FetchAsync();
            await route.AbortAsync();
        }
    }

    [BrowserFact]
    public async Task Dead_letters_and_parked_messages_show_their_reasons_and_are_redriven()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/queues/dead", new { maxFailures = 1 });
        await cluster.SendAsync("PUT /v1/queues/source", new { deadLetterQueue = "dead" });
        await cluster.PublishAsync("source", "broken");
        await cluster.SettleNextAsync("source", "reject");
        await cluster.SettleNextAsync("dead", "fail");
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "queues/dead?state=parked");

        await tab.OpenMessageAsync();
        await Expect(tab.Page.Locator(".reason")).ToContainTextAsync(["failed too often", "was rejected in source"]);
        await tab.ActAsync("Redrive parked", "1 message ready again");
        await tab.Button("Ready 1").ClickAsync();
        await tab.ActAsync("Send dead letters back", "1 message sent back");

        (await cluster.NumberAsync("/v1/queues/source", "ready")).ShouldBe(1);
    }

    [BrowserFact]
    public async Task An_exchange_is_created_bound_used_and_deleted()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "exchanges?search=news");

        await tab.ActAsync("Create exchange", "Created news", ("Name", "news"));
        await tab.ActAsync("Bind news", "Bound", ("Queue", "statistics"), ("Routing key", "sport.*"));
        await tab.ActAsync("Publish to news", "Published to 1 queue", ("Routing key", "sport.golf"));
        await tab.ActAsync("Unbind statistics from news", "Unbound");
        await tab.ActAsync("Delete news", "Deleted news, with 0 bindings", ("Type news to confirm", "news"));
    }

    [BrowserFact]
    public async Task A_channel_and_a_connection_of_another_node_are_closed()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using IConnection client = await cluster.ConnectAsync("noisy", node: 3, user: "shop");
        await client.CreateChannelAsync();
        IChannel second = await client.CreateChannelAsync();
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "connections");

        await Expect(tab.Row("noisy")).ToContainTextAsync("node 3");
        await tab.ActAsync("Close channel of noisy", "Closed the channel", ("Channel", "2"));
        await Eventually.TrueAsync(() => !second.IsOpen, () => "the channel is still open");
        client.IsOpen.ShouldBeTrue();
        await tab.ActAsync("Close noisy", "Closed the connection");

        await Eventually.TrueAsync(() => !client.IsOpen, () => "the connection is still open");
        await Expect(tab.Row("noisy")).ToHaveCountAsync(0);
    }

    [BrowserFact]
    public async Task Users_permissions_tokens_and_limits_are_changed()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "users");

        await tab.BeginAsync("Add user", ("Name", "carl"), ("Password", ConsoleCluster.Password));
        await Expect(tab.Dialog().Locator("code")).ToContainTextAsync("--password-stdin");
        await tab.Button("curl").ClickAsync();
        await Expect(tab.Dialog().Locator("code")).ToContainTextAsync("\"password\":\"PASSWORD\"");
        await tab.FinishAsync("Added carl");
        await tab.ActAsync("Change carl", "Changed carl", ("Role", "monitor"));
        await tab.ActAsync("Permit carl", "Changed", ("Read", "^mails"));
        (await cluster.SendAsync("GET /v1/users/carl")).GetRawText().ShouldMatch("monitor.*true.*\"read\":\"\\^mails\"");
        JsonElement token = await cluster.SendAsync("POST /v1/tokens", new { user = "carl" });
        await tab.ActAsync("Revoke carl in /", "Revoked");
        await tab.ActAsync($"Revoke token {token.GetProperty("id")}", "Revoked the token");
        await tab.ActAsync("Remove carl", "Removed carl", ("Type carl to confirm", "carl"));
        await Expect(tab.Row("carl")).ToHaveCountAsync(0);

        await tab.GoAsync("limits");
        await tab.ActAsync("Change maxExchanges", "Changed", ("Exchanges", "1234"));
        await Expect(tab.Row("maxExchanges")).ToContainTextAsync("1,234");
    }

    [BrowserFact]
    public async Task A_backup_is_downloaded_with_the_login_and_can_be_restored()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(2), "cluster");
        await tab.LogInAsync("anna");

        IDownload backup = await tab.Page.RunAndWaitForDownloadAsync(() => tab.ActAsync("Download backup", "Downloaded"));

        using RaftMqProcess restore = RaftMqProcess.Start(
            "restore", await backup.PathAsync(), "--data", Path.Combine(cluster.Serve.Folder, "restored"), "--node", "1",
            "--client", cluster.Client(5), "--peer", cluster.Peer(5));
        (await restore.ExitAsync()).ShouldBe(0, restore.Output);
    }
}
