using System.Collections.Concurrent;
using Deque.AxeCore.Commons;
using Deque.AxeCore.Playwright;

namespace RaftMQ.Browser.Tests.Support;

/// <summary>A page in the browser. If a script of the page has failed, the test fails.</summary>
public sealed class Tab : IAsyncDisposable
{
    private static readonly string? ScreenshotFolder = Environment.GetEnvironmentVariable("RAFTMQ_SCREENSHOTS");

    internal Tab(IPage page)
    {
        Page = page;
        page.PageError += (_, error) => Errors.Enqueue(error);
        page.Console += (_, message) =>
        {
            // The browser also logs each request that fails or is refused.
            if (message.Type == "error" && !message.Text.StartsWith("Failed to load resource", StringComparison.Ordinal))
            {
                Errors.Enqueue(message.Text);
            }
        };
    }

    /// <summary>Whether <c>RAFTMQ_SCREENSHOTS</c> names a folder.</summary>
    public static bool SavesScreenshots => !string.IsNullOrEmpty(ScreenshotFolder);

    public IPage Page { get; }

    /// <summary>Exceptions of scripts, and violations of the content security policy.</summary>
    public ConcurrentQueue<string> Errors { get; } = [];

    /// <summary>Saves the whole page as <c>NAME.png</c>, if screenshots are wanted.</summary>
    public Task SaveScreenshotAsync(string name) => SavesScreenshots
        ? Page.ScreenshotAsync(new() { Path = Path.Combine(ScreenshotFolder!, name + ".png"), FullPage = true })
        : Task.CompletedTask;

    /// <summary>Checks the page with the rules of axe, which include WCAG 2 AA.</summary>
    public async Task ShouldBeAccessibleAsync() => (await AccessibilityViolationsAsync()).ShouldBeEmpty(Page.Url);

    /// <summary>A line for each element that breaks a rule of axe.</summary>
    public async Task<string[]> AccessibilityViolationsAsync()
    {
        AxeResult result = await Page.RunAxe();
        return [.. result.Violations.SelectMany(rule => rule.Nodes.Select(node => $"{rule.Id}: {rule.Help}: {node.Html}"))];
    }

    public async ValueTask DisposeAsync()
    {
        await Page.Context.DisposeAsync();
        Errors.ShouldBeEmpty();
    }
}
