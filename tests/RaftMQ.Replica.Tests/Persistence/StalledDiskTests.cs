using RaftMQ.Consensus.Messages;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Replica.Tests.Persistence;

/// <summary>A leader whose disk has stalled hands over to a server with a working disk (thesis §10.2.1).</summary>
public sealed class StalledDiskTests
{
    [Fact]
    public void A_leader_with_a_stalled_disk_hands_over_and_no_request_is_refused()
    {
        TestCluster cluster = WithQueue(seed: 51, out TestNode former);
        former.DiskIsHeld = true;

        cluster.Do(former.Id, Ask.Publish("orders", "by the others"u8)).Reply.Refusal.ShouldBe(Refusal.None);
        cluster.Until(() => cluster.Leader is { } leader && leader != former,
            atMostTicks: 2 * former.Replica.Core.ElectionTimeoutTicks);

        former.Reports.OfType<LeaderStalled>().ShouldNotBeEmpty();
        cluster.Do(cluster.Leader!.Id, Ask.Publish("orders", "afterwards"u8)).Reply.Refusal.ShouldBe(Refusal.None);
        former.DiskIsHeld = false;
        cluster.Until(() => former.Replica.AppliedIndex == cluster.Leader!.Replica.AppliedIndex);
        former.Replica.Machine.StateHash.ShouldBe(cluster.Leader!.Replica.Machine.StateHash);
    }

    /// <summary>
    /// A follower needs entries that only the disk of the leader has. So nothing is committed, but another server could lead.
    /// </summary>
    [Fact]
    public void A_leader_with_a_stalled_disk_hands_over_although_nothing_can_be_committed()
    {
        var cluster = new TestCluster(
            seed: 57, nodes: 3, options => options with { Raft = options.Raft with { TailBytes = 256 } });
        TestNode former = cluster.StartAndElect();
        cluster.Do(former.Id, Ask.Create("orders"));
        TestNode[] others = [.. cluster.Nodes.Where(node => node != former)];
        others[1].Kill();
        for (int i = 0; i < 60; i++)
        {
            cluster.Do(former.Id, Ask.Publish("orders", new byte[1_000]));
        }

        former.DiskIsHeld = true;
        others[1].Start();
        cluster.Pass(5);
        PendingOperation waiting = cluster.Submit(former.Id, Ask.Publish("orders", "under way"u8));
        cluster.Until(() => cluster.Leader == others[0], atMostTicks: 3 * former.Replica.Core.ElectionTimeoutTicks);

        former.DiskIsHeld = false;
        cluster.Until(() => waiting.HasEnded);
        waiting.Result.IsDone().ShouldBeTrue();
    }

    /// <summary>That follower owes no acknowledgement, so it counts for the majority of the others.</summary>
    [Fact]
    public void A_leader_with_a_stalled_disk_hands_over_although_its_probe_was_lost()
    {
        var cluster = new TestCluster(
            seed: 61, nodes: 3, options => options with { Raft = options.Raft with { TailBytes = 256 } });
        TestNode former = cluster.StartAndElect();
        cluster.Do(former.Id, Ask.Create("orders"));
        TestNode behind = cluster.Follower;
        behind.Kill();
        for (int i = 0; i < 10; i++)
        {
            cluster.Do(former.Id, Ask.Publish("orders", new byte[1_000]));
        }

        cluster.Changes = message =>
        {
            bool isLost = !former.DiskIsHeld && message.To.Node.Value == behind.Id
                && message is RaftPeerMessage { Message: AppendEntries { Entries.Length: > 1 } };
            former.DiskIsHeld |= isLost;
            return isLost ? [] : [message];
        };
        behind.Start();
        cluster.Until(() => former.DiskIsHeld);
        cluster.Pass(100);
        cluster.Submit(former.Id, Ask.Publish("orders", "under way"u8));

        cluster.Until(() => cluster.Leader is { } next && next != former, 3 * former.Replica.Core.ElectionTimeoutTicks);
    }

