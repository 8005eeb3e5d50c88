using System.Diagnostics;
using RaftMQ.Bench.Clusters;
using RaftMQ.Bench.Load;
using RaftMQ.Bench.Measures;
using RaftMQ.Bench.Reports;

namespace RaftMQ.Bench.Commands;

/// <summary>The measurements of the command <c>compare</c>. They are the same for each broker.</summary>
/// <param name="data">The parent of the clusters' data folders.</param>
/// <param name="duration">The length of each load and of its warm-up.</param>
/// <param name="kills">How often the leader is killed.</param>
/// <param name="backlog">The size of the backlog, in messages.</param>
internal sealed class CompareBenchmark(ComparisonTable table, string data, TimeSpan duration, int kills, int backlog)
{
    private const int LatencyRounds = 15;

    private static readonly TimeSpan FillTimeout = TimeSpan.FromMinutes(30);

    /// <summary>
    /// The time to wait before measuring idle processor time. Both brokers finish their start-up work in this time.
    /// </summary>
    private TimeSpan Settling => 12 * duration;

    /// <summary>The time without load before the memory use is measured.</summary>
    public TimeSpan Rest => 2 * duration;

    /// <summary>
    /// Measures one broker, and fills its column of the table. Memory is measured on a new cluster, so that the earlier load has
    /// no effect.
    /// </summary>
    public async Task MeasureAsync(ComparedBroker broker)
    {
        table.SelectColumn(broker.Name);
        await WithClusterAsync(broker, async cluster =>
        {
            table.Add("version", await new AmqpMeasures(cluster).AtLeaderAsync(client => Task.FromResult(client.ServerVersion)));
            table.Add("settings", broker.Settings);
            await MeasureSpeedAsync(new AmqpMeasures(cluster));
        });
        await WithClusterAsync(broker, async cluster =>
        {
            await MeasureEmptyAsync(cluster);
            await MeasureBacklogAsync(cluster);
        });
    }

    /// <summary>
    /// Measures the publish latency of both brokers. On a virtual machine, latency changes by a factor of three within minutes.
    /// So both clusters run at the same time, and the load alternates between them.
    /// </summary>
    public Task CompareLatencyAsync(ComparedBroker ours, ComparedBroker theirs) =>
        WithClusterAsync(ours, first => WithClusterAsync(theirs, async second =>
        {
            // Find the leaders only once. Asking RabbitMQ for its leader starts a process, which would disturb the measurement.
            int[] leaders = [first.WaitForLeader(), second.WaitForLeader()];
            AmqpMeasures[] measures = [new(first), new(second)];
            await ShowAsync("warming up", () => measures[0].LatencyAsync(leaders[0], duration));
            await ShowAsync("warming up", () => measures[1].LatencyAsync(leaders[1], duration));

            List<LatencyHistogram>[] rounds = [[], []];
            using (new Progress("latency", LatencyRounds, () => rounds[1].Count))
            {
                for (int turn = 0; turn < 2 * LatencyRounds; turn++)
                {
                    int broker = turn % 2;
                    rounds[broker].Add(await measures[broker].LatencyAsync(leaders[broker], duration / 5));
                }
            }

            AddLatency(ours, rounds[0], rounds[1]);
            AddLatency(theirs, rounds[1], rounds[0]);
        }));

    private static async Task<T> ShowAsync<T>(string doing, Func<Task<T>> step)
    {
        using var progress = new Progress(doing, 0, () => 0);
        return await step();
    }

    private static Task<AmqpClient> ConnectToLeaderAsync(IBrokerCluster cluster) =>
        AmqpClient.ConnectAsync(cluster.AmqpPorts[cluster.WaitForLeader()], IBrokerCluster.Queue);

    private async Task WithClusterAsync(ComparedBroker broker, Func<IBrokerCluster, Task> measure)
    {
        using BenchmarkFolder folder = Interruption.Undo(() => new BenchmarkFolder(data));
        using IBrokerCluster cluster = await ShowAsync("starting a new cluster", () => broker.Start(folder.Path));
        await measure(cluster);
    }

