using RaftMQ.Consensus;
using RaftMQ.Simulation.Disk;
using RaftMQ.Storage.Snapshots;
using RaftMQ.Storage.Transfer;

namespace RaftMQ.Storage.Tests.Transfer;

/// <summary>Only whole files with committed entries stay when a snapshot is installed.</summary>
public sealed class KeptBodiesTests
{
    private static readonly LogIndex Far = new(10_000);

    [Fact]
    public void A_log_that_ends_in_the_term_of_the_snapshot_is_kept_without_its_last_segment()
    {
        using var folder = new CompactedLog(new SimulatedDisk(1));
        folder.Publish(300, 1_000);

        Find(folder, term: 1, Far).SegmentCount.ShouldBe(folder.FileNames(".wal").Length - 1);
        Find(folder, term: 2, Far).UpTo.ShouldBe(LogIndex.Zero, "no entry is known to be committed");
    }

    [Fact]
    public void Nothing_is_kept_from_the_first_segment_with_truncated_entries_on()
    {
        using var folder = new CompactedLog(new SimulatedDisk(1));
        folder.Publish(150, 1_000);
        folder.ReplaceLastEntries(2);
        folder.Publish(150, 1_000);

        Find(folder, term: 2, Far).UpTo.Value.ShouldBeInRange(1UL, 148UL);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_kept_files_survive_a_compaction_only_if_it_does_not_merge_across_their_end(bool hasBoundary)
    {
        using var folder = new CompactedLog(new SimulatedDisk(1));
        folder.Publish(150, 1_000);
        LogIndex upTo = Find(folder, term: 1, Far).UpTo;
        folder.Compaction.Boundary = hasBoundary ? upTo : LogIndex.Zero;
        folder.Publish(150, 1_000);
        folder.Consume(message => message.Entry.Value != upTo.Value && message.Entry.Value != upTo.Value + 1);

        folder.Snapshot();
        folder.Snapshot();

        Find(folder, term: 1, upTo).UpTo.ShouldBe(hasBoundary ? upTo : LogIndex.Zero);
    }

    private static KeptBodies Find(CompactedLog folder, ulong term, LogIndex limit)
    {
        using SnapshotStore snapshots = SnapshotStore.Open(folder.Disk);
        return KeptBodies.Find(folder.Log, snapshots, folder.Bodies, new LogPosition(Far, new Term(term)), limit);
    }
}
