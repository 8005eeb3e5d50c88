using System.Text.Json.Nodes;

namespace RaftMQ.Bench.Clusters;

/// <summary>The nodes of RabbitMQ, with default settings. The only plugin is MQTT, if the set-up has MQTT.</summary>
internal sealed class RabbitMqCluster : Cluster
{
    private readonly string[] _names;
    private readonly RabbitMqPrograms _programs;
    private readonly ChildProcess _portMapper;

    /// <param name="server">The path of rabbitmq-server.</param>
    public RabbitMqCluster(string server, SetUp setUp, string parentFolder)
        : base(setUp, parentFolder)
    {
        if (!File.Exists(server))
        {
            throw new BenchFailedException($"{server} does not exist; name the script rabbitmq-server of RabbitMQ 4");
        }

        _names = [.. AllNodes.Select(node => $"rabbit{node + 1}@localhost")];
        _programs = new RabbitMqPrograms(server, Folder, Port(PortKind.Control, 0), PeerHost, ErlangFlags());
        _portMapper = _programs.Start("epmd", []);
        foreach (int node in AllNodes)
        {
            string folder = Directory.CreateDirectory(FolderOf(node)).FullName;
            File.WriteAllLines(Path.Combine(folder, "rabbitmq.conf"), ConfigurationOf(node));
            if (setUp.HasMqtt)
            {
                File.WriteAllText(Path.Combine(folder, "enabled_plugins"), "[rabbitmq_mqtt].\n");
            }
        }

        // A quorum queue gets replicas only on the nodes that have joined. A node listens after it has joined.
        StartAll();
    }

    public override void Dispose()
    {
        _portMapper.Dispose();
        base.Dispose();
    }

    protected override ChildProcess Launch(int node) =>
        _programs.StartNode(_names[node], FolderOf(node), Port(PortKind.Peer, node), NodeVariables);

    protected override int? LeaderIfCaughtUp(string queue)
    {
        if (!IsReady())
        {
            return null;
        }

        if (AllNodes.Count == 1)
        {
            return 0;
        }

        string[] arguments = ["--node", _names[0], "quorum_status", queue, "--formatter", "json"];
        string output = string.Join('\n', _programs.Start("rabbitmq-queues", arguments).ReadToEnd() ?? []);
        int begin = output.IndexOf('[', StringComparison.Ordinal);
        JsonArray replicas = begin < 0 ? [] : JsonNode.Parse(output[begin..])!.AsArray();
        JsonNode? leader = replicas.FirstOrDefault(replica => $"{replica!["Raft State"]}" == "leader");
        bool areCurrent = replicas.Count == AllNodes.Count
            && replicas.All(replica => $"{replica!["Last Applied"]}" == $"{leader?["Commit Index"]}");
        return leader is not null && areCurrent ? Array.IndexOf(_names, $"{leader["Node Name"]}") : null;
    }

    /// <summary>Erlang itself encrypts the links between the nodes, and decides how many cores it uses.</summary>
    private string ErlangFlags()
    {
        string cores = SetUp.IsPod ? "+S 1:1 +SDcpu 1:1" : "";
        if (!SetUp.HasTls || AllNodes.Count == 1)
        {
            return cores;
        }

        string file = Path.Combine(Folder, "distribution.config");
        string options = $$"""
            [{cacertfile, "{{Folder}}/ca.crt"}, {certfile, "{{Folder}}/tls.crt"}, {keyfile, "{{Folder}}/tls.key"},
             {verify, verify_peer}]
            """;
        File.WriteAllText(file, $"[{{server, {options}}}, {{client, {options}}}].\n");
        return $"{cores} -proto_dist inet_tls -ssl_dist_optfile {file}";
    }

    private List<string> ConfigurationOf(int node)
    {
        List<string> lines = SetUp.HasTls
            ? [
                "listeners.tcp = none",
                $"listeners.ssl.1 = {AddressOf(node).Authority}",
                $"ssl_options.cacertfile = {Folder}/ca.crt",
                $"ssl_options.certfile = {Folder}/tls.crt",
                $"ssl_options.keyfile = {Folder}/tls.key",
                "ssl_options.verify = verify_none",
            ]
            : [$"listeners.tcp.1 = {AddressOf(node).Authority}"];
        if (SetUp.HasMqtt)
        {
            lines.Add($"mqtt.listeners.tcp.1 = {MqttAddressOf(node)}");
            lines.Add($"mqtt.prefetch = {MqttPrefetch}");
        }

        if (SetUp.IsPod)
        {
            lines.Add("total_memory_available_override_value = 1GiB");
        }

        if (AllNodes.Count > 1)
        {
            lines.Add("cluster_formation.peer_discovery_backend = classic_config");
            lines.AddRange(_names.Select((name, index) => $"cluster_formation.classic_config.nodes.{index + 1} = {name}"));
        }

        return lines;
    }
}
