using System.Collections.Concurrent;
using RaftMQ.Cluster.Tests.Support;

namespace RaftMQ.Cluster.Tests.Crashes;

/// <summary>
/// Processes are killed, suspended and restarted under load. No acknowledged message may be lost or delivered twice.
/// </summary>
[Collection(QuietMachine.Name)]
public sealed class ProcessKillTests
{
    private const int KillCount = 50;

    [Fact(Explicit = true)]
    public async Task Fifty_kills_under_load_lose_no_message()
    {
        using var cluster = new ServeCluster(3);
        NodeClient first = await cluster.StartAllAsync();
        await first.CreateAsync("orders");
        var accounting = new Accounting(cluster, "orders");
        using var stop = new CancellationTokenSource();
        Task load = Task.WhenAll(accounting.RunAsync(clients: 4, stop.Token), accounting.ConsumeAsync(consumers: 1, stop.Token));
        for (int kill = 0; kill < KillCount; kill++)
        {
            int before = accounting.Acknowledged;
            await Eventually.TrueAsync(
                () => accounting.Acknowledged > before + 10, () =>
                    $"no publish is acknowledged after kill {kill}\n" + cluster.Outputs());
            NodeClient leader = await cluster.LeaderAsync();
            bool killsLeader = kill % 2 == 0;
            int target = killsLeader ? leader.Id : cluster.Nodes.First(node => node != leader).Id;
            cluster.Kill(target);
            cluster.Start(target);
            await cluster.UntilPhaseAsync(target, "member");
        }

        await stop.CancelAsync();
        await load;
        await cluster.LeaderAsync(allMembers: true);
        int poppedUnderLoad = accounting.Popped;
        await accounting.VerifyAsync();
        await cluster.UntilEqualAsync();
        poppedUnderLoad.ShouldBeGreaterThan(KillCount);
        accounting.Acknowledged.ShouldBeGreaterThan(KillCount * 10);
    }

    [Fact, Slow]
    public async Task A_kill_of_all_nodes_loses_no_message()
    {
        using var cluster = new ServeCluster(3);
        NodeClient leader = await cluster.StartAllAsync();
        await leader.CreateAsync("orders");
        var accounting = new Accounting(cluster, "orders");
        using var stop = new CancellationTokenSource();
        Task load = accounting.RunAsync(clients: 4, stop.Token);
        await Eventually.TrueAsync(() => accounting.Acknowledged > 100, () => "no load");
        foreach (NodeClient node in cluster.Nodes)
        {
            cluster.Kill(node.Id);
        }

        await stop.CancelAsync();
        foreach (NodeClient node in cluster.Nodes)
        {
            cluster.Start(node.Id);
        }

        await cluster.LeaderAsync(allMembers: true);
        await load;
        await accounting.VerifyAsync();
        await cluster.UntilEqualAsync();
    }

    [Fact, Slow]
    public async Task A_resumed_leader_serves_no_stale_topic_list()
    {
        using var cluster = new ServeCluster(3);
        NodeClient paused = await cluster.StartAllAsync();
        await paused.CreateAsync("before");
        Signals.Pause(cluster.Process(paused.Id).Process);
        NodeClient[] others = [.. cluster.Nodes.Where(node => node != paused)];
        NodeClient? next = null;
        await Eventually.TrueAsync(
            async () =>
            {
                foreach (NodeClient other in others)
                {
                    next = (await other.ReportAsync())?.Role == "leader" ? other : next;
                }

                return next is not null;
            },
            () => "no new leader was elected\n" + cluster.Outputs());
        (await next!.CreateAsync("after")).IsDone.ShouldBeTrue();

        // These requests are in the sockets when the node resumes and still believes that it leads. The other requests arrive
        // while the node learns of the new leader.
        Task<NodeResponse>[] waiting = [.. Enumerable.Range(0, 20).Select(_ => paused.TopicsAsync())];
        Signals.Resume(cluster.Process(paused.Id).Process);
        foreach (NodeResponse topics in await Task.WhenAll(waiting))
        {
            IsNotStale(topics);
        }

        for (int i = 0; i < 50; i++)
        {
            IsNotStale(await paused.TopicsAsync());
        }

        static void IsNotStale(NodeResponse topics)
        {
            if (topics.IsDone)
            {
                topics.Body.ShouldContain("after");
            }
            else
            {
                topics.Reason.ShouldBeOneOf("no-leader", "not-ready");
            }
        }
    }

    [Fact, Slow]
    public async Task A_stopping_leader_transfers_leadership_without_a_failed_request()
    {
        using var cluster = new ServeCluster(3, timeouts: ServeCluster.LongTimeouts);
        await (await cluster.StartAllAsync()).CreateAsync("orders");
        await Task.WhenAll(cluster.Nodes.Select(node => node.PublishAsync("orders", "first")));
        NodeClient leader = await cluster.LeaderAsync();
        NodeClient[] others = [.. cluster.Nodes.Where(node => node != leader)];
        var responses = new ConcurrentQueue<NodeResponse>();
        using var stop = new CancellationTokenSource();
        Task load = Task.WhenAll(Enumerable.Range(0, 8).Select(client => PublishUntilAsync(others[client % 2], stop.Token)));
        await Eventually.TrueAsync(() => responses.Count > 50, () => "no load");
        await cluster.StopAsync(leader.Id);
        int after = responses.Count;
        await Eventually.TrueAsync(() => responses.Count > after + 50, () => "no load after the restart\n" + cluster.Outputs());
        await stop.CancelAsync();
        await load;

        responses.Where(response => !response.IsDone).Select(response => response.Reason).ShouldBeEmpty();
        cluster.Process(leader.Id).Output.LinesOf(LogEvent.LeaderStopping).ShouldNotBeEmpty();

        async Task PublishUntilAsync(NodeClient client, CancellationToken stopped)
        {
            for (int i = 0; !stopped.IsCancellationRequested; i++)
            {
                responses.Enqueue(await client.PublishAsync("orders", $"m{i}"));
            }
        }
    }
}
