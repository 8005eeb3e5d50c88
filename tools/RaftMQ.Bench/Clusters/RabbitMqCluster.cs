using System.Text.Json.Nodes;

namespace RaftMQ.Bench.Clusters;

/// <summary>Three nodes of RabbitMQ, with default settings and no plugins.</summary>
internal sealed class RabbitMqCluster : Cluster
{
    private const int DistributionPort = 1;
    private const int MapperPort = 2;
    private static readonly string[] Names = [.. AllNodes.Select(node => $"rabbit{node + 1}@localhost")];

    private readonly RabbitMqPrograms _programs;
    private readonly ChildProcess _portMapper;

    /// <param name="server">The path of rabbitmq-server.</param>
    public RabbitMqCluster(string server, string parentFolder)
        : base(parentFolder)
    {
        if (!File.Exists(server))
        {
            throw new BenchFailedException($"{server} does not exist; name the script rabbitmq-server of RabbitMQ 4");
        }

        _programs = new RabbitMqPrograms(server, Folder, Port(MapperPort, 0));
        _portMapper = _programs.Start("epmd", []);
        foreach (int node in AllNodes)
        {
            File.WriteAllLines(
                Path.Combine(Directory.CreateDirectory(FolderOf(node)).FullName, "rabbitmq.conf"),
                [
                    $"listeners.tcp.1 = {AddressOf(node).Authority}",
                    "cluster_formation.peer_discovery_backend = classic_config",
                    .. Names.Select((name, index) => $"cluster_formation.classic_config.nodes.{index + 1} = {name}"),
                ]);
            Start(node);
        }

        // A quorum queue gets replicas only on the nodes that have joined. A node listens after it has joined.
        WaitUntil(AllListen, "all nodes of RabbitMQ listen");
    }

    public override void Dispose()
    {
        _portMapper.Dispose();
        base.Dispose();
    }

    protected override ChildProcess Launch(int node) =>
        _programs.StartNode(Names[node], FolderOf(node), Port(DistributionPort, node));

    protected override int? LeaderIfCaughtUp(string queue)
    {
        if (!AllListen())
        {
            return null;
        }

        string[] arguments = ["--node", Names[0], "quorum_status", queue, "--formatter", "json"];
        string output = string.Join('\n', _programs.Start("rabbitmq-queues", arguments).ReadToEnd() ?? []);
        int begin = output.IndexOf('[', StringComparison.Ordinal);
        JsonArray replicas = begin < 0 ? [] : JsonNode.Parse(output[begin..])!.AsArray();
        JsonNode? leader = replicas.FirstOrDefault(replica => $"{replica!["Raft State"]}" == "leader");
        bool areCurrent = replicas.Count == AllNodes.Count
            && replicas.All(replica => $"{replica!["Last Applied"]}" == $"{leader?["Commit Index"]}");
        return leader is not null && areCurrent ? Array.IndexOf(Names, $"{leader["Node Name"]}") : null;
    }
}
