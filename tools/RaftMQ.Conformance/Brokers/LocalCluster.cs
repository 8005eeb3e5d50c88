using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace RaftMQ.Conformance.Brokers;

/// <summary>
/// Processes of RaftMQ on loopback, in a temporary folder. In a cluster of several nodes, the in-memory tail of the log is as
/// small as possible, so that the nodes read bodies from the disk.
/// </summary>
internal sealed class LocalCluster : IAsyncDisposable
{
    private const int SmallestTailBytes = 65_536;

    /// <summary>
    /// The path of the executable. PUBLISHED_RAFTMQ can name the folder of a published build, which starts faster.
    /// </summary>
    public static readonly string Program =
        Path.Combine(Environment.GetEnvironmentVariable("PUBLISHED_RAFTMQ") ?? AppContext.BaseDirectory, "raftmq");

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("raftmq-conformance-");
    private readonly List<Process> _processes = [];
    private readonly List<BrokerAddress> _nodes = [];
    private readonly ConcurrentQueue<string> _log = [];

    /// <summary>
    /// Sockets that are bound only to reserve their ports. The sockets do not listen, so a node can still use the ports.
    /// </summary>
    private readonly List<Socket> _reservations = [];
    private int _turn;

    public string Name => _nodes.Count == 1 ? "RaftMQ" : $"RaftMQ with {_nodes.Count} nodes";

    /// <summary>The last lines that the nodes have logged, without the audit log.</summary>
    public string Log => string.Join('\n', _log);

    /// <exception cref="IOException">A node has ended, or is not ready after two minutes.</exception>
    public static async Task<LocalCluster> StartAsync(int nodes)
    {
        var cluster = new LocalCluster();
        try
        {
            cluster.StartNodes(nodes);
            await Task.WhenAll(cluster._nodes.Select(cluster.WaitUntilReadyAsync));
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Picks the nodes round-robin, so that programs run on the leader and on followers.</summary>
    public BrokerAddress NextNode() => _nodes[Interlocked.Increment(ref _turn) % _nodes.Count];

    public async ValueTask DisposeAsync()
    {
        foreach (Process process in _processes)
        {
            process.Kill();
            await process.WaitForExitAsync();
            process.Dispose();
        }

        _reservations.ForEach(socket => socket.Dispose());
        _folder.Delete(recursive: true);
    }

    private void StartNodes(int count)
    {
        _nodes.AddRange(Enumerable.Range(0, count).Select(_ => new BrokerAddress("127.0.0.1", ReservePort(), ReservePort())));
        string members = string.Join(", ", _nodes.Select((node, index) => $$"""
            { "node": {{index + 1}}, "client": "127.0.0.1:{{node.ManagementPort}}", "peer": "127.0.0.1:{{ReservePort()}}" }
            """));
        foreach ((int index, BrokerAddress node) in _nodes.Index())
        {
            // Long timeouts, so that no node is considered dead on a busy machine.
            string file = Path.Combine(_folder.FullName, $"{index + 1}.json");
            File.WriteAllText(file, $$"""
                {
                  "nodeId": {{index + 1}}, "dataFolder": "{{index + 1}}", "members": [{{members}}],
                  "amqpListen": "127.0.0.1:{{node.AmqpPort}}",
                  {{(count > 1 ? $"\"wal\": {{ \"tailBytes\": {SmallestTailBytes} }}," : "")}}
                  "timeouts": { "electionMs": 1000, "leaderWaitMs": 60000, "requestMs": 60000, "cutOffMs": 60000 }
                }
                """);

            // A supervised node exits when its standard input closes. So the node exits even if this process is killed.
            Process process = Process.Start(new ProcessStartInfo(Program, ["serve", "--config", file, "--supervised"])
            {
                RedirectStandardInput = true,
                RedirectStandardError = true,

                // Turn off diagnostics. Otherwise a killed process would leave its debugger pipes in the temporary folder.
                Environment = { ["DOTNET_EnableDiagnostics"] = "0", ["RAFTMQ_SECURITY_ANONYMOUS"] = "true" },
            })!;
            _processes.Add(process);
            process.ErrorDataReceived += (_, line) => Keep(line.Data);
            process.BeginErrorReadLine();
        }
    }

    private void Keep(string? line)
    {
        if (line?.Contains(" audit: ", StringComparison.Ordinal) == false)
        {
            _log.Enqueue(line);
        }

        if (_log.Count > 30)
        {
            _log.TryDequeue(out _);
        }
    }

    private int ReservePort()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        _reservations.Add(socket);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return ((IPEndPoint)socket.LocalEndPoint!).Port;
    }

    private async Task WaitUntilReadyAsync(BrokerAddress node)
    {
        var waited = Stopwatch.StartNew();
        while (waited.Elapsed < TimeSpan.FromMinutes(2) && !_processes.Exists(process => process.HasExited))
        {
            Task<int> status = node.RequestAsync(HttpMethod.Get, "aliveness-test/%2F");
            await ((Task)status).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (status is { IsCompletedSuccessfully: true, Result: 200 })
            {
                return;
            }

            await Task.Delay(100);
        }

        throw new IOException($"RaftMQ did not start:\n{Log}");
    }
}
