namespace RaftMQ.Browser.Tests.WebConsole;

/// <summary>Checks pages in both themes and three widths.</summary>
internal static class Appearance
{
    private static readonly (int Width, int Height)[] Screens = [(375, 740), (768, 1_024), (1_280, 720)];

    /// <summary>The page fits each screen. Screenshots are saved if they are wanted.</summary>
    /// <param name="name">The prefix of the names of the screenshots.</param>
    /// <param name="withAxe">Whether axe checks the page, on a dark phone and a light desktop.</param>
    public static async Task ShouldLookRightAsync(this Tab tab, string name, bool withAxe = true)
    {
        foreach ((int width, int height) in Screens)
        {
            await tab.Page.SetViewportSizeAsync(width, height);
            foreach (ColorScheme theme in (ColorScheme[])[ColorScheme.Dark, ColorScheme.Light])
            {
                bool isChecked = withAxe && (width, theme) is (375, ColorScheme.Dark) or (1_280, ColorScheme.Light);
                if (isChecked || Tab.SavesScreenshots)
                {
                    await tab.Page.EmulateMediaAsync(new() { ColorScheme = theme });
                    await tab.SaveScreenshotAsync($"{name}-{theme}-{width}".ToLowerInvariant());
                    await (isChecked ? tab.ShouldBeAccessibleAsync() : Task.CompletedTask);
                }
            }

            (await tab.Page.EvaluateAsync<int>("document.documentElement.scrollWidth")).ShouldBe(width, $"the width of {name}");
        }
    }

    /// <summary>Opens a page, and waits until it has its data or says why it has none.</summary>
    public static async Task LoadAsync(this Tab tab, string page)
    {
        await tab.GoAsync(page);
        await Expect(tab.Page.Locator("main h1")).ToBeVisibleAsync();
        await Expect(tab.Page.Locator(".loading")).ToHaveCountAsync(0);
    }

    /// <summary>All pages. The overview is last, so that its charts have a history.</summary>
    public static string[] Pages(string queue) =>
        ["queues", $"queues/{queue}", "exchanges", "connections", "cluster", "limits", "users", "overview"];

    public static async Task AllPagesShouldLookRightAsync(this Tab tab, string cluster, string queue, bool withAxe)
    {
        foreach (string page in Pages(queue))
        {
            await tab.LoadAsync(page);
            await tab.ShouldLookRightAsync($"{cluster}-{(page.Contains('/') ? "queue" : page)}", withAxe || page == "overview");
        }
    }
}
