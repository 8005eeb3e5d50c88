using System.Text;
using RaftMQ.Consensus;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Members;

/// <summary>When a node counts as caught up. Only then may an operator stop another node.</summary>
public sealed class CatchUpTests
{
    private static ReplicaOptions SmallWindow(ReplicaOptions options) =>
        options with
        {
            Raft = options.Raft with { MaxAppendEntries = 10, MaxInFlightAppends = 2 },
        };

    private static ReplicaOptions OftenSnapshots(ReplicaOptions options) =>
        options with { SnapshotLogBytes = 2_000, Raft = options.Raft with { TailBytes = 0, MaxSnapshotPieceBytes = 3 } };

    [Fact]
    public void A_restarted_follower_is_caught_up_only_when_it_has_applied_all_committed_entries()
    {
        TestCluster cluster = WithOneAway(seed: 71, SmallWindow, isCut: false, out TestNode leader, out TestNode away);
        away.Start();
        away.Replica.IsCaughtUp.ShouldBeFalse("it has heard nobody");
        away.DiskIsHeld = true;

        // The disk of the follower is held, so the follower acknowledges nothing. The leader sends only the entries that fit into
        // its window.
        cluster.Until(() => away.Replica.AppliedIndex > LogIndex.Zero);
        cluster.Pass(20);
        away.Replica.AppliedIndex.ShouldBeLessThan(leader.Replica.Core.CommitIndex);
        away.Replica.Core.CommitIndex.ShouldBe(away.Replica.AppliedIndex);
        (away.Replica.IsMember, away.Replica.IsCaughtUp).ShouldBe((true, false));

        away.DiskIsHeld = false;
        cluster.Until(() => away.Replica.IsCaughtUp);
        away.Replica.AppliedIndex.ShouldBe(leader.Replica.Core.CommitIndex);
    }

    [Fact]
    public void A_new_voter_is_not_caught_up_while_the_old_voters_are_still_needed()
    {
        var cluster = new TestCluster(seed: 74, nodes: 3);
        cluster.StartAndElect();
        TestNode wiped = cluster.Follower;
        TestNode slow = cluster.Nodes.Single(node => node != wiped && node != cluster.Leader);
        wiped.Kill();
        wiped.Wipe();
        wiped.Start();

        slow.DiskIsHeld = true;
        cluster.Until(() => wiped.Replica.IsMember);
        cluster.Pass(10);
        (wiped.Replica.Core.Membership!.IsJoint, wiped.Replica.IsCaughtUp).ShouldBe((true, false));

        slow.DiskIsHeld = false;
        cluster.Until(() => wiped.Replica.IsCaughtUp);
    }

    [Fact]
    public void Nobody_is_caught_up_before_the_leader_has_committed_in_its_own_term()
    {
        var cluster = new TestCluster(seed: 72, nodes: 3);
        cluster.StartAndElect().Kill();
        TestNode[] left = [.. cluster.Running];
        left.ShouldAllBe(node => node.Replica.IsCaughtUp);
        Array.ForEach(left, node => node.DiskIsHeld = true);
        cluster.Until(() => left.Any(node => node.Replica.Core.VotedFor == node.Replica.Identity.Server));
        TestNode candidate = left.First(node => node.Replica.Core.VotedFor == node.Replica.Identity.Server);
        TestNode voter = left.First(node => node != candidate);

        // The new leader has its first entry only in memory, so the entry has no majority.
        candidate.DiskIsHeld = false;
        cluster.Settle();
        candidate.DiskIsHeld = true;
        voter.DiskIsHeld = false;
        cluster.Settle();
        cluster.Leader.ShouldBe(candidate);
        voter.Replica.Core.Leader.ShouldBe(candidate.Replica.Identity.Server);
        voter.Replica.AppliedIndex.ShouldBe(candidate.Replica.Core.CommitIndex);
        left.ShouldAllBe(node => !node.Replica.IsCaughtUp);

        candidate.DiskIsHeld = false;
        cluster.Until(() => left.All(node => node.Replica.IsCaughtUp));
        candidate.Replica.Core.HasCommittedInOwnTerm.ShouldBeTrue();
    }

    [Fact]
    public void A_follower_that_receives_a_snapshot_is_caught_up_only_with_the_entries_after_it()
    {
        TestCluster cluster = WithOneAway(seed: 73, OftenSnapshots, isCut: true, out TestNode leader, out TestNode away);
        away.Replica.AppliedIndex.ShouldBeLessThan(leader.Replica.Core.Log.Base.Index);

        // The leader's disk does not read the snapshot yet.
        leader.DiskIsHeld = true;
        cluster.Heal();
        cluster.Until(() => away.Replica.Core.Leader == leader.Replica.Identity.Server);
        away.Replica.Core.IsCatchingUpBySnapshot.ShouldBeFalse();
        away.Replica.IsCaughtUp.ShouldBeFalse();

        leader.DiskIsHeld = false;
        cluster.Until(
            () =>
            {
                (away.Replica.IsCaughtUp && away.Replica.AppliedIndex < leader.Replica.Core.CommitIndex).ShouldBeFalse();
                return away.Replica.IsCaughtUp;
            },
            atMostTicks: 20_000);
        away.Reports.OfType<SnapshotInstalled>().ShouldNotBeEmpty();
    }

