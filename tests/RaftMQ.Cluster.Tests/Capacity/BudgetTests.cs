using System.Net;
using RaftMQ.Cluster.Tests.Support;

namespace RaftMQ.Cluster.Tests.Capacity;

/// <summary>
/// The disk and memory budgets of real nodes. A node that has used its budget refuses publishes, and accepts them again after
/// messages are consumed.
/// </summary>
[Collection(QuietMachine.Name)]
public sealed class BudgetTests
{
    private const long DiskBudget = 128 * 1024 * 1024;
    private const int MessageBytes = 500_000;

    /// <summary>
    /// After consumption the node must accept at least this many messages. It could accept more, but a node reports free space in
    /// whole segments.
    /// </summary>
    private const int MinReceived = 20;

    private static readonly object FrequentSnapshots = new { snapshotAfterBytes = 1024 * 1024 };

    [Theory, Slow]
    [InlineData(1)]
    [FullData(3)]
    public async Task An_exhausted_disk_budget_refuses_publishes_until_messages_are_consumed(int nodes)
    {
        using var cluster = new ServeCluster(
            nodes, wal: FrequentSnapshots, budgets: new { diskBytes = DiskBudget }, timeouts: ServeCluster.LongTimeouts);
        NodeClient leader = await cluster.StartAllAsync();
        NodeClient asked = cluster.Nodes.FirstOrDefault(node => node != leader) ?? leader;
        (await asked.CreateAsync("orders")).IsDone.ShouldBeTrue();

        // The second round proves that the consumed space is available again.
        for (int round = 0; round < 2; round++)
        {
            await Eventually.TrueAsync(
                async () => await MinFreeBytesAsync(cluster) >= MinReceived * (MessageBytes + 1_000), cluster.Outputs);
            int received = await FillAsync(cluster, asked);
            received.ShouldBeInRange(MinReceived, 160, $"round {round}\n{cluster.Outputs()}");
            for (int i = 0; i < received; i++)
            {
                (await PopAsync(cluster, asked)).Message.ShouldBe(MessageOf(i), cluster.Outputs());
            }

            await Eventually.TrueAsync(async () => (await asked.PublishAsync("orders", "again")).IsDone, cluster.Outputs);
            (await PopAsync(cluster, asked)).Message.ShouldBe("again");
        }

        (await asked.PopAsync("orders")).Reason.ShouldBe("empty");
        await cluster.UntilEqualAsync();
        cluster.Running.Count().ShouldBe(nodes);
    }

    [Fact(Explicit = true)]
    public async Task A_folder_above_a_lowered_disk_budget_starts_and_shrinks_with_consumption()
    {
        using var unbounded = new ServeCluster(1, wal: FrequentSnapshots);
        NodeClient node = await unbounded.StartAllAsync();
        (await node.CreateAsync("orders")).IsDone.ShouldBeTrue();
        for (int i = 0; i < 300; i++)
        {
            (await node.PublishAsync("orders", MessageOf(i))).IsDone.ShouldBeTrue();
        }

        unbounded.Kill(1);
        using var cluster = new ServeCluster(1, wal: FrequentSnapshots, budgets: new { diskBytes = DiskBudget });
        cluster.WriteConfiguration(1, 1, unbounded.DataOf(1));
        node = await cluster.StartAllAsync();
        Report report = (await node.ReportAsync()).ShouldNotBeNull();
        report.UsedOf("budgets.diskBytes").ShouldBeGreaterThan(DiskBudget);
        await Eventually.TrueAsync(
            async () => (await node.PublishAsync("orders", "more")).Reason == "disk-full", cluster.Outputs);

        for (int i = 0; i < 300; i++)
        {
            (await node.PopAsync("orders")).Message.ShouldBe(MessageOf(i), cluster.Outputs());
        }

        await Eventually.TrueAsync(async () => (await node.PublishAsync("orders", "again")).IsDone, cluster.Outputs);
        ServeCluster.FolderBytesOf(unbounded.DataOf(1)).ShouldBeLessThanOrEqualTo(DiskBudget);
    }

