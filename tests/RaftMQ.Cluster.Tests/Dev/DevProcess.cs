using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;

namespace RaftMQ.Cluster.Tests.Dev;

/// <summary>Runs <c>raftmq dev</c> and its commands on one folder. All remaining processes are stopped at the end.</summary>
internal sealed class DevProcess : IDisposable
{
    private readonly List<RaftMqProcess> _started = [];

    public static string LastLineOfStart { get; } = Wording.Of("Ctrl-C stops it");

    public string Folder { get; } = Directory.CreateTempSubdirectory("raftmq-dev-").FullName;

    /// <summary>The client port of node 1. The ports of two additional nodes are free as well.</summary>
    public int Port { get; } = FreePorts.TakeInARow(5);

    /// <summary>A node, as its clients see it.</summary>
    public NodeClient this[int node] => new(node, Port + node - 1);

    /// <summary>
    /// Starts a process of the program. A new cluster gets free ports for all protocols, so that clusters of other tests do not
    /// choose the same ones.
    /// </summary>
    public RaftMqProcess Start(params string[] arguments)
    {
        RaftMqProcess process = RaftMqProcess.Start(arguments is ["dev", ['-', ..], ..] ? WithFreePorts(arguments) : arguments);
        _started.Add(process);
        return process;
    }

    /// <summary>Adds each option for the ports of a protocol that the arguments do not have.</summary>
    public static string[] WithFreePorts(params string[] arguments)
    {
        string[] options = ["--amqp-port", "--management-port", "--mqtt-port", "--web-mqtt-port"];
        return [.. arguments, .. options.Except(arguments).SelectMany(option => new[] { option, FirstOfFive() })];
    }

    /// <summary>Starts the cluster in the folder. A new cluster has three nodes.</summary>
    public async Task<RaftMqProcess> StartAsync()
    {
        RaftMqProcess dev = Start("dev", "--port", Text(Port), "--data", Folder);
        await UntilSaysAsync(dev, LastLineOfStart);

        // On a busy machine the table appears before the leader is elected, and before all nodes have stored the first entry.
        int[] nodes =
        [
            .. Regex.Matches(dev.Output, "(?m)^  ([0-9]+) .* http://127")
                .Select(line => int.Parse(line.Groups[1].Value, CultureInfo.InvariantCulture)),
        ];
        await Eventually.TrueAsync(
            async () =>
            {
                Report?[] reports = await Task.WhenAll(nodes.Select(node => this[node].ReportAsync()));
                return reports.All(report => report is { CaughtUp: true }) && reports.Any(report => report?.Role == "leader");
            },
            () => dev.Output);
        return dev;
    }

    /// <summary>Runs a command until it ends.</summary>
    public async Task<(int ExitCode, string Output)> RunAsync(params string[] arguments)
    {
        RaftMqProcess process = Start(arguments);
        int exitCode = await process.ExitAsync();

        // The last lines arrive after the end of the process.
        process.Process.WaitForExit();
        return (exitCode, process.Output);
    }

    public string FolderOf(int node) => Path.Combine(Folder, $"node-{node}");

    public int PidOf(int node) => int.Parse(File.ReadAllText(Path.Combine(FolderOf(node), "pid")), CultureInfo.InvariantCulture);

    public static Task UntilSaysAsync(RaftMqProcess dev, string text) =>
        Eventually.TrueAsync(() => dev.Output.Contains(text, StringComparison.Ordinal), () => dev.Output);

    public static bool HasEnded(int pid)
    {
        try
        {
            using Process process = Process.GetProcessById(pid);
            return process.HasExited;
        }
        catch (ArgumentException)
        {
            return true;
        }
    }

    public static string Text(int id) => id.ToString(CultureInfo.InvariantCulture);

    public void Dispose()
    {
        foreach (RaftMqProcess process in _started)
        {
            if (!process.HasExited)
            {
                Signals.Term(process.Process);
                process.Process.WaitForExit(TimeSpan.FromSeconds(10));
            }

            process.Dispose();
        }

        Directory.Delete(Folder, recursive: true);
    }

    private static string FirstOfFive() => Text(FreePorts.TakeInARow(5));
}
