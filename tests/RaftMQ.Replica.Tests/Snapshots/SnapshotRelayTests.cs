using RaftMQ.Consensus;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Snapshots;

namespace RaftMQ.Replica.Tests.Snapshots;

/// <summary>How pieces of snapshots go between Raft and the disk.</summary>
public sealed class SnapshotRelayTests
{
    private static readonly LogPosition Snapshot = new(new LogIndex(9), new Term(1));

    private readonly SingleNode _node = new();
    private readonly SnapshotRelay _relay;

    public SnapshotRelayTests()
    {
        _relay = new SnapshotRelay(_node.Context);
    }

    [Fact]
    public void The_last_piece_waits_until_clients_have_the_bodies_that_it_replaces()
    {
        var output = new RaftOutput();
        output.SnapshotPieces.Add(Piece(isLast: false));
        output.SnapshotPieces.Add(Piece(isLast: true));
        _relay.Update(output, isDiskFull: false, backup: null);

        _relay.WritePieces(awaitsBodies: true);
        _node.Work.ShouldHaveSingleItem().ShouldBeOfType<SnapshotPieceWrite>().Piece.IsLast.ShouldBeFalse();

        _relay.WritePieces(awaitsBodies: false);
        _node.Work.Count.ShouldBe(2);
    }

    [Fact]
    public void The_disk_is_told_once_to_keep_the_snapshot_of_a_backup_and_once_to_release_it()
    {
        foreach (LogPosition? backup in new LogPosition?[] { Snapshot, Snapshot, null, null })
        {
            _relay.Update(new RaftOutput(), isDiskFull: false, backup);
        }

        _node.Work.Cast<SnapshotsKept>().Select(work => work.Snapshots.Count).ShouldBe([1, 0]);
    }

    private static SnapshotPiece Piece(bool isLast) =>
        new(new ServerId(new NodeId(2), 1), new Term(1), Snapshot, 0, new byte[1], isLast);
}
