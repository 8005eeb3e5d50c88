using System.Globalization;
using System.Text.Json;
using RaftMQ.Contracts;

namespace RaftMQ.Browser.Tests.WebConsole;

/// <summary>An operator pages through the messages of a queue or a stream, and changes several at once.</summary>
[Collection(nameof(SharedCluster))]
public sealed class BrowsingTests(Chromium chromium, SharedCluster shared)
{
    [BrowserFact]
    public async Task Fifty_messages_fit_two_screens_and_a_line_opens_the_whole_message_by_keyboard()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        string large = new string('x', 30_000) + " the end";
        await cluster.SendAsync("PUT /v1/queues/compact", new { maxPerGroup = 100 });
        await cluster.SendAsync("POST /v1/exchanges/amq.direct/bindings", new { queue = "compact", routingKey = "cart.paid" });
        await cluster.SendAsync("POST /v1/exchanges/amq.direct/messages", new
        {
            messages = Bodies(1, 59).Prepend(large).Select(body => new { body, routingKey = "cart.paid", group = "anna" }),
        });
        await cluster.SettleNextAsync("compact", "release");
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "queues/compact");

        await Expect(tab.Bodies()).ToHaveCountAsync(50);
        await Expect(tab.Page.Locator(".line").First.Locator("td"))
            .ToContainTextAsync(["ready", "s", "cart.paid", "anna", "1", "29.3 KiB", "xxx"]);
        foreach ((int width, int height) in ((int, int)[])[(390, 844), (1_280, 720)])
        {
            await tab.Page.SetViewportSizeAsync(width, height);
            LocatorBoundingBoxResult box = (await tab.Page.Locator(".messages").BoundingBoxAsync())!;
            box.Height.ShouldBeLessThan(2 * height);
            (box.X + box.Width).ShouldBeLessThan(width);
        }

        await tab.Field("Select all on this page").FocusAsync();
        foreach (string key in (string[])["Tab", "Space", "Tab", "Enter"])
        {
            await tab.Page.Keyboard.PressAsync(key);
        }

        await Expect(Status(tab)).ToHaveTextAsync("1 selected");
        await Expect(tab.Page.Locator(".messages pre")).ToHaveTextAsync(large);
        await tab.ShouldLookRightAsync("browse");
        await cluster.SendAsync("DELETE /v1/queues/compact");
    }

    [BrowserFact]
    public async Task The_next_page_begins_after_the_last_line_although_a_consumer_has_removed_messages()
    {
        (ConsoleCluster cluster, Tab tab) = await OpenAsync("paged", settings: null, messages: 120);
        await using Tab closed = tab;
        await Expect(tab.Bodies()).ToHaveTextAsync(Bodies(0, 50));
        await Expect(tab.Button("Previous")).ToBeDisabledAsync();
        await tab.Button("Pause updates").ClickAsync();
        await tab.OpenMessageAsync();

        await cluster.SendAsync("POST /v1/queues/paged/receive", new { maxMessages = 30, autoAccept = true });
        await tab.Button("Next").ClickAsync();

        await Expect(tab.Bodies()).ToHaveTextAsync(Bodies(50, 50));
        await tab.Button("Next").ClickAsync();
        await Expect(tab.Bodies()).ToHaveTextAsync(Bodies(100, 20));
        await Expect(tab.Button("Next")).ToBeDisabledAsync();
        await tab.Button("Previous").ClickAsync();
        await Expect(tab.Bodies()).ToHaveTextAsync(Bodies(50, 50));
        await tab.Button("Parked 0").ClickAsync();
        await Expect(tab.Card("Browse messages")).ToContainTextAsync("No message is parked");
        await tab.GoAsync("queues/paged");
        await Expect(tab.Bodies()).ToHaveTextAsync(Bodies(30, 50));
        await cluster.SendAsync("DELETE /v1/queues/paged");
    }

    [BrowserFact]
    public async Task Selected_messages_stay_in_the_list_and_the_result_counts_those_that_were_gone_or_unacked()
    {
        (ConsoleCluster cluster, Tab tab) = await OpenAsync("selected", settings: null, messages: 60);
        await using Tab closed = tab;
        await tab.Field("Select all on this page").CheckAsync();
        await tab.Page.Locator(".line input").Last.UncheckAsync();
        await cluster.SendAsync("POST /v1/queues/selected/receive", new { maxMessages = 3, autoAccept = true });
        await cluster.SendAsync("POST /v1/queues/selected/receive", new { visibilityTimeoutMs = 900_000 });
        await Expect(tab.Button("Ready 56")).ToBeVisibleAsync();
        await tab.Page.WaitForResponseAsync("**/v1/queues/selected?diagnose=true");

        await tab.BeginAsync("Delete selected");
        await Expect(tab.Dialog()).ToContainTextAsync("49 selected messages");
        await tab.ShouldLookRightAsync("dialog-several");
        await tab.SubmitAsync();

        await Expect(tab.Dialog()).ToContainTextAsync("Deleted 45 of 49 messages");
        await Expect(tab.Dialog().Locator(".note"))
            .ToContainTextAsync(["3 messages: Already gone", $"1 message: {ProblemResponse.Of(Reason.MessageHeld, "").Title}"]);
        await tab.ShouldLookRightAsync("result-several");
        await Expect(tab.Bodies()).ToHaveTextAsync(Bodies(49, 11));
        await cluster.SendAsync("DELETE /v1/queues/selected");
    }

    [BrowserFact]
    public async Task Selected_parked_messages_are_redriven_and_then_moved_in_their_order()
    {
        (ConsoleCluster cluster, Tab tab) = await OpenAsync("several", settings: null, messages: 4);
        await using Tab closed = tab;
        await cluster.SendAsync("PUT /v1/queues/several.target");
        for (int i = 0; i < 3; i++)
        {
            await cluster.SettleNextAsync("several", "reject");
        }

        await tab.Button("Parked 3").ClickAsync();
        await Expect(tab.Bodies()).ToHaveTextAsync(Bodies(0, 3));
        await tab.Field("Select all on this page").CheckAsync();
        await tab.ActAsync("Redrive selected", "Redrove 3 messages");
        await tab.Button("Ready 4").ClickAsync();
        await tab.Field("Select all on this page").CheckAsync();
        await Expect(tab.Button("Redrive selected")).ToHaveCountAsync(0);
        await tab.BeginAsync("Move selected", ("Target queue", "several.target"));
        (await tab.Dialog().Locator(".command code").InnerTextAsync()).Split('\n').Distinct().Count().ShouldBe(4);
        await tab.FinishAsync("Moved 4 messages");

        await tab.GoAsync("queues/several.target");
        await Expect(tab.Bodies()).ToHaveTextAsync(Bodies(0, 4));
        await cluster.SendAsync("DELETE /v1/queues/several");
        await cluster.SendAsync("DELETE /v1/queues/several.target");
    }

    [BrowserFact]
    public async Task The_target_of_a_move_is_prefilled_only_if_all_dead_letters_have_one_origin()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/queues/mixed");
        foreach (string origin in (string[])["mixed.a", "mixed.a", "mixed.b"])
        {
            await cluster.SendAsync($"PUT /v1/queues/{origin}", new { deadLetterQueue = "mixed" });
            await cluster.PublishAsync(origin, "dead");
            await cluster.SettleNextAsync(origin, "reject");
            await cluster.SendAsync($"DELETE /v1/queues/{origin}");
        }

        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), "queues/mixed");
        await Expect(tab.Bodies()).ToHaveCountAsync(3);
        await tab.Field("Select all on this page").CheckAsync();
        await tab.BeginAsync("Move selected");
        await Expect(tab.Field("Target queue")).ToHaveValueAsync("");

        await tab.Button("Cancel").ClickAsync();
        await tab.Page.Locator(".line input").Last.UncheckAsync();
        await tab.BeginAsync("Move selected");
        await Expect(tab.Field("Target queue")).ToHaveValueAsync("mixed.a");
        await cluster.SendAsync("DELETE /v1/queues/mixed");
    }

    [BrowserFact]
    public async Task Selected_messages_are_deleted_in_their_virtual_host_although_another_one_is_shown_meanwhile()
    {
        (ConsoleCluster cluster, Tab tab) = await OpenAsync("switched", settings: null, messages: 3);
        await using Tab closed = tab;
        await tab.Page.RouteAsync("**/switched/messages/*.0.1", async route =>
        {
            await tab.GoAsync("queues?vhost=another");
            await route.ContinueAsync();
        });

        await tab.Field("Select all on this page").CheckAsync();
        await tab.ActAsync("Delete selected", "Deleted 3 messages");

        tab.Page.Url.ShouldContain("vhost=another");
        await cluster.SendAsync("DELETE /v1/queues/switched");
    }

    [BrowserFact]
    public async Task After_a_lost_response_no_further_selected_message_is_deleted_and_the_result_says_so()
    {
        (ConsoleCluster cluster, Tab tab) = await OpenAsync("interrupted", settings: null, messages: 5);
        await using Tab closed = tab;
        await tab.Page.RouteAsync("**/interrupted/messages/*.0.3", route => route.AbortAsync());

        await tab.Field("Select all on this page").CheckAsync();
        await tab.BeginAsync("Delete selected");
        await tab.SubmitAsync();

        await Expect(tab.Dialog()).ToContainTextAsync("Deleted 2 of 5 messages");
        await Expect(tab.Dialog().Locator(".note")).ToContainTextAsync(["may have been made", "2 messages: Not tried"]);
        await Expect(tab.Bodies()).ToHaveTextAsync(Bodies(2, 3));
        await cluster.SendAsync("DELETE /v1/queues/interrupted");
    }

    [BrowserFact]
    public async Task A_stream_begins_with_its_newest_messages_and_is_paged_in_both_directions()
    {
        (ConsoleCluster cluster, Tab tab) = await OpenAsync("history", new { stream = true, maxMessages = 110 }, messages: 130);
        await using Tab closed = tab;

        await Expect(tab.Bodies()).ToHaveTextAsync(NewestFirst(80, 50));
        await Expect(tab.Button("Newer")).ToBeDisabledAsync();
        await tab.Button("Older").ClickAsync();
        await Expect(tab.Bodies()).ToHaveTextAsync(NewestFirst(30, 50));
        await tab.Button("Older").ClickAsync();
        await Expect(tab.Bodies()).ToHaveTextAsync(NewestFirst(20, 10));
        await Expect(tab.Button("Older")).ToBeDisabledAsync();
        await tab.Button("Newer").ClickAsync();
        await Expect(tab.Bodies()).ToHaveTextAsync(NewestFirst(30, 50));
        await tab.Button("Oldest").ClickAsync();
        await Expect(tab.Bodies()).ToHaveTextAsync(Bodies(20, 50));
        string message = await tab.OpenMessageAsync(1);
        await tab.ShouldLookRightAsync("browse-stream");

        IDownload file = await tab.Page.RunAndWaitForDownloadAsync(() => tab.ActAsync($"Download {message}", "Downloaded"));
        (await File.ReadAllTextAsync(await file.PathAsync(), TestContext.Current.CancellationToken)).ShouldBe(Bodies(21, 1)[0]);
        await tab.Field("Text or header=value").FillAsync(": 77}");
        await tab.Button("Search").ClickAsync();
        await Expect(tab.Bodies()).ToHaveTextAsync(Bodies(77, 1));
        await cluster.SendAsync("DELETE /v1/queues/history");
    }

    [BrowserFact]
    public async Task A_stream_is_read_from_an_offset_and_an_offset_outside_of_it_is_explained()
    {
        (ConsoleCluster cluster, Tab tab) = await OpenAsync("offsets", new { stream = true, maxMessages = 10 }, messages: 30);
        await using Tab closed = tab;

        await GoToAsync("25");
        await tab.Page.ReloadAsync();
        await Expect(tab.Bodies()).ToHaveTextAsync(Bodies(25, 5));
        await GoToAsync("0");
        await Expect(tab.Card("Browse messages")).ToContainTextAsync("has removed offset 0. The list begins with the oldest");
        await Expect(tab.Bodies()).ToHaveTextAsync(Bodies(20, 10));
        await tab.ShouldLookRightAsync("removed-offset");
        await GoToAsync("30");
        await Expect(tab.Card("Browse messages")).ToContainTextAsync("No message has this offset yet");
        await GoToAsync("31");
        await Expect(tab.Card("Browse messages")).ToContainTextAsync(Wording.Of("the next published message gets offset 30"));
        await cluster.SendAsync("DELETE /v1/queues/offsets");

        async Task GoToAsync(string offset)
        {
            await tab.Field("Offset").FillAsync(offset);
            await tab.Field("Offset").PressAsync("Enter");
        }
    }

    [BrowserFact]
    public async Task A_stream_is_read_from_a_time_in_the_zone_of_the_browser()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync("PUT /v1/queues/times", new { stream = true });
        await cluster.PublishAsync("times", "early");
        long second = (await PublishedMsAsync() / 1_000) + 1;
        await Eventually.TrueAsync(
            () => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() > (second * 1_000) + 500, () => "the second has not passed");
        await cluster.PublishAsync("times", "late");
        await using Tab tab = await chromium.OpenAsync(new() { TimezoneId = "Asia/Tokyo" });
        await tab.Page.GotoAsync($"{cluster.Url(1)}/console#/queues/times");

        await GoToAsync(second);
        await Expect(tab.Bodies()).ToHaveTextAsync(["late"]);
        await GoToAsync(second + 3_600);
        await Expect(tab.Card("Browse messages")).ToContainTextAsync("No message was published at or after");
        await tab.Button("Older").ClickAsync();
        await Expect(tab.Bodies()).ToHaveTextAsync(["early", "late"]);
        await cluster.SendAsync("DELETE /v1/queues/times");

        async Task<long> PublishedMsAsync()
        {
            JsonElement read = await cluster.SendAsync("POST /v1/queues/times/read");
            return read.GetProperty("messages")[0].GetProperty("publishedMs").GetInt64();
        }

        async Task GoToAsync(long seconds)
        {
            DateTimeOffset inTokyo = DateTimeOffset.FromUnixTimeSeconds(seconds).ToOffset(TimeSpan.FromHours(9));

            // The input refuses a time that ends in ":00".
            string format = inTokyo.Second == 0 ? "yyyy-MM-ddTHH:mm" : "s";
            await tab.Field("Local time").FillAsync(inTokyo.ToString(format, CultureInfo.InvariantCulture));
            await tab.Button("Go to time").ClickAsync();
        }
    }

    [BrowserFact]
    public async Task The_live_tail_keeps_fifty_lines_can_be_paused_and_ends_with_its_page()
    {
        (ConsoleCluster cluster, Tab tab) = await OpenAsync("tail", new { stream = true }, messages: 2);
        await using Tab closed = tab;
        int reads = 0;
        tab.Page.Request += (_, request) => reads += request.Url.EndsWith("/tail/read", StringComparison.Ordinal) ? 1 : 0;

        await tab.Button("Live tail").ClickAsync();
        await cluster.PublishAsync("tail", Bodies(2, 1));
        await Expect(tab.Bodies()).ToHaveTextAsync(NewestFirst(0, 3));
        await cluster.PublishAsync("tail", Bodies(3, 297));
        await Expect(tab.Bodies()).ToHaveTextAsync(NewestFirst(250, 50));

        await tab.Button("Pause tail").ClickAsync();
        await cluster.PublishAsync("tail", Bodies(300, 1));
        await ShouldNotReadWhileAsync("**/v1/queues/tail?diagnose=true");
        await Expect(tab.Bodies()).ToHaveTextAsync(NewestFirst(250, 50));
        await tab.Button("Live tail").ClickAsync();
        await Expect(tab.Bodies()).ToHaveTextAsync(NewestFirst(251, 50));

        await tab.GoAsync("queues");
        await ShouldNotReadWhileAsync("**/v1/queues?*");
        await cluster.SendAsync("DELETE /v1/queues/tail");

        // The page repeats the other request every two seconds, which is twice the interval of the tail.
        async Task ShouldNotReadWhileAsync(string other)
        {
            await tab.Page.WaitForResponseAsync(other);
            int before = reads;
            await tab.Page.WaitForResponseAsync(other);
            reads.ShouldBe(before);
        }
    }

    [BrowserFact]
    public async Task A_setting_without_a_limit_says_unlimited_and_a_limit_of_zero_says_zero()
    {
        (ConsoleCluster cluster, Tab tab) = await OpenAsync("words", new { maxFailures = 3 }, messages: 1);
        await using Tab closed = tab;
        await Expect(tab.Card("Settings")).ToContainTextAsync("Message limitunlimited");

        await tab.ActAsync("Change settings", "Changed", ("Failure limit", ""), ("Limit of parked messages", "0"));

        await Expect(tab.Card("Settings")).ToContainTextAsync("Failure limitunlimited");
        await Expect(tab.Card("Settings")).ToContainTextAsync("Limit of parked messages0");
        await tab.BeginAsync("Change settings");
        await Expect(tab.Field("Failure limit")).ToHaveValueAsync("");
        await Expect(tab.Field("Failure limit")).ToHaveAttributeAsync("placeholder", "unlimited");
        await cluster.SendAsync("DELETE /v1/queues/words");
    }

    private static string[] Bodies(int first, int count) =>
        [.. Enumerable.Range(first, count).Select(number => $$"""{"cart": {{number}}}""")];

    private static string[] NewestFirst(int first, int count) => [.. Enumerable.Reverse(Bodies(first, count))];

    private static ILocator Status(Tab tab) => tab.Card("Browse messages").GetByRole(AriaRole.Status);

    private async Task<(ConsoleCluster Cluster, Tab Tab)> OpenAsync(string queue, object? settings, int messages)
    {
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync($"PUT /v1/queues/{queue}", settings);
        await cluster.PublishAsync(queue, Bodies(0, messages));
        return (cluster, await chromium.OpenConsoleAsync(cluster.Url(1), $"queues/{queue}"));
    }
}