    /// <summary>No transfer can end, and the followers stall too, because they get no entries.</summary>
    [Fact]
    public void A_leader_resigns_if_only_its_stalled_disk_has_the_entries_that_a_successor_needs()
    {
        var cluster = new TestCluster(
            seed: 60, nodes: 3, options => options with { Raft = options.Raft with { TailBytes = 256 } });
        TestNode former = cluster.StartAndElect();
        cluster.Do(former.Id, Ask.Create("orders"));
        TestNode[] others = [.. cluster.Nodes.Where(node => node != former)];
        cluster.Settle();
        cluster.Changes = message =>
            message is RaftPeerMessage { Message: AppendEntries { Entries.Length: > 0 } } ? [] : [message];
        for (int i = 0; i < 10; i++)
        {
            cluster.Submit(former.Id, Ask.Publish("orders", new byte[1_000]));
            cluster.Settle();
        }

        former.Kill();
        others[1].Kill();
        former.Start();
        cluster.Until(() => cluster.Leader == former);
        former.DiskIsHeld = true;
        cluster.Pass(10);
        cluster.Changes = null;
        others[1].Start();

        cluster.Until(() => cluster.Leader is { Replica.Core.HasCommittedInOwnTerm: true } next && next != former, 1_000);
        cluster.Do(others[0].Id, Ask.Publish("orders", "afterwards"u8)).Reply.Refusal.ShouldBe(Refusal.None);
    }

    [Fact, Slow]
    public void The_number_of_messages_that_wait_for_a_stalled_disk_is_limited()
    {
        TestCluster cluster = WithQueue(seed: 59, out TestNode former);
        TestNode still = cluster.Nodes.First(node => node != former);
        still.DiskIsHeld = true;
        former.Kill();
        former.Start();
        cluster.Until(() => cluster.Leader is { Replica.Core.HasCommittedInOwnTerm: true });
        cluster.Pass(25_000);

        List<PeerMessage> sent = cluster.SentDuring(() => still.DiskIsHeld = false);
        sent.Count(message => message.From == still.Replica.Identity.Server)
            .ShouldBeInRange(4_096, 4_200, "an answer to each heartbeat of four minutes, if there were no bound");
        cluster.Until(() => still.Replica.AppliedIndex == cluster.Leader!.Replica.AppliedIndex);
    }

    [Fact]
    public void A_leader_with_a_stalled_disk_continues_if_its_vote_is_needed()
    {
        TestCluster cluster = WithQueue(seed: 58, out TestNode leader);
        TestNode[] others = [.. cluster.Nodes.Where(node => node != leader)];
        others[1].Kill();
        cluster.Pass(50);
        leader.DiskIsHeld = true;
        PendingOperation waiting = cluster.Submit(leader.Id, Ask.Publish("orders", "under way"u8));
        cluster.Pass(100);

        cluster.Leader.ShouldBe(leader, "its vote would wait for its disk");
        leader.DiskIsHeld = false;
        cluster.Until(() => waiting.HasEnded);
        waiting.Result.IsDone().ShouldBeTrue();
    }

    [Fact]
    public void A_leader_with_a_stalled_disk_continues_if_another_needed_vote_has_one_too()
    {
        TestCluster cluster = WithQueue(seed: 59, out TestNode leader);
        TestNode[] others = [.. cluster.Nodes.Where(node => node != leader)];
        leader.DiskIsHeld = true;
        others[1].DiskIsHeld = true;
        PendingOperation waiting = cluster.Submit(leader.Id, Ask.Publish("orders", "under way"u8));
        cluster.Pass(150);

        cluster.Leader.ShouldBe(leader);
        leader.Reports.Where(report => report is LeaderStalled or LeaderFull).ShouldBeEmpty();
        others[1].DiskIsHeld = false;
        leader.DiskIsHeld = false;
        cluster.Until(() => waiting.HasEnded);
        waiting.Result.IsDone().ShouldBeTrue();
    }

    [Fact]
    public void A_follower_refuses_requests_if_its_disk_has_stalled_but_not_if_it_is_slow()
    {
        TestCluster cluster = WithQueue(seed: 53, out TestNode leader);
        TestNode follower = cluster.Nodes.First(node => node != leader);
        follower.DiskIsHeld = true;
        cluster.Do(leader.Id, Ask.Publish("orders", "by the others"u8)).Reply.Refusal.ShouldBe(Refusal.None);
        cluster.Pass(50);
        PendingOperation early = cluster.Submit(follower.Id, Ask.Publish("orders", "taken"u8));
        cluster.Pass(60);

        cluster.Do(follower.Id, Ask.Publish("orders", "refused"u8)).Outcome.ShouldBe(RequestOutcome.NotReady);
        follower.AskQueues().Result.Outcome.ShouldBe(RequestOutcome.NotReady);

        follower.DiskIsHeld = false;
        cluster.Until(() => early.HasEnded);
        early.Result.IsDone().ShouldBeTrue();
        cluster.Until(() => cluster.Do(follower.Id, Ask.Publish("orders", "taken again"u8))
            .IsDone());
    }