    [Fact, Slow]
    public async Task An_exhausted_memory_budget_refuses_publishes_but_not_pops()
    {
        const int MemoryBudget = 4 * 1024 * 1024;
        const int Topics = 4_000;
        using var cluster = new ServeCluster(1, budgets: new { memoryBytes = MemoryBudget });
        NodeClient node = await cluster.StartAllAsync();
        var refused = new List<NodeResponse>();
        await Parallel.ForEachAsync(
            Enumerable.Range(0, Topics), new ParallelOptions { MaxDegreeOfParallelism = 32 }, async (i, _) =>
        {
            if (refused.Count == 0 && await node.CreateAsync($"topic {i}") is { IsDone: false } response)
            {
                lock (refused)
                {
                    refused.Add(response);
                }
            }
        });

        refused.ShouldNotBeEmpty();
        refused
            .ShouldAllBe(response => response.Status == HttpStatusCode.InsufficientStorage && response.Reason == "memory-full");
        refused[0].Body.ShouldContain($"{MemoryBudget}");
        refused[0].Body.ShouldContain("budgets.memoryBytes");
        (await node.PublishAsync("topic 0", "message")).Reason.ShouldBe("memory-full");
        (await node.PopAsync("topic 0")).Reason.ShouldBe("empty");
        (await node.ReportAsync()).ShouldNotBeNull().UsedOf("budgets.memoryBytes")
            .ShouldBeInRange(MemoryBudget * 8 / 10, MemoryBudget);
    }

    /// <summary>
    /// A follower that has used up its reserve also refuses pops, without effect. The pop is then retried at another node.
    /// </summary>
    private static async Task<NodeResponse> PopAsync(ServeCluster cluster, NodeClient asked)
    {
        NodeResponse response = await asked.PopAsync("orders");
        foreach (NodeClient other in cluster.Nodes.Where(node => node != asked))
        {
            response = response.Reason == "disk-full" ? await other.PopAsync("orders") : response;
        }

        return response;
    }

    /// <summary>The smallest free space that a node reports.</summary>
    private static async Task<long> MinFreeBytesAsync(ServeCluster cluster)
    {
        long min = long.MaxValue;
        foreach (NodeClient node in cluster.Nodes)
        {
            min = Math.Min(min, await node.ReportAsync() is { } report ? report.DiskFreeBytes : 0);
        }

        return min;
    }

    private static async Task<int> FillAsync(ServeCluster cluster, NodeClient node)
    {
        // The leader learns the free space of a follower from the next response of that follower.
        await Eventually.TrueAsync(async () => (await node.PublishAsync("orders", MessageOf(0))).IsDone, cluster.Outputs);
        int received = 1;
        NodeResponse response;
        while ((response = await node.PublishAsync("orders", MessageOf(received))).IsDone)
        {
            (++received).ShouldBeLessThan(400);
        }

        response.Status.ShouldBe(HttpStatusCode.InsufficientStorage, response.Body);
        response.Reason.ShouldBeOneOf("disk-full", "nodes-full");
        response.Body.ShouldContain("budgets.diskBytes");
        foreach (NodeClient each in cluster.Nodes)
        {
            ServeCluster.FolderBytesOf(cluster.DataOf(each.Id)).ShouldBeLessThanOrEqualTo(DiskBudget);
            await Eventually.TrueAsync(
                async () =>
                    await each.ReportAsync() is { } report && report.UsedOf("budgets.diskBytes") is > DiskBudget / 2
                    and <= DiskBudget,
                () => $"refused after {received}: {response.Body}; one of three nodes may be behind only "
                + $"briefly\n{cluster.Outputs()}");
        }

        (await node.TopicsAsync()).Body.ShouldContain("orders");
        return received;
    }

    private static string MessageOf(int number) => $"message {number} ".PadRight(MessageBytes, 'x');
}
