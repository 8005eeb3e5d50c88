using System.Text;
using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Disk;
using RaftMQ.Storage.Snapshots;

namespace RaftMQ.Replica.Tests.Snapshots;

/// <summary>After a restart, a node continues from its newest complete snapshot (§7).</summary>
public sealed class SnapshotTests
{
    private const string SnapshotEnding = ".snapshot";

    [Fact]
    public void A_snapshot_restores_messages_idempotency_keys_and_policies()
    {
        TestCluster cluster = WithSnapshots(seed: 1);
        TestNode node = cluster[1];
        ulong hash = node.Replica.Machine.StateHash;
        LogIndex applied = node.Replica.AppliedIndex;
        Restart(cluster, node);

        LogIndex restored = node.Replica.AppliedIndex;
        restored.Value.ShouldBeGreaterThan(applied.Value / 2);
        node.Replica.Core.CommitIndex.ShouldBe(restored);
        cluster.Until(() => node.Replica.AppliedIndex > applied);
        node.Replica.Machine.StateHash.ShouldBe(hash);
        cluster.Do(1, Ask.Pop("orders", "a key")).Text().ShouldBe("message 0");
        cluster.Do(1, Ask.Pop("orders")).Text().ShouldBe("message 1");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_restart_repeats_little_of_a_short_log_that_has_caused_much_work(bool isChain)
    {
        const int Queues = 30, Events = 300;
        var cluster = new TestCluster(seed: 1, nodes: 1, options => options with { SnapshotLogBytes = 400_000 });
        TestNode node = cluster.StartAndElect();
        var exchange = Utf8Text.Of("amq.fanout");
        for (int number = 0; number < Queues; number++)
        {
            var queue = QueueName.Of($"q{number}");
            QueueSettings settings = QueueSettings.Default with { MaxMessages = 1, Overflow = QueueOverflow.DropOldest };
            if (isChain && number + 1 < Queues)
            {
                settings = settings with { DeadLetters = DeadLetterTarget.Queue($"q{number + 1}") };
            }

            cluster.Do(1, QueueRequest.Of(new DeclareQueue(queue, settings)));
            if (!isChain || number == 0)
            {
                cluster.Do(1, QueueRequest.Of(new Bind(0, exchange, Utf8Text.Of($"q{number}"), default)));
            }
        }

        for (int i = 0; i < Events; i++)
        {
            cluster.Do(1, QueueRequest.Of(new Publish(new MessageContent(exchange.Bytes, default, default))));
        }

        node.Replica.Machine.MessageCount.ShouldBe(Queues);
        LogIndex applied = node.Replica.AppliedIndex;
        node.Kill();
        node.Start();

        (applied.Value - node.Replica.AppliedIndex.Value).ShouldBeLessThan(Events / 3UL);
    }

    [Fact]
    public void If_the_newest_snapshot_is_damaged_the_previous_one_is_used_and_the_damage_is_reported()
    {
        TestCluster cluster = WithSnapshots(seed: 2);
        TestNode node = cluster[1];
        string[] kept = SnapshotsOf(node);
        kept.Length.ShouldBe(2);

        ShouldRestoreItsState(cluster, node, damaged: [kept[1]], startsAt: IndexOf(kept[0]));

        node.Damage.ShouldContain(damage => damage.Contains("ignoring a snapshot") && damage.Contains(kept[1]));
    }

    [Fact]
    public void Without_a_complete_snapshot_a_complete_log_is_applied_again()
    {
        TestCluster cluster = WithSnapshots(seed: 3, snapshotLogBytes: 3_000_000);
        SnapshotsOf(cluster[1]).Length.ShouldBe(1);

        ShouldRestoreItsState(cluster, cluster[1], damaged: SnapshotsOf(cluster[1]), startsAt: 0);
    }

    [Fact]
    public void Without_a_complete_snapshot_an_incomplete_log_is_refused()
    {
        TestCluster cluster = WithSnapshots(seed: 8);
        TestNode node = cluster[1];
        node.Kill();
        foreach (string name in SnapshotsOf(node))
        {
            node.Disk.FlipBit(name, 90, 2);
        }

        Should.Throw<Storage.StorageDamagedException>(node.Start).Message.ShouldContain("there is no complete snapshot");
    }

    [Fact]
    public void A_log_that_ends_before_the_snapshot_is_refused_because_it_lost_durable_entries()
    {
        TestCluster cluster = WithSnapshots(seed: 4);
        TestNode node = cluster[1];
        Restart(cluster, node);
        node.Kill();
        foreach (string segment in node.Disk.List().Where(name => name.EndsWith(".wal", StringComparison.Ordinal)).Skip(1))
        {
            node.Disk.Delete(segment);
        }

        node.Disk.List().Count(name => name.EndsWith(".wal", StringComparison.Ordinal)).ShouldBe(1);
        Should.Throw<Storage.StorageDamagedException>(node.Start).Message.ShouldContain("snapshot up to entry");
    }

    [Fact]
    public void A_small_state_is_saved_after_a_quarter_of_the_configured_log()
    {
        var cluster = new TestCluster(seed: 12, nodes: 1, options => options with { SnapshotLogBytes = 400_000 });
        TestNode node = cluster.StartAndElect();
        cluster.Do(1, Ask.Create("orders"));
        int logged = 0;
        while (SnapshotsOf(node).Length == 0)
        {
            cluster.Do(1, Ask.Publish("orders", new byte[8_000]));
            cluster.Do(1, Ask.Pop("orders"));
            (logged += 8_200).ShouldBeLessThan(150_000);
        }

        logged.ShouldBeGreaterThan(70_000);
    }

    /// <summary>
    /// Each write needs at least one page of the log. If only its records counted, the log could grow to 2 MB before the next
    /// snapshot.
    /// </summary>
    [Fact]
    public void Many_small_writes_cause_a_snapshot_too()
    {
        var cluster = new TestCluster(seed: 12, nodes: 1, options => options with { SnapshotLogBytes = 400_000 });
        TestNode node = cluster.StartAndElect();
        cluster.Do(1, Ask.Create("orders"));
        int writes = 0;
        while (SnapshotsOf(node).Length == 0)
        {
            cluster.Do(1, Ask.Publish("orders", new byte[10]));
            cluster.Do(1, Ask.Pop("orders"));
            (writes += 3).ShouldBeLessThan(130);
        }

        writes.ShouldBeGreaterThan(60, "25 would be enough if the pages were full");
    }

    /// <summary>Pops need little log. The snapshot is taken because of the consumed messages.</summary>
    [Fact]
    public void Disk_usage_shrinks_when_messages_are_consumed()
    {
        TestCluster cluster = WithLargeMessages(seed: 14, nodes: 1);
        long used = cluster[1].Disk.UsedBytes;

        PopLargeMessages(cluster);

        cluster.Until(() => cluster[1].NeededDiskBytes < used / 3);
        SnapshotsOf(cluster[1]).Length.ShouldBe(2);
    }

    /// <summary>No later entry causes another snapshot.</summary>
    [Fact]
    public void Space_of_messages_that_are_consumed_while_a_snapshot_is_written_is_freed_too()
    {
        TestCluster cluster = WithLargeMessages(seed: 16, nodes: 1);
        TestNode node = cluster[1];
        long used = node.Disk.UsedBytes;
        node.UpkeepIsHeld = true;
        PopLargeMessages(cluster);
        node.UpkeepIsHeld = false;

        cluster.Until(() =>
        {
            node.RestDisk();
            return node.NeededDiskBytes < used / 4;
        });
        ShouldRestoreItsState(cluster, node, damaged: [], startsAt: IndexOf(SnapshotsOf(node)[^1]));
    }

    [Fact]
    public void If_a_full_disk_has_no_space_for_a_snapshot_it_is_tried_again_until_there_is_space()
    {
        TestCluster cluster = WithLargeMessages(seed: 17, nodes: 1);
        TestNode node = cluster[1];
        long used = node.Disk.UsedBytes;
        LogIndex last = node.Replica.AppliedIndex;
        node.Disk.CapacityBytes = used - (3 * TestNode.WalOptions.SegmentBytes) - TestNode.WalOptions.HeadroomBytes;
        PopLargeMessages(cluster, atOnce: 25);
        int asked = node.SnapshotsAsked;
        cluster.Pass(1_000);

        SnapshotsOf(node).ShouldHaveSingleItem("the older one was deleted to free its space");
        (node.SnapshotsAsked - asked).ShouldBeInRange(1, 11, "one per second");
        IndexOf(SnapshotsOf(node)[0]).ShouldBeLessThanOrEqualTo(last.Value, "there was no space for a newer one");
        node.Disk.CapacityBytes = long.MaxValue;
        cluster.Until(() => node.NeededDiskBytes < used / 4);
    }

    /// <summary>Another program uses all free space.</summary>
    [Fact]
    public void A_disk_without_any_free_space_is_freed_by_consuming()
    {
        TestCluster cluster = WithLargeMessages(seed: 19, nodes: 1);
        TestNode node = cluster[1];
        cluster.Do(1, Ask.Create("others"));
        long used = node.Disk.UsedBytes;
        node.Disk.CapacityBytes = used;
        PopLargeMessages(cluster, atOnce: 25);

        cluster.Until(() =>
        {
            node.RestDisk();
            return node.NeededDiskBytes < used / 4;
        });
        cluster.Until(() => cluster.Do(1, Ask.Publish("others", new byte[1_000])).Outcome == RequestOutcome.Replied);
    }

    [Fact]
    public void If_a_node_is_killed_while_it_frees_space_the_next_start_continues()
    {
        for (int steps = 0; steps < 24; steps += Effort.Of(quick: 11, gate: 3, full: 1))
        {
            TestCluster cluster = WithLargeMessages(seed: 20, nodes: 1);
            TestNode node = cluster[1];
            long used = node.Disk.UsedBytes;
            node.UpkeepIsHeld = true;
            PopLargeMessages(cluster);
            for (int step = 0; step < steps; step++)
            {
                if (step % 2 == 0)
                {
                    node.RestDisk();
                }
                else
                {
                    node.EndTurn();
                }
            }

            node.Kill();
            node.UpkeepIsHeld = false;
            node.Start();
            cluster.Until(() => cluster.Leader is not null);
            cluster.Pass(50);
            node.NeededDiskBytes.ShouldBeLessThan(used / 4, $"killed after {steps} steps");
        }
    }

    /// <summary>A repeated pop with the same key returns the same message.</summary>
    [Fact]
    public void The_space_of_a_message_that_was_popped_with_a_key_is_freed_when_the_key_expires()
    {
        TestCluster cluster = WithLargeMessages(seed: 18, nodes: 1);
        TestNode node = cluster[1];
        long used = node.Disk.UsedBytes;
        string[] before = SnapshotsOf(node);
        PopLargeMessages(cluster, atOnce: 10, withKeys: true);
        cluster.Pass(1_000);
        SnapshotsOf(node).ShouldBe(before);
        cluster.Do(1, Ask.Pop("orders", "key 0")).Text().Length.ShouldBe(10_000);

        cluster.Pass((int)(EngineLimits.Default.IdempotencyKeyWindowMs / 10));
        cluster.Do(1, Ask.Publish("orders", "later"u8));

        cluster.Until(() => node.NeededDiskBytes < used / 4);
    }

    /// <summary>
    /// Older snapshots contain the messages that were consumed since, and the follower has no space for them. The newest snapshot
    /// replaces its log.
    /// </summary>
    [Fact]
    public void A_follower_with_an_exhausted_disk_catches_up_when_the_missing_messages_are_consumed()
    {
        TestCluster cluster = WithLargeMessages(seed: 15, nodes: 3, away: 3, snapshotLogBytes: 300_000);
        TestNode follower = cluster[3];
        follower.Disk.CapacityBytes = follower.Disk.UsedBytes + (cluster[1].Disk.UsedBytes / 4);
        follower.Start();
        cluster.Until(() => follower.Reports.OfType<DiskReserveUsed>().Any());
        PopLargeMessages(cluster);

        cluster.Until(() => follower.Replica.AppliedIndex == cluster[1].Replica.AppliedIndex);
        follower.Replica.Machine.StateHash.ShouldBe(cluster[1].Replica.Machine.StateHash);
        cluster.Do(3, Ask.Publish("orders", "accepted"u8)).Reply.Refusal.ShouldBe(Refusal.None);
    }

    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    [InlineData(9)]
    public void A_full_disk_is_freed_by_consuming(int segments)
    {
        var cluster = new TestCluster(seed: 6, nodes: 1);
        TestNode node = cluster.StartAndElect();
        cluster.Do(1, Ask.Create("orders"));
        node.Disk.CapacityBytes = node.Disk.UsedBytes + (segments * TestNode.WalOptions.SegmentBytes);
        int published = 0;
        while (cluster.Do(1, Ask.Publish("orders", new byte[10_000])).Outcome == RequestOutcome.Replied)
        {
            published++;
        }

        published.ShouldBeInRange(2, 50);
        PopLargeMessages(cluster, published, atOnce: 25);

        cluster.Until(() => cluster.Do(1, Ask.Publish("orders", new byte[10_000])).Outcome == RequestOutcome.Replied);
        ulong hash = node.Replica.Machine.StateHash;
        LogIndex applied = node.Replica.AppliedIndex;
        node.Kill();
        node.Start();
        cluster.Until(() => node.Replica.AppliedIndex > applied);
        node.Replica.Machine.StateHash.ShouldBe(hash);
    }

    [Fact]
    public void Space_is_freed_before_the_disk_is_full()
    {
        var cluster = new TestCluster(seed: 6, nodes: 1);
        TestNode node = cluster.StartAndElect();
        cluster.Do(1, Ask.Create("orders"));
        node.Disk.CapacityBytes = node.Disk.UsedBytes + (8 * TestNode.WalOptions.SegmentBytes);
        for (int i = 0; i < 20; i++)
        {
            cluster.Do(1, Ask.Publish("orders", new byte[10_000])).Outcome.ShouldBe(RequestOutcome.Replied);
        }

        long used = node.Disk.UsedBytes;
        for (int i = 0; i < 20; i++)
        {
            cluster.Do(1, Ask.Pop("orders")).Body().Length.ShouldBe(10_000);
        }

        cluster.Until(() => node.Disk.UsedBytes < used - 100_000);
    }

    /// <summary>
    /// A follower applies entries that a majority has stored. One disk thread can release the entries before the other disk
    /// thread has reported them as durable.
    /// </summary>
    [Fact]
    public void Log_may_be_released_before_it_is_reported_as_durable()
    {
        var cluster = new TestCluster(seed: 21, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        TestNode follower = cluster.Nodes.First(node => node != leader);
        cluster.Do(leader.Id, Ask.Create("orders"));
        follower.ReportsLogLast = true;
        follower.Disk.CapacityBytes = follower.Disk.UsedBytes + (14 * TestNode.WalOptions.SegmentBytes);
        for (int round = 0; round < 10; round++)
        {
            follower.DiskIsHeld = true;
            for (int i = 0; i < 10; i++)
            {
                cluster.Do(leader.Id, Ask.Publish("orders", new byte[10_000]))
                    .Outcome.ShouldBe(RequestOutcome.Replied);
                cluster.Do(leader.Id, Ask.Pop("orders")).Body().Length.ShouldBe(10_000);
            }

            follower.DiskIsHeld = false;
            cluster.Pass(100);
            follower.Replica.Core.DurableIndex.ShouldBe(leader.Replica.Core.DurableIndex);
        }

        follower.Replica.Core.Log.Base.Index.ShouldBeGreaterThan(LogIndex.Zero);
    }

    [Fact]
    public void Popped_bodies_are_read_before_a_snapshot_allows_them_to_be_deleted()
    {
        var cluster = new TestCluster(seed: 10, nodes: 1, options => options with
        {
            SnapshotLogBytes = 1,
            BodyLoadBytes = 1,
            Raft = options.Raft with { TailBytes = 0 },
        });
        TestNode node = cluster.StartAndElect();
        cluster.Do(1, Ask.Create("orders"));
        cluster.Do(1, Ask.Create("others"));
        for (int i = 0; i < 40; i++)
        {
            cluster.Do(1, Ask.Publish("orders", new byte[10_000 + i]));
        }

        // All messages are popped at once, and one body is read in each round. In each round there are new entries, so that a
        // snapshot would be due.
        PendingOperation[] pops = [.. Enumerable.Range(0, 40).Select(_ => cluster.Submit(1, Ask.Pop("orders")))];
        for (int round = 0; round < 400 && !Array.TrueForAll(pops, pop => pop.HasEnded); round++)
        {
            cluster.Submit(1, Ask.Publish("others", new byte[5_000]));
            node.EndTurn();
        }

        pops.Select(pop => pop.Result.Body().Length).ShouldBe(Enumerable.Range(0, 40).Select(i => 10_000 + i));
    }

    [Fact]
    public void Popped_bodies_are_read_before_a_snapshot_frees_a_full_disk()
    {
        var cluster = new TestCluster(
            seed: 11, nodes: 1, options => options with { BodyLoadBytes = 1, Raft = options.Raft with { TailBytes = 0 } });
        TestNode node = cluster.StartAndElect();
        cluster.Do(1, Ask.Create("orders"));
        node.Disk.CapacityBytes = node.Disk.UsedBytes + (5 * TestNode.WalOptions.SegmentBytes);
        int published = 0;
        while (cluster.Do(1, Ask.Publish("orders", new byte[10_000])).Outcome == RequestOutcome.Replied)
        {
            published++;
        }

        cluster.Pass(200);
        PendingOperation[] pops = [.. Enumerable.Range(0, published).Select(_ => cluster.Submit(1, Ask.Pop("orders")))];
        for (int i = 0; i < 2 * published; i++)
        {
            node.EndTurn();
        }

        published.ShouldBeGreaterThan(10);
        pops.ShouldAllBe(pop => pop.HasEnded && pop.Result.Body().Length == 10_000);
    }

    [Fact]
    public void A_leader_with_a_full_disk_transfers_leadership_to_a_node_with_free_space()
    {
        var cluster = new TestCluster(seed: 9, nodes: 3);
        TestNode full = cluster.StartAndElect();
        cluster.Do(1, Ask.Create("orders"));
        full.Disk.CapacityBytes = full.Disk.UsedBytes;

        for (int i = 0; i < 60; i++)
        {
            cluster.Do(1 + (uint)(i % 3), Ask.Publish("orders", new byte[10_000]));
        }

        cluster.Until(() => full.Replica.Core.Role != Role.Leader);
        full.Reports.OfType<LeaderFull>().ShouldNotBeEmpty();
        cluster.Until(() => cluster.Do(cluster.Leader!.Id, Ask.Publish("orders", "more"u8)).Outcome == RequestOutcome.Replied);
    }

    [Fact]
    public void While_an_old_snapshot_is_being_sent_the_lists_of_deleted_snapshots_are_removed()
    {
        ulong id = 0;
        var files = new SimulatedDisk(1);
        using ReplicaFolder folder = ReplicaFolder.Open(files, new NodeId(1), TestNode.WalOptions, () => ++id, null);
        var upkeep = new SnapshotUpkeep(folder);
        Save(upkeep, 1);
        upkeep.Keep([PositionOf(1)]);

        for (int index = 2; index < 10; index++)
        {
            Save(upkeep, index);
        }

        upkeep.Lists.ShouldBe(1 + SnapshotStore.Kept);
        upkeep.LiveOf(PositionOf(1)).ShouldNotBeNull();
        upkeep.Keep([]);
        upkeep.Lists.ShouldBe(SnapshotStore.Kept);
    }

    [Fact]
    public void A_start_deletes_an_unfinished_snapshot_before_it_needs_space()
    {
        TestCluster cluster = WithSnapshots(seed: 7);
        TestNode node = cluster[1];
        node.Kill();
        using (Storage.Files.IFile left = node.Disk.Create("snapshot.tmp"))
        {
            left.Write(0, new byte[3 * TestNode.WalOptions.SegmentBytes]);
        }

        foreach (string spare in node.Disk.List().Where(name => name.EndsWith(".spare", StringComparison.Ordinal)))
        {
            node.Disk.Delete(spare);
        }

        node.Disk.CapacityBytes = node.Disk.UsedBytes;

        node.Start();

        node.Disk.List().ShouldNotContain("snapshot.tmp");
    }

    private static void ShouldRestoreItsState(TestCluster cluster, TestNode node, string[] damaged, ulong startsAt)
    {
        ulong hash = node.Replica.Machine.StateHash;
        LogIndex applied = node.Replica.AppliedIndex;
        node.Kill();
        foreach (string name in damaged)
        {
            node.Disk.FlipBit(name, 90, 2);
        }

        node.Start();
        node.Replica.AppliedIndex.Value.ShouldBe(startsAt);
        cluster.Until(() => node.Replica.AppliedIndex > applied);
        node.Replica.Machine.StateHash.ShouldBe(hash);
    }

    private static TestCluster WithSnapshots(int seed, long snapshotLogBytes = 2_000)
    {
        var cluster = new TestCluster(
            seed, nodes: 3,
            options => options with { SnapshotLogBytes = snapshotLogBytes, Raft = options.Raft with { TailBytes = 0 } });
        cluster.StartAndElect();
        cluster.Do(1, Ask.Create("orders"));
        for (int i = 0; i < 900; i++)
        {
            QueueRequest publish = Ask.Publish("orders", Encoding.UTF8.GetBytes("message " + i));
            cluster.Do(1, publish).Reply.Refusal.ShouldBe(Refusal.None);
            if (i == 5)
            {
                cluster.Do(1, Ask.Pop("orders", "a key"));
            }
        }

        cluster.Settle();
        cluster.Pass(50);
        return cluster;
    }

    /// <summary>Creates a cluster with a hundred waiting messages of 10 kB. One node may have missed them.</summary>
    private static TestCluster WithLargeMessages(int seed, int nodes, uint? away = null, int snapshotLogBytes = 100_000)
    {
        var cluster = new TestCluster(
            seed, nodes,
            options => options with
            {
                SnapshotLogBytes = snapshotLogBytes,
                ShrinkAfterMilliseconds = int.MaxValue,
                Raft = options.Raft with { TailBytes = 0 },
            });
        cluster.StartAndElect();
        cluster.Do(1, Ask.Create("orders"));
        if (away is { } node)
        {
            cluster.Settle();
            cluster[node].Kill();
        }

        for (int i = 0; i < 100; i++)
        {
            cluster.Do(1, Ask.Publish("orders", new byte[10_000])).Reply.Refusal.ShouldBe(Refusal.None);
        }

        return cluster;
    }

    /// <summary>
    /// Pops all messages. Pops that arrive together share a page of the log, so that many fit into the reserve of a full disk.
    /// </summary>
    private static void PopLargeMessages(TestCluster cluster, int count = 100, int atOnce = 1, bool withKeys = false)
    {
        foreach (int[] keys in Enumerable.Range(0, count).Chunk(atOnce))
        {
            PendingOperation[] pops =
            [
                .. keys.Select(key => cluster.Submit(1, Ask.Pop("orders", withKeys ? $"key {key}" : ""))),
            ];
            cluster.Until(() => Array.TrueForAll(pops, pop => pop.HasEnded));
            pops.ShouldAllBe(pop => pop.Result.Body().Length == 10_000);
        }
    }

    private static LogPosition PositionOf(int index) => new(new LogIndex((ulong)index), new Term(1));

    private static void Save(SnapshotUpkeep upkeep, int index)
    {
        upkeep.Begin(EmptySnapshot.At(index), 1_000);
        while (upkeep.Step(1_000, logBytesPerStep: 512 * 1024) is null)
        {
        }
    }

    private static void Restart(TestCluster cluster, TestNode node)
    {
        node.Kill();
        node.Start();
        cluster.Running.Count().ShouldBe(3);
    }

    private static string[] SnapshotsOf(TestNode node) =>
        [.. node.Disk.List().Where(name => name.EndsWith(SnapshotEnding, StringComparison.Ordinal))];

    private static ulong IndexOf(string snapshot) =>
        ulong.Parse(snapshot[..^SnapshotEnding.Length], System.Globalization.CultureInfo.InvariantCulture);
}