    /// <summary>
    /// The leader measures how long the others are ahead, not how long a write takes. Otherwise leadership would change all the
    /// time.
    /// </summary>
    [Fact]
    public void A_leader_continues_if_all_disks_are_equally_slow()
    {
        TestCluster cluster = WithQueue(seed: 54, out TestNode leader);
        PendingOperation[] all = [.. Enumerable.Range(0, 20).Select(_ => DoSlowly(cluster, leader))];

        leader.Reports.Where(report => report is LeaderStalled or LeaderFull).ShouldBeEmpty();
        all.ShouldAllBe(request => request.Result.IsDone());
    }

    /// <summary>
    /// Publishes a message while every disk needs more than an election timeout, and that of the leader a little more.
    /// </summary>
    private static PendingOperation DoSlowly(TestCluster cluster, TestNode leader)
    {
        cluster.Settle();
        foreach (TestNode node in cluster.Nodes)
        {
            node.DiskIsHeld = true;
        }

        PendingOperation request = cluster.Submit(leader.Id, Ask.Publish("orders", "slowly"u8));
        cluster.Pass(60);
        foreach (TestNode node in cluster.Nodes.Where(node => node != leader))
        {
            node.DiskIsHeld = false;
        }

        cluster.Pass(5);
        leader.DiskIsHeld = false;
        cluster.Until(() => request.HasEnded);
        return request;
    }

    /// <summary>A full disk has its own rules.</summary>
    [Fact]
    public void A_full_disk_does_not_count_as_stalled()
    {
        TestCluster cluster = WithQueue(seed: 55, out TestNode leader);
        PendingOperation request = cluster.Submit(leader.Id, Ask.Publish("orders", "under way"u8));
        leader.DiskIsHeld = true;
        cluster.Until(() => request.HasEnded);
        leader.Handle(new DiskSpaceInput(WalSpace.Exhausted, 0));
        cluster.Pass(200);

        leader.Reports.OfType<LeaderStalled>().ShouldBeEmpty();
    }

    [Fact]
    public void A_request_that_may_have_been_done_waits_while_the_disk_has_stalled()
    {
        TestCluster cluster = WithQueue(seed: 56, out TestNode leader);
        TestNode follower = cluster.Nodes.First(node => node != leader);
        follower.DiskIsHeld = true;
        cluster.Do(leader.Id, Ask.Publish("orders", "by the others"u8)).Reply.Refusal.ShouldBe(Refusal.None);
        cluster.Isolate(follower.Id);
        PendingOperation request = cluster.Submit(follower.Id, Ask.Publish("orders", "once"u8, "a key"));
        cluster.Pass(120);
        cluster.Heal();
        follower.LoseLink(leader);
        cluster.Pass(20);

        request.HasEnded.ShouldBeFalse();
        follower.DiskIsHeld = false;
        cluster.Until(() => request.HasEnded);
        request.Result.IsDone().ShouldBeTrue();
    }

    [Fact]
    public void A_leader_continues_if_all_disks_have_stalled()
    {
        var cluster = new TestCluster(seed: 52, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        foreach (TestNode node in cluster.Nodes)
        {
            node.DiskIsHeld = true;
        }

        PendingOperation waiting = cluster.Submit(leader.Id, Ask.Create("orders"));
        cluster.Pass(200);

        cluster.Leader.ShouldBe(leader);
        leader.Reports.Where(report => report is LeaderStalled or LeaderFull).ShouldBeEmpty();
        waiting.HasEnded.ShouldBeFalse();
        foreach (TestNode node in cluster.Nodes)
        {
            node.DiskIsHeld = false;
        }

        cluster.Until(() => waiting.HasEnded);
        waiting.Result.Outcome.ShouldBe(RequestOutcome.Replied);
    }

    private static TestCluster WithQueue(int seed, out TestNode leader)
    {
        var cluster = new TestCluster(seed, nodes: 3);
        leader = cluster.StartAndElect();
        cluster.Do(leader.Id, Ask.Create("orders"));
        cluster.Settle();
        return cluster;
    }
}
