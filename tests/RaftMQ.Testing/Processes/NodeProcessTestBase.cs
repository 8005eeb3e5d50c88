using System.Diagnostics;
using System.Text.Json;

namespace RaftMQ.Testing.Processes;

/// <summary>Tests that run one node in a separate process. The processes and their files are removed after each test.</summary>
public abstract class NodeProcessTestBase : IAsyncLifetime
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    private readonly List<Process> _processes = [];
    private readonly List<ConfigurationFile> _files = [];

    private protected static string ProgramPath { get; } = ProgramUnderTest.Executable;

    private protected static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private protected int ClientPort { get; } = FreePorts.Take();

    private protected int PeerPort { get; } = FreePorts.Take();

    private protected HttpClient Client => field ??= new HttpClient
    {
        BaseAddress = new Uri($"http://127.0.0.1:{ClientPort}"),
        DefaultRequestHeaders = { Authorization = new("Basic", Convert.ToBase64String("guest:guest"u8)) },
    };

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public ValueTask DisposeAsync()
    {
        foreach (Process process in _processes)
        {
            Signals.SaveCoverage(process);
            process.Kill();
            process.Dispose();
        }

        _files.ForEach(file => file.Dispose());
        GC.SuppressFinalize(this);
        return ValueTask.CompletedTask;
    }

    private protected ConfigurationFile ServeFile() => FileOf($$"""
        {"nodeId": 1, "dataFolder": "data",
         "members": [{"node": 1, "client": "127.0.0.1:{{ClientPort}}", "peer": "127.0.0.1:{{PeerPort}}"}]}
        """);

    private protected ConfigurationFile FileOf(string json)
    {
        var file = new ConfigurationFile(json);
        _files.Add(file);
        return file;
    }

    private protected Process Start(params string[] arguments) => StartProgram(ProgramPath, arguments);

    /// <summary>Starts another program, which in turn runs a node.</summary>
    private protected Process StartProgram(string program, params string[] arguments)
    {
        Process process = Process.Start(new ProcessStartInfo(program, arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardError = true,
        })!;
        _processes.Add(process);
        return process;
    }

    private protected async Task UntilLeader()
    {
        long began = Stopwatch.GetTimestamp();
        using var look = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        while (true)
        {
            try
            {
                JsonElement status = await Client.GetFromJsonAsync<JsonElement>("/status", Cancelled);
                if (status.GetProperty("role").GetString() == "Leader")
                {
                    return;
                }
            }
            catch (HttpRequestException)
            {
                // The port of the node is not open yet.
            }

            Stopwatch.GetElapsedTime(began).ShouldBeLessThan(Limit, "no leader");
            await look.WaitForNextTickAsync(Cancelled);
        }
    }

    private protected async Task Put(string path, string json)
    {
        using var content = new StringContent(json, System.Text.Encoding.UTF8, "application/json");
        using HttpResponseMessage response = await Client.PutAsync(path, content, Cancelled);
        response.IsSuccessStatusCode.ShouldBeTrue();
    }

    private protected static Task Stop(Process process) => Signal(process, "TERM");

    private protected static Task Signal(Process process, string signal) =>
        Shell.RunOtherAsync("kill", [$"-{signal}", $"{process.Id}"]);

    /// <summary>Reads standard error up to the first line that contains a text.</summary>
    private protected static Task<string> UntilSaid(Process process, string text) =>
        UntilLine(process, line => line.Contains(text, StringComparison.Ordinal), text);

    /// <summary>Reads standard error up to the first line of an event.</summary>
    private protected static Task<string> UntilLogged(Process process, LogEvent wanted) =>
        UntilLine(process, line => line.Has(wanted), $"{wanted}");

    private protected static async Task<int> EndOf(Process process)
    {
        await process.WaitForExitAsync(Cancelled).WaitAsync(Limit, Cancelled);
        return process.ExitCode;
    }

    private static async Task<string> UntilLine(Process process, Func<string, bool> matches, string text)
    {
        var said = new List<string>();
        while (await process.StandardError.ReadLineAsync(Cancelled).AsTask().WaitAsync(Limit, Cancelled) is { } line)
        {
            said.Add(line);
            if (matches(line))
            {
                return line;
            }
        }

        throw new InvalidOperationException($"\"{text}\" was never said, but: {string.Join('\n', said)}");
    }
}
