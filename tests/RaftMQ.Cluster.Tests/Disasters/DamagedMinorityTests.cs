using System.Diagnostics;
using RaftMQ.Cluster.Tests.Support;

namespace RaftMQ.Cluster.Tests.Disasters;

/// <summary>
/// Two of five nodes are killed under load, and their files are damaged or truncated. The nodes must be repaired without message
/// loss.
/// </summary>
[Collection(QuietMachine.Name)]
public sealed class DamagedMinorityTests
{
    private const int Nodes = 5;
    private const int OrderBytes = 4_000;
    private const int BulkBytes = 8 * 1024 * 1024;
    private const int FlipsAtMost = 8;

    /// <summary>
    /// The distance between two changed bits in a file of message bodies. It is short enough to damage every message.
    /// </summary>
    private const int BytesBetweenFlips = OrderBytes / 2;
    private const string BodyFiles = "*.bodies";

    private static readonly object FrequentSnapshots = new { snapshotAfterBytes = 1024 * 1024, tailBytes = 64 * 1024 };

    private static readonly DamageKind[] Kinds =
    [
        new("*.wal", Cuts: false, All: false), new("*.snapshot", Cuts: true, All: true),
        new("*.wal", Cuts: true, All: false), new(BodyFiles, Cuts: true, All: false),
        new("*.snapshot", Cuts: false, All: true), new(BodyFiles, Cuts: false, All: false),
    ];

    private readonly Random _random = new(TestLength.Seed);

    [Fact(Explicit = true)]
    public async Task Damaged_files_on_a_minority_are_repaired_without_message_loss()
    {
        using var cluster = new ServeCluster(Nodes, wal: FrequentSnapshots);
        NodeClient first = await cluster.StartAllAsync();
        await first.CreateAsync("orders");
        var bulk = new Bulk(cluster, BulkBytes);
        await bulk.CreateAsync(first);
        var accounting = new Accounting(cluster, "orders", OrderBytes);
        long began = Stopwatch.GetTimestamp();
        for (int round = 0; round < TestLength.DamageRounds; round++)
        {
            await RunRoundAsync(cluster, accounting, bulk, round);
        }

        double healed = Stopwatch.GetElapsedTime(began).TotalSeconds;
        await cluster.UntilEqualAsync();
        await accounting.VerifyAsync();
        await cluster.UntilEqualAsync();
        TestLength.Print(
            $"seed {TestLength.Seed}: {2 * TestLength.DamageRounds} nodes damaged and repaired in {healed:0} s; "
            + $"{accounting.Acknowledged:N0} messages acknowledged, 0 lost, 0 delivered twice, 0 out of order");
    }

    private async Task RunRoundAsync(ServeCluster cluster, Accounting accounting, Bulk bulk, int round)
    {
        using var stop = new CancellationTokenSource();
        Task load = Task.WhenAll(accounting.RunAsync(2, stop.Token), bulk.RunAsync(2, stop.Token));
        int[] targets = [.. Enumerable.Range(1, Nodes).OrderBy(_ => _random.Next()).Take(2)];
        foreach (int target in targets)
        {
            await Eventually.TrueAsync(
                () => FilesOf(cluster, target, BodyFiles).Length > 0 && FilesOf(cluster, target, "*.snapshot").Length > 1, () =>
                    "no file of bodies\n" + cluster.Outputs());
        }

        string[] incarnations =
            [.. await Task.WhenAll(targets.Select(async target => (await cluster[target].ReportAsync())!.Incarnation))];
        DamageKind[] damages = [.. targets.Select((_, i) => Kinds[((2 * round) + i) % Kinds.Length])];
        for (int i = 0; i < targets.Length; i++)
        {
            cluster.Kill(targets[i]);
            Damage(cluster, targets[i], damages[i]);
        }

        int before = accounting.Acknowledged;
        await Eventually.TrueAsync(
            () => accounting.Acknowledged > before + 20, () => "the other nodes do not continue\n" + cluster.Outputs());
        await stop.CancelAsync();
        await load;
        Array.ForEach(targets, target => cluster.Start(target));
        for (int i = 0; i < targets.Length; i++)
        {
            if (damages[i].Pattern == BodyFiles)
            {
                // Damage is found when the message is read. This is the oldest message, if this node can return it.
                await cluster.UntilAppliedAsync(
                    cluster[targets[i]], (await (await cluster.LeaderAsync()).ReportAsync())!.LastLogIndex);
                await accounting.PopAtAsync(cluster[targets[i]]);
            }

            await UntilHealedAsync(cluster, targets[i], incarnations[i], damages[i]);
        }
    }

