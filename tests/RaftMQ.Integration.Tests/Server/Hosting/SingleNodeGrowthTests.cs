using System.Net;
using RaftMQ.Integration.Tests.Server.Configuration;
using RaftMQ.Testing.Processes;

namespace RaftMQ.Integration.Tests.Server.Hosting;

/// <summary>The steps "From one node to three" of <c>docs/operations/cluster.md</c>.</summary>
public sealed class SingleNodeGrowthTests : IDisposable
{
    private readonly FakeRoot _root = new();
    private readonly List<RaftMqProcess> _nodes = [];

    public void Dispose()
    {
        _nodes.ForEach(node => node.Dispose());
        _root.Dispose();
    }

    [Fact, Slow(Tier.Full)]
    public async Task A_node_without_a_file_moves_and_grows_into_a_cluster_that_survives_it()
    {
        IPEndPoint[] client = [.. Enumerable.Range(0, 4).Select(_ => FreePorts.TakeAddress())];
        IPEndPoint[] peer = [.. Enumerable.Range(0, 4).Select(_ => FreePorts.TakeAddress())];
        RaftMqProcess alone = Start(1, ("RAFTMQ_CLIENT_LISTEN", $"{client[0]}"), ("RAFTMQ_PEER_LISTEN", $"{peer[0]}"));
        await UntilStartedAsync(alone);
        await RunAsync(client[0], "queue", "create", "jobs");
        await RunAsync(client[0], "publish", "jobs", "hello");
        alone.Kill();

        (string, string) Member(int id) => ("RAFTMQ_MEMBERS", $"{id}={client[id]}/{peer[id]}");
        RaftMqProcess first = Start(1, Member(1));
        await UntilStartedAsync(first);
        await RunAsync(client[1], "cluster", "move", "1", "--client", $"{client[1]}", "--peer", $"{peer[1]}");
        for (int id = 2; id <= 3; id++)
        {
            Start(id, Member(id), ("RAFTMQ_JOIN", $"http://{client[1]}"));
            await RunAsync(client[1], "cluster", "add", $"{id}", "--client", $"{client[id]}", "--peer", $"{peer[id]}");
        }

        first.Kill();

        (await RunAsync(client[2], "receive", "jobs")).ShouldContain("hello");
    }

    private static Task UntilStartedAsync(RaftMqProcess node) =>
        Eventually.TrueAsync(() => node.Output.Has(LogEvent.StartupComplete), () => node.Output);

    private static async Task<string> RunAsync(IPEndPoint node, params string[] command)
    {
        (int code, string output, string error) = await Shell.RunAsync([.. command, "--url", $"http://{node}"]);
        code.ShouldBe(0, error);
        return output;
    }

    private RaftMqProcess Start(int id, params (string Name, string Value)[] variables)
    {
        var environment = variables.ToDictionary(each => each.Name, each => each.Value);
        environment["RAFTMQ_DATA_FOLDER"] = _root.PathOf($"{id}");
        environment["RAFTMQ_AMQP_LISTEN"] = environment["RAFTMQ_MANAGEMENT_LISTEN"] = "off";
        _nodes.Add(RaftMqProcess.Start(environment, openFiles: null, "serve"));
        return _nodes[^1];
    }
}
