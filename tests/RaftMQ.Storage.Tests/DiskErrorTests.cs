using RaftMQ.Simulation.Disk;
using RaftMQ.Storage.Transfer;

namespace RaftMQ.Storage.Tests;

/// <summary>An error of the disk outside of an append is reported as a failure of the storage.</summary>
public sealed class DiskErrorTests : IDisposable
{
    private readonly CompactedLog _log = new(new SimulatedDisk(1));

    public DiskErrorTests()
    {
        _log.Publish(count: 3, bytes: 100);
        _log.Snapshot();
    }

    public void Dispose() => _log.Dispose();

    [Fact]
    public void A_failed_sync_of_a_spare_segment_is_not_tried_again()
    {
        var log = new TestLog(new SimulatedDisk(1));
        log.Disk.FailNextSync();

        Should.Throw<StorageFailedException>(() =>
        {
            for (int step = 0; step < 100; step++)
            {
                log.Log.PrepareSpares();
            }
        });

        Should.Throw<StorageFailedException>(() => log.Log.PrepareSpares()).Message.ShouldContain("after an earlier failure");
    }

    [Fact]
    public void A_snapshot_whose_sync_fails_is_not_saved()
    {
        _log.Disk.FailNextSync();

        Should.Throw<StorageFailedException>(() => _log.SaveNewest()).Message.ShouldContain("a snapshot could not be written");
    }

    [Fact]
    public void A_received_snapshot_whose_sync_fails_is_not_complete()
    {
        _log.SaveNewest();
        using SnapshotSource source = _log.Source();
        source.TryRead(0, 100_000, out ReadOnlyMemory<byte> snapshot, out _).ShouldBeTrue();
        var disk = new SimulatedDisk(2);
        using var sink = new SnapshotSink(disk, _log.Options, () => 1);
        disk.FailNextSync();

        Should.Throw<StorageFailedException>(() => sink.Take(snapshot.Span)).Message.ShouldContain("could not be stored");

        sink.IsComplete.ShouldBeFalse();
    }

    [Fact]
    public void A_snapshot_without_its_file_is_not_sent()
    {
        using SnapshotSource source = _log.Source();

        Should.Throw<StorageFailedException>(() => source.TryRead(0, 100, out _, out _))
            .Message.ShouldContain("could not be read");
    }
}
