using RaftMQ.Simulation.Disk;
using RaftMQ.Storage.Inspection;
using RaftMQ.Storage.Scrubbing;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Storage.Tests.Wal;

/// <summary>Freed segments are reused. Their old content is never taken for records or for damage.</summary>
public sealed class SpareSegmentsTests
{
    private static readonly WalOptions Sizes = new() { SegmentBytes = 1024 * 1024, MaxPayloadBytes = 64 * 1024 };

    [Fact]
    public void Steady_traffic_writes_each_byte_of_the_log_once()
    {
        var folder = new CompactedLog(new SimulatedDisk(1), Sizes) { ReusesFiles = true };
        PassTraffic(folder, rounds: 5, entries: 44, bytes: 50_000);
        (long written, long used) = (folder.Disk.BytesWritten, folder.Disk.UsedBytes);

        PassTraffic(folder, rounds: 10, entries: 44, bytes: 50_000);

        (folder.Disk.BytesWritten - written).ShouldBeLessThan(10 * 44 * 50_000 * 11 / 10);
        folder.Disk.UsedBytes.ShouldBeLessThanOrEqualTo(used + Sizes.SegmentBytes);
    }

    [Fact]
    public void At_most_sixteen_freed_files_are_kept_and_none_while_the_log_is_idle()
    {
        var folder = new CompactedLog(new SimulatedDisk(2)) { ReusesFiles = true };
        PassTraffic(folder, rounds: 1, entries: 300, bytes: 3_000);
        folder.Snapshot();
        const int ReserveAndReady = 2;

        Trim(folder, isIdle: false);
        folder.FileNames(".spare").Length.ShouldBe(ReserveAndReady + 16);

        Trim(folder, isIdle: true);
        folder.FileNames(".spare").Length.ShouldBe(ReserveAndReady);
    }

    [Fact]
    public void A_freed_file_that_cannot_be_overwritten_in_place_is_not_reused()
    {
        var folder = new CompactedLog(new SimulatedDisk(2) { HasCopyOnWrite = true }) { ReusesFiles = true };
        const int ReserveAndReady = 2;

        PassTraffic(folder, rounds: 1, entries: 300, bytes: 3_000);
        folder.Snapshot();

        folder.FileNames(".spare").Length.ShouldBe(ReserveAndReady);
    }

    [Fact]
    public void Freed_files_are_deleted_when_the_disk_gets_full()
    {
        var folder = new CompactedLog(new SimulatedDisk(3)) { ReusesFiles = true };
        PassTraffic(folder, rounds: 1, entries: 300, bytes: 3_000);
        folder.Snapshot();
        folder.Disk.CapacityBytes = folder.Disk.UsedBytes;

        Trim(folder, isIdle: false);

        folder.Disk.FreeBytes.ShouldBe(13L * TestLog.SegmentBytes);
    }

    /// <summary>With small steps, most records of a unit reach the file before the unit ends.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_incomplete_write_over_old_data_is_not_damage(bool smallSteps)
    {
        for (int seed = 0; seed < 100; seed++)
        {
            var folder = new CompactedLog(new SimulatedDisk((ulong)seed), smallSteps) { ReusesFiles = true };
            PassTraffic(folder, rounds: 4, entries: 22 + (seed % 7), bytes: 1_500);
            ulong durable = folder.Log.LastIndex.Value;
            folder.Log.Append(
                new WalWrite(null, null, [.. Enumerable.Range(1, 6).Select(i => TestLog.Entry(durable + (ulong)i, 1, 1_500))]));

            folder.Disk.Crash();
            folder.Reopen();

            folder.Log.LastIndex.Value.ShouldBeGreaterThanOrEqualTo(durable);
            folder.RequireComplete();
        }
    }

    [Fact]
    public void Neither_an_inspection_nor_the_background_check_reports_old_data()
    {
        var folder = new CompactedLog(new SimulatedDisk(4)) { ReusesFiles = true };
        PassTraffic(folder, rounds: 4, entries: 66, bytes: 1_000);
        folder.Publish(count: 15, bytes: 3_000);
        folder.Snapshot();
        folder.Publish(count: 1, bytes: 10);
        folder.Snapshot();
        folder.SaveSnapshots();
        folder.FileNames(".bodies").ShouldNotBeEmpty();
        folder.Disk.Contents(folder.FileNames(".wal")[^1]).Span[^Page.Bytes..].ContainsAnyExcept((byte)0).ShouldBeTrue();

        Scrubber scrub = folder.NewScrubber();
        while (!scrub.Step(100_000))
        {
        }

        FolderInspection.Run(folder.Disk, folder.Options, null).Findings.ShouldBeEmpty();
    }

    private static void PassTraffic(CompactedLog folder, int rounds, int entries, int bytes)
    {
        for (int round = 0; round < rounds; round++)
        {
            folder.Publish(entries, bytes);
            folder.Consume(entries);
            folder.Snapshot();
        }
    }

    private static void Trim(CompactedLog folder, bool isIdle)
    {
        for (int tick = 0; tick < 20; tick++)
        {
            folder.Log.TrimSpares(isIdle);
        }
    }
}
