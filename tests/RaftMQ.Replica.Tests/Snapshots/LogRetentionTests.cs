using RaftMQ.Consensus;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Snapshots;

/// <summary>
/// A leader keeps the log that a slow follower needs. If the follower received a snapshot instead, it could not tell its clients
/// the results of their requests.
/// </summary>
public sealed class LogRetentionTests
{
    [Fact]
    public void Requests_through_a_slow_follower_keep_their_result_while_the_leader_has_much_to_log()
    {
        TestCluster cluster = WithSlowFollower(seed: 1, out TestNode leader, out TestNode slow);
        PendingOperation[] requests = [.. Enumerable.Range(0, 20).Select(_ => slow.Submit(Message(10)))];

        Use(cluster, leader, 400);
        slow.DiskIsHeld = false;
        cluster.Until(() => Array.TrueForAll(requests, request => request.HasEnded));

        requests.ShouldAllBe(request => request.Result.IsDone());
        slow.Reports.OfType<SnapshotInstalled>().ShouldBeEmpty();
    }

    [Fact]
    public void The_log_is_released_once_the_follower_has_it()
    {
        TestCluster cluster = WithSlowFollower(seed: 2, out TestNode leader, out TestNode slow);
        Use(cluster, leader, 400);
        LogIndex releasedBefore = leader.Replica.Core.Log.Base.Index;

        slow.DiskIsHeld = false;
        cluster.Until(() => slow.Replica.AppliedIndex == leader.Replica.AppliedIndex);
        Use(cluster, leader, 200);

        leader.Replica.Core.Log.Base.Index.ShouldBeGreaterThan(releasedBefore + 200);
    }

    [Fact]
    public void The_log_is_not_kept_for_a_follower_that_makes_no_progress()
    {
        TestCluster cluster = WithSlowFollower(seed: 3, out TestNode leader, out TestNode slow);
        Use(cluster, leader, 400);

        cluster.Pass(slow.Replica.Core.ElectionTimeoutTicks * 60);
        Use(cluster, leader, 200);

        leader.Replica.Core.Log.Base.Index.ShouldBeGreaterThan(new LogIndex(400));
    }

    [Fact]
    public void The_log_is_not_kept_for_a_follower_when_the_disk_gets_full()
    {
        TestCluster cluster = WithSlowFollower(seed: 4, out TestNode leader, out TestNode slow);
        leader.Disk.CapacityBytes = leader.Disk.UsedBytes + (6 * TestNode.WalOptions.SegmentBytes);

        Use(cluster, leader, 100, bytes: 10_000);

        slow.Replica.AppliedIndex.ShouldBeLessThan(leader.Replica.Core.Log.Base.Index);
    }

    [Fact]
    public void The_log_that_is_kept_for_a_slow_follower_has_a_bound()
    {
        TestCluster cluster = WithSlowFollower(seed: 5, out TestNode leader, out _, snapshotLogBytes: 20_000);

        Use(cluster, leader, 400);

        leader.Replica.Core.Log.Base.Index.ShouldBeGreaterThan(new LogIndex(50));
    }

    [Fact]
    public void A_backup_does_not_wait_for_a_slow_follower()
    {
        TestCluster cluster = WithSlowFollower(seed: 6, out TestNode leader, out _);
        Use(cluster, leader, 200);
        var backup = new PendingBackup();

        leader.Handle(new RequestInput(backup));

        cluster.Until(() => backup.HasEnded, atMostTicks: 10);
        backup.Result.Outcome.ShouldBe(RequestOutcome.Replied);
    }

    /// <summary>
    /// Afterwards the follower gains slowly, so that it needs the leader's log for more than five minutes. A minute has 6 seconds
    /// here, and the snapshot timeout is a tenth of the usual 20 seconds, too.
    /// </summary>
    [Fact, Slow]
    public void One_snapshot_is_enough_if_its_transfer_takes_30_minutes_and_its_installation_2_under_load()
    {
        const int MinuteMs = 6_000;
        var cluster = new TestCluster(seed: 7, nodes: 3, options => options with
        {
            SnapshotLogBytes = 2_000,
            Raft = options.Raft with
            {
                TailBytes = 0,
                MaxAppendBytes = 250,
                MaxInFlightAppends = 2,
                MaxSnapshotPieceBytes = 500,
                SnapshotTimeoutTicks = 200,
            },
        });
        TestNode leader = cluster.StartAndElect(), slow = cluster.Follower;
        cluster.Do(leader.Id, Ask.Create("orders"));
        cluster.Do(leader.Id, Ask.Create("backlog"));
        slow.Kill();
        cluster.Pass(201);
        for (int i = 0; i < 22; i++)
        {
            cluster.Do(leader.Id, Ask.Publish("backlog", new byte[10_000])).IsDone().ShouldBeTrue();
        }

        Use(cluster, leader, 50);
        slow.Start();
        cluster.Until(() => slow.Replica.Core.IsReceivingSnapshot);
        slow.DiskIsHeld = true;

        MinutesUntil(() => slow.Replica.Core.IsInstallingSnapshot, isDiskWorking: true).ShouldBeInRange(30, 45);
        long installedMs = cluster.NowMs + (2 * MinuteMs);
        MinutesUntil(() => cluster.NowMs >= installedMs, isDiskWorking: false);
        MinutesUntil(() => slow.Replica.AppliedIndex + 20 > leader.Replica.AppliedIndex, isDiskWorking: true)
            .ShouldBeInRange(6, 59);

        slow.Reports.OfType<SnapshotInstalled>().ShouldHaveSingleItem();

        long MinutesUntil(Func<bool> condition, bool isDiskWorking)
        {
            long startMs = cluster.NowMs;
            while (!condition() && cluster.NowMs - startMs < 60 * MinuteMs)
            {
                if (isDiskWorking)
                {
                    slow.DoDiskWork();
                }

                Use(cluster, leader, 1);
                cluster.Pass(50);
            }

            return (cluster.NowMs - startMs) / MinuteMs;
        }
    }

    /// <summary>Creates three nodes that take snapshots often. The disk of one follower completes nothing.</summary>
    private static TestCluster WithSlowFollower(int seed, out TestNode leader, out TestNode slow, int snapshotLogBytes = 400_000)
    {
        var cluster = new TestCluster(seed, nodes: 3, options => options with
        {
            SnapshotLogBytes = snapshotLogBytes,
            Raft = options.Raft with { TailBytes = 0, MaxAppendEntries = 4, MaxInFlightAppends = 2 },
        });
        TestNode leads = leader = cluster.StartAndElect();
        slow = cluster.Nodes.First(node => node != leads);
        cluster.Do(leader.Id, Ask.Create("orders")).Reply.Refusal.ShouldBe(Refusal.None);
        slow.DiskIsHeld = true;
        return cluster;
    }

    private static void Use(TestCluster cluster, TestNode node, int messages, int bytes = 10)
    {
        for (int i = 0; i < messages; i++)
        {
            cluster.Until(() => cluster.Do(node.Id, Message(bytes)).IsDone());
            cluster.Until(() => cluster.Do(node.Id, Ask.Pop("orders")).Messages.Count == 1);
        }
    }

    private static QueueRequest Message(int bytes) => Ask.Publish("orders", new byte[bytes]);
}
