using RaftMQ.Consensus;
using RaftMQ.Simulation;
using RaftMQ.Simulation.Disk;
using RaftMQ.Storage.Snapshots;
using RaftMQ.Storage.Tests.Inspection;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Storage.Tests.Bodies;

/// <summary>
/// Disk space that the oldest snapshot does not need is freed. Everything that it needs is kept, even after a crash.
/// </summary>
public sealed class LogCompactionTests
{
    [Fact]
    public void A_log_whose_messages_were_consumed_frees_its_disk_space_and_begins_after_the_oldest_snapshot()
    {
        var folder = new CompactedLog(new SimulatedDisk(1));
        for (int round = 0; round < 50; round++)
        {
            folder.Publish(count: 100, bytes: 200);
            folder.Consume(100);
            folder.Snapshot();
        }

        folder.FileNames(".bodies").ShouldBeEmpty();
        folder.FileNames(".wal").Length.ShouldBeLessThan(12);
        folder.Log.FirstIndex.Value.ShouldBeInRange(4_500UL, 4_901UL);
        folder.Reopen();
        folder.RequireComplete();
        folder.Recovered.Base.Index.Value.ShouldBe(4_900UL);
        folder.Recovered.LastIndex.Value.ShouldBe(5_000UL);
        folder.Recovered.Terms.ShouldHaveSingleItem().First.Value.ShouldBe(4_901UL);
        folder.Recovered.Configurations.ShouldHaveSingleItem();
        folder.Recovered.Tail[0].Index.Value.ShouldBe(4_901UL);
    }

    [Fact]
    public void A_segment_with_many_needed_bodies_is_kept_until_they_are_consumed()
    {
        var folder = new CompactedLog(new SimulatedDisk(2));
        folder.Publish(count: 400, bytes: 300);
        folder.Snapshot();
        folder.Publish(count: 1, bytes: 10);
        folder.Snapshot();

        folder.CopiedBytes.ShouldBe(0);
        folder.FileNames(".bodies").Length.ShouldBeGreaterThan(5);
        folder.Reopen();
        folder.RequireComplete();

        folder.Consume(400);
        folder.Snapshot();
        folder.Snapshot();
        folder.FileNames(".bodies").ShouldBeEmpty();
    }

    /// <summary>With the larger messages, more than half of the segment is needed.</summary>
    [Theory]
    [InlineData(300, 2)]
    [InlineData(1_950, 1)]
    public void Only_the_valid_one_of_two_entries_with_the_same_index_is_kept(int bytes, int replaced)
    {
        var folder = new CompactedLog(new SimulatedDisk(8));
        folder.Publish(count: 10, bytes);
        folder.ReplaceLastEntries(replaced);
        folder.Publish(count: 60, bytes);
        folder.Snapshot();
        folder.Snapshot();

        folder.Log.FirstIndex.Value.ShouldBeGreaterThan(20UL);
        folder.RequireComplete();
        folder.Reopen();
        folder.RequireComplete();
    }

    [Fact]
    public void One_old_message_keeps_only_its_own_body_on_the_disk()
    {
        var folder = new CompactedLog(new SimulatedDisk(3));
        for (int round = 0; round < 40; round++)
        {
            folder.Publish(count: 100, bytes: 200);
            folder.ConsumeAllBut(index: (ulong)(round * 100) + 50);
            folder.Snapshot();
        }

        folder.LiveCount.ShouldBe(40);
        folder.FileNames(".bodies").Length.ShouldBeLessThan(6);
        folder.BodyFileBytes.ShouldBeLessThan(40 * 512L);
        folder.Reopen();
        folder.RequireComplete();
    }

    [Fact]
    public void One_small_message_of_a_full_batch_keeps_less_than_a_kilobyte()
    {
        const int Batches = 20;
        var sizes = new WalOptions { SegmentBytes = 1024 * 1024, MaxPayloadBytes = 256 * 1024, SpareSegments = 1 };
        var folder = new CompactedLog(new SimulatedDisk(11), sizes);
        folder.Publish(Batches, bytes: 100, messages: 2_600);
        folder.Consume(message => message.Offset != 130_000);
        folder.Publish(count: 5, bytes: 250_000);
        folder.Consume(message => message.Length > 100);
        folder.Snapshot();
        folder.Snapshot();

        folder.LiveCount.ShouldBe(Batches);
        folder.Log.FirstIndex.Value.ShouldBeGreaterThan((ulong)Batches);
        folder.BodyFileBytes.ShouldBeLessThan(Batches * 1_024);
        folder.Reopen();
        folder.RequireComplete();
    }

