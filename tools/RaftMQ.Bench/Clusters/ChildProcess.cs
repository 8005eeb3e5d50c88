using System.ComponentModel;
using System.Diagnostics;

namespace RaftMQ.Bench.Clusters;

/// <summary>A process that the benchmark started. Disposing it is like <c>kill -9</c>.</summary>
internal sealed class ChildProcess : IDisposable
{
    /// <summary>Enough for the list of sockets of a busy machine.</summary>
    private const int KeptLines = 200_000;
    private const int ShownLines = 20;
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);

    private readonly Process _process;
    private readonly Queue<string> _lines = [];

    private ChildProcess(ProcessStartInfo start)
    {
        _process = new Process { StartInfo = start };
        _process.OutputDataReceived += (_, output) => Keep(output.Data);
        _process.ErrorDataReceived += (_, output) => Keep(output.Data);
        _process.Start();
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public int Id => _process.Id;

    public bool HasExited => _process.HasExited;

    public string LastLines => string.Join('\n', Lines().TakeLast(ShownLines));

    public static ChildProcess Start(string program, string[] arguments, Dictionary<string, string>? environment = null)
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach ((string name, string value) in environment ?? [])
        {
            start.Environment[name] = value;
        }

        try
        {
            return Interruption.Undo(() => new ChildProcess(start));
        }
        catch (Win32Exception failure)
        {
            throw new BenchFailedException(
                $"cannot start {program}: {new Win32Exception(failure.NativeErrorCode).Message}; check the path, or install it");
        }
    }

    /// <summary>Waits for the exit. Returns the lines of the output, or null if the exit code is not 0.</summary>
    public string[]? ReadToEnd()
    {
        if (!_process.WaitForExitAsync().Wait(Timeout))
        {
            throw new BenchFailedException($"{_process.StartInfo.FileName} has not ended within {Timeout.TotalSeconds} s");
        }

        return _process.ExitCode == 0 ? Lines() : null;
    }

    public void Dispose()
    {
        _process.Kill();

        // Without a timeout, this call would also wait for children that have inherited the output.
        _process.WaitForExit(Timeout);
    }

    private string[] Lines()
    {
        lock (_lines)
        {
            return [.. _lines];
        }
    }

    private void Keep(string? line)
    {
        if (line is null)
        {
            return;
        }

        lock (_lines)
        {
            _lines.Enqueue(line);
            if (_lines.Count > KeptLines)
            {
                _lines.Dequeue();
            }
        }
    }
}
