namespace RaftMQ.Browser.Tests.Support;

/// <summary>The browser is found, and the checks of <see cref="Tab"/> detect errors.</summary>
public sealed class BrowserSetupTests(Chromium chromium)
{
    [Fact]
    public void A_missing_browser_is_explained() =>
        Should.Throw<FileNotFoundException>(() => Chromium.Find(null, "")).Message.ShouldContain("RAFTMQ_CHROMIUM");

    [BrowserFact]
    public async Task A_script_error_and_a_field_without_a_label_are_noticed()
    {
        await using Tab tab = await chromium.OpenAsync();

        await tab.Page.SetContentAsync("<input><script>throw new Error('broken')</script>");

        string[] violations = await tab.AccessibilityViolationsAsync();
        tab.Errors.TryDequeue(out string? error);

        violations.ShouldContain(line => line.StartsWith("label:", StringComparison.Ordinal));
        error.ShouldNotBeNull().ShouldContain("broken");
    }
}
