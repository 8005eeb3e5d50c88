using RaftMQ.Consensus;
using RaftMQ.Simulation;
using RaftMQ.Simulation.Disk;
using RaftMQ.Storage.Bodies;
using RaftMQ.Storage.Identity;
using RaftMQ.Storage.Scrubbing;
using RaftMQ.Storage.Snapshots;
using RaftMQ.Storage.Tests.Inspection;
using RaftMQ.Storage.Transfer;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Storage.Tests;

/// <summary>
/// A log with its body files, and a model of the messages that are still needed. Snapshots are only positions, as if they were
/// durable at once.
/// </summary>
internal sealed class CompactedLog : IDisposable
{
    private readonly WalOptions? _sizes;
    private readonly SortedDictionary<ulong, LogEntry> _written = [];
    private readonly SortedSet<EntryPart> _waiting = new(
        Comparer<EntryPart>.Create((a, b) => (a.Entry, a.Offset).CompareTo((b.Entry, b.Offset))));
    private TestLog _log;
    private BodyStore _bodies = null!;
    private LogCompaction _compaction = null!;
    private (SnapshotMetadata Metadata, EntryPart[] Waiting)? _oldest;
    private (SnapshotMetadata Metadata, EntryPart[] Waiting)? _newest;
    private ulong _term = 1;
    private ulong _lastId = 1_000;

    public CompactedLog(SimulatedDisk disk, bool smallSteps = false)
        : this(disk, smallSteps ? TestLog.SmallSteps : null)
    {
    }

    public CompactedLog(SimulatedDisk disk, WalOptions? sizes)
    {
        _sizes = sizes;
        _log = new TestLog(disk, sizes);
        _log.WriteAndSync(new HardState(new Term(1), null));
        OpenBodies();
    }

    public SimulatedDisk Disk => _log.Disk;

    public WriteAheadLog Log => _log.Log;

    public WalOptions Options => _log.Options;

    public RecoveredLog Recovered { get; private set; } = null!;

    public long CopiedBytes => _compaction.CopiedBytes;

    /// <summary>Whether the log prepares its spare segments in the background. Only then does it reuse freed files.</summary>
    public bool ReusesFiles { get; init; }

    /// <inheritdoc cref="LogCompaction.IsThorough"/>
    public bool IsThorough { get; set; }

    public LogCompaction Compaction => _compaction;

    public BodyStore Bodies => _bodies;

    public int LiveCount => _waiting.Count;

    public long BodyFileBytes => _bodies.FileBytes;

    public string[] FileNames(string ending) => [.. Disk.List().Where(name => name.EndsWith(ending, StringComparison.Ordinal))];

    /// <summary>Writes entries, each with some messages of this length.</summary>
    public void Publish(int count, int bytes, int messages = 1)
    {
        for (int i = 0; i < count; i++)
        {
            LogEntry entry = TestLog.Entry(Log.LastIndex.Value + 1, _term, messages * bytes);
            _written[entry.Index.Value] = entry;
            _log.Write(null, null, entry);
            if (i % 11 == 10)
            {
                Log.Sync();
            }
        }

        Log.Sync();
        for (ulong index = Log.LastIndex.Value - (ulong)count + 1; index <= Log.LastIndex.Value; index++)
        {
            _waiting.UnionWith(
                Enumerable.Range(0, messages).Select(number => new EntryPart(new LogIndex(index), number * bytes, bytes)));
        }
    }

    /// <summary>Replaces entries that no snapshot contains by others of a later term.</summary>
    public void ReplaceLastEntries(int count)
    {
        ulong committed = _newest?.Metadata.Last.Index.Value ?? 0;
        ulong from = Math.Max(committed + 1, Log.LastIndex.Value - Math.Min((ulong)count, Log.LastIndex.Value) + 1);
        if (from > Log.LastIndex.Value)
        {
            return;
        }

        _term++;
        foreach (ulong index in _written.Keys.Where(index => index >= from).ToArray())
        {
            _written.Remove(index);
        }

        _waiting.RemoveWhere(message => message.Entry.Value >= from);
        LogEntry entry = TestLog.Entry(from, _term, 50);
        _written[from] = entry;
        _log.WriteAndSync(new HardState(new Term(_term), null), from, entry);
        _waiting.Add(new EntryPart(entry.Index, 0, 50));
    }

    public void Consume(int count)
    {
        foreach (EntryPart message in _waiting.Take(count).ToArray())
        {
            _waiting.Remove(message);
        }
    }

    /// <summary>Consumes all messages that match.</summary>
    public void Consume(Predicate<EntryPart> match) => _waiting.RemoveWhere(match);

