using RaftMQ.Consensus;
using RaftMQ.Simulation.Disk;
using RaftMQ.Storage.Files;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Storage.Tests.Files;

/// <summary>A folder with a size limit behaves like a disk of that size.</summary>
public sealed class BudgetedFileSystemTests
{
    private const long Reserve = 2 * TestLog.SegmentBytes;

    private static readonly WalOptions TwoSpares = new()
    {
        SegmentBytes = TestLog.SegmentBytes,
        MaxPayloadBytes = 3 * 1024,
        SpareSegments = 2,
    };

    [Fact]
    public void Writes_beyond_the_limit_fail_like_on_a_full_disk()
    {
        var disk = new SimulatedDisk(1);
        var files = new BudgetedFileSystem(disk, budgetBytes: 1_000, reserveBytes: 0);
        using IFile file = files.Create("a");
        file.Write(0, new byte[600]);
        file.Allocate(1_000);
        files.FreeBytes.ShouldBe(0);
        files.BudgetInForce.ShouldBe(1_000);

        Should.Throw<DiskFullException>(() => file.Write(600, new byte[401])).Message.ShouldContain("budget of 1,000");
        Should.Throw<DiskFullException>(() => file.Allocate(1_001));

        file.Write(600, new byte[400]);
        (file.Length, disk.UsedBytes, files.UsedBytes).ShouldBe((1_000, 1_000, 1_000));
        files.Delete("a");
        (files.FreeBytes, files.UsedBytes).ShouldBe((1_000, 0));
    }

    [Fact]
    public void The_free_space_of_the_disk_applies_if_it_is_smaller_than_the_limit()
    {
        var files = new BudgetedFileSystem(new SimulatedDisk(1) { CapacityBytes = 500 }, budgetBytes: 1_000, reserveBytes: 0);

        files.FreeBytes.ShouldBe(500);
        files.BudgetInForce.ShouldBeNull();
    }

    [Fact]
    public void The_size_of_the_folder_is_correct_after_each_change_of_its_files()
    {
        var random = new Random(9);
        var disk = new SimulatedDisk(1);
        using (IFile before = disk.Create("0"))
        {
            before.Write(0, new byte[77]);
        }

        var files = new BudgetedFileSystem(disk, budgetBytes: 20_000, reserveBytes: 0);
        var open = new Dictionary<string, IFile>();
        for (int i = 0; i < 3_000; i++)
        {
            string name = random.Next(6).ToString(System.Globalization.CultureInfo.InvariantCulture);
            bool exists = files.List().Contains(name);
            try
            {
                switch (random.Next(6))
                {
                    case 0:
                        open[name] = files.Create(name);
                        break;
                    case 1 when exists:
                        open[name] = files.Open(name);
                        break;
                    case 2 when exists && files.List().Count > 2:
                        files.Delete(name);
                        open.Remove(name);
                        break;
                    case 3 when exists:
                        string other = random.Next(6).ToString(System.Globalization.CultureInfo.InvariantCulture);
                        files.Rename(name, other);
                        IFile? moved = open.GetValueOrDefault(name);
                        open.Remove(other == name ? "" : name);
                        open[other] = moved ?? files.Open(other);
                        break;
                    case 4 when open.TryGetValue(name, out IFile? file):
                        file.Write(random.Next(3_000), new byte[random.Next(3_000)]);
                        break;
                    case 5 when open.TryGetValue(name, out IFile? file):
                        file.Allocate(random.Next(6_000));
                        break;
                    default:
                        break;
                }
            }
            catch (DiskFullException)
            {
                files.UsedBytes.ShouldBeGreaterThan(10_000);
            }

            _ = files.FreeBytes;
            files.UsedBytes.ShouldBe(disk.UsedBytes, $"step {i}");
            disk.UsedBytes.ShouldBeLessThanOrEqualTo(20_000);
        }
    }

