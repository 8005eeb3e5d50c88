using System.IO.Compression;
using System.Text.RegularExpressions;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.WebConsole;

/// <summary>How a node serves the web console. RaftMQ.Browser.Tests uses it.</summary>
public sealed partial class ConsoleSiteTests
{
    private const string Chrome =
        "User-Agent: Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36";

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("/console")]
    [InlineData("/console/")]
    public async Task The_page_needs_no_login_and_has_a_strict_policy(string path)
    {
        await using SecuredService node = await SecuredService.StartAsync();

        Reply page = await node.With(null).Get(path);

        (page.Status, page.Header("Cache-Control"), page.Header("X-Content-Type-Options")).ShouldBe((200, "no-cache", "nosniff"));
        string policy = page.Header("Content-Security-Policy")!;
        policy.ShouldStartWith("default-src 'none'");
        policy.ShouldContain("frame-ancestors 'none'");
        policy.ShouldNotContain("unsafe");
    }

    [Fact]
    public async Task Each_file_of_the_page_is_compressed_on_request_and_may_be_cached()
    {
        await using Service service = await Service.StartAsync();
        using var browser = new HttpClient { BaseAddress = new Uri($"http://{service.Address}") };
        browser.DefaultRequestHeaders.Add("Accept-Encoding", "br, gzip");
        string[] paths = [.. Address().Matches((await service.Get("/console")).Body).Select(match => match.Groups[1].Value)];

        paths.Length.ShouldBeGreaterThan(10);
        foreach (string path in paths)
        {
            using HttpResponseMessage file = await browser.GetAsync(path, Cancelled);
            file.Headers.CacheControl!.MaxAge.ShouldBe(TimeSpan.FromDays(365), path);
            Stream compressed = await file.Content.ReadAsStreamAsync(Cancelled);
            using var text = new StreamReader(new GZipStream(compressed, CompressionMode.Decompress));
            (await text.ReadToEndAsync(Cancelled)).ShouldBe((await service.Get(path)).Body);
        }
    }

    [Theory]
    [InlineData("/console/main.js")]
    [InlineData("/console/000000000000/main.js")]
    [InlineData("/console/..%2Fopenapi.json")]
    public async Task Files_of_other_versions_and_other_resources_are_not_found(string path)
    {
        await using Service service = await Service.StartAsync();

        (await service.Get(path)).Status.ShouldBe(404);
    }

    [Theory]
    [InlineData("http://evil.example", 403)]
    [InlineData("http://127.0.0.1:1", 403)]
    [InlineData("null", 403)]
    [InlineData("http://{node}", 201)]
    public async Task Without_TLS_a_browser_names_only_its_origin_and_a_foreign_one_is_refused(string origin, int status)
    {
        await using Service service = await Service.StartAsync();
        using var browser = new HttpClient { BaseAddress = new Uri($"http://{service.Address}") };
        browser.DefaultRequestHeaders.Add("Origin", origin.Replace("{node}", $"{service.Address}", StringComparison.Ordinal));

        using HttpResponseMessage response = await browser.PutAsync("/v1/queues/jobs", null, Cancelled);

        ((int)response.StatusCode).ShouldBe(status);
    }

    [Theory]
    [InlineData(403, Chrome)]
    [InlineData(403, Chrome, "Authorization: Basic Z3Vlc3Q6Z3Vlc3Q=")]
    [InlineData(403, "User-Agent: Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0")]
    [InlineData(200, Chrome, "Sec-Fetch-Site: none")]
    [InlineData(200, "User-Agent: Mozilla/5.0 (Windows NT 10.0; Microsoft Windows 10.0.22631; en-US) PowerShell/7.4.1")]
    [InlineData(200, "User-Agent: curl/8.14.1")]
    public async Task A_browser_that_does_not_name_the_site_cannot_remove_a_message(int status, params string[] headers)
    {
        await using Service service = await Service.StartAsync();
        await service.PutTopic("""{"topic":"jobs"}""");
        await service.PutMessage("""{"topic":"jobs","message":"one"}""");
        using var browser = new HttpClient { BaseAddress = new Uri($"http://{service.Address}") };
        foreach (string[] header in headers.Select(line => line.Split(": ")))
        {
            browser.DefaultRequestHeaders.Add(header[0], header[1]);
        }

        using HttpResponseMessage response = await browser.GetAsync("/message/jobs", Cancelled);
        using HttpResponseMessage list = await browser.GetAsync("/topic", Cancelled);

        ((int)response.StatusCode, (int)list.StatusCode).ShouldBe((status, 200));
        (await service.Get("/v1/queues/jobs")).Json.GetProperty("ready").GetInt32().ShouldBe(status == 200 ? 0 : 1);
    }

    [GeneratedRegex("(?:href|src)=\"([^\"]+)\"")]
    private static partial Regex Address();
}