    public void ConsumeAllBut(ulong index) =>
        Consume(message => message.Entry.Value > index - 50 && message.Entry.Value != index);

    public void ConsumeFourOfFive() => Consume(message => message.Entry.Value % 5 != 0);

    public void ConsumeSome(RandomSource random, int count)
    {
        EntryPart[] waiting = [.. _waiting];
        for (int i = 0; i < Math.Min(count, waiting.Length); i++)
        {
            _waiting.Remove(waiting[random.Below(waiting.Length)]);
        }
    }

    /// <summary>
    /// Takes a snapshot. The previous snapshot becomes the oldest, and data that the oldest does not need is deleted.
    /// </summary>
    public void Snapshot()
    {
        LogEntry last = _written[Log.LastIndex.Value];
        var metadata = new SnapshotMetadata(last.Position, last.Time, 0, [Folder.FirstEntry]);
        (_oldest, _newest) = (_newest, (metadata, _waiting.ToArray()));
        if (_oldest is not { } oldest)
        {
            return;
        }

        while (ReusesFiles && Log.PrepareSpares())
        {
        }

        _compaction.IsThorough = IsThorough;
        _compaction.Begin(oldest.Metadata.Last.Index, ListOf(oldest.Waiting.Reverse()));
        while (_compaction.IsRunning)
        {
            _compaction.Step();
        }
    }

    /// <summary>The bytes that represent the state.</summary>
    public static byte[] State { get; } = [.. Enumerable.Range(0, 2_500).Select(i => (byte)(i * 7))];

    /// <summary>The messages that the newest snapshot needs.</summary>
    public IReadOnlyList<EntryPart> NewestNeeds => _newest!.Value.Waiting;

    /// <summary>Writes the newest snapshot to the disk.</summary>
    public SnapshotMetadata SaveNewest()
    {
        SnapshotMetadata metadata = _newest!.Value.Metadata;
        using SnapshotStore store = SnapshotStore.Open(Disk);
        store.Begin(metadata, State.Chunk(300).Select(chunk => new ReadOnlyMemory<byte>(chunk)));
        while (!store.Step(1_000, out _))
        {
        }

        return metadata;
    }

    /// <summary>Returns the newest snapshot with its bodies for sending.</summary>
    public SnapshotSource Source() => new(
        Disk, _newest!.Value.Metadata.Last, ListOf(NewestNeeds), (wanted, into, _) => Read(Log, _bodies, wanted, into));

    /// <summary>Returns a new background check, which includes the snapshots that are on the disk now.</summary>
    public Scrubber NewScrubber()
    {
        SnapshotStore store = SnapshotStore.Open(Disk);
        store.Load((metadata, _, _) => metadata, _ => { });
        return new Scrubber(Disk, Log, _bodies, store, _log.Options);
    }

    public void Reopen()
    {
        Dispose();
        _log = new TestLog(Disk, _sizes);
        OpenBodies();
        Recovered = Log.StartAfter((_oldest ?? _newest)?.Metadata, _log.Recovered);
        foreach (ulong index in _written.Keys.Where(index => index > Log.LastIndex.Value).ToArray())
        {
            _written.Remove(index);
        }

        _waiting.RemoveWhere(message => message.Entry > Log.LastIndex);
    }

    /// <summary>
    /// Checks that all bodies that the oldest snapshot or a later state needs can be read, and all entries after that snapshot.
    /// </summary>
    public void RequireComplete() => RequireComplete(Log, _bodies, (_oldest ?? _newest)?.Metadata);

    /// <summary>
    /// Writes the snapshots as files, and the identity. The log has no first entry of a cluster, so without a snapshot the node
    /// belongs to none.
    /// </summary>
    public void SaveSnapshots()
    {
        IdentityFile.Write(Disk, new ServerIdentity(_newest is null ? ClusterId.None : Folder.Cluster, Folder.Server));
        var store = SnapshotStore.Open(Disk);
        IEnumerable<SnapshotMetadata> snapshots = new[] { _oldest?.Metadata, _newest?.Metadata }.OfType<SnapshotMetadata>();
        foreach (SnapshotMetadata metadata in snapshots.DistinctBy(metadata => metadata.Last))
        {
            store.Begin(metadata, [new byte[100], new byte[200]]);
            store.Step(stepBytes: 10_000, out _).ShouldBeTrue();
        }
    }

