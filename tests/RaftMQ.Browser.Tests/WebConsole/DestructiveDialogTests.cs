namespace RaftMQ.Browser.Tests.WebConsole;

/// <summary>A dialog says what will be lost and where, and nothing else is lost.</summary>
[Collection(nameof(SharedCluster))]
public sealed class DestructiveDialogTests(Chromium chromium, SharedCluster shared)
{
    [BrowserFact]
    public async Task A_setting_that_removes_messages_says_so_and_needs_the_name()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/queues/precious");
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "queues/precious");

        await ShouldWarnAsync("longer than 1 s will be lost", ("Time to live", "1 s"));
        await ShouldWarnAsync("lost while more than 1 are", ("Message limit", "1"), ("When it is full", "drop-oldest"));
        await ShouldWarnAsync("lost if it is unused for 1 min", ("Delete if unused for", "1 min"));
        await tab.ActAsync("Change settings", "Changed", ("Time to live", "1 s"), ("Type precious to confirm", "precious"));
        await tab.ActAsync("Change settings", "Changed", ("Time to live", "2s"), ("Message limit", "1"));

        async Task ShouldWarnAsync(string loss, params (string Label, string Value)[] inputs)
        {
            await tab.BeginAsync("Change settings", inputs);
            await Expect(tab.Dialog()).ToContainTextAsync(loss);
            await Expect(tab.Button("Save")).ToBeDisabledAsync();
            await tab.Field("Type precious to confirm").FillAsync("precious");
            await Expect(tab.Button("Save")).ToBeEnabledAsync();
            await tab.Button("Cancel").ClickAsync();
        }
    }

    [BrowserFact]
    public async Task Purge_and_delete_count_again_while_paused_and_a_queue_shown_as_empty_keeps_a_new_message()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/queues/counted");
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "queues/counted");
        await tab.Button("Pause updates").ClickAsync();

        await tab.BeginAsync("Purge", ("Type counted to confirm", "counted"));
        await Expect(tab.Dialog()).ToContainTextAsync("0 messages now");
        await cluster.PublishAsync("counted", "one", "two");
        await Expect(tab.Dialog()).ToContainTextAsync("2 messages now");
        await tab.FinishAsync("Purged 2");

        await tab.BeginAsync("Delete", ("Type counted to confirm", "counted"));
        await Expect(tab.Dialog()).ToContainTextAsync("its 0 messages");
        await tab.Page.RouteAsync("**/v1/queues/counted*", async route =>
        {
            bool isReal = route.Request.Method == "DELETE" && !route.Request.Url.Contains("dryRun", StringComparison.Ordinal);
            await (isReal ? cluster.PublishAsync("counted", "late") : Task.CompletedTask);
            await route.ContinueAsync();
        });
        await tab.FinishAsync("nothing was deleted");
        await Expect(tab.Dialog()).ToContainTextAsync("its 1 message");
        await tab.FinishAsync("Deleted counted");
    }

    [BrowserFact]
    public async Task A_repeated_delete_keeps_a_queue_that_was_created_again()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/queues/again");
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "queues/again");
        await tab.BeginAsync("Delete", ("Type again to confirm", "again"));
        await Expect(tab.Dialog()).ToContainTextAsync("its 0 messages");
        await tab.Page.RouteAsync(
            url => url.Contains("ifEmpty", StringComparison.Ordinal) && !url.Contains("dryRun", StringComparison.Ordinal),
            LoseResponseAsync, new() { Times = 1 });

        await tab.SubmitAsync();
        await Expect(tab.Dialog()).ToContainTextAsync("The change may have been made");
        await Expect(tab.Dialog()).ToContainTextAsync("its 1 message");
        await tab.FinishAsync("Deleted again");

        (await cluster.NumberAsync("/v1/queues?search=again", "total")).ShouldBe(1);

        async Task LoseResponseAsync(IRoute route)
        {
            await route.FetchAsync();
            await cluster.SendAsync("PUT /v1/queues/again");
            await cluster.PublishAsync("again", "new");
            await route.AbortAsync();
        }
    }

    [BrowserFact]
    public async Task A_received_message_returns_to_its_virtual_host_without_a_failure_when_the_user_leaves()
    {
        const string Messages = "/v1/queues/held/messages?vhost=away";
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/vhosts/away");
        await cluster.SendAsync("PUT /v1/queues/held?vhost=away");
        await cluster.SendAsync($"POST {Messages}", new { body = "one" });
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "queues/held?vhost=away");

        await ShouldReturnAsync(() => tab.GoAsync("queues"));
        await ShouldReturnAsync(() => tab.Page.ReloadAsync());

        // The user leaves before the response has arrived.
        await tab.Page.RouteAsync("**/receive*", async route =>
        {
            await tab.GoAsync("queues");
            await route.ContinueAsync();
        });
        await tab.BeginAsync("Receive one");
        IResponse settled = await tab.Page.RunAndWaitForResponseAsync(tab.SubmitAsync, "**/held/settle?vhost=away");
        settled.Status.ShouldBe(200);

        async Task ShouldReturnAsync(Func<Task> leave)
        {
            await tab.GoAsync("queues/held?vhost=away");
            await tab.BeginAsync("Receive one");
            await Expect(tab.Dialog()).ToContainTextAsync("In the virtual host away");
            await tab.SubmitAsync();
            await Expect(tab.Dialog()).ToContainTextAsync("After that, a failure is counted");
            await leave();
            await Eventually.TrueAsync(
                async () => (await cluster.SendAsync($"GET {Messages}")).GetRawText().Contains("\"failures\":0"),
                () => "the message is not ready");
        }
    }

    [BrowserFact]
    public async Task A_dialog_that_is_closed_during_its_request_does_not_claim_a_failure()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "queues/unrouted");
        var sent = new TaskCompletionSource<IRoute>();
        await tab.Page.RouteAsync("**/unrouted/messages", route => sent.SetResult(route));

        await tab.BeginAsync("Publish");
        await tab.SubmitAsync();
        await Expect(tab.Dialog()).ToContainTextAsync("Closing this dialog does not cancel it");
        await tab.Button("Close").ClickAsync();
        await (await sent.Task).AbortAsync();

        await Expect(tab.Page.Locator(".notice")).ToContainTextAsync("The change may have been made");
    }

    [BrowserFact]
    public async Task Unbind_names_the_key_and_the_exchange_that_goes_with_it_and_the_focus_stays_in_the_page()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/exchanges/brief", new { type = "direct", autoDelete = true });
        await cluster.SendAsync("POST /v1/exchanges/brief/bindings", new { queue = "unrouted", routingKey = "two  spaces" });
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "queues/unrouted");

        await tab.BeginAsync("Unbind unrouted from brief");
        await Expect(tab.Dialog()).ToContainTextAsync("this exchange will be deleted");
        (await tab.Dialog().Locator("p.note").InnerTextAsync()).ShouldContain("the routing key \"two  spaces\"");
        await tab.FinishAsync("Unbound");

        await Expect(tab.Row("brief")).ToHaveCountAsync(0);
        await Expect(tab.Page.Locator("main")).ToBeFocusedAsync();
    }
}
