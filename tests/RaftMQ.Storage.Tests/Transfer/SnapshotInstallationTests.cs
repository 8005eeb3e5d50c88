using RaftMQ.Consensus;
using RaftMQ.Simulation;
using RaftMQ.Simulation.Disk;
using RaftMQ.Storage.Bodies;
using RaftMQ.Storage.Files;
using RaftMQ.Storage.Snapshots;
using RaftMQ.Storage.Transfer;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Storage.Tests.Transfer;

/// <summary>
/// A snapshot with its bodies is sent to another folder and replaces its content, completely or not at all (§7).
/// </summary>
public sealed class SnapshotInstallationTests
{
    private static readonly HardState OldVote = new(new Term(7), new ServerId(new NodeId(2), 22));

    [Theory]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(1_000)]
    [InlineData(1_000_000)]
    public void A_snapshot_is_installed_from_pieces_of_any_size_with_exactly_the_needed_bodies(int pieceBytes)
    {
        using CompactedLog from = Leader(out SnapshotMetadata metadata);
        var disk = new SimulatedDisk(9);
        using (Follower to = Old(disk))
        {
            to.Install(Pieces(from, pieceBytes)).ShouldBe(metadata, MetadataComparer);
            to.RequireIsNew(from);
        }

        using Follower again = Follower.Open(disk);
        again.RequireIsNew(from);
        disk.List().ShouldNotContain(name => name.StartsWith("install", StringComparison.Ordinal));
    }

    [Fact]
    public void Only_the_latest_piece_and_the_beginning_can_be_requested_again()
    {
        using CompactedLog from = Leader(out _);
        using SnapshotSource source = from.Source();
        source.TryRead(0, 100, out ReadOnlyMemory<byte> first, out _).ShouldBeTrue();
        source.TryRead(100, 100, out ReadOnlyMemory<byte> second, out _).ShouldBeTrue();

        source.TryRead(100, 100, out ReadOnlyMemory<byte> again, out _).ShouldBeTrue();
        again.ToArray().ShouldBe(second.ToArray());
        source.TryRead(50, 100, out _, out _).ShouldBeFalse();
        source.TryRead(300, 100, out _, out _).ShouldBeFalse();
        source.TryRead(0, 100, out ReadOnlyMemory<byte> beginning, out _).ShouldBeTrue();
        beginning.ToArray().ShouldBe(first.ToArray());
    }

    [Fact]
    public void A_piece_that_was_read_ahead_needs_no_disk_and_the_stream_stays_the_same()
    {
        using CompactedLog from = Leader(out _);
        byte[][] expected = [.. Pieces(from, 500)];
        using SnapshotSource source = from.Source();
        for (int round = 0; round < 2; round++)
        {
            // The first round ends early, so that the second round starts again with frames left over.
            for (int number = 0; number < (round == 0 ? 3 : expected.Length); number++)
            {
                source.ReadAhead();
                int reads = from.Disk.Reads;
                source.TryRead(number * 500, 500, out ReadOnlyMemory<byte> data, out bool isLast).ShouldBeTrue();

                data.ToArray().ShouldBe(expected[number]);
                isLast.ShouldBe(number == expected.Length - 1);
                (from.Disk.Reads > reads).ShouldBe(number < 2, $"piece {number}");
            }

            source.ReadAhead();
        }
    }

    [Fact]
    public void A_receiver_syncs_every_16_MiB_and_not_for_each_piece()
    {
        uint crc = 0;
        var metadata = new SnapshotMetadata(
            new LogPosition(new LogIndex(42), new Term(1)), new LogTime(1), 0, [Inspection.Folder.FirstEntry]);
        var disk = new SimulatedDisk(9);
        using var sink = new SnapshotSink(disk, Follower.Options, () => 1);
        sink.Take(TransferFrame.Of(FrameType.Header, SnapshotHeader.Write(metadata, out _), ref crc));
        var syncs = new List<int>();

        for (int piece = 0; piece < 5; piece++)
        {
            sink.Take(TransferFrame.Of(FrameType.State, new byte[SnapshotSink.SyncBytes / 4], ref crc));
            syncs.Add(disk.Syncs);
        }

        syncs.ShouldBe([0, 0, 0, 1, 1]);
    }

    [Theory]
    [InlineData(".bodies", (3 * Page.Bytes) + 100)]
    [InlineData(".snapshot", 500)]
    public void A_damaged_file_is_never_sent(string kind, int offset)
    {
        using var from = new CompactedLog(new SimulatedDisk(7));
        from.Publish(count: 200, bytes: 300);
        from.Snapshot();
        from.Snapshot();
        from.SaveNewest();
        byte[][] intact = [.. Pieces(from, 100)];
        foreach (string name in from.FileNames(kind))
        {
            from.Disk.FlipBit(name, offset, 3);
        }

        int sent = 0;
        Should.Throw<StorageDamagedException>(() =>
        {
            foreach (byte[] piece in Pieces(from, 100))
            {
                piece.ShouldBe(intact[sent++]);
            }
        }).Message.ShouldContain(kind);
    }

    [Fact]
    public void Any_flipped_bit_is_detected_and_nothing_is_installed()
    {
        using CompactedLog from = Leader(out _);
        byte[] whole = [.. Pieces(from, 1_000).SelectMany(piece => piece)];
        for (int at = 0; at < whole.Length; at += Effort.Of(quick: 1_067, gate: 389, full: 97))
        {
            byte[] damaged = [.. whole];
            damaged[at] ^= 0x10;
            using Follower to = Old(new SimulatedDisk(9));

            IsTaken(to, damaged).ShouldBeFalse($"byte {at}");
            to.RequireIsOld();
        }
    }

    [Fact]
    public void A_stream_that_is_too_short_or_too_long_is_refused()
    {
        using CompactedLog from = Leader(out _);
        byte[] whole = [.. Pieces(from, 1_000).SelectMany(piece => piece)];
        using (Follower to = Old(new SimulatedDisk(9)))
        {
            to.Take([whole[..^1]]).IsComplete.ShouldBeFalse();
        }

        using Follower other = Old(new SimulatedDisk(9));
        Should.Throw<FormatException>(() => other.Take([[.. whole, 0]]));
        Should.Throw<FormatException>(() => other.Take([whole, whole]));
    }

    [Fact]
    public void Parts_of_two_snapshots_cannot_be_combined()
    {
        using CompactedLog one = Leader(out _);
        using CompactedLog two = Leader(out _, seed: 12);
        byte[] first = [.. Pieces(one, 1_000).SelectMany(piece => piece)];
        byte[] second = [.. Pieces(two, 1_000).SelectMany(piece => piece)];
        int at = FrameBoundaryAfter(first, first.Length / 2);
        int other = FrameBoundaryAfter(second, second.Length / 2);
        using Follower to = Old(new SimulatedDisk(9));

        Should.Throw<FormatException>(() => to.Take([first[..at], second[other..]]));
    }

    [Theory]
    [InlineData("7+0 7+512 9+256", true)]
    [InlineData("9+0 7+0", false)]
    [InlineData("7+512 7+0", false)]
    [InlineData("7+0 7+0", false)]
    [InlineData("7+0 7+100", false)]
    [InlineData("7+0 7+256", false)]
    [InlineData("7+10", false)]
    [InlineData("7+-256", false)]
    [InlineData("7+2147483392", false)]
    [InlineData("0+0", false)]
    [InlineData("43+0", false)]
    public void Only_parts_of_entries_that_a_sender_can_need_are_accepted(string parts, bool isValid)
    {
        uint crc = 0;
        var last = new LogPosition(new LogIndex(42), new Term(1));
        byte[] header =
            SnapshotHeader.Write(new SnapshotMetadata(last, new LogTime(1), 0, [Inspection.Folder.FirstEntry]), out _);
        byte[] stream = TransferFrame.Of(FrameType.Header, header, ref crc);
        string[] texts = parts.Split(' ');
        foreach (string[] numbers in texts.Select(text => text.Split('+')))
        {
            var part = new EntryPart(new LogIndex(ulong.Parse(numbers[0])), int.Parse(numbers[1]), 100);
            stream = [.. stream, .. TransferFrame.Of(part, new byte[100], ref crc)];
        }

        stream = [.. stream, .. TransferFrame.Of(FrameType.End, BitConverter.GetBytes((long)texts.Length), ref crc)];
        using Follower to = Old(new SimulatedDisk(9));

        IsTaken(to, stream).ShouldBe(isValid);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_crash_at_any_operation_leaves_the_old_log_or_the_new_one(int seed)
    {
        using CompactedLog from = Leader(out _);
        List<byte[]> pieces = [.. Pieces(from, 20_000)];
        int operations = OperationsOf(seed, pieces);
        int old = 0;
        for (int crashAt = 0; crashAt < operations; crashAt++)
        {
            var disk = new SimulatedDisk((ulong)((seed * 10_000) + crashAt));
            Follower to = Old(disk);
            disk.CrashAfter(crashAt);
            Should.Throw<SimulatedCrashException>(() => to.Install(pieces));
            disk.Crash();
            for (int within = crashAt % 5; within < 25; within += 6)
            {
                disk.CrashAfter(within);
                try
                {
                    Follower.Open(disk).Dispose();
                    break;
                }
                catch (SimulatedCrashException)
                {
                    disk.Crash();
                }
            }

            disk.CrashAfter(int.MaxValue);
            using Follower again = Follower.Open(disk);
            old += again.IsOld ? 1 : 0;
            if (again.IsOld)
            {
                again.RequireIsOld();
            }
            else
            {
                again.RequireIsNew(from);
            }
        }

        old.ShouldBeInRange(operations / 4, operations - 3);
    }

    [Fact]
    public void Without_disk_space_nothing_changes_and_the_installation_can_be_repeated()
    {
        using CompactedLog from = Leader(out _);
        List<byte[]> pieces = [.. Pieces(from, 1_000)];
        var disk = new SimulatedDisk(9);
        using Follower to = Old(disk);
        disk.CapacityBytes = disk.UsedBytes + 3_000;
        Should.Throw<DiskFullException>(() => to.Install(pieces));
        to.RequireIsOld();

        disk.CapacityBytes = long.MaxValue;
        to.Install(pieces);
        to.RequireIsNew(from);
    }

    [Fact]
    public void An_installation_may_use_the_last_space_and_a_start_works_after_a_crash_at_any_operation()
    {
        using CompactedLog from = Leader(out _);
        List<byte[]> pieces = [.. Pieces(from, 20_000)];
        bool isInstalled = false;
        for (int crashAt = 0; !isInstalled; crashAt++)
        {
            var disk = new SimulatedDisk((ulong)crashAt);
            Follower to = Old(disk);
            SnapshotSink sink = to.Take(pieces);
            disk.SyncFolder();
            disk.CapacityBytes = disk.UsedBytes + 100;
            disk.CrashAfter(crashAt);
            try
            {
                to.Log.ReplaceBySnapshot(sink.Metadata!, null);
                isInstalled = true;
            }
            catch (SimulatedCrashException)
            {
                disk.Crash();
            }

            disk.CrashAfter(int.MaxValue);
            using Follower again = Follower.Open(disk);
            disk.List().Count(name => name.EndsWith(".wal", StringComparison.Ordinal)).ShouldBe(1);
            if (again.IsOld)
            {
                again.RequireIsOld();
            }
            else
            {
                again.RequireIsNew(from);
            }
        }
    }

    private static bool IsTaken(Follower to, byte[] stream)
    {
        try
        {
            return to.Take([stream]).IsComplete;
        }
        catch (FormatException)
        {
            return false;
        }
    }

    private static readonly IEqualityComparer<SnapshotMetadata> MetadataComparer =
        EqualityComparer<SnapshotMetadata>.Create(
            (a, b) =>
                a!.Last == b!.Last
                && a.Time == b.Time
                && a.StateHash == b.StateHash
                && a.Configurations.Count == b.Configurations.Count,
            _ => 0);

    private static int FrameBoundaryAfter(byte[] stream, int offset)
    {
        int at = 0;
        while (at < offset)
        {
            at += TransferFrame.LengthOf(stream.AsSpan(at))!.Value;
        }

        return at;
    }

    private static int OperationsOf(int seed, List<byte[]> pieces)
    {
        var disk = new SimulatedDisk((ulong)seed);
        using Follower to = Old(disk);
        int before = disk.Operations;
        to.Install(pieces);
        return disk.Operations - before;
    }

    /// <summary>Creates a folder with waiting messages in body files and in the log, and a snapshot that needs them.</summary>
    private static CompactedLog Leader(out SnapshotMetadata metadata, ulong seed = 11)
    {
        var folder = new CompactedLog(new SimulatedDisk(seed));
        var random = new RandomSource(seed);
        for (int round = 0; round < 8; round++)
        {
            folder.Publish(30, 300, messages: 8);
            folder.ConsumeSome(random, 190);
            folder.Snapshot();
        }

        metadata = folder.SaveNewest();
        folder.FileNames(".bodies").ShouldNotBeEmpty();
        return folder;
    }

    private static IEnumerable<byte[]> Pieces(CompactedLog from, int bytes)
    {
        using SnapshotSource source = from.Source();
        long offset = 0;
        bool isLast = false;
        while (!isLast)
        {
            source.TryRead(offset, bytes, out ReadOnlyMemory<byte> data, out isLast).ShouldBeTrue();
            data.Length.ShouldBeInRange(1, bytes);
            offset += data.Length;
            yield return data.ToArray();
        }
    }

    /// <summary>Creates a folder whose entries conflict with those of the snapshot.</summary>
    private static Follower Old(SimulatedDisk disk)
    {
        Follower follower = Follower.Open(disk);
        follower.Log.Append(
            new WalWrite(OldVote, null, [.. Enumerable.Range(1, 40).Select(i => TestLog.Entry((ulong)i, 5, 300))]));
        follower.Log.Sync();
        return follower;
    }

    private sealed class Follower : IDisposable
    {
        private ulong _lastId;

        private Follower(SimulatedDisk disk)
        {
            Disk = disk;
            SnapshotInstallation.FinishInterrupted(disk);
            Snapshots = SnapshotStore.Open(disk);
            Bodies = BodyStore.Open(disk, Options);
            Log = WriteAheadLog.Open(disk, Options, DrawId, null, out RecoveredLog recovered);
            State = Snapshots.Load(ReadState, text => throw new InvalidOperationException(text));
            Recovered = Log.StartAfter(Snapshots.Oldest, recovered);
        }

        public static WalOptions Options { get; } =
            new() { SegmentBytes = TestLog.SegmentBytes, MaxPayloadBytes = 3 * 1024, SpareSegments = 1 };

        public SimulatedDisk Disk { get; }

        public WriteAheadLog Log { get; }

        public bool IsOld => Snapshots.Oldest is null;

        private SnapshotStore Snapshots { get; }

        private BodyStore Bodies { get; }

        private RecoveredLog Recovered { get; }

        private byte[]? State { get; set; }

        public static Follower Open(SimulatedDisk disk) => new(disk);

        public SnapshotSink Take(IEnumerable<byte[]> pieces)
        {
            using var sink = new SnapshotSink(Disk, Options, DrawId);
            foreach (byte[] piece in pieces)
            {
                sink.Take(piece);
            }

            return sink;
        }

        public SnapshotMetadata Install(IEnumerable<byte[]> pieces)
        {
            SnapshotSink sink = Take(pieces);
            State = sink.ReadState(ReadState);
            SnapshotInstallation.Run(sink, Log, Snapshots, Bodies);
            return sink.Metadata!;
        }

        public void RequireIsOld()
        {
            Snapshots.Oldest.ShouldBeNull();
            (Log.FirstIndex.Value, Log.LastIndex.Value).ShouldBe((1UL, 40UL));
            var read = new List<LogEntry>();
            Log.Read(new LogIndex(1), new LogIndex(40), int.MaxValue, read);
            read.Count.ShouldBe(40);
            read.ShouldAllBe(entry => entry.Term.Value == 5);
        }

        public void RequireIsNew(CompactedLog from)
        {
            State.ShouldBe(CompactedLog.State);
            LogIndex last = Snapshots.Oldest!.Last.Index;
            (Log.FirstIndex, Log.LastIndex).ShouldBe((last.Next, last));
            Bodies.FileCount.ShouldBeGreaterThan(1);
            var read = new List<ReadOnlyMemory<byte>>();
            Bodies.ReadParts(from.NewestNeeds, read, int.MaxValue);
            read.Count.ShouldBe(from.NewestNeeds.Count);
            from.NewestNeeds.Zip(read).ShouldAllBe(message => from.IsAsWritten(message.First, message.Second));
            Bodies.FileBytes.ShouldBeLessThan(from.NewestNeeds.Count * 600L);
            if (Recovered.Base.Index > LogIndex.Zero)
            {
                Recovered.HardState.ShouldBe(OldVote);
                Recovered.Base.ShouldBe(Snapshots.Oldest.Last);
            }
        }

        public void Dispose()
        {
            Log.Dispose();
            Snapshots.Dispose();
        }

        private ulong DrawId() => ++_lastId * 0x9E3779B97F4A7C15;

        private static byte[] ReadState(SnapshotMetadata metadata, IEnumerable<ReadOnlyMemory<byte>> chunks, long bytes) =>
            [.. chunks.SelectMany(chunk => chunk.ToArray())];
    }
}