    /// <summary>Starts with a copy of the folder and reads everything that a node needs.</summary>
    /// <returns>The last entry of the log.</returns>
    /// <exception cref="StorageDamagedException">Something is damaged.</exception>
    public LogIndex StartWith(SimulatedDisk copy)
    {
        SnapshotStore snapshots = SnapshotStore.Open(copy);
        BodyStore bodies = BodyStore.Open(copy, _log.Options);
        using WriteAheadLog log = WriteAheadLog.Open(
            copy, _log.Options, () => ++_lastId * 0x9E3779B97F4A7C15, null, out RecoveredLog recovered);
        SnapshotMetadata? newest = snapshots.Load(
            (metadata, chunks, _) => chunks.Count() == 2 ? metadata : throw new FormatException(), _ => { });
        recovered = log.StartAfter(snapshots.Oldest, recovered);
        if (newest is not null && newest.Last.Index >= log.FirstIndex && !log.Holds(newest.Last))
        {
            throw new StorageDamagedException("the log does not have the last entry of the newest snapshot");
        }

        RequireComplete(log, bodies, snapshots.Oldest);
        return recovered.LastIndex;
    }

    private void RequireComplete(WriteAheadLog log, BodyStore bodies, SnapshotMetadata? oldest)
    {
        EntryPart[] waiting =
            oldest is null ? []
            : oldest.Last == _oldest?.Metadata.Last ? _oldest.Value.Waiting
            : _newest!.Value.Waiting;
        var bytes = new List<ReadOnlyMemory<byte>>();
        Read(log, bodies, waiting, bytes);
        bytes.Count.ShouldBe(waiting.Length);
        waiting.Zip(bytes).ShouldAllBe(message => IsAsWritten(message.First, message.Second));

        var entries = new List<LogEntry>();
        LogIndex first = (oldest?.Last.Index ?? LogIndex.Zero).Next;
        if (first <= log.LastIndex)
        {
            log.Read(first, log.LastIndex, int.MaxValue, entries);
        }

        ((ulong)entries.Count).ShouldBe(log.LastIndex.Value - first.Previous.Value);
        foreach (LogEntry entry in entries)
        {
            entry.Payload.Span.SequenceEqual(TestLog.Body(entry.Index.Value, entry.Term.Value, entry.Payload.Length))
                .ShouldBeTrue();
            bool isCommitted = entry.Index.Value <= (_newest?.Metadata.Last.Index.Value ?? 0);
            if (isCommitted)
            {
                entry.Position.ShouldBe(_written[entry.Index.Value].Position);
            }
        }
    }

    /// <summary>Reads a single message, with the smallest limit.</summary>
    public ReadOnlyMemory<byte> Read(EntryPart message)
    {
        var bytes = new List<ReadOnlyMemory<byte>>();
        PartReader read = message.Entry < Log.FirstIndex ? _bodies.ReadParts : Log.ReadParts;
        read([message], bytes, 1);
        return bytes.ShouldHaveSingleItem();
    }

    /// <summary>Reads the waiting messages that match, and checks their bytes.</summary>
    /// <returns>The total size of the messages.</returns>
    public long ReadAll(Func<EntryPart, bool> match)
    {
        EntryPart[] wanted = [.. _waiting.Where(match)];
        var bytes = new List<ReadOnlyMemory<byte>>();
        Read(Log, _bodies, wanted, bytes);
        bytes.Count.ShouldBe(wanted.Length);
        wanted.Zip(bytes).ShouldAllBe(message => IsAsWritten(message.First, message.Second));
        return wanted.Sum(message => (long)message.Length);
    }

    /// <summary>Whether the bytes are those of a message that was written.</summary>
    public bool IsAsWritten(EntryPart message, ReadOnlyMemory<byte> bytes) =>
        _written[message.Entry.Value].Payload.Span.Slice(message.Offset, message.Length).SequenceEqual(bytes.Span);

    private static void Read(
        WriteAheadLog log, BodyStore bodies, IReadOnlyList<EntryPart> wanted, List<ReadOnlyMemory<byte>> into)
    {
        bodies.ReadParts([.. wanted.Where(part => part.Entry < log.FirstIndex)], into, int.MaxValue);
        log.ReadParts([.. wanted.Where(part => part.Entry >= log.FirstIndex)], into, int.MaxValue);
    }

    private static LiveBodies ListOf(IEnumerable<EntryPart> messages)
    {
        var live = new LiveBodies();
        foreach (EntryPart message in messages)
        {
            live.Add(message.Entry, message.Offset, message.Length);
        }

        return live;
    }

    public void Dispose()
    {
        _compaction.Dispose();
        Log.Dispose();
    }

    private void OpenBodies()
    {
        _bodies = BodyStore.Open(Disk, _log.Options);
        _compaction = new LogCompaction(Disk, Log, _bodies, _log.Options, () => ++_lastId * 0x9E3779B97F4A7C15);
    }
}
