using System.Text.Json.Nodes;

namespace RaftMQ.Bench.Clusters;

/// <summary>Three nodes of RaftMQ, with default settings except for the inherited variables.</summary>
internal sealed class RaftMqCluster : Cluster
{
    private const int HttpPort = 1;
    private const int PeerPort = 2;
    private static readonly HttpClient Http =
        new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(2) };

    private readonly string _server;

    public RaftMqCluster(string server, string parentFolder)
        : base(parentFolder)
    {
        _server = server;
        foreach (int node in AllNodes)
        {
            Start(node);
        }

        WaitUntil(() => AllListen() && LeaderIfCaughtUp("") is not null, "the nodes of RaftMQ have formed a cluster");
    }

    public override int? Leader => LeaderAmong([.. AllNodes.Select(StateOf)]);

    // A supervised node exits when its standard input closes, so the node never outlives this process.
    protected override ChildProcess Launch(int node) => ChildProcess.Start(_server, ["serve", "--supervised"], new()
    {
        ["RAFTMQ_NODE_ID"] = $"{node + 1}",
        ["RAFTMQ_MEMBERS"] = string.Join(
            ',', AllNodes.Select(each => $"{each + 1}=127.0.0.1:{Port(HttpPort, each)}/127.0.0.1:{Port(PeerPort, each)}")),
        ["RAFTMQ_DATA_FOLDER"] = FolderOf(node),
        ["RAFTMQ_AMQP_LISTEN"] = AddressOf(node).Authority,
        ["RAFTMQ_MANAGEMENT_LISTEN"] = "off",
    });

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
            return JsonNode.Parse(
                Http.GetStringAsync($"http://127.0.0.1:{Port(HttpPort, node)}/v1/node").GetAwaiter().GetResult());
        }
        catch (Exception gone) when (gone is HttpRequestException or TaskCanceledException)
        {
            return null;
        }
    }
}
