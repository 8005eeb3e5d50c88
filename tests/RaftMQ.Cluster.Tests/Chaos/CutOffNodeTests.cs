using System.Diagnostics;
using System.Net;
using RaftMQ.Cluster.Tests.Support;

namespace RaftMQ.Cluster.Tests.Chaos;

/// <summary>
/// The node of a single active consumer is cut off or paused until another consumer has taken over, while the client still
/// reaches the node (src/RaftMQ.Replica/README.md#serving-permit).
/// </summary>
[Collection(QuietMachine.Name)]
public sealed class CutOffNodeTests
{
    private const int Nodes = 3;
    private const int CutOffMs = 3_000;
    private const int LostNodeMs = 8_000;

    [Fact, Slow]
    public async Task No_two_single_active_consumers_overlap_and_a_paused_node_delivers_nothing_old()
    {
        string? whyUnavailable = NetworkNamespace.WhyUnavailable();
        Assert.SkipWhen(whyUnavailable is not null, $"no network can be created here ({whyUnavailable}): run as root");
        using var network = new Network(Nodes, seed: 1) { ClientPatience = Eventually.Patience };
        Machine[] machines = [.. Enumerable.Range(1, Nodes)
            .Select(id => network.Machine(id) with { Amqp = SingleActiveConsumers.Port })];
        using var cluster = new ServeCluster(
            Nodes, machines: machines, timeouts: new { cutOffMs = CutOffMs, lostNodeMs = LostNodeMs });
        await cluster.StartAllAsync();
        await using var consumers = new SingleActiveConsumers(network, Nodes);

        string[] faults = ["isolate", "block-outgoing", "block-incoming", "stall-outgoing", "pause"];
        (string Fault, bool AtLeader)[] cases = Effort.Of<(string, bool)[]>(
            gate: [("pause", true)],
            full: [.. faults.SelectMany(fault => new[] { (fault, false), (fault, true) }), ("cut-from-leader", false)]);
        foreach ((string fault, bool atLeader) in cases)
        {
            await RunAsync(cluster, network, consumers, fault, atLeader);
        }
    }

    private static async Task RunAsync(
        ServeCluster cluster, Network network, SingleActiveConsumers consumers, string fault, bool atLeader)
    {
        await Eventually.TrueAsync(
            async () => (await Task.WhenAll(cluster.Nodes.Select(IsReadyAsync))).All(isReady => isReady), cluster.Outputs);
        int leader = (await cluster.LeaderAsync()).Id;
        int node = atLeader ? leader : (leader % Nodes) + 1;
        SingleActiveConsumers.Client client = await consumers.ActivateAsync(node);

        Action end = fault == "pause" ? await PauseAsync(cluster, consumers, node) : Cut(network, fault, node, leader);
        long began = Stopwatch.GetTimestamp();
        TimeSpan? closed = null;
        try
        {
            await Eventually.TrueAsync(
                () =>
                {
                    closed ??= client.Connection.IsOpen ? null : Stopwatch.GetElapsedTime(began);
                    return consumers.Active != client;
                },
                () => $"{fault}: no other consumer takes over\n{cluster.Outputs()}");
            TestLength.Print(
                $"{fault} of a {(atLeader ? "leader" : "follower")}: "
                + $"{(closed is { } time ? $"closed after {time.TotalSeconds:0.0} s" : "open")}"
                + $", next consumer after {Stopwatch.GetElapsedTime(began).TotalSeconds:0.0} s");
            consumers.Overlaps.ShouldBeEmpty(fault);
            (fault != "pause" && await IsReadyAsync(cluster[node])).ShouldBeFalse($"{fault}: the node is not ready");
        }
        finally
        {
            end();
        }

        await Eventually.TrueAsync(() => !client.Connection.IsOpen, () => $"{fault}: the connection stays open");
        client.Connection.CloseReason!.ReplyCode.ShouldBe((ushort)320, fault);
        if (fault == "pause")
        {
            client.NewestPublishedAt.ShouldBeLessThan(began, "others have got the messages of the time of the pause");
        }
    }

    /// <returns>An action that ends the pause.</returns>
    private static async Task<Action> PauseAsync(ServeCluster cluster, SingleActiveConsumers consumers, int node)
    {
        Process process = cluster.Process(node).Process;
        consumers.OnPaused(node);
        Signals.Pause(process);
        await Eventually.TrueAsync(() => Signals.IsPaused(process), () => $"node {node} is not suspended");
        return () => Signals.Resume(process);
    }

    /// <returns>An action that restores the links.</returns>
    private static Action Cut(Network network, string fault, int node, int leader)
    {
        int[] others = [.. Enumerable.Range(1, Nodes).Where(id => id != node)];
        if (fault == "stall-outgoing")
        {
            Array.ForEach(others, other => network.Proxy[node, other].Begin(LinkConditions.Closed));
            return () => Array.ForEach(others, other => network.Proxy[node, other].End(LinkConditions.Closed));
        }

        List<(int From, int To)> ways = fault switch
        {
            "block-outgoing" => [.. others.Select(other => (node, other))],
            "block-incoming" => [.. others.Select(other => (other, node))],
            "cut-from-leader" => [(node, leader), (leader, node)],
            _ => [.. others.SelectMany(other => new[] { (node, other), (other, node) })],
        };
        ways.ForEach(way => network.Cut(way.From, way.To));
        return () => ways.ForEach(way => network.Heal(way.From, way.To));
    }

    private static async Task<bool> IsReadyAsync(NodeClient node) =>
        (await node.SendAsync(HttpMethod.Get, "/healthz/ready", null, null)).Status == HttpStatusCode.OK;
}