    [Fact]
    public void Each_message_of_a_copied_entry_can_be_read_alone_and_a_consumed_one_is_gone()
    {
        var folder = new CompactedLog(new SimulatedDisk(12), smallSteps: true);
        folder.Publish(count: 60, bytes: 500, messages: 6);
        folder.Consume(message => message.Entry.Value % 5 != 0 || message.Offset % 1_000 == 0);
        folder.Snapshot();
        folder.Snapshot();

        foreach (int offset in (int[])[500, 1_500, 2_500])
        {
            var message = new EntryPart(new LogIndex(10), offset, 500);
            folder.IsAsWritten(message, folder.Read(message)).ShouldBeTrue();
        }

        Should.Throw<StorageDamagedException>(() => folder.Read(new EntryPart(new LogIndex(10), 2_000, 500)))
            .Message.ShouldContain("a part of entry 10 was written and can no longer be read");
        Should.Throw<StorageDamagedException>(() => folder.Read(new EntryPart(new LogIndex(11), 0, 500)));
        Should.Throw<StorageDamagedException>(() => folder.Read(new EntryPart(folder.Log.LastIndex, 2_900, 101)));
    }

    [Theory]
    [InlineData(1, false, false)]
    [InlineData(2, false, true)]
    [InlineData(3, true, false)]
    [InlineData(4, true, true)]
    public void No_needed_body_is_lost_if_the_power_fails_at_any_operation(int seed, bool smallSteps, bool reusesFiles)
    {
        int operations = RunRandomOperations(
            new CompactedLog(new SimulatedDisk((ulong)seed), smallSteps) { ReusesFiles = reusesFiles }, (ulong)seed);
        for (int crashAt = 10; crashAt < operations; crashAt += Effort.Of(quick: 33, gate: 7, full: 3))
        {
            var disk = new SimulatedDisk((ulong)((seed * 100_000) + crashAt));
            var folder = new CompactedLog(disk, smallSteps) { ReusesFiles = reusesFiles };
            disk.CrashAfter(crashAt);
            Should.Throw<SimulatedCrashException>(() => RunRandomOperations(folder, (ulong)seed));
            disk.Crash();
            folder.Reopen();
            folder.RequireComplete();
            folder.Publish(count: 30, bytes: 100);
            folder.Snapshot();
            folder.Snapshot();
            folder.RequireComplete();
        }
    }

    [Fact]
    public void A_thorough_compaction_frees_the_dead_third_of_a_body_file_and_then_copies_nothing_more()
    {
        var sizes = new WalOptions { SegmentBytes = 1024 * 1024, MaxPayloadBytes = 256 * 1024, SpareSegments = 1 };
        var folder = new CompactedLog(new SimulatedDisk(13), sizes);
        folder.Publish(count: 100, bytes: 10_000, messages: 3);
        folder.Consume(message => message.Offset == 0);
        folder.Snapshot();
        folder.Snapshot();
        (long before, long copiedBefore) = (folder.BodyFileBytes, folder.CopiedBytes);

        folder.IsThorough = true;
        folder.Snapshot();
        long copied = folder.CopiedBytes;
        folder.Snapshot();

        copiedBefore.ShouldBe(0);
        folder.BodyFileBytes.ShouldBeLessThan(before * 7 / 10);
        folder.CopiedBytes.ShouldBe(copied);
        folder.RequireComplete();
    }

    [Fact]
    public void Dead_body_files_are_deleted_although_an_earlier_file_cannot_be_copied()
    {
        var folder = new CompactedLog(new SimulatedDisk(14));
        folder.Publish(count: 400, bytes: 300);
        folder.Snapshot();
        folder.Consume(message => message.Entry.Value > 1);
        folder.Snapshot();
        folder.FileNames(".bodies").Length.ShouldBeGreaterThan(5);
        folder.Disk.CapacityBytes = folder.Disk.UsedBytes;

        folder.Snapshot();

        folder.FileNames(".bodies").Length.ShouldBe(1);
        folder.RequireComplete();
    }