    [Fact]
    public void Files_that_were_set_aside_do_not_count()
    {
        var disk = new SimulatedDisk(1);
        var files = new BudgetedFileSystem(disk, budgetBytes: 4 * TestLog.SegmentBytes, reserveBytes: 0);
        (WriteAheadLog log, _) = Open(files);
        log.Dispose();
        files.UsedBytes.ShouldBe(3 * TestLog.SegmentBytes);

        DataFolder.SetAside(files, "a byte is wrong");
        files.UsedBytes.ShouldBeLessThan(TestLog.SegmentBytes);
        Open(files).Log.Dispose();
        files.UsedBytes.ShouldBe(3 * TestLog.SegmentBytes);
        disk.UsedBytes.ShouldBeGreaterThan(3 * TestLog.SegmentBytes);
        var again = new BudgetedFileSystem(disk, files.Budget, reserveBytes: 0);
        again.FreeBytes.ShouldBe(files.FreeBytes, "another start calculates the same size");
        DataFolder.RemoveAside(again).ShouldBePositive();
        again.FreeBytes.ShouldBe(files.FreeBytes);
    }

    [Fact]
    public void A_folder_at_its_limit_can_be_set_aside()
    {
        var files = new BudgetedFileSystem(new SimulatedDisk(1), budgetBytes: 1_000, reserveBytes: 0);
        using (IFile file = files.Create("0000000001.wal"))
        {
            file.Write(0, new byte[1_000]);
        }

        DataFolder.SetAside(files, new string('x', 100));

        (files.UsedBytes, files.FreeBytes, files.FreeBytesOfDisk).ShouldBe((0, 1_000, long.MaxValue - 1_100));
    }

    [Fact]
    public void A_file_that_cannot_be_opened_counts_with_its_length()
    {
        var disk = new SimulatedDisk(1);
        Put(disk, "1.wal", 100);
        Put(disk, "someone else's", 50);

        var files = new BudgetedFileSystem(new UnreadableFiles(disk, "someone else's"), budgetBytes: 1_000, reserveBytes: 0);

        (files.FreeBytes, files.UsedBytes).ShouldBe((850, 150));
    }

    [Fact]
    public void The_size_is_calculated_again_after_a_disk_error()
    {
        var disk = new SimulatedDisk(1);
        Put(disk, "1", 100);
        Put(disk, "2", 50);
        var folder = new UnreadableFiles(disk, "nothing") { FailsAt = "2" };
        var files = new BudgetedFileSystem(folder, budgetBytes: 1_000, reserveBytes: 0);
        Should.Throw<IOException>(() => files.FreeBytes);

        folder.FailsAt = null;

        (files.FreeBytes, files.UsedBytes).ShouldBe((850, 150));
    }

