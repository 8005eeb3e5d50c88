using System.Collections.Concurrent;
using System.Net.Sockets;
using RaftMQ.Cluster.Tests.Support;

namespace RaftMQ.Cluster.Tests.Membership;

/// <summary>One node after the other is stopped and restarted, as in an upgrade, and no request fails.</summary>
[Collection(QuietMachine.Name)]
public sealed class RollingRestartTests
{
    private const int LargeMessages = 80;
    private const int LargeBytes = 900_000;

    private readonly ConcurrentQueue<string> _failures = [];
    private int _done;

    [Fact, Slow(Tier.Full)]
    public async Task A_rolling_restart_fails_no_request()
    {
        using var cluster = new ServeCluster(3, timeouts: ServeCluster.LongTimeouts);
        NodeClient leader = await cluster.StartAllAsync();
        (await leader.CreateAsync("orders")).IsDone.ShouldBeTrue();
        using var stop = new CancellationTokenSource();
        Task load = LoadAsync([.. cluster.Nodes], stop.Token);
        foreach (NodeClient node in cluster.Nodes)
        {
            await UntilMoreAsync(cluster);
            await cluster.StopAsync(node.Id);
            await UntilMoreAsync(cluster);
            cluster.Start(node.Id);
            await cluster.UntilCaughtUpAsync(node.Id);
        }

        await UntilMoreAsync(cluster);
        await stop.CancelAsync();
        await load;
        _failures.ShouldBeEmpty(cluster.Outputs());
    }

    /// <summary>
    /// The restarted node is a member at once but has to catch up. Until then, the other two nodes are the only majority.
    /// </summary>
    [Fact(Explicit = true)]
    public async Task A_restarted_node_becomes_ready_when_it_has_caught_up()
    {
        using var cluster = new ServeCluster(3);
        NodeClient leader = await cluster.StartAllAsync();
        NodeClient[] followers = [.. cluster.Nodes.Where(node => node != leader)];
        (NodeClient away, NodeClient next) = (followers[0], followers[1]);
        (await leader.CreateAsync("orders")).IsDone.ShouldBeTrue();
        (await leader.CreateAsync("large")).IsDone.ShouldBeTrue();
        await cluster.StopAsync(away.Id);
        using var stop = new CancellationTokenSource();
        Task load = LoadAsync([leader, next], stop.Token);
        ulong poured = await PublishLargeAsync(leader);

        cluster.Start(away.Id);
        await cluster.UntilCaughtUpAsync(away.Id);
        (await away.ReportAsync())!.AppliedIndex.ShouldBeGreaterThanOrEqualTo(poured, cluster.Outputs());

        Task loadOfAll = LoadAsync([away, leader, next], stop.Token);
        await UntilMoreAsync(cluster);
        await cluster.StopAsync(next.Id);
        await UntilMoreAsync(cluster);
        await stop.CancelAsync();
        await Task.WhenAll(load, loadOfAll);
        _failures.ShouldBeEmpty(cluster.Outputs());
    }

    /// <summary>Publishes large messages, some in parallel.</summary>
    /// <returns>The index of the last message.</returns>
    private static async Task<ulong> PublishLargeAsync(NodeClient node)
    {
        string text = new('l', LargeBytes);
        ulong last = 0;
        foreach (int[] some in Enumerable.Range(0, LargeMessages).Chunk(4))
        {
            NodeResponse[] responses = await Task.WhenAll(some.Select(_ => node.PublishAsync("large", text)));
            responses.ShouldAllBe(response => response.IsDone);
            last = responses.Max(response => response.Index);
        }

        return last;
    }

    /// <summary>Clients that publish, pop and list topics. Each client starts with a different node.</summary>
    private Task LoadAsync(NodeClient[] nodes, CancellationToken stop) =>
        Task.WhenAll(Enumerable.Range(0, nodes.Length).SelectMany(client => new[]
    {
        AskAsync(nodes, client, (node, number) => node.PublishAsync("orders", $"{client}-{number}"), stop),
        AskAsync(nodes, client, (node, _) => node.PopAsync("orders"), stop),
        AskAsync(nodes, client, (node, _) => node.TopicsAsync(), stop),
    }));

    /// <summary>
    /// A client that uses one node. The client switches to the next node when a response is the last on its connection, or when
    /// the connection is refused. Reconnecting alone is not enough: a connection may be in the accept queue when the listener
    /// closes, and then the outcome of its request is unknown.
    /// </summary>
    private async Task AskAsync(
        NodeClient[] nodes, int client, Func<NodeClient, int, Task<NodeResponse>> ask, CancellationToken stop)
    {
        for (int at = client, number = 0; !stop.IsCancellationRequested; number++)
        {
            NodeClient node = nodes[at % nodes.Length];
            try
            {
                NodeResponse response = await ask(node, number);
                if (response.IsDone || response.Reason == "empty")
                {
                    Interlocked.Increment(ref _done);
                    at += response.IsLast ? 1 : 0;
                }
                else
                {
                    _failures.Enqueue($"node {node.Id}: {response.Status} {response.Reason}");
                }
            }
            catch (HttpRequestException refused) when (
                refused.InnerException is SocketException { SocketErrorCode: SocketError.ConnectionRefused })
            {
                at++;
            }
            catch (HttpRequestException lost)
            {
                _failures.Enqueue($"node {node.Id}: {lost}");
            }
        }
    }

    private async Task UntilMoreAsync(ServeCluster cluster)
    {
        int before = Volatile.Read(ref _done);
        await Eventually.TrueAsync(
            () => Volatile.Read(ref _done) > before + 150, () => $"no load: {string.Join("; ", _failures)}\n{cluster.Outputs()}");
    }
}