    [Fact]
    public void A_segment_is_kept_if_there_is_no_space_for_a_copy()
    {
        var folder = new CompactedLog(new SimulatedDisk(5));
        folder.Publish(count: 300, bytes: 300);
        folder.Snapshot();
        folder.ConsumeFourOfFive();
        folder.Snapshot();
        folder.Disk.CapacityBytes = folder.Disk.UsedBytes;
        folder.Snapshot();
        folder.Disk.List().ShouldNotContain("bodies.tmp");
        folder.RequireComplete();
        long before = folder.Disk.UsedBytes;

        folder.Disk.CapacityBytes = long.MaxValue;
        folder.Snapshot();

        folder.RequireComplete();
        folder.Disk.UsedBytes.ShouldBeLessThan(before);
    }

    [Fact]
    public void A_log_with_missing_entries_after_its_snapshot_is_refused()
    {
        var folder = new CompactedLog(new SimulatedDisk(6));
        folder.Publish(count: 200, bytes: 300);
        folder.Snapshot();
        folder.Publish(count: 100, bytes: 300);
        folder.Dispose();
        foreach (string name in folder.FileNames(".wal")[..^1])
        {
            folder.Disk.Delete(name);
        }

        Should.Throw<StorageDamagedException>(folder.Reopen).Message.ShouldContain("durable entries are lost");
    }

    [Fact]
    public void A_log_without_entries_and_without_its_first_segments_needs_a_snapshot()
    {
        var disk = new SimulatedDisk(9);
        RecordFiles.Write(disk, "0000000007.wal", new SegmentHeader(TestLog.SegmentBytes, 77, 7, default), RecordFiles.Hard(3));
        var log = new TestLog(disk);
        var snapshot = new SnapshotMetadata(
            new LogPosition(new LogIndex(60), new Term(3)), new LogTime(600), 0, [Folder.FirstEntry]);

        Should.Throw<StorageDamagedException>(() => log.Log.StartAfter(null, log.Recovered))
            .Message.ShouldContain("durable entries are lost");
        log.Log.Dispose();
        log.Reopen();
        log.Log.StartAfter(snapshot, log.Recovered).LastIndex.Value.ShouldBe(60UL);
    }

    [Fact]
    public void A_body_file_in_a_newer_format_is_refused()
    {
        var folder = new CompactedLog(new SimulatedDisk(10));
        folder.Publish(count: 200, bytes: 300);
        folder.Snapshot();
        folder.Snapshot();
        folder.Reopen();
        string name = folder.FileNames(".bodies")[0];
        RecordFiles.MakeNewer(folder.Disk, name);

        Should.Throw<StorageRefusedException>(folder.RequireComplete)
            .Message.ShouldContain($"{name} in the simulated disk has format 2");
    }

    [Fact]
    public void A_damaged_body_is_never_returned()
    {
        var folder = new CompactedLog(new SimulatedDisk(7));
        folder.Publish(count: 200, bytes: 300);
        folder.Snapshot();
        folder.Snapshot();
        folder.Reopen();
        string name = folder.FileNames(".bodies")[0];
        folder.Disk.FlipBit(name, (3 * Page.Bytes) + 100, 3);

        Should.Throw<StorageDamagedException>(folder.RequireComplete).Message.ShouldContain(name);
    }

    /// <summary>
    /// Publishes, consumes, replaces uncommitted entries and takes snapshots. The same seed gives the same operations.
    /// </summary>
    internal static int RunRandomOperations(CompactedLog folder, ulong seed)
    {
        var random = new RandomSource(seed);
        int before = folder.Disk.Operations;
        for (int round = 0; round < 12; round++)
        {
            folder.Publish((int)random.Below(60) + 1, (int)random.Below(500) + 1, messages: (int)random.Below(5) + 1);
            if (random.Below(2) == 0)
            {
                folder.ReplaceLastEntries((int)random.Below(20) + 1);
            }

            folder.ConsumeSome(random, (int)random.Below(80));
            if (random.Below(3) > 0)
            {
                folder.Snapshot();
            }
        }

        return folder.Disk.Operations - before;
    }
}
