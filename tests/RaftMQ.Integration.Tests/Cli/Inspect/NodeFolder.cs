using System.Buffers.Binary;
using System.Numerics;
using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Snapshots;
using RaftMQ.Storage.Bodies;
using RaftMQ.Storage.Files;
using RaftMQ.Storage.Identity;
using RaftMQ.Storage.Snapshots;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Integration.Tests.Cli.Inspect;

/// <summary>The data folder of a stopped node, and <c>raftmq inspect</c> on it.</summary>
internal sealed class NodeFolder : IDisposable
{
    public const string Segment = "0000000001.wal";
    public const string Copy = "00000000000000000001-00000000000000000015.bodies";
    public const string FormerSegment = "00000000000000000016-00000000000000000022.bodies";

    private static readonly WalOptions Sizes = new() { SegmentBytes = 64 * 1024, MaxPayloadBytes = 8_192, SpareSegments = 1 };
    private static readonly ServerId Server = new(new NodeId(1), 7);
    private static readonly Membership Members = new(
        [new Member(Server.Node, Server.Incarnation, "127.0.0.1:7001", "127.0.0.1:8081")], ClusterFeatures.Newest.Version);
    private static readonly byte[] FirstPayload = new BootstrapEntry(
        new ClusterId(0xC1), Server, Members, BatchWriter.Alone(new ChangeLimits(new LimitChanges()))).Encode();
    private static readonly QueueName Orders = QueueName.Of("orders");
    private readonly DirectoryInfo _above = Directory.CreateTempSubdirectory("raftmq-inspect-");

    /// <summary>
    /// Writes a bootstrap entry, a queue, two messages and a receive, each in a separate write unit. The receive replaces the
    /// entry of the second message, which is truncated.
    /// </summary>
    public NodeFolder()
    {
        var files = new PhysicalFileSystem(Path);
        using IDisposable taken = files.TryLock().ShouldNotBeNull();
        IdentityFile.Write(files, new ServerIdentity(new ClusterId(0xC1), Server));
        using WriteAheadLog log = WriteAheadLog.Open(files, Sizes, () => 5, null, out _);
        Append(log, new HardState(new Term(1), Server), null, 1, EntryKind.Bootstrap, FirstPayload);
        Append(log, null, null, 2, EntryKind.Command, Requests(1, new DeclareQueue(Orders, QueueSettings.Default)));
        Append(log, null, null, 3, EntryKind.Command, WithKey(2, PublishOf("one"u8)));
        Append(log, null, null, 4, EntryKind.Command, Requests(3, PublishOf("lost"u8)));
        Append(log, null, 4, 4, EntryKind.Command, Requests(3, new Receive(Orders, 1, 1)));
        log.WorkInBackground(idle: true);
    }

    public string Path => System.IO.Path.Combine(_above.FullName, "data");

    public string Above => _above.FullName;

    /// <summary>Appends the removal of this node from the cluster.</summary>
    public void LetGo()
    {
        var files = new PhysicalFileSystem(Path);
        ulong ids = 5;
        using WriteAheadLog log = WriteAheadLog.Open(files, Sizes, () => ++ids, null, out _);
        Append(log, null, null, log.LastIndex.Value + 1, EntryKind.Membership,
            new Membership([new Member(new NodeId(2), 8, "127.0.0.1:7002", "127.0.0.1:8082")], Members.Version).Encode());
        log.WorkInBackground(idle: true);
    }

    /// <summary>Raises the cluster to a version that this program does not support.</summary>
    public void Raise()
    {
        var files = new PhysicalFileSystem(Path);
        ulong ids = 5;
        using WriteAheadLog log = WriteAheadLog.Open(files, Sizes, () => ++ids, null, out _);
        Append(log, null, null, log.LastIndex.Value + 1, EntryKind.Membership, Members.WithVersion(ushort.MaxValue).Encode());
        log.WorkInBackground(idle: true);
    }

    /// <summary>
    /// Publishes up to entry 60 and takes two snapshots. One message of the first segment is still waiting, all messages of the
    /// second, and none of the third.
    /// </summary>
    /// <param name="isDecodable">False for snapshots with right checksums and an invalid state.</param>
    public void Compact(bool isDecodable = true)
    {
        var files = new PhysicalFileSystem(Path);
        ulong ids = 5;
        using WriteAheadLog log = WriteAheadLog.Open(files, Sizes, () => ++ids, null, out _);
        for (ulong index = log.LastIndex.Value + 1; index <= 60; index++)
        {
            Append(log, null, null, index, EntryKind.Command, Requests(index, PublishOf(new byte[5_000])));
        }

        SaveSnapshot(files, 40, isDecodable);
        SaveSnapshot(files, 55, isDecodable);
        var live = new LiveBodies();
        foreach (ulong index in new ulong[] { 7 }.Concat(Enumerable.Range(13, 12).Select(index => (ulong)index)))
        {
            live.Add(new LogIndex(index), 0, 5_000);
        }

        Compact(files, log, 40, live, () => ++ids);
        log.WorkInBackground(idle: true);
    }

