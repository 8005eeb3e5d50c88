using System.Diagnostics;
using RaftMQ.Cluster.Tests.Support;

namespace RaftMQ.Cluster.Tests.Crashes;

/// <summary>
/// Processes are killed while they write a snapshot, compact the log, or receive a snapshot. The load keeps these operations
/// running most of the time. The kills happen when the temporary files of an operation appear. The files that remain show what
/// the kill interrupted.
/// </summary>
[Collection(QuietMachine.Name)]
public sealed class MaintenanceKillTests
{
    private const string Snapshot = "snapshot.tmp";
    private const string Compaction = "bodies.tmp";
    private const string Install = "install";

    /// <summary>The longest delay between the appearance of a file and the kill, about as long as the file exists.</summary>
    private const int MaxMicrosecondsInSnapshot = 3_000;
    private const int MaxMicrosecondsInCompaction = 15_000;
    private const int MaxMicrosecondsInInstall = 150_000;

    /// <summary>More than the log of a node keeps. A node that misses this much receives a snapshot.</summary>
    private const int AwayBytes = 56 * 1024 * 1024;
    private const int BulkBytes = 12 * 1024 * 1024;
    private const int OrderBytes = 2_000;
    private const int Backlog = 1_000;
    private const int MaxInstallsInARow = 4;

    private static readonly object FrequentSnapshots = new { snapshotAfterBytes = 1024 * 1024, tailBytes = 64 * 1024 };
    private static readonly object LongKeyWindow = new
    {
        idempotencyKeyWindowMs = 60_000,
    };

    private readonly Random _random = new(TestLength.Seed);
    private readonly Dictionary<string, int> _hits = new() { [Snapshot] = 0, [Compaction] = 0, [Install] = 0 };
    private readonly ServeCluster _cluster = new(3, LongKeyWindow, FrequentSnapshots);
    private readonly Accounting _accounting;
    private readonly Bulk _bulk;
    private ulong _missed;
    private int _kills;
    private int _leadersKilled;
    private int _sendersKilled;

    public MaintenanceKillTests()
    {
        _accounting = new Accounting(_cluster, "orders", OrderBytes);
        _bulk = new Bulk(_cluster, BulkBytes);
    }

    [Fact(Explicit = true)]
    public async Task Kills_during_snapshots_and_compaction_lose_no_message()
    {
        using ServeCluster cluster = _cluster;
        NodeClient first = await cluster.StartAllAsync();
        (await first.CreateAsync("orders")).IsDone.ShouldBeTrue();
        await _bulk.CreateAsync(first);
        using var stop = new CancellationTokenSource();
        Task load = Task.WhenAll(
            _accounting.RunAsync(3, stop.Token), _accounting.ConsumeAsync(3, stop.Token, Backlog), _bulk.RunAsync(2, stop.Token));
        long began = Stopwatch.GetTimestamp();

        // Where a kill hits is random. The test continues until each operation was interrupted, up to a limit that is verified
        // below.
        while (_kills < TestLength.Kills || (_hits.Values.Min() < TestLength.Kills / 6 && _kills < 2 * TestLength.Kills))
        {
            int target = _random.Next(1, 4);
            await KillAndStartAsync(target, Snapshot, MaxMicrosecondsInSnapshot);
            await KillAndStartAsync(_random.Next(1, 4), Compaction, MaxMicrosecondsInCompaction);
            if (_hits[Install] < Math.Min(_hits[Snapshot], _hits[Compaction]))
            {
                await KillInInstallAsync(_random.Next(1, 4));
            }
        }

        await stop.CancelAsync();
        await load;
        await cluster.LeaderAsync(allMembers: true);
        await cluster.UntilEqualAsync();
        int waited = _accounting.Backlog;
        await _accounting.VerifyAsync();
        await RequireEqualAfterARestartAsync();
        TestLength.Print(
            $"seed {TestLength.Seed}: {_kills} kills in {Stopwatch.GetElapsedTime(began).TotalSeconds:0} s, {_leadersKilled} "
            + $"of the leader; left behind: {Snapshot} {_hits[Snapshot]} times, {Compaction} {_hits[Compaction]} times, "
                + $"{Install}* {_hits[Install]} times; {_sendersKilled} of a sender of a snapshot");
        TestLength.Print(
            $"{_accounting.Acknowledged:N0} messages acknowledged, {_accounting.Popped:N0} popped, {waited:N0} of them in the "
            + $"final check; {_bulk.AcknowledgedBytes / 1_000_000:N0} MB of others; 0 lost, 0 delivered twice, 0 out of order, "
                + "hashes equal");
        _hits.Values.ShouldAllBe(hits => hits >= TestLength.Kills / 6);
    }

