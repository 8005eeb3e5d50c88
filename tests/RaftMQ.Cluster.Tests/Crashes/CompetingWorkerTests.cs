using System.Collections.Concurrent;
using System.Text.Json;
using RaftMQ.Cluster.Tests.Support;
using RaftMQ.Contracts;

namespace RaftMQ.Cluster.Tests.Crashes;

/// <summary>
/// Workers receive over <c>/v1/queues</c> from real processes. Workers and nodes die at any moment. In the end every message is
/// accepted once. A message is redelivered only after its visibility timeout, and is then marked as redelivered.
/// </summary>
[Collection(QuietMachine.Name)]
public sealed class CompetingWorkerTests
{
    private const string Queue = "jobs";
    private const int Jobs = 300;
    private const int Kills = 4;

    [Fact, Slow]
    public async Task A_message_whose_consumer_dies_goes_to_another()
    {
        using var cluster = new ServeCluster(3, timeouts: ServeCluster.LongTimeouts);
        NodeClient leader = await cluster.StartAllAsync();
        NodeClient follower = cluster.Nodes.First(node => node != leader);
        await AskAsync(leader, HttpMethod.Put, "", new { retryDelayMs = 0 });
        await AskAsync(leader, HttpMethod.Post, "/messages", new { body = "one" });

        Received lost = (await ReceiveAsync(follower, visibilityTimeoutMs: 500)).Single();
        Received again = (await ReceiveAsync(leader, visibilityTimeoutMs: 30_000)).Single();

        (lost.Body, lost.Redelivered, lost.Failures).ShouldBe(("one", false, 0));
        (again.Body, again.Redelivered, again.Failures).ShouldBe(("one", true, 1));
        (await SettleAsync(follower, lost.Receipt)).ShouldBe(["stale"]);
        (await SettleAsync(follower, again.Receipt)).ShouldBe(["done"]);
    }

    [Fact, Slow]
    public async Task A_waiting_receive_outlives_its_leader()
    {
        using var cluster = new ServeCluster(3, timeouts: ServeCluster.LongTimeouts);
        NodeClient leader = await cluster.StartAllAsync();
        NodeClient[] others = [.. cluster.Nodes.Where(node => node != leader)];
        await AskAsync(leader, HttpMethod.Put, "", new { });
        Task<IReadOnlyList<Received>> waiting = ReceiveAsync(others[0], visibilityTimeoutMs: 30_000);
        await Eventually.TrueAsync(
            async () => (await others[0].ReportAsync())?.UsedOf("budgets.maxRequests") == 1, cluster.Outputs);

        // Reads are served in order. After this read, the receive knows that the queue is empty.
        await others[0].TopicsAsync();
        cluster.Kill(leader.Id);
        await cluster.LeaderAsync();
        await AskAsync(others[1], HttpMethod.Post, "/messages", new { body = "late" });

        (await waiting).Single().Body.ShouldBe("late", cluster.Outputs());
    }

    [Fact, Slow(Tier.Full)]
    public async Task Nothing_is_lost_while_nodes_and_consumers_die()
    {
        using var cluster = new ServeCluster(3);
        await AskAsync(await cluster.StartAllAsync(), HttpMethod.Put, "", new { maxFailures = 0, retryDelayMs = 0 });
        var seen = new ConcurrentDictionary<(string Job, int Failures), bool>();
        var done = new ConcurrentDictionary<string, bool>();
        using var end = new CancellationTokenSource();
        Task[] workers = [.. Enumerable.Range(0, 4).Select(i => WorkAsync(cluster, i, seen, done, end.Token))];
        Task publisher = PublishAllAsync(cluster);

        for (int i = 0; i < Kills; i++)
        {
            int victim = i % 2 == 0 ? (await cluster.LeaderAsync()).Id : 1 + (i % 3);
            cluster.Kill(victim);
            await Eventually.TrueAsync(() => Task.FromResult(done.Count >= (i + 1) * Jobs / (2 * Kills)), cluster.Outputs);
            cluster.Start(victim);
        }

        await publisher;
        await Eventually.TrueAsync(() => Task.FromResult(done.Count == Jobs), cluster.Outputs);
        await end.CancelAsync();
        await Task.WhenAll(workers);
        done.Keys.Order().ShouldBe(Enumerable.Range(0, Jobs).Select(Name).Order());
        QueueResponse queue = JsonElement.Parse(
            (await (await cluster.LeaderAsync()).SendAsync(HttpMethod.Get, $"/v1/queues/{Queue}", null, null)).Body)
            .As<QueueResponse>();
        (queue.Published, queue.Acked, queue.Bytes).ShouldBe((Jobs, Jobs, 0));
    }