    /// <summary>
    /// Fills the last segment with terms that have no entries. A snapshot contains all entries, so the log has none left.
    /// </summary>
    public void ReleaseAllEntries()
    {
        var files = new PhysicalFileSystem(Path);
        ulong ids = 5;
        using WriteAheadLog log = WriteAheadLog.Open(files, Sizes, () => ++ids, null, out _);
        for (ulong term = 2; term < 30; term++)
        {
            log.Append(new WalWrite(new HardState(new Term(term), null), null, []));
            log.Sync();
        }

        SaveSnapshot(files, log.LastIndex.Value);
        Compact(files, log, log.LastIndex.Value, new LiveBodies(), () => ++ids);
    }

    public void FlipBit(string name, int offset)
    {
        using FileStream file = File.Open(System.IO.Path.Combine(Path, name), FileMode.Open);
        file.Position = offset;
        int before = file.ReadByte();
        file.Position = offset;
        file.WriteByte((byte)(before ^ 1));
    }

    /// <summary>Appends entries until their listing is larger than one buffer.</summary>
    public void WriteLongLog()
    {
        var files = new PhysicalFileSystem(Path);
        ulong ids = 100;
        using WriteAheadLog log = WriteAheadLog.Open(files, Sizes with { SegmentBytes = 1024 * 1024 }, () => ++ids, null, out _);
        LogEntry[] entries = [.. Enumerable.Range((int)log.LastIndex.Value + 1, 2_000)
            .Select(index => new LogEntry(
                new LogIndex((ulong)index), new Term(1), EntryKind.Command, new LogTime(1_700_000_000_000),
                Requests(3, new Receive(Orders, 1, 1))))];
        log.Append(new WalWrite(null, null, entries));
        log.Sync();
    }

    /// <summary>Changes the format version of the identity or of a record file.</summary>
    public void ChangeFormat(string name, int by)
    {
        string path = System.IO.Path.Combine(Path, name);
        int checkedBytes = name == "identity" ? 44 : 60;
        byte[] bytes = File.ReadAllBytes(path);
        bytes[8] += (byte)by;
        uint checksum = ~bytes[..checkedBytes].Aggregate(~0u, BitOperations.Crc32C);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(checkedBytes), checksum);
        File.WriteAllBytes(path, bytes);
    }

    /// <summary>The names and contents of all files.</summary>
    public Dictionary<string, string> Everything() =>
        Directory.GetFileSystemEntries(Path).ToDictionary(file => file, file => Convert.ToHexString(File.ReadAllBytes(file)));

    /// <summary>An entry with requests of run 1.</summary>
    public static byte[] Requests(ulong batch, params IOperation[] operations)
    {
        var writer = new BatchWriter();
        foreach (IOperation operation in operations)
        {
            writer.TryAdd(Request.Encode(operation)).ShouldBeTrue();
        }

        return writer.Complete(1, batch);
    }

    public static Task<(int Code, string Output, string Error)> Inspect(params string[] arguments) =>
        Commands.RunAsync(["inspect", .. arguments]);

    public void Dispose() => _above.Delete(recursive: true);

    private static byte[] WithKey(ulong batch, Publish publish)
    {
        var writer = new BatchWriter();
        writer.TryAdd(Request.Encode(publish, "key"u8)).ShouldBeTrue();
        return writer.Complete(1, batch);
    }

    private static Publish PublishOf(ReadOnlySpan<byte> body) => new(MessageContent.For(Orders, body.ToArray()));

    private static void SaveSnapshot(PhysicalFileSystem files, ulong upTo, bool isDecodable = true)
    {
        var bootstrap = new LogEntry(
            new LogIndex(1), new Term(1), EntryKind.Bootstrap, new LogTime(1_700_000_000_001), FirstPayload);
        using var snapshots = SnapshotStore.Open(files);
        snapshots.Load<object>((_, chunks, _) => chunks.Count(), _ => { });
        using EngineSnapshot state = new QueueEngine { Features = new ClusterFeatures(Members.Version) }.Capture();
        var last = new LogPosition(new LogIndex(upTo), new Term(1));
        snapshots.Begin(
            new SnapshotMetadata(last, new LogTime(1_700_000_000_000 + (long)upTo), state.StateHash, [bootstrap]),
            isDecodable ? state.Encode(1_000) : [new byte[100]]);
        snapshots.Step(stepBytes: 10_000, out _);
    }

    private static void Compact(PhysicalFileSystem files, WriteAheadLog log, ulong upTo, LiveBodies live, Func<ulong> drawId)
    {
        using var compaction = new LogCompaction(files, log, BodyStore.Open(files, Sizes), Sizes, drawId);
        compaction.Begin(new LogIndex(upTo), live);
        while (compaction.IsRunning)
        {
            compaction.Step();
        }
    }

    private static void Append(
        WriteAheadLog log, HardState? state, ulong? truncateFrom, ulong index, EntryKind kind, byte[] payload)
    {
        var entry = new LogEntry(new LogIndex(index), new Term(1), kind, new LogTime(1_700_000_000_000 + (long)index), payload);
        log.Append(new WalWrite(state, truncateFrom is { } from ? new LogIndex(from) : null, [entry]));
        log.Sync();
    }
}