    /// <summary>Kills a node during this operation and restarts it.</summary>
    private async Task KillAndStartAsync(int target, string doing, int maxMicroseconds)
    {
        await UntilWritesGoOnAsync();
        await KillAsync(target, doing, maxMicroseconds);
        _cluster.Start(target);
    }

    /// <summary>
    /// Stops a node until it needs a snapshot. Then kills this node or the sender during the transfer, several times, because the
    /// transfer restarts with each start.
    /// </summary>
    private async Task KillInInstallAsync(int target)
    {
        await UntilWritesGoOnAsync();
        await KillAsync(target, Snapshot, MaxMicrosecondsInSnapshot);
        long published = _bulk.AcknowledgedBytes;
        await Eventually.TrueAsync(
            () => _bulk.AcknowledgedBytes >= published + AwayBytes, () =>
                "no publish is acknowledged with one node less\n" + _cluster.Outputs());
        _missed = (await (await _cluster.LeaderAsync()).ReportAsync())?.LastLogIndex ?? ulong.MaxValue;
        bool isInstalling = true;
        for (int i = _random.Next(1, MaxInstallsInARow + 1); i > 0 && isInstalling; i--)
        {
            _cluster.Start(target);
            isInstalling = _random.Next(4) == 0 ? await KillSenderAsync(target)
                : await KillAsync(target, Install, MaxMicrosecondsInInstall);
        }

        if (_cluster.Process(target).HasExited)
        {
            _cluster.Start(target);
        }
    }

    /// <summary>Kills a node as soon as it is seen in this operation, or a little later.</summary>
    /// <returns>Whether the operation was seen.</returns>
    private async Task<bool> KillAsync(int target, string doing, int maxMicroseconds)
    {
        bool led = (await _cluster[target].ReportAsync())?.Role == "leader";
        TimeSpan wait = TimeSpan.FromMicroseconds(_random.Next(maxMicroseconds));
        Process process = _cluster.Process(target).Process;
        bool wasSeen = await WatchAsync(target, doing, () => KillAfter(wait, process));
        if (!wasSeen)
        {
            return false;
        }

        _cluster.Kill(target);
        Count(target);
        _leadersKilled += led ? 1 : 0;
        return true;
    }

    /// <summary>Kills the leader while it sends a snapshot, and restarts it.</summary>
    private async Task<bool> KillSenderAsync(int receiver)
    {
        NodeClient leader = await _cluster.LeaderAsync();
        TimeSpan wait = TimeSpan.FromMicroseconds(_random.Next(MaxMicrosecondsInInstall));
        Process process = _cluster.Process(leader.Id).Process;
        bool wasSeen = leader.Id != receiver && await WatchAsync(receiver, Install, () => KillAfter(wait, process));
        if (wasSeen)
        {
            _cluster.Kill(leader.Id);
            Count(leader.Id);
            _leadersKilled++;
            _sendersKilled++;
            _cluster.Start(leader.Id);
        }

        return wasSeen;
    }

    private Task<bool> WatchAsync(int node, string file, Action kill) => FolderWatch.WhenThereAsync(
        _cluster.DataOf(node),
        file,
        kill,
        async () => file == Install && (await _cluster[node].ReportAsync())?.AppliedIndex >= _missed,
        () => $"node {node} never contains {file}\n" + _cluster.Outputs());

    /// <summary>Counts which operation was interrupted, by the remaining files.</summary>
    private void Count(int killed)
    {
        _kills++;
        string[] left = [.. Directory.GetFiles(_cluster.DataOf(killed)).Select(path => Path.GetFileName(path))];
        foreach (string doing in _hits.Keys)
        {
            _hits[doing] += left.Any(name => name.StartsWith(doing, StringComparison.Ordinal)) ? 1 : 0;
        }
    }

    private async Task UntilWritesGoOnAsync()
    {
        int before = _accounting.Acknowledged;
        await Eventually.TrueAsync(
            () => _accounting.Acknowledged > before + 10, () =>
                $"no publish is acknowledged after kill {_kills}, seed {TestLength.Seed}\n" + _cluster.Outputs());
    }

    private async Task RequireEqualAfterARestartAsync()
    {
        await _cluster.UntilEqualAsync();
        foreach (NodeClient node in _cluster.Nodes)
        {
            _cluster.Kill(node.Id);
        }

        await _cluster.StartAllAsync();
        await _cluster.UntilEqualAsync();
    }

    private static void KillAfter(TimeSpan wait, Process process)
    {
        long seen = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(seen) < wait)
        {
            Thread.Yield();
        }

        process.Kill();
    }
}