    /// <summary>
    /// Waits until the damage no longer matters. Either the node is a voter as a new incarnation, or an installed snapshot has
    /// replaced the damaged bodies, or the node has ignored damaged snapshots because its log is complete.
    /// </summary>
    private static async Task UntilHealedAsync(ServeCluster cluster, int node, string before, DamageKind damage)
    {
        long began = Stopwatch.GetTimestamp();
        bool IsReplaced() =>
            damage.Pattern == BodyFiles
            && cluster.Process(node).Output.Has(LogEvent.SnapshotInstalled);
        bool IsPassedOver() =>
            damage.Pattern == "*.snapshot"
            && cluster.Process(node).Output.Contains(Wording.Of("ignoring a snapshot"), StringComparison.Ordinal);
        string now = before;
        await Eventually.TrueAsync(
            async () =>
            {
                Report? report = await cluster[node].ReportAsync();
                now = report?.Incarnation ?? before;
                return report is { Phase: "member" } && (now != before || IsReplaced() || IsPassedOver())
                    && Directory.GetFiles(cluster.DataOf(node), "aside.*").Length == 0;
            },
            () => $"node {node} is not repaired, seed {TestLength.Seed}\n" + cluster.Outputs());
        cluster.Process(node).Output.Has(LogEvent.SetAside).ShouldBe(now != before, cluster.Outputs());
        TestLength.Print(
            $"  node {node} was repaired in {Stopwatch.GetElapsedTime(began).TotalSeconds:0.0} "
            + $"s{(now != before ? "" : IsReplaced() ? ", by a snapshot" : ", by its log")}");
    }

    private void Damage(ServeCluster cluster, int node, DamageKind damage)
    {
        // The oldest message is in the first file of bodies.
        string[] files = FilesOf(cluster, node, damage.Pattern);
        foreach (string path in damage.All ? files : [files[damage.Pattern == BodyFiles ? 0 : _random.Next(files.Length)]])
        {
            using FileStream file = File.Open(path, FileMode.Open, FileAccess.ReadWrite);
            byte[] bytes = new byte[file.Length];
            file.ReadExactly(bytes);
            int written = bytes.AsSpan().LastIndexOfAnyExcept((byte)0) + 1;

            // Damage in the last write cannot be distinguished from an incomplete write. So the last quarter is not changed.
            int within = 3 * written / 4;
            if (damage.Cuts)
            {
                file.SetLength(_random.Next(damage.Pattern == BodyFiles ? OrderBytes : within));
                TestLength.Print($"node {node}: {Path.GetFileName(path)} truncated from {bytes.Length} to {file.Length} bytes");
                continue;
            }

            int[] places = damage.Pattern == BodyFiles
                ? [.. Enumerable.Range(0, written / BytesBetweenFlips)
                    .Select(i => (i * BytesBetweenFlips) + _random.Next(BytesBetweenFlips))]
                : [.. Enumerable.Range(0, _random.Next(1, FlipsAtMost + 1)).Select(_ => _random.Next(within))];
            foreach (int at in places)
            {
                file.Position = at;
                file.WriteByte((byte)(bytes[at] ^ (1 << _random.Next(8))));
            }

            TestLength.Print($"node {node}: {Path.GetFileName(path)}, {places.Length} bits flipped");
        }
    }

    private static string[] FilesOf(ServeCluster cluster, int node, string pattern) =>
        [.. Directory.GetFiles(cluster.DataOf(node), pattern)
        .Where(path => !Path.GetFileName(path).StartsWith("aside", StringComparison.Ordinal)).Order(StringComparer.Ordinal)];

    /// <param name="Pattern">Selects the files to damage.</param>
    /// <param name="Cuts">Whether to truncate the files instead of changing bits.</param>
    /// <param name="All">Whether to damage all matching files instead of one.</param>
    private sealed record DamageKind(string Pattern, bool Cuts, bool All);
}
