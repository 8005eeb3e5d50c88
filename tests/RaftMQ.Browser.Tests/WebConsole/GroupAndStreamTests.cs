namespace RaftMQ.Browser.Tests.WebConsole;

/// <summary>The page of a queue with groups, and the page of a stream.</summary>
[Collection(nameof(SharedCluster))]
public sealed class GroupAndStreamTests(Chromium chromium, SharedCluster shared)
{
    [BrowserFact]
    public async Task The_page_says_which_message_blocks_a_group_and_why()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "queues");
        await tab.ActAsync("Create queue", "Created", ("Name", "grouped"), ("Limit per group", "1"));
        await tab.ActAsync("Publish", "Published", ("Body", "sign up"), ("Group", "anna"));
        await tab.ActAsync("Publish", "Published", ("Body", "pay"), ("Group", "anna"));

        await cluster.SendAsync("POST /v1/queues/grouped/receive", new { visibilityTimeoutMs = 900_000 });
        await tab.Button("Blocked 1").ClickAsync();

        await Expect(tab.Card("Blocking messages"))
            .ToContainTextAsync("anna waits: this message " + Wording.Of("is unacked at an HTTP client"));
        await Expect(tab.Bodies()).ToHaveTextAsync("pay");
        await tab.ShouldLookRightAsync("groups");
        await tab.BeginAsync("Delete", ("Type grouped to confirm", "grouped"));
        await Expect(tab.Dialog()).ToContainTextAsync("its 2 messages");
        await tab.FinishAsync("Deleted");
    }

    [BrowserFact]
    public async Task A_stream_is_created_and_changed_and_shows_its_readers()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "queues");

        // A stream refuses a failure limit, so the hidden input must not be sent.
        await tab.BeginAsync("Create queue", ("Name", "replay"), ("Failure limit", "2"));
        await tab.Field("Type").SelectOptionAsync("stream");
        await Expect(tab.Field("Failure limit")).ToHaveCountAsync(0);
        await tab.SaveScreenshotAsync("stream-form");
        await tab.FinishAsync("Created");
        await cluster.PublishAsync("replay", "a", "b", "c", "d", "e");
        await cluster.SendAsync("PUT /v1/queues/replay/offsets/audit", new { offset = 1 });
        await tab.ActAsync("Change settings", "Changed", ("Message limit", "2"), ("Type replay to confirm", "replay"));

        await Expect(tab.Card("Stream")).ToContainTextAsync("First offset 3, next offset 5.");
        await Expect(tab.Row("audit").Locator("th, td")).ToHaveTextAsync(["audit 2 removed unread", "1", "4"]);
        await Expect(tab.Button("Receive one")).ToHaveCountAsync(0);
        await tab.ShouldLookRightAsync("stream");
        await tab.ActAsync("Delete", "Deleted", ("Type replay to confirm", "replay"));
    }
}