    private static string Name(int job) => $"job-{job:D4}";

    /// <summary>Retries each publish with its key until a node confirms the publish.</summary>
    private static async Task PublishAllAsync(ServeCluster cluster)
    {
        for (int job = 0; job < Jobs; job++)
        {
            for (int i = 0; !await TryAsync(() => AskAsync(
                cluster.Nodes[(job + i) % 3], HttpMethod.Post, "/messages", new { body = Name(job) }, Name(job))); i++)
            {
                await Eventually.PauseAsync();
            }
        }
    }

    /// <summary>A worker that abandons every tenth message, as if the worker had died.</summary>
    private static async Task WorkAsync(
        ServeCluster cluster, int worker, ConcurrentDictionary<(string Job, int Failures), bool> seen,
        ConcurrentDictionary<string, bool> done, CancellationToken end)
    {
        for (int turn = worker; !end.IsCancellationRequested; turn++)
        {
            bool isServed = await TryAsync(async () =>
            {
                NodeClient node = cluster.Nodes[turn % 3];
                HashSet<string> doneBefore = [.. done.Keys];
                foreach (Received job in await ReceiveAsync(node, visibilityTimeoutMs: 2_000, waitMs: 500))
                {
                    doneBefore.ShouldNotContain(job.Body, "it comes again after it was accepted");
                    seen.TryAdd((job.Body, job.Failures), true).ShouldBeTrue($"{job.Body} comes again without a timeout");
                    (job.Failures == 0 || job.Redelivered).ShouldBeTrue($"{job.Body} comes again and does not say so");
                    if (turn % 10 != 0 && await IsDoneAsync(cluster, turn, job.Receipt))
                    {
                        done.TryAdd(job.Body, true);
                    }
                }
            });
            if (!isServed)
            {
                await Eventually.PauseAsync();
            }
        }
    }

    /// <summary>
    /// Accepts a message. If a node dies before it responds, retries at another node. The first attempt may have removed the
    /// message.
    /// </summary>
    private static async Task<bool> IsDoneAsync(ServeCluster cluster, int turn, string receipt)
    {
        string result = "";
        while (!await TryAsync(async () => result = (await SettleAsync(cluster.Nodes[turn++ % 3], receipt)).Single()))
        {
            await Eventually.PauseAsync();
        }

        return result is "done" or "gone";
    }

    private static async Task<bool> TryAsync(Func<Task> action)
    {
        try
        {
            await action();
            return true;
        }
        catch (Exception gone) when (gone is HttpRequestException or OperationCanceledException or IOException)
        {
            return false;
        }
    }

    private static async Task<IReadOnlyList<Received>> ReceiveAsync(NodeClient node, int visibilityTimeoutMs, int waitMs = 20_000)
    {
        JsonElement response = await AskAsync(node, HttpMethod.Post, "/receive", new { visibilityTimeoutMs, waitMs });
        return [.. response.As<ReceiveResponse>().Messages
            .Select(message => new Received(message.Receipt, message.Body!, message.Failures, message.Redelivered))];
    }

    private static async Task<string[]> SettleAsync(NodeClient node, string receipt)
    {
        JsonElement response =
            await AskAsync(node, HttpMethod.Post, "/settle", new { outcome = "accept", receipts = new[] { receipt } });
        return [.. response.As<SettleResponse>().Results];
    }

    /// <summary>Sends a request. A settle with a stale receipt is not an error here: its results are returned.</summary>
    private static async Task<JsonElement> AskAsync(
        NodeClient node, HttpMethod method, string path, object body, string? key = null)
    {
        using var content = JsonContent.Create(body);
        NodeResponse response = await node.SendAsync(method, $"/v1/queues/{Queue}{path}", content, key);
        return response.IsDone || response.Reason == "stale-receipt" || response.Status == System.Net.HttpStatusCode.Conflict
            ? JsonElement.Parse(response.Body) : throw new HttpRequestException($"{response.Status} {response.Reason}");
    }

    private sealed record Received(string Receipt, string Body, int Failures, bool Redelivered);
}
