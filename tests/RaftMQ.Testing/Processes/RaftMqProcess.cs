using System.Diagnostics;
using System.Text;

namespace RaftMQ.Testing.Processes;

/// <summary>A process of the program under test, with its output.</summary>
public sealed class RaftMqProcess : IDisposable
{
    private static readonly string Program = ProgramUnderTest.Executable;

    private readonly StringBuilder _output = new();
    private readonly Lock _gate = new();

    private RaftMqProcess(Process process) => Process = process;

    public Process Process { get; }

    public string Output
    {
        get
        {
            lock (_gate)
            {
                return _output.ToString();
            }
        }
    }

    public bool HasExited => Process.HasExited;

    public int ExitCode => Process.ExitCode;

    public static RaftMqProcess Start(params string[] arguments) => Start(new Dictionary<string, string>(), null, arguments);

    /// <summary>Starts the program.</summary>
    /// <param name="environment">Additional environment variables.</param>
    /// <param name="openFiles">The limit on open files, or null for the limit of the test process.</param>
    public static RaftMqProcess Start(
        IReadOnlyDictionary<string, string> environment, int? openFiles, params string[] arguments) =>
        StartProgram(Program, environment, openFiles, arguments);

    /// <summary>Starts a given executable, such as that of an older release.</summary>
    public static RaftMqProcess StartProgram(
        string program, IReadOnlyDictionary<string, string> environment, int? openFiles, string[] arguments)
    {
        string[] limited = openFiles is { } files ? ["sh", "-c", $"ulimit -n {files} && exec \"$@\"", "sh"] : [];
        string[] command = [.. limited, program, .. arguments];
        var start = new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            RedirectStandardInput = true,
        };

        // The stored contexts of the developer must not affect a test.
        start.Environment["XDG_CONFIG_HOME"] = AppContext.BaseDirectory + "no-settings";
        foreach ((string name, string value) in environment)
        {
            start.Environment[name] = value;
        }

        var running = new RaftMqProcess(new Process { StartInfo = start });
        running.Process.OutputDataReceived += (_, line) => running.Hear(line.Data);
        running.Process.ErrorDataReceived += (_, line) => running.Hear(line.Data);
        running.Process.Start();
        running.Process.BeginOutputReadLine();
        running.Process.BeginErrorReadLine();
        return running;
    }

    /// <summary>Starts the program with a standard output that is already full and that nobody reads.</summary>
    public static Process StartUnread(params string[] arguments) => Process.Start(
        new ProcessStartInfo("sh", ["-c", "cat /dev/zero & sleep 0.3; kill $!; exec \"$0\" \"$@\"", Program, .. arguments])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;

    public async Task<int> ExitAsync(TimeSpan? patience = null)
    {
        using var limit = new CancellationTokenSource(patience ?? Eventually.Patience);
        await Process.WaitForExitAsync(limit.Token);
        return Process.ExitCode;
    }

    public void Kill()
    {
        if (!Process.HasExited)
        {
            Process.Kill();
        }

        Process.WaitForExit();
    }

    public void Dispose()
    {
        Signals.SaveCoverage(Process);
        Kill();
        Process.Dispose();
    }

    private void Hear(string? line)
    {
        if (line is not null)
        {
            lock (_gate)
            {
                _output.AppendLine(line);
            }
        }
    }
}
