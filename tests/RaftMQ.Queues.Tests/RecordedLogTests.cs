using System.IO.Compression;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Snapshots;
using RaftMQ.Queues.Tests.Model;

namespace RaftMQ.Queues.Tests;

/// <summary>
/// With the cluster version of a release, this engine does exactly what the engine of that release did. Otherwise the nodes would
/// have different states during an upgrade. <c>tests/formats/README.md</c> says how the logs were recorded.
/// </summary>
public sealed class RecordedLogTests
{
    private const int EntriesPerHash = 4;
    private const int SnapshotHashBytes = 8;

    [Theory]
    [InlineData("0.1.0", 1)]
    [InlineData("0.2.0", 2)]
    [InlineData("0.3.0", 3)]
    [InlineData("0.4.0", 4)]
    public void The_logs_of_a_release_give_their_recorded_state_hashes_work_and_snapshots(string release, int clusterVersion)
    {
        using var reader = new BinaryReader(new BrotliStream(File.OpenRead(PathOfLogs(release)), CompressionMode.Decompress));

        string?[] differences = [.. Enumerable.Range(0, reader.ReadInt32()).Select(_ => Replay(reader, clusterVersion))];

        differences.ShouldNotBeEmpty();
        differences.OfType<string>().ShouldBeEmpty(
            "a change of apply needs a property of ClusterFeatures (src/RaftMQ.Replica/README.md#cluster-version)");
    }

    /// <summary>Writes random histories of the newest cluster version. The variable RELEASE names the folder.</summary>
    [Fact(Explicit = true)]
    public void Record()
    {
        HistoryCheck[] histories =
        [
            .. Enumerable.Range(0, 100).Concat(Enumerable.Range(RandomHistory.FirstSeedWithMqtt, 200))
                .Select(seed => new HistoryCheck(seed)).Where(history => !history.IsUpgraded),
        ];
        using FileStream file = File.Open(PathOfLogs(Environment.GetEnvironmentVariable("RELEASE")!), FileMode.CreateNew);
        using var writer = new BinaryWriter(new BufferedStream(new BrotliStream(file, CompressionLevel.SmallestSize)));
        writer.Write(histories.Length);
        foreach ((int number, HistoryCheck history) in histories.Index())
        {
            history.Run(new Reached());
            history.Difference.ShouldBeNull();
            Write(writer, $"history {number}", history.Log);
        }
    }

    private static void Write(BinaryWriter writer, string name, IReadOnlyList<CommittedEntry> log)
    {
        var engine = new QueueEngine();
        var results = new EngineResults();
        int left = log.Count;
        writer.Write(name);
        writer.Write(left);
        foreach (CommittedEntry entry in log)
        {
            writer.Write7BitEncodedInt64(entry.TimeMs - engine.LastTimeMs);
            writer.Write7BitEncodedInt(entry.Payload.Length);
            writer.Write(entry.Payload.Span);
            engine.Apply(entry with { Index = engine.LastIndex + 1 }, results);
            writer.Write7BitEncodedInt64(results.Work);
            if (--left % EntriesPerHash == 0)
            {
                writer.Write(engine.StateHash);
            }
        }

        writer.Write(HashOfSnapshot(engine));
    }

    /// <summary>Applies the next log, and returns the first difference from the recording, or null.</summary>
    private static string? Replay(BinaryReader reader, int clusterVersion)
    {
        var engine = new QueueEngine { Features = new ClusterFeatures(clusterVersion) };
        var results = new EngineResults();
        string name = reader.ReadString();
        string? difference = null;
        for (int left = reader.ReadInt32() - 1; left >= 0; left--)
        {
            long timeMs = engine.LastTimeMs + reader.Read7BitEncodedInt64();
            byte[] payload = reader.ReadBytes(reader.Read7BitEncodedInt());
            engine.Apply(new CommittedEntry(engine.LastIndex + 1, timeMs, payload), results);

            // Work decides where a long entry is cut. So different work would change the state of another log.
            Compare("work", results.Work == reader.Read7BitEncodedInt64());
            Compare("state hash", left % EntriesPerHash != 0 || engine.StateHash == reader.ReadUInt64());
        }

        Compare("snapshot", HashOfSnapshot(engine).SequenceEqual(reader.ReadBytes(SnapshotHashBytes)));
        return difference;

        void Compare(string what, bool isEqual) =>
            difference ??= isEqual ? null : $"{name}: the {what} differs at entry {engine.LastIndex}";
    }

    private static byte[] HashOfSnapshot(QueueEngine engine)
    {
        using EngineSnapshot snapshot = engine.Capture();
        return SHA256.HashData([.. snapshot.Encode(4_096).SelectMany(chunk => chunk.ToArray())])[..SnapshotHashBytes];
    }

    private static string PathOfLogs(string release, [CallerFilePath] string here = "") =>
        Path.GetFullPath(Path.Combine(here, "..", "..", "formats", release, "logs.br"));
}
