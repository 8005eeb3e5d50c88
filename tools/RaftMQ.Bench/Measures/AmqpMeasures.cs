using System.Diagnostics;
using RaftMQ.Bench.Clusters;
using RaftMQ.Bench.Load;

namespace RaftMQ.Bench.Measures;

/// <summary>Measures any broker with the stock client. Each measurement purges the queue first.</summary>
internal sealed class AmqpMeasures(IBrokerCluster cluster)
{
    /// <summary>Runs a load on a new connection to the leader.</summary>
    public Task<T> AtLeaderAsync<T>(Func<AmqpClient, Task<T>> measure) => AtNodeAsync(cluster.WaitForLeader(), measure);

    /// <summary>Measures the time from a publish to its confirm at the leader, with one message in flight.</summary>
    public Task<LatencyHistogram> LatencyAsync(TimeSpan duration) => LatencyAsync(cluster.WaitForLeader(), duration);

    /// <summary>Measures the time from a publish to its confirm at the given node, with one message in flight.</summary>
    public Task<LatencyHistogram> LatencyAsync(int node, TimeSpan duration) => AtNodeAsync(node, async client =>
    {
        await client.PublishAsync(100, 1, duration);
        var latency = new LatencyHistogram();
        await client.PublishAsync(100, 1, duration, begin => latency.Record(begin, Stopwatch.GetTimestamp()));
        return latency;
    });

    /// <summary>Kills the leader repeatedly while a client publishes to a follower.</summary>
    /// <returns>The longest time without a confirm, for each kill.</returns>
    public async Task<LatencyHistogram> FailoverAsync(int kills)
    {
        var gaps = new LatencyHistogram();
        for (int kill = 0; kill < kills; kill++)
        {
            int leader = cluster.WaitForLeader();
            int follower = (leader + 1) % IBrokerCluster.NodeCount;
            (long begin, long end) = await AtNodeAsync(follower, client => LongestGapAsync(client, cluster.ProcessIds[leader]));
            gaps.Record(begin, end);
            cluster.Kill(leader);
            cluster.Start(leader);
        }

        cluster.WaitForLeader();
        return gaps;
    }

    private static async Task<(long Begin, long End)> LongestGapAsync(AmqpClient client, int leaderProcess)
    {
        (long Begin, long End) longest = default;
        long last = Stopwatch.GetTimestamp();
        Task publishing = client.PublishAsync(100, 1, TimeSpan.FromSeconds(2), _ =>
        {
            long now = Stopwatch.GetTimestamp();
            longest = now - last > longest.End - longest.Begin ? (last, now) : longest;
            last = now;
        });
        await Task.Delay(TimeSpan.FromSeconds(1));
        longest = default;

        // Only send the signal: waiting for the exit would block a thread that the client needs.
        _ = Native.Kill(leaderProcess, Native.SigKill);
        await publishing;
        return longest;
    }

    private async Task<T> AtNodeAsync<T>(int node, Func<AmqpClient, Task<T>> measure)
    {
        await using AmqpClient client = await AmqpClient.ConnectAsync(cluster.AmqpPorts[node], IBrokerCluster.Queue);
        await client.PurgeAsync();
        T result = await measure(client);
        await client.PurgeAsync();
        return result;
    }
}
