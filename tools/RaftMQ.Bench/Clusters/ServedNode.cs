using RaftMQ.Bench.Measures;

namespace RaftMQ.Bench.Clusters;

/// <summary>
/// One node in a process of its own (<c>raftmq serve</c>), which can be killed and started again on the same folder and port.
/// </summary>
/// <param name="port">The client port.</param>
/// <param name="configuration">The path of the configuration file.</param>
internal sealed class ServedNode(string program, int id, int port, string configuration, string dataFolder)
{
    /// <summary>The timeout for a graceful shutdown, which normally takes at most about five seconds.</summary>
    private static readonly TimeSpan OrderlyEnd = TimeSpan.FromSeconds(15);

    private ChildProcess? _process;

    public int Id { get; } = id;

    public int Port { get; } = port;

    public string DataFolder { get; } = dataFolder;

    public int Pid => _process?.Id ?? throw new BenchFailedException($"node {Id} was not started");

    /// <summary>Whether the process has exited unexpectedly.</summary>
    public bool HasExited => _process is { HasExited: true };

    public string LastLines => _process?.LastLines ?? "";

    /// <summary>Returns the recent output lines that contain at least one of the words.</summary>
    public IEnumerable<string> LinesAbout(params string[] words) =>
        LastLines.Split('\n').Where(line => words.Any(word => line.Contains(word, StringComparison.Ordinal)));

    /// <summary>Starts the node with the data in its folder.</summary>
    public void Start()
    {
        // A supervised node exits when its standard input closes, so the node never outlives this process. The native executable
        // is used because it starts faster than `dotnet raftmq.dll`.
        _process = Interruption.Undo(() => new ChildProcess(program, ["serve", "--config", configuration, "--supervised"]));
    }

    /// <summary>Kills the process, like <c>kill -9</c>.</summary>
    public void Kill()
    {
        _process?.Kill();
        _process = null;
    }

    /// <summary>Suspends the process, like <c>kill -STOP</c>. The connections stay open, but the node does not respond.</summary>
    public void Silence() => _ = Native.Kill(Pid, Native.SigStop);

    /// <summary>
    /// Stops the node with SIGTERM and waits for its exit. The node first transfers leadership and responds to open requests.
    /// </summary>
    public void EndInOrder()
    {
        ChildProcess ending = _process ?? throw new BenchFailedException($"node {Id} was not started");
        _ = Native.Kill(ending.Id, Native.SigTerm);
        _process = null;
        if (!ending.WaitForExit(OrderlyEnd))
        {
            ending.Kill();
            throw new BenchFailedException($"node {Id} was told to stop and has not ended within {OrderlyEnd.TotalSeconds} s");
        }
    }

    /// <summary>Stops the node at the end of the benchmark.</summary>
    public void Stop() => _process?.Dispose();
}
