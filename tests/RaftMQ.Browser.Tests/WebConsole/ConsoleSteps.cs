namespace RaftMQ.Browser.Tests.WebConsole;

/// <summary>What a user does. Elements are found by role and name, as by a screen reader.</summary>
internal static class ConsoleSteps
{
    /// <summary>Opens the console of a node.</summary>
    /// <param name="page">What follows <c>#/</c>.</param>
    public static async Task<Tab> OpenConsoleAsync(this Chromium chromium, string url, string page = "overview")
    {
        Tab tab = await chromium.OpenAsync();
        await tab.Page.GotoAsync($"{url}/console#/{page}");
        return tab;
    }

    /// <summary>Follows a link within the console, without a reload.</summary>
    public static Task GoAsync(this Tab tab, string page) => tab.Page.EvaluateAsync(
        """
        hash => location.hash === hash || new Promise(done => {
            addEventListener('hashchange', () => requestAnimationFrame(() => done()), { once: true });
            location.hash = hash;
        })
        """,
        $"#/{page}");

    public static ILocator Button(this Tab tab, string name) =>
        tab.Page.GetByRole(AriaRole.Button, new() { Name = name, Exact = true });

    public static ILocator Link(this Tab tab, string name) =>
        tab.Page.GetByRole(AriaRole.Link, new() { Name = name, Exact = true });

    public static ILocator Field(this Tab tab, string label) => tab.Page.GetByLabel(label, new() { Exact = true });

    public static ILocator Card(this Tab tab, string title) =>
        tab.Page.GetByRole(AriaRole.Region, new() { Name = title, Exact = true });

    public static ILocator Row(this Tab tab, string text) => tab.Page.Locator("tbody tr", new() { HasText = text });

    public static ILocator Dialog(this Tab tab) => tab.Page.GetByRole(AriaRole.Dialog);

    public static ILocator Banner(this Tab tab) => tab.Page.Locator(".banner");

    /// <summary>The start of the body in each line of the list of messages.</summary>
    public static ILocator Bodies(this Tab tab) => tab.Page.Locator(".messages td.start");

    /// <summary>Opens a line of the list of messages.</summary>
    /// <returns>How the buttons of the message name it, such as <c>message 18-27</c>.</returns>
    public static async Task<string> OpenMessageAsync(this Tab tab, int line = 0)
    {
        await tab.Page.Locator(".messages .line button").Nth(line).ClickAsync();
        return $"message {await tab.Page.Locator(".messages .message > p:first-child > strong").Last.InnerTextAsync()}";
    }

    /// <summary>The value of a line in a chart.</summary>
    public static ILocator Figure(this Tab tab, string title) =>
        tab.Page.Locator(".legend > div:not([hidden])", new() { HasText = title }).Locator("dd");

    public static async Task LogInAsync(this Tab tab, string user, string password = ConsoleCluster.Password)
    {
        await tab.Field("User").FillAsync(user);
        await tab.Field("Password or token").FillAsync(password);
        await tab.Button("Log in").ClickAsync();
    }

    /// <summary>Opens the dialog of a button, and fills its inputs.</summary>
    public static async Task BeginAsync(this Tab tab, string button, params (string Label, string Value)[] inputs)
    {
        await tab.Button(button).ClickAsync();
        foreach ((string label, string value) in inputs)
        {
            ILocator input = tab.Dialog().GetByLabel(label, new() { Exact = true });
            await input.EvaluateAsync("input => input.closest('details')?.setAttribute('open', '')");
            await (await input.EvaluateAsync<bool>("input => input.matches('select')")
                ? input.SelectOptionAsync(value) : input.FillAsync(value));
        }
    }

    /// <summary>Submits the dialog, and waits for the success notice.</summary>
    public static async Task FinishAsync(this Tab tab, string notice)
    {
        await tab.SubmitAsync();
        await Expect(tab.Page.Locator(".notice, dialog [role=alert] p").Filter(new() { HasTextRegex = new(".") }))
            .ToContainTextAsync(notice);
    }

    public static Task SubmitAsync(this Tab tab) => tab.Dialog().Locator(".primary, .danger").ClickAsync();

    /// <summary>Opens, fills and submits the dialog of a button.</summary>
    public static async Task ActAsync(this Tab tab, string button, string notice, params (string Label, string Value)[] inputs)
    {
        await tab.BeginAsync(button, inputs);
        await tab.FinishAsync(notice);
    }
}
