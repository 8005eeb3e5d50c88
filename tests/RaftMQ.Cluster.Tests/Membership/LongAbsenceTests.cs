using System.Diagnostics;
using RaftMQ.Cluster.Tests.Support;

namespace RaftMQ.Cluster.Tests.Membership;

/// <summary>
/// A follower is stopped while the cluster writes more than the log keeps. The follower receives the state and the message
/// bodies, while the other nodes serve requests.
/// </summary>
[Collection(QuietMachine.Name)]
public sealed class LongAbsenceTests
{
    private const int MessageBytes = 200_000;
    private const int Clients = 6;
    private const int AcknowledgedMeanwhile = 10;
    private const long MaxMemoryBytes = 600_000_000;

    private static readonly object SpaceForAll = new { maxBytes = 8L << 30 };
    private static readonly object FrequentSnapshots = new { snapshotAfterBytes = 4 * 1024 * 1024, tailBytes = 8 * 1024 * 1024 };
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(10);

    [Fact(Explicit = true)]
    public async Task The_leader_stays_fast_while_a_follower_receives_a_snapshot()
    {
        using var cluster = new ServeCluster(3, SpaceForAll, FrequentSnapshots);
        NodeClient leader = await cluster.StartAllAsync();
        await leader.CreateAsync("orders");
        NodeClient away = cluster.Nodes.First(node => node != leader);

        // A node that receives a snapshot does not respond. So the clients use only the other nodes.
        var accounting = new Accounting(
            cluster, "orders", MessageBytes, keyedPops: false, [.. cluster.Nodes.Where(node => node != away)]);
        using var stop = new CancellationTokenSource();
        cluster.Kill(away.Id);
        Task load = accounting.RunAsync(Clients, stop.Token);
        long began = Stopwatch.GetTimestamp();
        int messages = (int)((long)TestLength.AwayMebibytes * 1024 * 1024 / MessageBytes);
        await Eventually.TrueAsync(
            () => accounting.Acknowledged >= messages, () =>
                $"{accounting.Acknowledged} of {messages}\n" + cluster.Outputs(), Patience);
        double written = Stopwatch.GetElapsedTime(began).TotalSeconds;
        leader = await cluster.LeaderAsync();
        long memoryBefore = cluster.PeakMemoryBytes(leader.Id);

        began = Stopwatch.GetTimestamp();
        cluster.Start(away.Id);
        await Eventually.TrueAsync(
            () => Directory.GetFiles(cluster.DataOf(away.Id), "install.*").Length > 0, () =>
                "no snapshot starts\n" + cluster.Outputs(), Patience);
        int before = accounting.Acknowledged;
        await Eventually.TrueAsync(
            () => cluster.Process(away.Id).Output.Has(LogEvent.SnapshotInstalled), () =>
                "no snapshot arrives\n" + cluster.Outputs(), Patience);
        int meanwhile = accounting.Acknowledged - before;
        double transferred = Stopwatch.GetElapsedTime(began).TotalSeconds;
        await stop.CancelAsync();
        await load;
        ulong missed = (await (await cluster.LeaderAsync()).ReportAsync())!.LastLogIndex;
        await Eventually.TrueAsync(
            async () =>
                (await away.ReportAsync())?.AppliedIndex >= missed, () => "it does not catch up\n" + cluster.Outputs(), Patience);
        await cluster.UntilEqualAsync();

        long memory = cluster.PeakMemoryBytes(leader.Id);
        TestLength.Print(
            $"{before:N0} messages of {MessageBytes / 1000} kB, {TestLength.AwayMebibytes} MiB and more, in {written:0.0} s; "
            + $"the snapshot was complete {transferred:0.0} s after the start, and {meanwhile:N0} messages were acknowledged "
                + "meanwhile");
        TestLength.Print(
            $"peak memory of the leader: {memoryBefore / 1_000_000} MB before, {memory / 1_000_000} MB after; of the follower "
            + $"{cluster.PeakMemoryBytes(away.Id) / 1_000_000} MB");
        meanwhile.ShouldBeGreaterThanOrEqualTo(AcknowledgedMeanwhile);
        memory.ShouldBeLessThan(MaxMemoryBytes);
        await accounting.VerifyAsync();
        await cluster.UntilEqualAsync();
    }
}
