namespace RaftMQ.Browser.Tests.Playground;

/// <summary>The stories, played in the browser as a visitor does.</summary>
public sealed class PlaygroundStoryTests(Chromium chromium, PlaygroundServer server)
{
    [BrowserFact]
    public async Task Every_story_is_played_to_its_end_and_all_its_claims_hold()
    {
        await using Tab tab = await server.OpenAsync(chromium, string.Empty);
        IPage page = tab.Page;
        await page.GetByLabel("Speed").FillAsync("10");
        ILocator stories = page.Locator("#stories option");
        await Expect(stories).ToHaveCountAsync(9);

        foreach (ILocator story in await stories.AllAsync())
        {
            string name = (await story.GetAttributeAsync("value"))!;
            await Expect(page.Locator("#choice")).ToHaveValueAsync(name);
            int steps = await page.Locator("#steps button").CountAsync();
            for (int step = 1; step <= steps; step++)
            {
                await Expect(page.Locator("#story[data-ended] [aria-current]")).ToHaveTextAsync($"{step}");

                (await page.Locator("#claims .holds").CountAsync()).ShouldBeGreaterThan(0, $"{name}, step {step}");
                (await page.Locator("#claims .fails, #story.failed").AllInnerTextsAsync()).ShouldBeEmpty();
                await tab.SaveStillAsync($"{name}-{step}");
                await page.Locator("#next").DispatchEventAsync("click");
            }
        }

        await Expect(page.Locator("#choice")).ToHaveValueAsync("free");
    }

    [BrowserFact]
    public async Task An_entry_is_drawn_as_open_and_then_as_committed()
    {
        await using Tab tab = await server.OpenAsync(chromium, "story=replication&step=2");
        ILocator Entries(string state) => tab.Page.Locator($"#logs .entry.{state}", new() { HasText = "m1" });

        await Expect(Entries("open")).ToHaveCountAsync(5);
        await Expect(tab.Page.Locator("#story[data-ended]")).ToBeVisibleAsync();
        await tab.Page.Locator("#next").ClickAsync();

        await Expect(Entries("committed")).ToHaveCountAsync(1);
        await Expect(tab.Page.Locator("#notes li").First).ToContainTextAsync("Node 1 commits");
    }

    [BrowserFact]
    public async Task The_election_timers_run_down_without_a_leader()
    {
        await using Tab tab = await server.OpenAsync(chromium, "nodes=3&do=0.pause.1&at=0");
        async Task<double> LeftAsync() => await tab.Page.Locator(".node[data-node='2'] .timer")
            .EvaluateAsync<double>("timer => parseFloat(timer.getAttribute('stroke-dasharray'))");
        async Task StepAsync()
        {
            string before = await tab.Page.Locator("#clock").InnerTextAsync();
            await tab.Page.Locator("#forward").ClickAsync();
            await Expect(tab.Page.Locator("#clock")).Not.ToHaveTextAsync(before);
        }

        // The last heartbeat arrives in the first step.
        await StepAsync();
        double first = await LeftAsync();
        await StepAsync();

        (await LeftAsync()).ShouldBeInRange(1, first - 5);
    }

    [BrowserFact]
    public async Task A_step_is_left_and_resumed()
    {
        await using Tab tab = await server.OpenAsync(chromium, "story=replication&step=2");
        IPage page = tab.Page;
        string sentence = await page.Locator("#sentence").InnerTextAsync();
        await page.GetByLabel("Speed").FillAsync("10");

        await page.Locator("#leave").PressAsync("Enter");
        await Expect(page.Locator("#next")).ToBeFocusedAsync();
        await page.Locator("#crash").ClickAsync();
        await Expect(page.Locator(".node.leader .term")).ToHaveTextAsync("term 2");
        await page.GetByText("Resume the story", new() { Exact = true }).ClickAsync();

        await Expect(page.Locator("#sentence")).ToHaveTextAsync(sentence);
        await Expect(page.Locator(".node.leader .term")).ToHaveTextAsync("term 1");
    }
}
