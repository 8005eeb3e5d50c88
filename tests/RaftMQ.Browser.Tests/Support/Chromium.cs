using Xunit.Sdk;
using Xunit.v3;

[assembly: AssemblyFixture(typeof(Chromium))]

// Two cores are enough for only one page and one cluster.
[assembly: Parallelization(Mode = ParallelMode.None)]

namespace RaftMQ.Browser.Tests.Support;

/// <summary>
/// The browser that all tests share. A test class gets it as a parameter of its constructor. It starts when the first test opens
/// a tab.
/// </summary>
public sealed class Chromium : IAsyncDisposable
{
    private const string Variable = "RAFTMQ_CHROMIUM";
    private const int PatienceMs = 30_000;

    /// <summary>The first name is the headless build of Chromium.</summary>
    private static readonly string[] Names = ["chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"];

    private IPlaywright? _playwright;
    private IBrowser? _browser;

    /// <summary>Opens an empty tab with its own cookies and storage.</summary>
    public async Task<Tab> OpenAsync(BrowserNewContextOptions? options = null)
    {
        IBrowserContext context = await (_browser ??= await StartAsync()).NewContextAsync(options);
        context.SetDefaultTimeout(PatienceMs);
        return new Tab(await context.NewPageAsync());
    }

    public async ValueTask DisposeAsync()
    {
        await (_browser?.DisposeAsync() ?? ValueTask.CompletedTask);
        _playwright?.Dispose();
    }

    /// <summary>Returns the named program, or else the first browser in the folders.</summary>
    internal static string Find(string? named, string? folders) => named is { Length: > 0 } ? named
        : Names.SelectMany(
                _ => (folders ?? "").Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries),
                (name, folder) => Path.Combine(folder, name))
            .FirstOrDefault(File.Exists)
        ?? throw new FileNotFoundException($"chromium is not on PATH; install it, or name the program in {Variable}");

    private async Task<IBrowser> StartAsync()
    {
        SetDefaultExpectTimeout(PatienceMs);
        _playwright ??= await Playwright.CreateAsync();
        return await _playwright.Chromium.LaunchAsync(new BrowserTypeLaunchOptions
        {
            ExecutablePath = Find(Environment.GetEnvironmentVariable(Variable), Environment.GetEnvironmentVariable("PATH")),

            // With such a name, the browser does not trust a node as it trusts localhost.
            Args = ["--disable-gpu", "--disable-quic", "--host-resolver-rules=MAP *-host 127.0.0.1"],
        });
    }
}