    [Fact]
    public void An_isolated_follower_is_caught_up_again_when_it_has_the_missed_entries()
    {
        TestCluster cluster = WithOneAway(seed: 74, SmallWindow, isCut: true, out TestNode leader, out TestNode away);
        LogIndex had = away.Replica.AppliedIndex;
        (away.Replica.IsCaughtUp, leader.Replica.IsCaughtUp).ShouldBe((false, true));

        away.DiskIsHeld = true;
        cluster.Heal();
        cluster.Until(() => away.Replica.AppliedIndex > had);
        cluster.Pass(20);
        away.Replica.IsCaughtUp.ShouldBeFalse();

        away.DiskIsHeld = false;
        cluster.Until(() => away.Replica.IsCaughtUp);
        away.Replica.AppliedIndex.ShouldBe(leader.Replica.Core.CommitIndex);
    }

    [Fact]
    public void A_follower_with_all_entries_and_a_stalled_disk_is_not_caught_up()
    {
        var cluster = new TestCluster(seed: 75, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        TestNode follower = cluster.Nodes.First(node => node != leader);
        cluster.Until(() => follower.Replica.IsCaughtUp);
        follower.DiskIsHeld = true;
        cluster.Do(leader.Id, Ask.Create("orders")).Reply.Refusal.ShouldBe(Refusal.None);
        cluster.Pass(20);
        follower.Replica.IsCaughtUp.ShouldBeTrue("a disk may take a moment");
        cluster.Pass(100);

        follower.Replica.AppliedIndex.ShouldBe(leader.Replica.AppliedIndex);
        follower.Replica.IsCaughtUp.ShouldBeFalse();
    }

    [Fact]
    public void A_learner_with_all_entries_is_not_caught_up()
    {
        var cluster = new TestCluster(seed: 77, nodes: 2, initialMembers: 1);
        TestNode learner = cluster[2];
        cluster[1].Start();
        cluster.Until(() => cluster.Leader is not null);
        learner.Start();
        cluster.Change(new MemberAddition(TestCluster.MemberOf(2)));
        cluster.Until(() => learner.Replica.Identity.Cluster.IsSet);
        learner.DiskIsHeld = true;
        cluster.Until(() => learner.Replica.AppliedIndex > LogIndex.Zero);

        (learner.Replica.AppliedIndex, learner.Replica.Core.Leader).ShouldBe(
            (cluster[1].Replica.AppliedIndex, cluster[1].Replica.Identity.Server));
        (learner.Replica.IsMember, learner.Replica.IsCaughtUp).ShouldBe((false, false));

        learner.DiskIsHeld = false;
        cluster.Until(() => learner.Replica.IsCaughtUp);
        learner.Replica.IsMember.ShouldBeTrue();
    }

    [Fact]
    public void A_node_on_its_own_is_caught_up_when_it_leads()
    {
        var cluster = new TestCluster(seed: 76, nodes: 1);
        cluster.StartAndElect().Replica.IsCaughtUp.ShouldBeTrue();
    }

    /// <summary>Three replicas, of which a follower lacks the last 300 messages: it is down, or cut off.</summary>
    private static TestCluster WithOneAway(
        int seed,
        Func<ReplicaOptions, ReplicaOptions> configure,
        bool isCut,
        out TestNode leader,
        out TestNode away)
    {
        var cluster = new TestCluster(seed, nodes: 3, configure);
        TestNode leads = leader = cluster.StartAndElect();
        away = cluster.Nodes.First(node => node != leads);
        cluster.Do(leader.Id, Ask.Create("orders")).Reply.Refusal.ShouldBe(Refusal.None);
        if (isCut)
        {
            cluster.Isolate(away.Id);
        }
        else
        {
            away.Kill();
        }

        for (int i = 0; i < 300; i++)
        {
            cluster
                .Do(leader.Id, Ask.Publish("orders", Encoding.UTF8.GetBytes("message " + i)))
                .Reply.Refusal.ShouldBe(Refusal.None);
            if (i == 150)
            {
                cluster.PassSnapshotTimeout();
            }
        }

        cluster.Pass(100);
        cluster.Leader.ShouldBe(leader);
        return cluster;
    }
}
