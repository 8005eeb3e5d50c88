using System.Text.Json.Nodes;

namespace RaftMQ.Bench.Clusters;

/// <summary>The nodes of RaftMQ, with default settings except for the inherited variables.</summary>
internal sealed class RaftMqCluster : Cluster
{
    private static readonly HttpClient Http =
        new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(2) };

    private readonly string _server;

    public RaftMqCluster(string server, SetUp setUp, string parentFolder)
        : base(setUp, parentFolder)
    {
        _server = server;
        StartAll();
    }

    public override int? Leader => LeaderAmong([.. AllNodes.Select(StateOf)]);

    public override long? Term => AllNodes.Max(node => (long?)StateOf(node)?["term"]);

    public Uri HttpAddressOf(int node) => new($"http://127.0.0.1:{Port(PortKind.Control, node)}");

    protected override ChildProcess Launch(int node)
    {
        PortKind client = SetUp.HasTls ? PortKind.Https : PortKind.Control;
        var variables = new Dictionary<string, string>(NodeVariables)
        {
            ["RAFTMQ_NODE_ID"] = $"{node + 1}",
            ["RAFTMQ_MEMBERS"] = string.Join(
                ',', AllNodes.Select(each => $"{each + 1}=127.0.0.1:{Port(client, each)}/localhost:{Port(PortKind.Peer, each)}")),
            ["RAFTMQ_DATA_FOLDER"] = FolderOf(node),
            ["RAFTMQ_PEER_LISTEN"] = $"{PeerHost}:{Port(PortKind.Peer, node)}",
            ["RAFTMQ_AMQP_LISTEN"] = AddressOf(node).Authority,
            ["RAFTMQ_MANAGEMENT_LISTEN"] = "off",
        };
        if (SetUp.HasTls)
        {
            variables["RAFTMQ_TLS_FOLDER"] = Folder;
            variables["RAFTMQ_PLAIN_CLIENT_LISTEN"] = HttpAddressOf(node).Authority;
            variables["RAFTMQ_SECURITY_GUEST"] = "loopback";
        }

        if (SetUp.HasMqtt)
        {
            variables["RAFTMQ_MQTT_LISTEN"] = $"{MqttAddressOf(node)}";
        }

        if (SetUp.IsPod)
        {
            variables["DOTNET_PROCESSOR_COUNT"] = "1";
        }

        if (SetUp.MemoryBytes is { } memoryBytes)
        {
            // In a container, .NET takes three quarters of the memory for its heap. The value is hexadecimal.
            variables["DOTNET_GCHeapHardLimit"] = $"{memoryBytes / 4 * 3:x}";
        }

        // The loads send no credentials. This is a variable, because older programs would refuse the key in a file.
        variables["RAFTMQ_SECURITY_ANONYMOUS"] = "true";

        // A supervised node exits when its standard input closes, so the node never outlives this process.
        return ChildProcess.Start(_server, ["serve", "--supervised"], variables);
    }

    protected override bool IsReady() => base.IsReady() && LeaderIfCaughtUp("") is not null;

    protected override int? LeaderIfCaughtUp(string queue)
    {
        JsonNode?[] states = [.. AllNodes.Select(StateOf)];
        return LeaderAmong(states) is { } leader
            && states.All(state =>
                $"{state?["phase"]}" == "member" && (ulong)state!["appliedIndex"]! >= (ulong)states[leader]!["commitIndex"]!)
            ? leader
            : null;
    }

    private static int? LeaderAmong(JsonNode?[] states) =>
        (int?)states.Where(state => $"{state?["role"]}" == "leader").MaxBy(state => (ulong)state!["term"]!)?["node"] - 1;

    /// <returns>Null if the node does not respond.</returns>
    private JsonNode? StateOf(int node)
    {
        try
        {
            return JsonNode.Parse(Http.GetStringAsync(new Uri(HttpAddressOf(node), "/v1/node")).GetAwaiter().GetResult());
        }
        catch (Exception gone) when (gone is HttpRequestException or TaskCanceledException)
        {
            return null;
        }
    }
}
