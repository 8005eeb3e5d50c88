namespace RaftMQ.Browser.Tests.WebConsole;

/// <summary>The console undoes a mistake.</summary>
[Collection(nameof(SharedCluster))]
public sealed class TrashTests(Chromium chromium, SharedCluster shared)
{
    [BrowserFact]
    public async Task A_purge_and_a_deletion_offer_undo()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/queues/undone");
        await cluster.PublishAsync("undone", "a", "b");
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "queues/undone");

        await tab.ActAsync("Purge", "Purged 2 messages", ("Type undone to confirm", "undone"));
        await tab.ActAsync("Undo", "Restored 2 messages to undone");
        await tab.ActAsync("Delete", "Deleted undone", ("Type undone to confirm", "undone"));
        await tab.ActAsync("Undo", "It was created again");

        (await cluster.NumberAsync("/v1/queues/undone", "ready")).ShouldBe(2);
        await cluster.SendAsync("DELETE /v1/queues/undone?permanent=true");
    }

    [BrowserFact]
    public async Task The_drops_of_a_policy_are_shown_and_restored_together()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        foreach (string queue in (string[])["wide.a", "wide.b"])
        {
            await cluster.SendAsync($"PUT /v1/queues/{queue}", new { overflow = "drop-oldest" });
            await cluster.PublishAsync(queue, "oldest", "newest");
        }

        await cluster.SendAsync("PUT /v1/policies/wide", new { pattern = "^wide", settings = new { maxMessages = 1 } });
        await cluster.SendAsync("DELETE /v1/policies/wide");
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1));

        await tab.Page.Locator(".problems li", new() { HasText = "wide.a" }).GetByText("Open the trash").ClickAsync();
        await Expect(tab.Card("Messages")).ToContainTextAsync("oldest");
        await tab.GoAsync("trash?search=wide");
        await tab.ActAsync("Restore all 2 wide", "Restored 2 messages");

        (await cluster.NumberAsync("/v1/queues/wide.b", "ready")).ShouldBe(2);
        await cluster.SendAsync("DELETE /v1/queues/wide.a?permanent=true");
        await cluster.SendAsync("DELETE /v1/queues/wide.b?permanent=true");
    }
}