    private async Task MeasureSpeedAsync(AmqpMeasures measures)
    {
        await AddRateAsync($"publish 100 B, {AmqpThroughput.InFlight:#,0} in flight", "publish", AmqpThroughput.Publish(100));
        await AddRateAsync($"publish 1 KiB, {AmqpThroughput.InFlight:#,0} in flight", "publish1k", AmqpThroughput.Publish(1_024));
        await AddRateAsync($"consume 100 B, prefetch {AmqpThroughput.Prefetch}", "consume", AmqpThroughput.Consume);

        LatencyHistogram gaps = await ShowAsync("killing leaders", () => measures.FailoverAsync(kills));
        table.Add($"fail-over, median of {kills} kills", "failover", gaps.Percentile(0.5).TotalMilliseconds, "ms", "#,0");
        table.Add("fail-over, longest", "failoverMax", gaps.Max.TotalMilliseconds, "ms", "#,0");

        async Task AddRateAsync(string name, string key, AmqpThroughput load)
        {
            (long messages, TimeSpan elapsed) = await ShowAsync(name, () => measures.AtLeaderAsync(async client =>
            {
                await load.Prepare(client, duration);
                return await load.Measure(client, duration);
            }));
            table.Add(name, key, messages / elapsed.TotalSeconds, "messages/s", "#,0");
        }
    }

    private void AddLatency(ComparedBroker broker, List<LatencyHistogram> own, List<LatencyHistogram> others)
    {
        table.SelectColumn(broker.Name);
        table.Add("publish latency, 1 in flight, p50", "latencyP50", MedianMs(0.5), "ms", "0.00");
        table.Add("publish latency, 1 in flight, p99", "latencyP99", MedianMs(0.99), "ms", "0.00");
        int wins = own.Zip(others).Count(round => round.First.Percentile(0.5) < round.Second.Percentile(0.5));
        table.Add("rounds with the lower p50", "latencyWins", wins, $"of {LatencyRounds}", "0");

        double MedianMs(double rank) => Median.Of([.. own.Select(round => round.Percentile(rank).TotalMilliseconds)]);
    }

    private async Task MeasureEmptyAsync(IBrokerCluster cluster)
    {
        await PurgeAsync();
        await AddStartUpAsync(cluster, "start-up, empty queue", "startEmpty");
        await PurgeAsync();
        await AddMemoryAsync(cluster, "memory of a node, idle", "memoryIdle");

        double share = await ShowAsync("idle", async () =>
        {
            await Task.Delay(Settling);
            (TimeSpan before, long began) = (ProcessorTime.Of(cluster.ProcessIds), Stopwatch.GetTimestamp());
            await Task.Delay(Settling / 2);
            return (ProcessorTime.Of(cluster.ProcessIds) - before) / Stopwatch.GetElapsedTime(began);
        });
        table.Add("processor time of three idle nodes", "idleProcessor", 100 * share, "% of a core", "0.0");

        async Task PurgeAsync()
        {
            await using AmqpClient client = await ConnectToLeaderAsync(cluster);
            await client.PurgeAsync();
        }
    }

    private async Task MeasureBacklogAsync(IBrokerCluster cluster)
    {
        await using (AmqpClient client = await ConnectToLeaderAsync(cluster))
        {
            long confirmed = 0;
            using var progress = new Progress("publishing the backlog", backlog, () => confirmed);
            await client.FillAsync(1_024, AmqpThroughput.InFlight, backlog, FillTimeout, _ => confirmed++);
        }

        await AddMemoryAsync(cluster, $"memory of a node, backlog of {backlog:#,0} × 1 KiB", "memoryBacklog");
        await AddStartUpAsync(cluster, "start-up with this backlog", "startBacklog");
        await AddMemoryAsync(cluster, "memory of a node after this start-up", "memoryRestarted");

        await using AmqpClient counting = await ConnectToLeaderAsync(cluster);
        if (await counting.CountAsync() is var found && found < backlog)
        {
            throw new BenchFailedException($"only {found:#,0} of {backlog:#,0} messages are in the queue after the start-up");
        }
    }

    private async Task AddStartUpAsync(IBrokerCluster cluster, string name, string key) =>
        table.Add(name, key, (await ShowAsync(name, () => StartUp.MeasureAsync(cluster))).TotalSeconds, "s", "0.0");

    private async Task AddMemoryAsync(IBrokerCluster cluster, string name, string key)
    {
        long bytes = await ShowAsync(name, async () =>
        {
            cluster.WaitForLeader();
            await Task.Delay(Rest);
            return cluster.ProcessIds.Max(id => ProcessMemory.Of(id).ResidentBytes);
        });
        table.Add(name, key, bytes / 1e6, "MB", "#,0");
    }
}