    [Fact]
    public void A_real_file_without_read_permission_counts_with_its_length()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Windows has no file modes");
        string path = Directory.CreateTempSubdirectory("raftmq-budget-").FullName;
        try
        {
            File.WriteAllBytes(Path.Combine(path, "a secret"), new byte[77]);
            SetMode(Path.Combine(path, "a secret"), UnixFileMode.None);
            File.CreateSymbolicLink(Path.Combine(path, "broken link"), "nowhere");
            var files = new BudgetedFileSystem(new PhysicalFileSystem(path), budgetBytes: 1_000, reserveBytes: 0);

            files.FreeBytes.ShouldBeInRange(1_000 - 77 - "nowhere".Length, 1_000 - 77);
        }
        finally
        {
            Directory.Delete(path, recursive: true);
        }
    }

    [Fact]
    public void A_limited_folder_has_as_much_space_for_the_log_as_a_disk_of_that_size()
    {
        const int Bytes = 5 * TestLog.SegmentBytes;
        (WriteAheadLog onDisk, _) = Open(new SimulatedDisk(1) { CapacityBytes = Bytes });
        (WriteAheadLog withBudget, _) = Open(new BudgetedFileSystem(new SimulatedDisk(1), Bytes, reserveBytes: 0));
        var seen = new HashSet<(WalSpace, bool)>();
        for (ulong index = 1; index < 200; index++)
        {
            bool isRefused = IsRefused(onDisk, index);

            IsRefused(withBudget, index).ShouldBe(isRefused);
            (withBudget.Space, withBudget.FreeBytes).ShouldBe((onDisk.Space, onDisk.FreeBytes));
            seen.Add((onDisk.Space, isRefused));
            if (isRefused)
            {
                break;
            }
        }

        seen.ShouldContain((WalSpace.Exhausted, true));
    }

    [Fact]
    public void A_node_can_start_with_a_folder_above_its_limit_which_does_not_grow_again_after_it_has_shrunk()
    {
        SimulatedDisk disk = WithLog();
        long held = disk.UsedBytes;
        var files = new BudgetedFileSystem(disk, budgetBytes: 2 * TestLog.SegmentBytes, Reserve);

        (WriteAheadLog log, RecoveredLog recovered) = Open(files);
        recovered.LastIndex.Value.ShouldBe(39UL);
        (log.Space, log.FreeBytes, files.FreeBytes).ShouldBe((WalSpace.ReserveOnly, 0, 0));
        log.Append(new WalWrite(null, null, [TestLog.Entry(40, 1, 1_000)]));
        log.Sync();
        log.ReleaseOldestSegment(null);
        log.ReleaseOldestSegment(null);
        log.ReleaseOldestSegment(null);

        using IFile file = files.Create("more");
        Should.Throw<DiskFullException>(() => file.Allocate(held)).Message.ShouldContain("budget");
        file.Allocate(TestLog.SegmentBytes);
    }

    [Fact]
    public void A_folder_above_its_limit_always_has_space_for_the_next_snapshot()
    {
        const int SnapshotBytes = 5 * TestLog.SegmentBytes;
        SimulatedDisk disk = WithLog();
        var files = new BudgetedFileSystem(disk, budgetBytes: 2 * TestLog.SegmentBytes, Reserve);
        (WriteAheadLog log, _) = Open(files);
        log.SnapshotBytes = SnapshotBytes;
        int segments = SegmentsOf(disk);
        ulong index = 40;
        for (int snapshot = 1; snapshot < 5; snapshot++)
        {
            while (!IsRefused(log, index))
            {
                (++index).ShouldBeLessThan(1_000UL, "the log leaves the space that a snapshot needs");
            }

            using (IFile file = files.Create("snapshot.tmp"))
            {
                file.Write(0, new byte[SnapshotBytes]);
            }

            files.Rename("snapshot.tmp", $"{snapshot:D20}.snapshot");
            if (snapshot > 1)
            {
                files.Delete($"{snapshot - 1:D20}.snapshot");
            }

            // Consumers add no messages, so a snapshot frees as much as they have written.
            while (SegmentsOf(disk) > segments)
            {
                log.ReleaseOldestSegment(null);
            }
        }

        index.ShouldBeGreaterThan(50UL, "the log could use its reserve");
    }

    private static SimulatedDisk WithLog()
    {
        var disk = new SimulatedDisk(1);
        (WriteAheadLog log, _) = Open(disk);
        log.Append(new WalWrite(new HardState(new Term(1), null), null, []));
        for (ulong index = 1; index < 40; index++)
        {
            log.Append(new WalWrite(null, null, [TestLog.Entry(index, 1, 1_000)]));
            log.Sync();
        }

        log.Dispose();
        return disk;
    }

    private static int SegmentsOf(SimulatedDisk disk) =>
        disk.List().Count(name => name.EndsWith(".wal", StringComparison.Ordinal));

    private static void Put(SimulatedDisk disk, string name, int bytes)
    {
        using IFile file = disk.Create(name);
        file.Write(0, new byte[bytes]);
    }

    private static void SetMode(string path, UnixFileMode mode)
    {
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(path, mode);
        }
    }

    private static bool IsRefused(WriteAheadLog log, ulong index)
    {
        try
        {
            log.Append(new WalWrite(null, null, [TestLog.Entry(index, 1, 700)]));
            log.Sync();
            log.WorkInBackground(idle: true);
            return false;
        }
        catch (DiskFullException)
        {
            return true;
        }
    }

    private static (WriteAheadLog Log, RecoveredLog Recovered) Open(IFileSystem files)
    {
        ulong lastId = 0;
        WriteAheadLog log = WriteAheadLog.Open(
            files, TwoSpares, () => ++lastId * 0x9E3779B97F4A7C15, null, out RecoveredLog recovered);
        for (int i = 0; i < 50; i++)
        {
            log.WorkInBackground(idle: true);
        }

        return (log, recovered);
    }

    private sealed class UnreadableFiles(IFileSystem files, string name) : ForwardingFileSystem(files)
    {
        public string? FailsAt { get; set; }

        public override IFile Open(string other) =>
            other == name ? throw new UnauthorizedAccessException($"access to {name} is denied") : base.Open(other);

        public override long LengthOf(string other) =>
            other == FailsAt ? throw new IOException("Input/output error") : base.LengthOf(other);
    }
}
