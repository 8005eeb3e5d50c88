using System.Text.Json;
using System.Text.RegularExpressions;

namespace RaftMQ.Browser.Tests.WebConsole;

/// <summary>What the pages show, and how.</summary>
[Collection(nameof(SharedCluster))]
public sealed class PageTests(Chromium chromium, SharedCluster shared)
{
    [BrowserFact]
    public async Task Every_page_fits_three_widths_and_is_accessible()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(2));
        await Expect(tab.Button("Log in")).ToBeVisibleAsync();
        await tab.ShouldLookRightAsync("login");
        await tab.LogInAsync("anna");
        await Expect(tab.Figure("Published")).ToHaveTextAsync(new Regex("[0-9]"));

        Task pages = tab.AllPagesShouldLookRightAsync("full", "orders", withAxe: true);
        await (Tab.SavesScreenshots ? Task.WhenAll(pages, ShopTraffic.RunAsync(cluster, until: pages)) : pages);

        await tab.LoadAsync("queues/orders.failed");
        await tab.OpenMessageAsync();
        await tab.ShouldLookRightAsync("full-dead-letters");
        await tab.BeginAsync("Change settings", ("Retry factor", "3"));
        await tab.ShouldLookRightAsync("dialog-settings");
        await tab.Button("Cancel").ClickAsync();
        await tab.BeginAsync("Delete");
        await tab.ShouldLookRightAsync("dialog-delete");
    }

    [BrowserFact]
    public async Task The_overview_begins_with_figures_says_what_is_wrong_and_is_live()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1));
        JsonElement[] problems = [];
        await Eventually.TrueAsync(
            async () =>
            {
                JsonElement all = (await cluster.SendAsync("GET /v1/overview")).GetProperty("problems");
                problems = [.. all.EnumerateArray().Where(each => each.GetProperty("queue").GetString() == "mails")];
                return problems.Length > 0;
            },
            () => "the queue has no problem");
        JsonElement problem = problems.ShouldHaveSingleItem();

        ILocator health = tab.Page.Locator(".health");
        await Expect(tab.Page.Locator("main .card").First).ToHaveTextAsync(new Regex("Status[0-9]+ problem"));
        await Expect(health.Locator("li strong")).ToContainTextAsync([problem.GetProperty("title").GetString()!]);
        await Expect(health).ToContainTextAsync(problem.GetProperty("text").GetString()!);
        await Expect(health).ToContainTextAsync(problem.GetProperty("advice").GetString()!);
        await Expect(tab.Row("leader")).ToHaveCountAsync(1);
        await Expect(tab.Row("follower")).ToHaveCountAsync(2);
        await Expect(tab.Figure("Delayed")).ToHaveTextAsync("1");
        await cluster.SendAsync("POST /v1/queues/thumbnails/messages", new { body = "later", delayMs = 3_600_000 });
        await Expect(tab.Figure("Delayed")).ToHaveTextAsync("2");
    }

    [BrowserTheory]
    [InlineData(375)]
    [InlineData(1_280)]
    public async Task The_problems_begin_on_the_first_screen_above_the_map(int width)
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1));
        await tab.Page.SetViewportSizeAsync(width, 720);

        await Expect(tab.Page.Locator(".health li").First).ToBeInViewportAsync();
        await Expect(tab.Page.Locator(".health ~ .map")).ToBeVisibleAsync();
    }

    [BrowserFact]
    public async Task The_cluster_page_has_the_problems_of_nodes_but_not_those_of_exchanges()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "cluster");
        await Expect(tab.Row("follower")).ToHaveCountAsync(2);
        await tab.Button("Pause updates").ClickAsync();
        await Expect(tab.Banner()).ToContainTextAsync("paused");

        await tab.Page.EvaluateAsync(
            """
            async () => {
                const { live } = await import(new URL('lib/live.js', document.querySelector('script[type=module][src]').src));
                const problems = [{ title: 'typo', exchange: 'shop' }, { title: 'disk', node: 2 }]
                    .map(problem => ({ severity: 'warning', text: '', ...problem }));
                live.update({ overview: { ...live.value.overview, problems } });
            }
            """);

        await Expect(tab.Page.Locator(".problems strong")).ToHaveTextAsync(["disk"]);
    }

    [BrowserFact]
    public async Task Only_a_number_with_five_digits_is_shortened()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "limits");

        string[] texts = await tab.Page.EvaluateAsync<string[]>(
            """
            import(new URL('lib/format.js', document.querySelector('script[type=module][src]').src))
                .then(({ short }) => [1366, 9999, 13660, 1366000].map(short))
            """);

        texts.ShouldBe(["1,366", "9,999", "13.7K", "1.37M"]);
    }

    [BrowserTheory]
    [InlineData("maxExchanges")]
    [InlineData("maxBindings")]
    [InlineData("maxConsumers")]
    public async Task A_cluster_limit_shows_its_usage(string limit)
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "limits");

        await Expect(tab.Card("Cluster limits").Locator("tr", new() { HasText = limit }).Locator("[data-title=Used]"))
            .ToHaveTextAsync(new Regex("[1-9]"));
    }

    [BrowserFact]
    public async Task The_exchanges_of_the_user_come_before_the_built_in_exchanges()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "exchanges");

        await Expect(tab.Card("Exchanges").Locator("tbody th"))
            .ToContainTextAsync(["events", "others", "amq.default", "amq.fanout"]);
    }

    [BrowserFact]
    public async Task A_queue_shows_consumers_bindings_and_messages_and_looking_changes_nothing()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        string before = await StateAsync();
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "queues/orders");

        await Expect(tab.Figure("Unacked")).ToHaveTextAsync("20");
        await Expect(tab.Card("Consumers").Locator("tbody td")).ToHaveTextAsync(["3", "20", "20"]);
        await Expect(tab.Card("Bindings")).ToContainTextAsync("order.created");
        await Expect(tab.Bodies().First).ToContainTextAsync("\"order\": 4732");
        await tab.Button("Unacked 20").ClickAsync();
        await Expect(tab.Bodies().First).ToContainTextAsync("\"order\": 4712");

        (await StateAsync()).ShouldBe(before);

        async Task<string> StateAsync() => (await cluster.SendAsync("GET /v1/queues/orders")).GetRawText()
            + (await cluster.SendAsync("GET /v1/queues/orders/messages")).GetRawText();
    }

    [BrowserFact]
    public async Task Ten_thousand_queues_can_be_searched_sorted_and_paged()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/vhosts/many");
        await Parallel.ForAsync(0, 10_000, new ParallelOptions { MaxDegreeOfParallelism = 64 }, async (i, _) =>
            await cluster.SendAsync($"PUT /v1/queues/q{i:D4}?vhost=many"));
        await cluster.SendAsync("POST /v1/queues/q7777/messages?vhost=many", new { body = "one" });
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "queues");
        ILocator names = tab.Page.Locator("tbody th");

        await tab.Page.GetByLabel("Virtual host").SelectOptionAsync("many");
        await Expect(tab.Page.Locator(".pager")).ToContainTextAsync("1–50 of 10,000");
        await Expect(names.First).ToHaveTextAsync("q7777");
        await tab.Button("Name").ClickAsync();
        await Expect(names.First).ToHaveTextAsync("q0000");
        await tab.Button("Next").ClickAsync();
        await Expect(names.First).ToHaveTextAsync("q0050");
        await tab.Button("Last").ClickAsync();
        await Expect(names.Last).ToHaveTextAsync("q9999");
        await tab.Button("Ready").ClickAsync();
        await Expect(names.First).ToHaveTextAsync("q7777");
        await tab.Field("Search queues").PressSequentiallyAsync("q432");
        await Expect(names).ToHaveCountAsync(10);
        await tab.Page.ReloadAsync();
        await Expect(names).ToHaveCountAsync(10);
        await names.GetByText("q4321").ClickAsync();
        await Expect(tab.Figure("Ready")).ToHaveTextAsync("0");
    }

    [BrowserFact]
    public async Task The_first_view_is_small_comes_only_from_the_node_and_is_cached()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using Tab tab = await chromium.OpenAsync();
        List<string> requests = [];
        tab.Page.Request += (_, request) => requests.Add(request.Url);

        (double firstMs, long firstBytes) = await LoadAsync(except: "queues[?]|map");
        await tab.Page.GotoAsync("about:blank");

        // No cache has the overview, and its size depends on the other tests of this cluster.
        (double secondMs, long secondBytes) = await LoadAsync(except: "queues[?]|map|overview");

        TestContext.Current.TestOutputHelper!.WriteLine(
            $"first view: {firstMs:F0} ms, {firstBytes} bytes; second view: {secondMs:F0} ms, {secondBytes} bytes");
        firstBytes.ShouldBeInRange(10_000, 300_000);
        secondBytes.ShouldBeLessThan(10_000);
        requests.ShouldAllBe(url => url.StartsWith(cluster.Url(1), StringComparison.Ordinal));

        async Task<(double Ms, long Bytes)> LoadAsync(string except)
        {
            await tab.Page.GotoAsync($"{cluster.Url(1)}/console");
            IJSHandle shown =
                await tab.Page.WaitForFunctionAsync("() => document.querySelector('.chart canvas') && performance.now()");

            // The list of stuck queues and the map are live data, which the page asks for after it is shown.
            return (await shown.JsonValueAsync<double>(), await tab.Page.EvaluateAsync<long>(
                $"performance.getEntries().filter(entry => !/v1.({except})/.test(entry.name))"
                + ".reduce((sum, entry) => sum + (entry.transferSize ?? 0), 0)"));
        }
    }

    [BrowserFact]
    public async Task A_queue_is_created_and_deleted_with_the_keyboard_alone()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1));
        IKeyboard keys = tab.Page.Keyboard;

        await PressAsync(tab.Page.GetByRole(AriaRole.Link, new() { Name = "Queues", Exact = true }));
        await Expect(tab.Page.Locator("main")).ToBeFocusedAsync();
        await PressAsync(tab.Button("Create queue"));
        await Expect(tab.Field("Name")).ToBeFocusedAsync();
        await keys.PressAsync("Escape");
        await Expect(tab.Button("Create queue")).ToBeFocusedAsync();
        await keys.PressAsync("Enter");
        await keys.TypeAsync("typed\n");
        await PressAsync(tab.Button("Delete"));
        await Expect(tab.Dialog()).ToContainTextAsync("0 messages");
        await Expect(tab.Field("Type typed to confirm")).ToBeFocusedAsync();

        // The dialog ignores Enter until it has shown the preview.
        await Expect(tab.Dialog()).ToContainTextAsync("Preview:");
        await keys.TypeAsync("typed\n");

        await Expect(tab.Page.Locator(".notice")).ToHaveTextAsync("Deleted typed, with 0 messages.Undo");

        async Task PressAsync(ILocator wanted)
        {
            await Expect(wanted).ToBeVisibleAsync();
            for (int i = 0; i < 20 && !await wanted.EvaluateAsync<bool>("each => each === document.activeElement"); i++)
            {
                await keys.PressAsync("Tab");
            }

            await Expect(wanted).ToBeFocusedAsync();
            await keys.PressAsync("Enter");
        }
    }
}
