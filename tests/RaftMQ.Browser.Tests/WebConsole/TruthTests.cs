using System.Text.Json;
using System.Text.RegularExpressions;

namespace RaftMQ.Browser.Tests.WebConsole;

/// <summary>A dialog changes only what it shows, and the console says only what the node has said.</summary>
[Collection(nameof(SharedCluster))]
public sealed class TruthTests(Chromium chromium, SharedCluster shared)
{
    [BrowserFact]
    public async Task A_duration_needs_its_unit_and_opens_with_its_present_value()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "limits");

        await tab.BeginAsync("Change trashMs");
        ILocator input = tab.Dialog().GetByRole(AriaRole.Textbox);
        await Expect(input).ToHaveValueAsync("1 d");
        await input.FillAsync("48");
        await Expect(tab.Dialog()).ToContainTextAsync("one of the units ms, s, min, h, d");
        await Expect(tab.Button("Save")).ToBeDisabledAsync();
        await input.FillAsync("48 h");
        await tab.FinishAsync("Changed trashMs to 2 d");

        (await cluster.NumberAsync("/v1/cluster/limits", "trashMs")).ShouldBe(172_800_000);
        await cluster.SendAsync("PATCH /v1/cluster/limits", new { trashMs = 86_400_000 });
    }

    [BrowserFact]
    public async Task A_form_keeps_what_the_user_has_not_edited_although_somebody_else_changes_it()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.AddUserAsync("edited", "operator");
        await cluster.SendAsync("PUT /v1/users/edited/permissions/%2F", new { configure = ".*", write = "^w", read = ".*" });
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "users?search=edited");

        await tab.ActAsync("Permit edited", "Changed the permissions", ("Read", "^r"));
        await tab.BeginAsync("Change edited", ("New password", "another horse"));
        await Expect(tab.Button("Save")).ToBeEnabledAsync();
        await cluster.SendAsync("PATCH /v1/users/edited", new { role = "monitor" });
        await tab.FinishAsync("who has the role monitor");

        (await cluster.SendAsync("GET /v1/users/edited")).GetProperty("permissions")[0].GetRawText()
            .ShouldBe("""{"vhost":"/","configure":".*","write":"^w","read":"^r"}""");
    }

    [BrowserFact]
    public async Task A_change_runs_only_if_its_preview_holds_and_then_has_its_count_and_its_undo()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /api/queues/%2F/swelling", new { durable = true });
        await cluster.PublishAsync("swelling", "1", "2", "3");
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "policies");
        await tab.BeginAsync("Add policy", ("Name", "short"), ("Pattern", "^swelling$"), ("Definition", "max-length=5"));
        await Expect(tab.Dialog()).ToContainTextAsync("Preview:");

        await cluster.PublishAsync("swelling", [.. Enumerable.Repeat("m", 50)]);
        await tab.FinishAsync("Nothing was changed");
        (await cluster.NumberAsync("/v1/queues/swelling", "ready")).ShouldBe(53);
        await Expect(tab.Dialog().Locator(".preview")).ToContainTextAsync("48");
        await tab.SubmitAsync();

        await Expect(tab.Page.Locator(".notice")).ToContainTextAsync("Saved short. This has dropped 48 messages.");
        await tab.ActAsync("Undo", "Restored 48 messages");

        await tab.GoAsync("queues/swelling");
        await tab.ActAsync(
            "Change settings", "This has dropped 50 messages",
            ("Message limit", "3"), ("When it is full", "drop-oldest"), ("Type swelling to confirm", "swelling"));
        await tab.ActAsync("Undo", "Restored 50 messages");
        (await cluster.SendAsync("GET /v1/queues/swelling")).TryGetProperty("overrides", out _).ShouldBeFalse();
    }

    [BrowserFact]
    public async Task The_notice_of_a_change_counts_its_dead_letters()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        var arguments = new Dictionary<string, string>
        {
            ["x-dead-letter-exchange"] = "",
            ["x-dead-letter-routing-key"] = "spilled",
        };
        await cluster.SendAsync("PUT /api/queues/%2F/spilled", new { durable = true });
        await cluster.SendAsync("PUT /api/queues/%2F/spilling", new { durable = true, arguments });
        await cluster.PublishAsync("spilling", "1", "2", "3", "4", "5");
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "policies");
        await tab.BeginAsync("Add policy", ("Name", "spill"), ("Pattern", "^spilling$"), ("Definition", "max-length=2"));
        await Expect(tab.Dialog()).ToContainTextAsync("Preview:");

        await tab.SubmitAsync();

        await Expect(tab.Page.Locator(".notice")).ToContainTextAsync("Saved spill. This has dead-lettered about 3 messages.");
    }

    [BrowserFact]
    public async Task A_permanent_purge_asks_again_if_more_messages_have_come()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/queues/erased");
        await cluster.PublishAsync("erased", "1");
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "queues/erased");
        await tab.BeginAsync("Purge", ("Type erased to confirm", "erased"));
        await tab.Field("Bypass the trash, so that this cannot be undone").CheckAsync();
        await Expect(tab.Dialog().Locator(".preview")).ToContainTextAsync("cannot be undone");

        await cluster.PublishAsync("erased", "2", "3");

        await tab.FinishAsync("Nothing was changed");
        await tab.FinishAsync("Purged 3");
    }

    [BrowserFact]
    public async Task The_form_of_a_policy_follows_the_change_of_somebody_else()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await PutAsync(10);
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "policies");
        await tab.BeginAsync("Change contested", ("Priority", "7"));

        await PutAsync(20);

        await Expect(tab.Field("Definition")).ToHaveValueAsync("max-length=20");
        await Expect(tab.Field("Priority")).ToHaveValueAsync("7");
        await cluster.SendAsync("DELETE /api/policies/%2F/contested");

        Task PutAsync(int limit) => cluster.SendAsync(
            "PUT /api/policies/%2F/contested",
            new { pattern = "^contested$", definition = new Dictionary<string, int> { ["max-length"] = limit } });
    }

    [BrowserFact]
    public async Task A_notice_follows_the_response()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/exchanges/postponed", new { type = "topic", delayed = true });
        await cluster.SendAsync("PUT /v1/queues/taken");
        await cluster.PublishAsync("taken", "one", "two");
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "exchanges/postponed");
        await tab.ActAsync("Publish", "routes it when the delay ends", ("Delay", "1 h"));
        await cluster.SendAsync("DELETE /v1/exchanges/postponed");

        await tab.GoAsync("queues/taken");
        await tab.BeginAsync("Receive one");
        await tab.SubmitAsync();
        await tab.Field("What to do with the message").SelectOptionAsync("accept");
        await tab.Page.RouteAsync(
            "**/settle", route => route.FulfillAsync(new() { Json = JsonElement.Parse("""{"results":["gone"]}""") }));
        await tab.FinishAsync("Nothing was done");

        await cluster.SendAsync("POST /v1/queues/taken/pause");
        await tab.ActAsync("Receive one", "are paused");
    }

    [BrowserFact]
    public async Task A_header_keeps_its_type_and_its_digits_in_all_dialogs()
    {
        const string Headers = "version = 7\nregion = eu\nid=4611686018427387905";
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/exchanges/exact", new { type = "headers" });
        await cluster.SendAsync("PUT /v1/queues/exact");
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "exchanges/exact");

        await tab.ActAsync("Add binding", "Bound", ("Queue", "exact"), ("Headers", Headers));
        await tab.Field("Headers").FillAsync(Headers);
        await tab.Button("Find queues").ClickAsync();
        await Expect(tab.Card("Where would this go?")).ToContainTextAsync("To 1 queue");
        await tab.ActAsync("Publish", "Published to 1 queue", ("Headers", Headers));
        await tab.GoAsync("queues/exact");
        await tab.OpenMessageAsync();

        await Expect(tab.Page.Locator(".message")).ToContainTextAsync("id4611686018427387905");
        (await cluster.SendAsync("GET /v1/queues/exact/messages")).GetProperty("messages")[0].GetProperty("headers").GetRawText()
            .ShouldBe("""{"version":7,"region":"eu","id":4611686018427387905}""");
    }

    [BrowserFact]
    public async Task An_undo_stays_in_its_virtual_host()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/vhosts/elsewhere");
        await cluster.SendAsync("PUT /v1/queues/regretted");
        await cluster.PublishAsync("regretted", "m");
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "queues/regretted");
        await tab.ActAsync("Delete", "Deleted regretted, with 1 message", ("Type regretted to confirm", "regretted"));

        await tab.GoAsync("queues?vhost=elsewhere");
        await Expect(tab.Button("Undo")).ToHaveCountAsync(0);
        await tab.GoAsync("queues");

        await tab.ActAsync("Undo", "Restored 1 message");
    }

    [BrowserFact]
    public async Task A_login_with_a_token_survives_a_reload_and_the_buttons_follow_the_rights()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.AddUserAsync("watcher", "monitor");
        await cluster.SendAsync("PUT /v1/queues/watched");
        string token = (await cluster.SendAsync("POST /v1/tokens", new { user = "watcher" })).GetProperty("token").GetString()!;
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(2), "queues/watched");
        await tab.LogInAsync("watcher", token);
        await Expect(tab.Card("Settings")).ToBeVisibleAsync();

        await tab.Page.ReloadAsync();
        await Expect(tab.Card("Settings")).ToBeVisibleAsync();
        await Expect(tab.Page.Locator("main button[aria-haspopup]")).ToHaveCountAsync(0);
        await cluster.SendAsync("PUT /v1/users/watcher/permissions/%2F", new { configure = "", write = "", read = ".*" });

        await Expect(tab.Button("Purge")).ToBeVisibleAsync();
        await Expect(tab.Button("Delete")).ToHaveCountAsync(0);
    }

    [BrowserFact]
    public async Task The_advice_of_an_error_fits_the_console()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/exchanges/advised", new { type = "direct" });
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "exchanges/advised");
        ILocator alert = tab.Dialog().GetByRole(AriaRole.Alert);

        await tab.ActAsync("Add binding", "create the queue on the Queues page", ("Queue", "stok"));
        await Expect(alert).Not.ToContainTextAsync("/v1/");
        await tab.Button("Cancel").ClickAsync();
        await tab.ActAsync("Publish", "Check the routing key");

        await Expect(alert).Not.ToContainTextAsync(new Regex("mustRoute"));
    }

    [BrowserFact]
    public async Task Long_lists_page_and_a_long_name_hides_no_column()
    {
        string name = $"paged.{string.Concat(Enumerable.Repeat("invoicing-service.", 5))}retry";
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/vhosts/paged");
        await Task.WhenAll(Enumerable.Range(10, 70)
            .Select(i => cluster.SendAsync($"PUT /v1/exchanges/x{i}?vhost=paged", new { type = "fanout" })));
        await cluster.SendAsync($"PUT /v1/queues/{name}?vhost=paged");
        await cluster.SendAsync(
            $"POST /v1/queues/{name}/messages?vhost=paged", new { messages = Enumerable.Repeat(new { body = "m" }, 60) });
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "exchanges?vhost=paged");
        await tab.Page.SetViewportSizeAsync(1_280, 800);

        await tab.Button("Next").ClickAsync();
        await Expect(tab.Link("x79")).ToBeVisibleAsync();
        await tab.GoAsync("queues?vhost=paged");
        await Expect(tab.Link(name)).ToBeVisibleAsync();
        (await tab.Page.Locator(".wide-table").EvaluateAsync<int>("card => card.scrollWidth - card.clientWidth")).ShouldBe(0);
        await tab.Link(name).ClickAsync();
        await tab.Field("Select all on this page").CheckAsync();
        await tab.Button("Next").ClickAsync();
        await Expect(tab.Bodies()).ToHaveCountAsync(10);
        await tab.Field("Select all on this page").CheckAsync();

        await tab.ActAsync("Delete selected", "Deleted 60 messages");
        await cluster.SendAsync("DELETE /v1/vhosts/paged");
    }

    [BrowserFact]
    public async Task The_trace_of_a_message_in_many_queues_has_one_row_for_each_and_faults_come_first()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/vhosts/wide");
        await cluster.SendAsync("PUT /v1/exchanges/news?vhost=wide", new { type = "fanout" });
        foreach (int i in Enumerable.Range(10, 12))
        {
            await cluster.SendAsync($"PUT /v1/queues/reader-{i}?vhost=wide");
            await cluster.SendAsync("POST /v1/exchanges/news/bindings?vhost=wide", new { queue = $"reader-{i}" });
        }

        await cluster.SendAsync("POST /v1/exchanges/news/messages?vhost=wide", new { body = "m", messageId = "news-1" });
        foreach (int i in Enumerable.Range(10, 12))
        {
            await cluster.SettleNextAsync($"reader-{i}", i == 17 ? "reject" : "accept", "wide");
        }

        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "trace/news-1?vhost=wide");

        await Expect(tab.Page.Locator(".trace tbody tr")).ToHaveCountAsync(12);
        await Expect(tab.Page.Locator(".trace tbody tr").First).ToContainTextAsync("reader-17");
        await tab.GoAsync("queues?vhost=wide");
        await Expect(tab.Page.Locator(".queues tbody th").First).ToHaveTextAsync("reader-17");
        await cluster.SendAsync("DELETE /v1/vhosts/wide");
    }
}
