using System.IO.Compression;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Snapshots;

namespace RaftMQ.Queues.Tests;

/// <summary>
/// With cluster version 1, this engine does exactly what the engine of release 0.1.0 did. Otherwise the nodes would have
/// different states during an upgrade. <c>tests/formats/README.md</c> says how the logs were recorded.
/// </summary>
public sealed class RecordedLogTests
{
    private const int EntriesPerHash = 4;

    [Fact]
    public void The_logs_of_version_1_give_their_recorded_state_hashes_work_and_snapshots()
    {
        using var reader = new BinaryReader(new BrotliStream(File.OpenRead(PathOfLogs()), CompressionMode.Decompress));

        string?[] differences = [.. Enumerable.Range(0, reader.ReadInt32()).Select(_ => Replay(reader))];

        differences.ShouldNotBeEmpty();
        differences.OfType<string>().ShouldBeEmpty("a change of apply needs a property of ClusterFeatures (docs/decisions/0014)");
    }

    /// <summary>Applies the next log, and returns the first difference from the recording, or null.</summary>
    private static string? Replay(BinaryReader reader)
    {
        var engine = new QueueEngine { Features = new ClusterFeatures(1) };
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

        using EngineSnapshot snapshot = engine.Capture();
        byte[] bytes = [.. snapshot.Encode(4_096).SelectMany(chunk => chunk.ToArray())];
        Compare("snapshot", SHA256.HashData(bytes).AsSpan().StartsWith(reader.ReadBytes(8)));
        return difference;

        void Compare(string what, bool isEqual) =>
            difference ??= isEqual ? null : $"{name}: the {what} differs at entry {engine.LastIndex}";
    }

    private static string PathOfLogs([CallerFilePath] string here = "") =>
        Path.GetFullPath(Path.Combine(here, "..", "..", "formats", "0.1.0", "logs.br"));
}
