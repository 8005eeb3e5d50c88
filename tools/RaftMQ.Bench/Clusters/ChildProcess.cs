using System.Diagnostics;
using RaftMQ.Bench.Measures;

namespace RaftMQ.Bench.Clusters;

/// <summary>A process that the benchmark started. Its last lines of output are kept for error messages.</summary>
internal sealed class ChildProcess : IStarted
{
    private const int KeptLines = 40;
    private static readonly TimeSpan OrderlyEnd = TimeSpan.FromSeconds(15);

    private readonly Process _process;
    private readonly Queue<string> _lines = [];
    private readonly Lock _ending = new();
    private readonly TaskCompletionSource<string> _firstLine = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public ChildProcess(string program, IEnumerable<string> arguments, Dictionary<string, string>? environment = null)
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

        _process = new Process { StartInfo = start };
        _process.OutputDataReceived += (_, output) => Keep(output.Data);
        _process.ErrorDataReceived += (_, output) => Keep(output.Data);
        _process.Start();
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public int Id => _process.Id;

    public bool HasExited => _process.HasExited;

    public bool HasSucceeded => _process is { HasExited: true, ExitCode: 0 };

    public string LastLines
    {
        get
        {
            lock (_lines)
            {
                return string.Join('\n', _lines);
            }
        }
    }

    public string WaitForFirstLine(TimeSpan timeout) =>
        _firstLine.Task.Wait(timeout)
            ? _firstLine.Task.Result
            : throw new BenchFailedException($"the process said nothing within {timeout.TotalSeconds} s");

    /// <returns>Whether the process has exited within the timeout.</returns>
    public bool WaitForExit(TimeSpan timeout) => _process.WaitForExit(timeout);

    /// <summary>Waits until the process has exited and its output is complete. Returns the last lines.</summary>
    public string ReadToEnd(TimeSpan timeout) =>
        _process.WaitForExitAsync().Wait(timeout)
            ? LastLines
            : throw new BenchFailedException($"{_process.StartInfo.FileName} has not ended within {timeout.TotalSeconds} s");

    /// <summary>Kills the process, like <c>kill -9</c>.</summary>
    public void Kill()
    {
        lock (_ending)
        {
            _process.Kill();
            _process.WaitForExit();
        }
    }

    /// <summary>Asks the process to exit with SIGTERM. Kills the process if it is still running after a timeout.</summary>
    public void Dispose()
    {
        // The owner of the process and the Ctrl-C handler may call this method at the same time.
        lock (_ending)
        {
            if (_process.HasExited)
            {
                return;
            }

            _process.StandardInput.Close();
            _ = Native.Kill(_process.Id, Native.SigTerm);
            if (!_process.WaitForExit(OrderlyEnd))
            {
                Console.Error.WriteLine($"bench: process {_process.Id} did not end when asked to; it is killed");
                _process.Kill(entireProcessTree: true);
                _process.WaitForExit();
            }
        }
    }

    private void Keep(string? line)
    {
        if (line is null)
        {
            return;
        }

        _firstLine.TrySetResult(line);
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
