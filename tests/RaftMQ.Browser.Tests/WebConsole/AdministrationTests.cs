using System.Text;
using RabbitMQ.Client;

namespace RaftMQ.Browser.Tests.WebConsole;

/// <summary>Virtual hosts, policies, connections, definitions and tokens.</summary>
[Collection(nameof(SharedCluster))]
public sealed class AdministrationTests(Chromium chromium, SharedCluster shared)
{
    [BrowserFact]
    public async Task A_tenant_is_created_limited_and_deleted()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "vhosts");

        await tab.ActAsync("Create virtual host", "Created", ("Name", "a/tenant"));
        await cluster.SendAsync("PUT /v1/queues/one?vhost=a%2Ftenant");
        await tab.ShouldLookRightAsync("vhosts");
        await tab.Link("a/tenant").ClickAsync();
        await tab.ActAsync("Change maxQueues", "Changed", ("Allowed", "1"));
        await tab.GoAsync("overview");
        await tab.Link("Raise the limit").ClickAsync();
        await Expect(tab.Row("maxQueues").Locator("[data-title=Allowed]")).ToHaveTextAsync("1");
        await tab.ShouldLookRightAsync("vhost");
        await tab.ActAsync("Change maxQueues", "Changed", ("Allowed", ""));
        await Expect(tab.Row("maxQueues")).ToContainTextAsync("unlimited");

        await tab.GoAsync("vhosts");
        await tab.BeginAsync("Delete a/tenant", ("Type a/tenant to confirm", "a/tenant"));
        await Expect(tab.Dialog()).ToContainTextAsync("Its 1 queue will be removed");
        await tab.FinishAsync("Deleted");
        await Expect(tab.Row("a/tenant")).ToHaveCountAsync(0);
    }

    [BrowserFact]
    public async Task Policies_keep_their_other_values_in_a_change_and_a_queue_says_where_its_settings_come_from()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/queues/ruled", new { maxFailures = 3 });
        await cluster.SendAsync(
            "PUT /v1/policies/own", new { pattern = "ruled$", settings = new { maxBytes = 900, allOrNone = true } });
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "policies");

        await tab.ActAsync("Change own", "Saved own", ("Priority", "9"));
        await tab.ActAsync(
            "Add policy", "Saved theirs", ("Name", "theirs"), ("Pattern", "^none$"),
            ("Definition", "overflow=drop-head\ndead-letter-exchange=\"5\""));
        await tab.ActAsync("Change theirs", "Saved theirs", ("Priority", "-4"));
        await tab.ActAsync(
            "Add operator policy", "Saved cap", ("Name", "cap"), ("Pattern", "^ruled"), ("Definition", "max-length=7"));

        await Expect(tab.Row("ruled$").Locator("p")).ToHaveTextAsync(["max-length-bytes=900", "all-or-none=true"]);
        await Expect(tab.Row("theirs").Filter(new() { HasText = "-4" })).ToContainTextAsync("dead-letter-exchange=\"5\"");
        await tab.ShouldLookRightAsync("policies");
        await tab.GoAsync("queues/ruled");
        await Expect(tab.Card("Settings").Locator("dd")).ToContainTextAsync(["3 override", "none default", "7 operator-policy"]);
        await Expect(tab.Card("Settings").Locator("dd").Filter(new() { HasText = "policy" })).ToHaveCountAsync(3);
        await tab.ActAsync("Unset Failure limit", "Changed ruled");
        await Expect(tab.Card("Settings").Locator("dd")).ToContainTextAsync(["10 preset"]);
        await tab.Link("own").ClickAsync();
        foreach (string name in (string[])["own", "theirs", "cap"])
        {
            await tab.ActAsync($"Delete {name}", $"Deleted {name}");
        }

        await Expect(tab.Page.Locator("tbody tr")).ToHaveCountAsync(0);
    }

    [BrowserFact]
    public async Task A_policy_names_the_policy_that_displaces_it()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/vhosts/rivals");
        await cluster.SendAsync("PUT /v1/queues/jobs.a?vhost=rivals");
        await cluster.SendAsync("PUT /v1/queues/jobs.b?vhost=rivals");
        var settings = new { maxBytes = 900 };
        await cluster.SendAsync("PUT /v1/policies/low?vhost=rivals", new { pattern = "^jobs", settings });
        await cluster.SendAsync("PUT /v1/policies/high?vhost=rivals", new { pattern = "a$", priority = 5, settings });

        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "policies?vhost=rivals");

        await Expect(tab.Row("^jobs")).ToContainTextAsync("by high, for 1 of 2 matching names");
        await Expect(tab.Page.Locator("tbody .badge")).ToHaveTextAsync(["displaced"]);
        await cluster.SendAsync("DELETE /v1/vhosts/rivals");
    }

    [BrowserFact]
    public async Task The_matches_of_a_policy_are_read_only_when_its_row_becomes_visible_or_the_policies_change()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/vhosts/many");
        await cluster.SendAsync("PUT /v1/queues/last?vhost=many");
        var settings = new { maxBytes = 900 };
        for (int i = 10; i < 50; i++)
        {
            await cluster.SendAsync($"PUT /v1/policies/p{i}?vhost=many", new { pattern = i < 49 ? $"^q{i}" : "^last", settings });
        }

        await using Tab tab = await chromium.OpenAsync();
        int reads = 0;
        tab.Page.Request += (_, request) => reads += request.Url.Contains("/api/queues/", StringComparison.Ordinal) ? 1 : 0;
        await tab.Page.Clock.InstallAsync();
        await tab.Page.GotoAsync($"{cluster.Url(1)}/console#/policies?vhost=many");
        await NextListAsync();
        await NextListAsync();
        int firstReads = reads;
        await tab.Page.Clock.FastForwardAsync(60_000);
        await NextListAsync();
        await NextListAsync();

        firstReads.ShouldBeInRange(1, 20);
        reads.ShouldBe(firstReads);
        await tab.Row("^last").ScrollIntoViewIfNeededAsync();
        await cluster.SendAsync("PUT /v1/policies/winner?vhost=many", new { pattern = "t$", priority = 5, settings });
        await Expect(tab.Row("^last")).ToContainTextAsync("by winner");
        await cluster.SendAsync("DELETE /v1/vhosts/many");

        Task NextListAsync() => tab.Page.WaitForResponseAsync("**/api/policies/**");
    }

    [BrowserFact]
    public async Task A_connection_shows_the_messages_of_its_open_transaction_until_the_commit()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/queues/hesitant");
        await using IConnection client = await cluster.ConnectAsync("hesitant-1");
        IChannel channel = await client.CreateChannelAsync();
        await channel.TxSelectAsync();
        await channel.BasicPublishAsync("", "hesitant", new byte[1]);
        await channel.BasicPublishAsync("", "hesitant", new byte[1]);
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "connections");

        await Expect(tab.Row("hesitant-1")).ToContainTextAsync("2 uncommitted");
        await tab.Link("hesitant-1").ClickAsync();
        ILocator uncommitted = tab.Card("Channels").Locator("td[data-title=Uncommitted]");
        await Expect(uncommitted).ToHaveTextAsync("2");
        await channel.TxCommitAsync();

        await Expect(uncommitted).ToHaveTextAsync("0");
        await cluster.SendAsync("DELETE /v1/queues/hesitant");
    }

    [BrowserFact]
    public async Task Definitions_are_checked_before_they_are_imported_and_can_be_exported()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "definitions");

        await tab.BeginAsync("Import");
        await CheckAsync("nowhere");
        await Expect(tab.Dialog()).ToContainTextAsync(Wording.Of("nothing was imported"));
        await CheckAsync("/");
        await Expect(tab.Dialog()).ToContainTextAsync("Import shop.json");
        (await cluster.NumberAsync("/v1/queues?search=imported", "total")).ShouldBe(0);
        await tab.ShouldLookRightAsync("definitions");
        await tab.SubmitAsync();
        await Expect(tab.Dialog()).ToContainTextAsync("Imported shop.json");
        await tab.Button("Close").ClickAsync();
        IDownload file = await tab.Page.RunAndWaitForDownloadAsync(() => tab.ActAsync("Export", "Downloaded"));

        (await File.ReadAllTextAsync(await file.PathAsync(), TestContext.Current.CancellationToken)).ShouldContain("imported");

        async Task CheckAsync(string host)
        {
            string json = $$"""{"queues": [{"name": "imported", "vhost": "{{host}}", "durable": true}]}""";
            await tab.Field("File").SetInputFilesAsync(
                new FilePayload { Name = "shop.json", MimeType = "application/json", Buffer = Encoding.UTF8.GetBytes(json) });
            await tab.SubmitAsync();
        }
    }

    [BrowserFact]
    public async Task A_new_token_logs_its_user_in_who_may_administer_nothing()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.AddUserAsync("robot", "none");
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "users");
        await Expect(tab.Row("robot")).ToContainTextAsync("no permission yet");
        await tab.ActAsync("Permit robot", "Changed", ("Read", "^nothing"));
        await tab.BeginAsync("New token for robot");
        await tab.SubmitAsync();
        string token = await tab.Dialog().Locator(".secret").InnerTextAsync();
        await tab.ShouldLookRightAsync("token");
        await tab.GoAsync("users/robot");
        await tab.ActAsync("Change maxConnections", "Changed", ("Allowed", "5"));

        await using Tab robot = await chromium.OpenConsoleAsync(cluster.Url(2), "policies");
        await robot.LogInAsync("robot", token);

        await Expect(robot.Card("Operator policies")).ToBeVisibleAsync();
        await Expect(robot.Button("Add policy")).ToHaveCountAsync(0);
        await robot.GoAsync("definitions");
        await Expect(robot.Button("Export")).ToBeVisibleAsync();
        await Expect(robot.Button("Import")).ToHaveCountAsync(0);
        await robot.ActAsync("Export", "Downloaded");
        await robot.LoadAsync("users");
        await Expect(robot.Page.Locator("main")).ToContainTextAsync("admin");
        await Expect(robot.Button("New token for robot")).ToHaveCountAsync(0);
        await robot.LoadAsync("vhosts/%2F");
        await Expect(robot.Row("maxQueues")).ToBeVisibleAsync();
        await Expect(robot.Page.Locator("main button")).ToHaveCountAsync(0);
    }
}
