using RabbitMQ.Client;
using RabbitMQ.Client.Events;

namespace RaftMQ.Browser.Tests.WebConsole;

/// <summary>An operator finds out why a queue is stuck, and fixes the cause.</summary>
[Collection(nameof(SharedCluster))]
public sealed class StuckQueueTests(Chromium chromium, SharedCluster shared)
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [BrowserFact]
    public async Task A_hung_consumer_is_named_and_disconnected()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/queues/hung");
        await cluster.PublishAsync("hung", "a", "b", "c");
        await using IConnection client = await cluster.ConnectAsync("sleeper", node: 3, user: "anna");
        IChannel channel = await client.CreateChannelAsync(cancellationToken: Token);
        await channel.BasicQosAsync(0, 2, global: false, Token);
        await channel.BasicConsumeAsync("hung", autoAck: false, new AsyncEventingBasicConsumer(channel), Token);
        await using Tab tab = await chromium.OpenAsync();

        await tab.Page.GotoAsync(cluster.Url(1));
        await Expect(tab.Card("Worth a look")).ToContainTextAsync("hung: " + Wording.Of("the only consumer"));
        await tab.Link("Queues").ClickAsync();
        await Expect(tab.Row("hung")).ToContainTextAsync("unacked");
        await tab.Link("hung").ClickAsync();
        await Expect(tab.Card("Diagnosis")).ToContainTextAsync("sleeper at 127.0.0.1:");
        await tab.Link("Open the connection").ClickAsync();
        await Expect(tab.Card("Channels").Locator("td")).ToHaveTextAsync(["plain", "1", "2", "0", "0", "2"]);
        await tab.ShouldLookRightAsync("connection");
        await tab.ActAsync("Close sleeper", "Closed");

        await Expect(tab.Page.Locator("main")).ToContainTextAsync("The connection is closed");
        await cluster.SendAsync("DELETE /v1/queues/hung");
    }

    [BrowserFact]
    public async Task A_full_queue_gets_a_higher_limit_and_its_JSON_is_indented_without_a_change()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/queues/tight", new { maxMessages = 1 });
        await cluster.PublishAsync("tight", """{"id":12345678901234567891,"a,\" b":[]}""");
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "queues/tight");

        await Expect(tab.Card("Diagnosis")).ToContainTextAsync(Wording.Of("refuses new ones", "Sentences.cs"));
        await tab.ActAsync("Raise the limit", "Changed", ("Message limit", "10"));

        await Expect(tab.Card("Diagnosis")).ToContainTextAsync(Wording.Of("nobody is receiving"));
        await tab.OpenMessageAsync();
        (await tab.Page.Locator(".messages pre").InnerTextAsync()).ShouldBe("""
            {
              "id": 12345678901234567891,
              "a,\" b": []
            }
            """);
    }

    [BrowserFact]
    public async Task A_missing_binding_is_found_without_publishing()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/queues/refunds");
        await cluster.SendAsync("PUT /v1/exchanges/money", new { type = "topic" });
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "exchanges/money");

        await tab.Field("Routing key").FillAsync("refund.eu");
        await tab.Button("Find queues").ClickAsync();
        await Expect(tab.Card("Where would this go?")).ToContainTextAsync("No queue");
        await tab.ActAsync("Add binding", "Bound", ("Queue", "refunds"), ("Routing key", "refund.*"));
        await tab.Button("Find queues").ClickAsync();

        await Expect(tab.Card("Where would this go?")).ToContainTextAsync("To 1 queue: refunds");
        await tab.ShouldLookRightAsync("exchange");
        await cluster.SendAsync("POST /v1/exchanges/amq.match/bindings", new { queue = "refunds", headers = new { level = 7 } });
        await tab.LoadAsync("exchanges/amq.match");
        await tab.Field("Headers").FillAsync("level=7");
        await tab.Button("Find queues").ClickAsync();
        await Expect(tab.Card("Where would this go?")).ToContainTextAsync("To 1 queue: refunds");
        (await cluster.NumberAsync("/v1/queues/refunds", "published")).ShouldBe(0);
    }

    [BrowserFact]
    public async Task A_poison_message_is_found_saved_and_taken_out_of_a_paused_queue()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/queues/poisoned");
        await cluster.SendAsync("PUT /v1/queues/quarantine");
        string poison = new string(' ', 20_000) + "poison";
        await cluster.PublishAsync("poisoned", poison, "good");
        await cluster.SettleNextAsync("poisoned", "reject");
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "queues/poisoned?state=parked");
        string message = await tab.OpenMessageAsync();

        await tab.ActAsync("Pause deliveries", "Paused");
        await tab.ActAsync($"Redrive {message}", "ready again");
        await tab.Button("Ready 2").ClickAsync();
        await tab.Field("Text or header=value").FillAsync("poison");
        await tab.Button("Search").ClickAsync();
        await Expect(tab.Card("Browse messages")).ToContainTextAsync("Searched the first 2 messages");
        await Expect(tab.Bodies()).ToHaveCountAsync(1);
        (await tab.OpenMessageAsync()).ShouldBe(message);
        await tab.ShouldLookRightAsync("paused");
        IDownload file = await tab.Page.RunAndWaitForDownloadAsync(() => tab.ActAsync($"Download {message}", "Downloaded"));
        await tab.ActAsync($"Move {message}", "Moved", ("Target queue", "quarantine"));
        await tab.ActAsync("Resume deliveries", "Resumed");
        await tab.GoAsync("queues/quarantine");
        await tab.OpenMessageAsync();
        await tab.ActAsync($"Delete {message}", "Deleted");

        (await File.ReadAllTextAsync(await file.PathAsync(), Token)).ShouldBe(poison);
        await Expect(tab.Card("Browse messages")).ToContainTextAsync("No message is ready");
        (await cluster.NumberAsync("/v1/queues/poisoned", "ready")).ShouldBe(1);
    }

    [BrowserFact]
    public async Task A_parked_message_shows_its_notes_once_and_as_plain_text()
    {
        string error = $"No <b>row</b> for\nhttps://shop.example/{new string('x', 150)}. " + string.Concat(
            Enumerable.Repeat("The order cannot be sent without an address. ", 8)).TrimEnd();
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/queues/noted");
        await cluster.SendAsync("POST /v1/queues/noted/messages", new { body = "order 7", headers = new { tenant = "anna" } });
        await cluster.SettleNextAsync("noted", "reject", notes: new Dictionary<string, object>
        {
            ["x-exception-type"] = "System.InvalidOperationException",
            ["x-exception-message"] = error,
            ["x-retry"] = false,
        });
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "queues/noted?state=parked");

        await tab.OpenMessageAsync();

        ILocator notes = tab.Page.GetByRole(AriaRole.Group, new() { Name = "Notes" });
        await Expect(notes.Locator("dt")).ToHaveTextAsync(["x-exception-type", "x-exception-message", "x-retry"]);
        await Expect(notes.Locator("dd")).ToHaveTextAsync(["System.InvalidOperationException", error, "false"]);
        await Expect(tab.Page.GetByRole(AriaRole.Group, new() { Name = "Headers" }).Locator("dt")).ToHaveTextAsync(["tenant"]);
        LocatorBoundingBoxResult title = (await notes.GetByText("Notes", new() { Exact = true }).BoundingBoxAsync())!;
        title.Width.ShouldBeGreaterThan(30, "a long note must not squeeze the title");
        (await notes.Locator("dd").Nth(1).InnerTextAsync()).ShouldBe(error, "a note keeps its line breaks");
        await tab.ShouldLookRightAsync("notes");
        await cluster.SendAsync("DELETE /v1/queues/noted");
    }

    [BrowserFact]
    public async Task Delayed_messages_are_seen_in_their_exchange_and_sent_now_or_deleted()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/queues/calls");
        await cluster.SendAsync("PUT /v1/exchanges/tomorrow", new { type = "fanout", delayed = true });
        await cluster.SendAsync("POST /v1/exchanges/tomorrow/bindings", new { queue = "calls" });
        foreach (int hours in (int[])[3, 2, 1])
        {
            await cluster.SendAsync(
                "POST /v1/exchanges/tomorrow/messages", new { body = $"{hours} h", delayMs = hours * 3_600_000 });
        }

        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "exchanges/tomorrow");
        await Expect(tab.Bodies()).ToHaveTextAsync(["1 h", "2 h", "3 h"]);
        string[] messages = [await tab.OpenMessageAsync(0), await tab.OpenMessageAsync(1)];
        await tab.ShouldLookRightAsync("delayed-exchange");

        await tab.ActAsync($"Send now {messages[1]}", "is due now");
        await tab.ActAsync($"Delete {messages[0]}", "Deleted");

        await Expect(tab.Bodies()).ToHaveTextAsync(["3 h"]);
        (await cluster.NumberAsync("/v1/queues/calls", "ready")).ShouldBe(1);
        await tab.Link("All exchanges").ClickAsync();
        await Expect(tab.Page.Locator("main")).ToContainTextAsync("delayed: 1 message");
        await tab.BeginAsync("Delete tomorrow");
        await Expect(tab.Page.Locator("dialog")).ToContainTextAsync("Its 1 delayed message will be removed");
        await tab.Button("Cancel").ClickAsync();
        await cluster.SendAsync("DELETE /v1/exchanges/tomorrow");
        await cluster.SendAsync("DELETE /v1/queues/calls");
    }

    [BrowserFact]
    public async Task A_user_without_the_permission_and_an_unacked_message_get_a_clear_refusal()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(2), "queues/orders?state=unacked");
        await tab.LogInAsync("shop");
        string message = await tab.OpenMessageAsync();

        await Expect(tab.Card("Diagnosis")).ToContainTextAsync("warehouse at");
        await Expect(tab.Link("Open the connection")).ToHaveCountAsync(0);
        await Expect(tab.Button("Pause deliveries")).ToHaveCountAsync(0);
        await tab.ActAsync($"Move {message}", "no write permission", ("Target queue", "mails"));
        await tab.Button("Cancel").ClickAsync();
        await tab.ActAsync($"Delete {message}", "The message is unacked at a consumer");
    }

    [BrowserFact]
    public async Task A_user_who_loses_a_permission_can_no_longer_download_redrive_search_or_test_a_route()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.AddUserAsync("leaver", "none");
        await cluster.SendAsync("PUT /v1/users/leaver/permissions/%2F", new { read = "^mails" });
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(2), "queues/mails?state=parked&search=nobody");
        await tab.LogInAsync("leaver");
        string message = await tab.OpenMessageAsync();

        foreach (string action in (string[])["Redrive", "Download"])
        {
            await cluster.SendAsync("PUT /v1/users/leaver/permissions/%2F", new { read = "^mails" });
            await tab.Page.ReloadAsync();
            await tab.OpenMessageAsync();
            await tab.BeginAsync($"{action} {message}");
            await cluster.SendAsync("PUT /v1/users/leaver/permissions/%2F", new { read = "^nothing" });
            await tab.FinishAsync("permission");
            await tab.Button("Cancel").ClickAsync();
        }

        await tab.Button("Search").ClickAsync();
        await Expect(tab.Card("Browse messages")).ToContainTextAsync(Wording.Of("permission for the", "Rights.cs"));
        await tab.ShouldLookRightAsync("refused");

        await cluster.SendAsync("DELETE /v1/users/leaver/permissions/%2F");
        await tab.LoadAsync("exchanges/events");
        await Expect(tab.Page.Locator("main")).ToContainTextAsync("permission");
        await Expect(tab.Button("Find queues")).ToHaveCountAsync(0);
    }

    [BrowserFact]
    public async Task A_higher_limit_does_not_change_what_a_full_queue_does()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using IConnection client = await cluster.ConnectAsync("declarer");
        IChannel channel = await client.CreateChannelAsync(cancellationToken: Token);
        Dictionary<string, object?> arguments = new() { ["x-max-length"] = 1 };
        await channel.QueueDeclareAsync("ring", true, false, false, arguments, cancellationToken: Token);
        await cluster.PublishAsync("ring", "a");
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "queues/ring");

        await tab.ActAsync("Change the limit", "Changed", ("Message limit", "2"));
        await cluster.PublishAsync("ring", "b", "c");

        await Expect(tab.Card("Diagnosis"))
            .ToContainTextAsync("2 messages" + Wording.Of(", so each new message removes the oldest one"));
    }

    [BrowserFact]
    public async Task The_charts_begin_before_the_page_was_opened()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        long openedMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "queues/orders");
        await Expect(tab.Figure("Unacked")).ToHaveTextAsync("20");

        long firstMs = await tab.Page.EvaluateAsync<long>(
            """
            import(new URL('lib/live.js', document.querySelector('script[type=module]').src))
                .then(({ live }) => live.value.queueHistory[0].timeMs)
            """);

        firstMs.ShouldBeLessThan(openedMs);
    }
}
