namespace RaftMQ.Browser.Tests.Playground;

internal static class Stills
{
    /// <summary>Waits until nothing fades or grows any more.</summary>
    public static Task EndAnimationsAsync(this Tab tab) =>
        tab.Page.EvaluateAsync("document.getAnimations().forEach(animation => animation.finish())");

    /// <summary>Saves a screenshot, if screenshots are wanted.</summary>
    public static async Task SaveStillAsync(this Tab tab, string name)
    {
        await tab.EndAnimationsAsync();
        await tab.SaveScreenshotAsync($"playground-{name}");
    }
}
