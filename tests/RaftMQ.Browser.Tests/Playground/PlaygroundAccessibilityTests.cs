namespace RaftMQ.Browser.Tests.Playground;

/// <summary>Accessibility, small screens, and a calm picture at a high speed.</summary>
public sealed class PlaygroundAccessibilityTests(Chromium chromium, PlaygroundServer server)
{
    [BrowserTheory]
    [InlineData(ColorScheme.Light, 1280)]
    [InlineData(ColorScheme.Dark, 360)]
    public async Task The_page_is_accessible_and_fits_the_screen(ColorScheme scheme, int width)
    {
        await using Tab tab = await server.OpenAsync(
            chromium, "story=figure-8&step=3&at=99000000",
            new() { ColorScheme = scheme, ViewportSize = new() { Width = width, Height = 800 } });

        await tab.SaveStillAsync($"{scheme}-{width}".ToLowerInvariant());

        await tab.ShouldBeAccessibleAsync();
        (await tab.Page.EvaluateAsync<int>("document.documentElement.scrollWidth")).ShouldBe(width);
        float logsAt = (await tab.Page.Locator("#logs").BoundingBoxAsync())!.Y;
        logsAt.ShouldBeLessThan((await tab.Page.Locator("#controls").BoundingBoxAsync())!.Y);
    }

    [BrowserFact]
    public async Task With_reduced_motion_time_waits_for_the_visitor_and_messages_do_not_move()
    {
        await using Tab tab = await server.OpenAsync(chromium, "nodes=3", new() { ReducedMotion = ReducedMotion.Reduce });
        await Expect(tab.Page.Locator("#play")).ToHaveAttributeAsync("aria-label", "Play");
        await tab.Page.Locator("#publish").ClickAsync();
        string? place = await tab.Page.Locator(".flight.request").GetAttributeAsync("transform");
        string before = await tab.Page.Locator("#clock").InnerTextAsync();

        await tab.Page.GetByLabel("Speed").FillAsync("2");
        await tab.Page.Locator("#play").ClickAsync();
        await Expect(tab.Page.Locator("#clock")).Not.ToHaveTextAsync(before);

        (await tab.Page.Locator(".flight.request").GetAttributeAsync("transform")).ShouldBe(place);
    }

    [BrowserFact]
    public async Task In_real_time_links_light_up_and_no_message_is_drawn()
    {
        await using Tab tab = await server.OpenAsync(chromium, "nodes=5&do=0.traffic.on");
        await tab.Page.GetByLabel("Speed").FillAsync("10");
        await Expect(tab.Page.Locator(".link[data-busy]")).ToHaveCountAsync(4);

        int drawn = await tab.Page.EvaluateAsync<int>("""
            async () => {
                let drawn = 0;
                for (let frame = 0; frame < 30; frame++) {
                    await new Promise(requestAnimationFrame);
                    drawn += document.querySelectorAll('.flight').length;
                }
                return drawn;
            }
            """);

        drawn.ShouldBe(0);
    }
}
