using RabbitMQ.Client;

namespace RaftMQ.Browser.Tests.WebConsole;

/// <summary>Pages get their data also in unusual cases.</summary>
[Collection(nameof(SharedCluster))]
public sealed class PageDataTests(Chromium chromium, SharedCluster shared)
{
    [BrowserFact]
    public async Task A_queue_with_slashes_in_its_name_has_a_page()
    {
        const string Name = "tenant/../a\\b";
        ConsoleCluster cluster = await shared.GetAsync();
        await using IConnection client = await cluster.ConnectAsync("slashes");
        await (await client.CreateChannelAsync()).QueueDeclareAsync(Name, durable: true, exclusive: false, autoDelete: false);
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "queues?search=tenant");

        await tab.Row("tenant").GetByRole(AriaRole.Link).ClickAsync();
        await tab.ActAsync("Publish", "Published", ("Body", "one"));

        await Expect(tab.Figure("Ready")).ToHaveTextAsync("1");
        await tab.ActAsync("Delete", "Deleted", ($"Type {Name} to confirm", Name));
    }

    [BrowserFact]
    public async Task The_rows_of_the_previous_order_are_hidden_until_the_response_comes_and_the_focus_stays()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "queues");
        var asked = new TaskCompletionSource<IRoute>();
        await tab.Page.RouteAsync("**/v1/queues?sort=ready*", route => asked.TrySetResult(route), new() { Times = 1 });

        await tab.Button("Ready").ClickAsync();
        await Expect(tab.Row("invoices")).ToBeHiddenAsync();
        await tab.SaveScreenshotAsync("loading-rows");
        await (await asked.Task).ContinueAsync();

        await Expect(tab.Row("invoices")).ToBeVisibleAsync();
        await Expect(tab.Button("Ready")).ToBeFocusedAsync();
    }

    [BrowserFact]
    public async Task The_connections_of_all_nodes_are_sorted_by_name()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using IConnection last = await cluster.ConnectAsync("sorted-10", node: 1, user: "shop");
        await using IConnection first = await cluster.ConnectAsync("sorted-9", node: 2, user: "shop");
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "connections?search=sorted-");

        await Expect(tab.Row("sorted-")).ToContainTextAsync(["sorted-9", "sorted-10"]);
        await tab.Button("Client").ClickAsync();

        await Expect(tab.Row("sorted-")).ToContainTextAsync(["sorted-10", "sorted-9"]);
    }

    [BrowserFact]
    public async Task A_message_with_a_time_to_live_says_when_it_expires()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/queues/expiring");
        await cluster.SendAsync("POST /v1/queues/expiring/messages", new { body = "soon", timeToLiveMs = 48 * 3_600_000 });
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "queues/expiring");

        await Expect(tab.Row("soon")).ToContainTextAsync("in 2 d");
        await tab.OpenMessageAsync();
        await Expect(tab.Page.Locator(".message")).ToContainTextAsync("expires at");
        await tab.SaveScreenshotAsync("expiring");
        await cluster.SendAsync("DELETE /v1/queues/expiring");
    }

    [BrowserFact]
    public async Task The_overview_is_live_also_if_the_node_has_no_free_event_stream()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using Tab tab = await chromium.OpenAsync();
        await tab.Page.RouteAsync("**/v1/events*", route => route.FulfillAsync(new() { Status = 429 }));

        await tab.Page.GotoAsync($"{cluster.Url(1)}/console");

        await Expect(tab.Row("leader")).ToBeVisibleAsync();
        await Expect(tab.Banner()).ToBeEmptyAsync();
        await tab.Page.WaitForResponseAsync("**/v1/overview");
    }
}
