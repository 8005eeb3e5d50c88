using System.Globalization;

namespace RaftMQ.Replica.Tests.Batches;

/// <summary>
/// Every request takes effect once and in the order of its node, whatever happens to messages, leaders and processes.
/// </summary>
public sealed class BatchDeliveryTests
{
    [Fact]
    public void Every_request_takes_effect_once_and_in_order()
    {
        for (int seed = 0; seed < Effort.Of(quick: 15, gate: 40, full: 150); seed++)
        {
            var cluster = new BatchCluster(seed, nodes: 3);
            for (int step = 0; step < 3_000; step++)
            {
                cluster.Step();
            }

            cluster.Finish();
            RequireOnceAndInOrder(cluster, $"seed {seed}");
        }
    }

    private static void RequireOnceAndInOrder(BatchCluster cluster, string run)
    {
        IReadOnlyList<string> messages = cluster.Messages();
        foreach (BatchNode node in cluster.Nodes)
        {
            string[] own = [.. messages.Where(name => name.StartsWith($"{node.Id}:", StringComparison.Ordinal))];
            int[] numbers = [.. own.Select(name => int.Parse(name.Split(':')[1], CultureInfo.InvariantCulture))];
            numbers.ShouldBe((int[])[.. numbers.Distinct().Order()], $"{run}: once and in order");
            node.Done.Where(name => name.Length > 0).Except(own).ShouldBeEmpty($"{run}: what has a result is done");
            own.Except(node.Done).Except(node.Unknown).ShouldBeEmpty($"{run}: what is done has a result, or nobody waits for it");
        }
    }
}
