namespace RaftMQ.Bench.Clusters;

/// <summary>One process of Mosquitto. It keeps its messages in memory, and its queues are too long to drop any.</summary>
internal sealed class MosquittoCluster : Cluster
{
    private readonly string _program;

    public MosquittoCluster(string program, SetUp setUp, string parentFolder)
        : base(setUp, parentFolder)
    {
        _program = program;
        StartAll();
    }

    protected override ChildProcess Launch(int node)
    {
        string file = Path.Combine(Directory.CreateDirectory(FolderOf(node)).FullName, "mosquitto.conf");
        File.WriteAllText(file, $"""
            user {Environment.UserName}
            listener {MqttAddressOf(node).Port} {MqttAddressOf(node).Address}
            allow_anonymous true
            connection_messages false
            set_tcp_nodelay true
            max_inflight_messages {MqttPrefetch}
            max_queued_messages 10000000

            """);
        return ChildProcess.Start(_program, ["-c", file]);
    }

    protected override bool IsReady() => AllListen(PortKind.Mqtt);

    protected override int? LeaderIfCaughtUp(string queue) => 0;
}
