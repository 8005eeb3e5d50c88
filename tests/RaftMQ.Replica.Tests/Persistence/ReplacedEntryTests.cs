using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;
using RaftMQ.Replica.Peers;

namespace RaftMQ.Replica.Tests.Persistence;

/// <summary>
/// One leader can truncate an entry of a follower and the next leader can send it again (Figure 8), before the disk of the
/// follower has executed either step.
/// </summary>
public sealed class ReplacedEntryTests
{
    [Fact]
    public void No_snapshot_is_taken_of_an_entry_that_the_disk_has_yet_to_replace()
    {
        var cluster = new TestCluster(seed: 25, nodes: 3, options => options with { SnapshotLogBytes = 1 });
        TestNode leader = cluster.StartAndElect();
        TestNode follower = cluster.Follower;
        cluster.Pass(20);
        cluster.Isolate(follower.Id);
        LogPosition last = follower.Replica.Core.Log.Last;
        var first = new LogEntry(last.Index.Next, last.Term.Next, EntryKind.NoOp, new LogTime(2_000_000_000_000), default);
        LogEntry second = first with { Term = first.Term.Next };
        Append(first, first.Term, commit: last.Index);
        int snapshots = follower.SnapshotsAsked;

        follower.DiskIsHeld = true;
        Append(second, second.Term, commit: last.Index);
        Append(first, second.Term.Next, commit: first.Index);

        follower.Replica.AppliedIndex.ShouldBe(first.Index);
        follower.SnapshotsAsked.ShouldBe(snapshots);
        follower.DiskIsHeld = false;
        cluster.Settle();
        follower.SnapshotsAsked.ShouldBe(snapshots + 1);

        void Append(LogEntry entry, Term term, LogIndex commit)
        {
            var request = new AppendEntries(
                leader.Replica.Identity.Server, follower.Replica.Identity.Server, term, last, new[] { entry }, commit, 0, 200);
            follower.Handle(new PeerMessageInput(leader.Replica.Identity.Cluster, new RaftPeerMessage(request)));
            cluster.Settle();
        }
    }
}
