using System.Diagnostics;
using System.Net.NetworkInformation;
using System.Text.Json.Nodes;
using RaftMQ.Bench.Load;

namespace RaftMQ.Bench.Clusters;

/// <summary>Three nodes of RabbitMQ with a quorum queue, default settings and no plugins.</summary>
internal sealed class RabbitMqCluster : IBrokerCluster
{
    private const int NodeCount = IBrokerCluster.NodeCount;
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);
    private static readonly string[] Names = [.. Enumerable.Range(1, NodeCount).Select(id => $"rabbit{id}@localhost")];

    private readonly ChildProcess[] _nodes = new ChildProcess[NodeCount];
    private readonly string _folder;
    private readonly int _firstDistributionPort;
    private readonly RabbitMqPrograms _programs;
    private readonly ChildProcess _portMapper;

    private RabbitMqCluster(string server, string folder)
    {
        int first = Cluster.FreePorts((2 * NodeCount) + 1);
        AmqpPorts = [.. Enumerable.Range(first, NodeCount)];
        _firstDistributionPort = first + NodeCount;
        _folder = Directory.CreateDirectory(folder).FullName;
        _programs = new RabbitMqPrograms(server, _folder, mapperPort: first + (2 * NodeCount));
        _portMapper = _programs.Start("epmd", []);
        for (int node = 0; node < NodeCount; node++)
        {
            Configure(node);
            Start(node);
        }
    }

    public IReadOnlyList<int> AmqpPorts { get; }

    public IReadOnlyList<int> ProcessIds => [.. _nodes.Select(node => node.Id)];

    /// <summary>Starts a new cluster and declares the queue.</summary>
    /// <param name="server">The path of rabbitmq-server.</param>
    /// <param name="folder">The folder for the data.</param>
    public static async Task<IBrokerCluster> StartAsync(string server, string folder)
    {
        var cluster = new RabbitMqCluster(server, folder);

        // Declare the queue only after all nodes are up, because a quorum queue gets replicas only on nodes that have joined.
        cluster.WaitUntil(cluster.AllListen, "all nodes of RabbitMQ listen");
        await using AmqpClient declaring = await AmqpClient.ConnectAsync(cluster.AmqpPorts[0], IBrokerCluster.Queue);
        return cluster;
    }

    public void Start(int node) => _nodes[node] = _programs.StartNode(Names[node], FolderOf(node), _firstDistributionPort + node);

    public void Kill(int node) => _nodes[node].Kill();

    public int WaitForLeader()
    {
        int leader = -1;
        WaitUntil(() => AllListen() && (leader = AskForLeader()) >= 0, "the quorum queue has a leader and two followers");
        return leader;
    }

    public void Dispose()
    {
        // Kill the nodes. A slow graceful shutdown is not needed, because the data is deleted next.
        Array.ForEach(_nodes, node => node.Kill());
        _portMapper.Kill();
    }

    private string FolderOf(int node) => Path.Combine(_folder, $"node{node + 1}");

    private void Configure(int node) => File.WriteAllLines(
        Path.Combine(Directory.CreateDirectory(FolderOf(node)).FullName, "rabbitmq.conf"),
        [
            $"listeners.tcp.1 = 127.0.0.1:{AmqpPorts[node]}",
            "cluster_formation.peer_discovery_backend = classic_config",
            .. Names.Select((name, index) => $"cluster_formation.classic_config.nodes.{index + 1} = {name}"),
        ]);

    private bool AllListen() =>
        !AmqpPorts.Except(IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().Select(end => end.Port)).Any();

    /// <returns>The index of the leader, or -1 if there is no leader or a replica is behind.</returns>
    private int AskForLeader()
    {
        using ChildProcess status = _programs.Start(
            "rabbitmq-queues", ["--node", Names[0], "quorum_status", IBrokerCluster.Queue, "--formatter", "json"]);
        string output = status.ReadToEnd(Timeout);
        int begin = output.IndexOf('[', StringComparison.Ordinal);
        if (!status.HasSucceeded || begin < 0)
        {
            return -1;
        }

        JsonArray replicas = JsonNode.Parse(output[begin..])!.AsArray();
        JsonNode? leader = replicas.FirstOrDefault(replica => $"{replica!["Raft State"]}" == "leader");
        bool areCurrent = replicas.Count == NodeCount
            && replicas.All(replica => $"{replica!["Last Applied"]}" == $"{leader?["Commit Index"]}");
        return leader is not null && areCurrent ? Array.IndexOf(Names, $"{leader["Node Name"]}") : -1;
    }

    private void WaitUntil(Func<bool> condition, string what)
    {
        long began = Stopwatch.GetTimestamp();
        while (!condition())
        {
            ChildProcess? ended = _nodes.Append(_portMapper).FirstOrDefault(process => process.HasExited);
            if (ended is not null || Stopwatch.GetElapsedTime(began) > Timeout)
            {
                string why = ended is null ? $"{Timeout.TotalSeconds} s have passed" : "a process has ended";
                throw new BenchFailedException(
                    $"waited until {what}, but {why}. Its last lines:\n{(ended ?? _nodes[0]).LastLines}");
            }

            Thread.Sleep(PollInterval);
        }
    }
}
