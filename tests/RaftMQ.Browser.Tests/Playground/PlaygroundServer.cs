using System.Diagnostics;

[assembly: AssemblyFixture(typeof(RaftMQ.Browser.Tests.Playground.PlaygroundServer))]

namespace RaftMQ.Browser.Tests.Playground;

/// <summary>
/// Runs <c>raftmq-simulator --open</c> on first use. That command builds the playground and serves it as static files.
/// </summary>
public sealed class PlaygroundServer : IDisposable
{
    private Process? _simulator;

    /// <summary>The URL that the simulator has printed, and the trace hash of the simulation.</summary>
    public (string Url, string TraceHash) Run => field == default ? field = Start() : field;

    /// <summary>Opens an address of the playground, and waits until it is shown.</summary>
    public async Task<Tab> OpenAsync(Chromium chromium, string address, BrowserNewContextOptions? options = null)
    {
        Tab tab = await chromium.OpenAsync(options ?? new() { ViewportSize = new() { Width = 1280, Height = 800 } });
        await tab.Page.GotoAsync($"{Run.Url.Split('#')[0]}#{address}");
        await tab.Page.Locator(".node, #error:visible").First.WaitForAsync();
        return tab;
    }

    public void Dispose()
    {
        _simulator?.Kill(entireProcessTree: true);
        _simulator?.Dispose();
    }

    private (string Url, string TraceHash) Start()
    {
        string program = Path.Combine(AppContext.BaseDirectory, "raftmq-simulator.dll");
        var start = new ProcessStartInfo("dotnet", [program, "--seed", "7", "--events", "1500", "--open"])
        {
            RedirectStandardOutput = true,
            Environment = { ["BROWSER"] = "true" },
        };
        _simulator = Process.Start(start)!;
        var lines = new List<string>();
        while (_simulator.StandardOutput.ReadLine() is { } line)
        {
            lines.Add(line);
            if (line.Split(' ') is ["open", var url])
            {
                return (url, lines[0].Split(' ')[^1]);
            }
        }

        throw new InvalidOperationException($"the simulator does not serve the playground:\n{string.Join('\n', lines)}");
    }
}
