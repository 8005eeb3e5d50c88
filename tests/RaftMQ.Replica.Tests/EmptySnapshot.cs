using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Snapshots;
using RaftMQ.Replica.Disk;
using RaftMQ.Storage.Snapshots;

namespace RaftMQ.Replica.Tests;

internal static class EmptySnapshot
{
    /// <summary>A request to save a state without queues, as of an entry of term 1. The snapshot passes its check.</summary>
    public static SnapshotSave At(int index)
    {
        Member member = TestCluster.MemberOf(1) with { Incarnation = 1 };
        var members = new Membership([member], ClusterFeatures.Newest.Version);
        byte[] bootstrap = new BootstrapEntry(new ClusterId(1), member.Server, members, default).Encode();
        var first = new LogEntry(new LogIndex(1), new Term(1), EntryKind.Bootstrap, new LogTime(1), bootstrap);
        var last = new LogPosition(new LogIndex((ulong)index), new Term(1));
        EngineSnapshot state = new QueueEngine().Capture();
        return new SnapshotSave(new SnapshotMetadata(last, new LogTime(index), state.StateHash, [first]), state, false);
    }
}
