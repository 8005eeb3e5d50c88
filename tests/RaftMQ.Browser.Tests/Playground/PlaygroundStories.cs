namespace RaftMQ.Browser.Tests.Playground;

/// <summary>The stories, played in the browser as a visitor does.</summary>
public sealed class PlaygroundStories(Chromium chromium, PlaygroundServer server)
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
