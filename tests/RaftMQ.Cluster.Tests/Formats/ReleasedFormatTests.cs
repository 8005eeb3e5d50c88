using System.IO.Compression;
using System.Net;
using System.Runtime.CompilerServices;
using System.Text;

namespace RaftMQ.Cluster.Tests.Formats;

/// <summary>
/// A node must serve all messages of the data folder of each released format. The folders are stored next to this file and never
/// change after the release. RAFTMQ_KEEP_FOLDER=format-N.zip creates one in the current format.
/// </summary>
[Collection("cluster")]
public sealed class ReleasedFormatTests
{
    private const string KeepVariable = "RAFTMQ_KEEP_FOLDER";
    private const int FillerBytes = 900_000;
    private const int Fillers = 24;

    /// <summary>Frequent snapshots compact the log and move message bodies to separate files.</summary>
    private static readonly object FrequentSnapshots = new { snapshotAfterBytes = 1024 * 1024 };

    public static TheoryData<string> Folders() =>
        [.. Directory.GetFiles(Here(), "*.zip").Select(path => Path.GetFileName(path)!).Order(StringComparer.Ordinal)];

    [Theory]
    [MemberData(nameof(Folders))]
    public async Task A_node_serves_all_messages_of_a_folder_in_a_released_format(string folder)
    {
        using var cluster = new ServeCluster(1, wal: FrequentSnapshots);
        await ZipFile.ExtractToDirectoryAsync(
            Path.Combine(Here(), folder), cluster.DataOf(1), TestContext.Current.CancellationToken);

        NodeClient node = await cluster.StartAllAsync();

        (await node.TopicsAsync()).Body.ShouldBe("""{"success":true,"topics":["orders","bulk","clicks"]}""");
        string clicks = (await node.SendAsync(HttpMethod.Get, "/v1/queues/clicks", null, null)).Body;
        clicks.ShouldContain("\"ready\":2,");
        clicks.ShouldContain("\"dropped\":1,");
        clicks.ShouldContain("""  "maxMessages":2,"maxBytes":100,"overflow":"drop-oldest",""".Trim());
        foreach (string message in Orders().Skip(1))
        {
            (await node.PopAsync("orders")).Message.ShouldBe(message);
        }

        (await node.PopAsync("clicks")).Message.ShouldBe("m2");
        (await node.PopAsync("clicks")).Message.ShouldBe("m3");
        foreach (string topic in new[] { "bulk", "clicks", "orders" })
        {
            (await node.PopAsync(topic)).Status.ShouldBe(HttpStatusCode.NotFound);
        }

        // The node can write to this folder as well.
        (await node.PublishAsync("orders", "new")).IsDone.ShouldBeTrue();
        await cluster.StopAsync(1);
        cluster.Start(1);
        (await (await cluster.LeaderAsync()).PopAsync("orders")).Message.ShouldBe("new");
    }

    [Fact]
    public async Task A_folder_in_the_current_format_is_kept_on_request()
    {
        using var cluster = new ServeCluster(1, wal: FrequentSnapshots);
        await FillAsync(cluster);
        string kept = Path.Combine(Directory.CreateTempSubdirectory("raftmq-kept-").FullName, "folder.zip");
        Keep(cluster.DataOf(1), kept);
        new FileInfo(kept).Length.ShouldBeLessThan(200_000);
        if (Environment.GetEnvironmentVariable(KeepVariable) is { } name)
        {
            File.Copy(kept, Path.Combine(Here(), name));
        }

        Directory.Delete(Path.GetDirectoryName(kept)!, recursive: true);
    }

    private static async Task FillAsync(ServeCluster cluster)
    {
        NodeClient node = await cluster.StartAllAsync();
        foreach (string topic in new[] { "orders", "bulk" })
        {
            (await node.CreateAsync(topic)).IsDone.ShouldBeTrue();
        }

        using var settings = new StringContent(
            """{"maxMessages":2,"maxBytes":100,"overflow":"drop-oldest"}""", Encoding.UTF8, "application/json");
        (await node.SendAsync(HttpMethod.Put, "/v1/queues/clicks", settings, null)).IsDone.ShouldBeTrue();
        foreach (string message in Orders())
        {
            (await node.PublishAsync("orders", message, key: $"key-of-{message.Length}")).IsDone.ShouldBeTrue();
        }

        for (int i = 0; i < Fillers; i++)
        {
            (await node.PublishAsync("bulk", new string('x', FillerBytes))).IsDone.ShouldBeTrue();
            (await node.PopAsync("bulk")).IsDone.ShouldBeTrue();
        }

        for (int i = 1; i <= 3; i++)
        {
            (await node.PublishAsync("clicks", $"m{i}")).IsDone.ShouldBeTrue();
        }

        // The log is compacted. The waiting messages are in a file of bodies. There are also snapshots and a log that continues
        // after them.
        await Eventually.TrueAsync(() => Has(cluster, "*.bodies") && Has(cluster, "*.snapshot"), cluster.Outputs);
        (await node.PopAsync("orders")).Message.ShouldBe(Orders().First());
        await cluster.StopAsync(1);
    }

    private static bool Has(ServeCluster cluster, string pattern) => Directory.GetFiles(cluster.DataOf(1), pattern).Length > 0;

    private static IEnumerable<string> Orders() =>
        Enumerable.Range(0, 10).Select(i => $"order {i}: äöü €" + new string('o', i * 100));

    private static void Keep(string folder, string path)
    {
        using ZipArchive archive = ZipFile.Open(path, ZipArchiveMode.Create);
        foreach (string file
            in Directory.GetFiles(folder)
            .Where(file => !file.EndsWith(".spare", StringComparison.Ordinal) && Path.GetFileName(file) != "lock"))
        {
            archive.CreateEntryFromFile(file, Path.GetFileName(file), CompressionLevel.SmallestSize);
        }
    }

    private static string Here([CallerFilePath] string path = "") => Path.GetDirectoryName(path)!;
}
