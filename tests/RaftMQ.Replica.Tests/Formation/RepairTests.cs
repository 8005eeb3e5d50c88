using RaftMQ.Consensus;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Disk;
using RaftMQ.Storage;
using RaftMQ.Storage.Files;
using RaftMQ.Storage.Identity;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Replica.Tests.Formation;

/// <summary>
/// A node whose damaged folder was set aside gets its data from the others, or waits for them. It never helps to create a new,
/// empty cluster.
/// </summary>
public sealed class RepairTests
{
    private static readonly QueueRequest CreateOrders = Ask.Create("orders");

    [Fact]
    public void A_majority_of_empty_folders_is_reported_by_the_node_that_is_left()
    {
        var cluster = new TestCluster(seed: 61, nodes: 3);
        cluster.StartAndElect();
        cluster.Pass(50);
        foreach (TestNode node in cluster.Nodes)
        {
            node.Kill();
        }

        cluster[1].Start();
        cluster.Pass(2_000);
        cluster[1].Reports.OfType<MajorityLost>().ShouldBeEmpty("the others may only be stopped");

        cluster[2].Wipe();
        cluster[2].Start();
        cluster[3].Wipe();
        cluster[3].Start();
        cluster.Pass(200);

        cluster[1].Reports.OfType<MajorityLost>().ShouldHaveSingleItem().Nodes.ShouldBe([new NodeId(2), new NodeId(3)]);
        cluster[1].Replica.LostFolders.Count.ShouldBe(2);
    }

    [Fact]
    public void A_damaged_node_returns_as_a_new_incarnation_and_deletes_its_old_files_only_as_a_voter()
    {
        var cluster = new TestCluster(seed: 1, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        cluster.Do(leader.Id, CreateOrders);
        cluster.Do(leader.Id, Ask.Publish("orders", "kept"u8));
        TestNode damaged = cluster.Nodes.First(node => node != leader);
        ServerIdentity before = damaged.Replica.Identity;
        damaged.Kill();

        damaged.SetAside().ShouldBeNull();
        damaged.Start();

        damaged.Replica.Identity.Joins.ShouldBe(before.Cluster);
        damaged.Replica.Identity.Server.Incarnation.ShouldNotBe(before.Server.Incarnation);
        cluster.Until(() =>
        {
            (HasAside(damaged) || damaged.Replica.IsMember).ShouldBeTrue("it is removed when the node is a voter again");
            return !HasAside(damaged);
        });
        damaged.Reports.OfType<SetAsideFilesDeleted>().ShouldHaveSingleItem().Files.ShouldBePositive();
        leader.Kill();
        cluster.Until(() => cluster.Leader is not null);
        cluster.Do(damaged.Id, Ask.Pop("orders")).Messages.ShouldHaveSingleItem();
    }

    [Fact]
    public void Files_that_were_set_aside_stay_until_the_node_is_promoted()
    {
        var cluster = new TestCluster(seed: 2, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        TestNode damaged = cluster.Nodes.First(node => node != leader);
        TestNode other = cluster.Nodes.First(node => node != leader && node != damaged);
        damaged.Kill();
        other.Kill();
        damaged.SetAside().ShouldBeNull();
        damaged.Start();

        cluster.Pass(1_000);

        damaged.Replica.IsMember.ShouldBeFalse();
        HasAside(damaged).ShouldBeTrue();
        other.Start();
        cluster.Until(() => damaged.Replica.IsMember && !HasAside(damaged));
    }

    [Fact]
    public void Two_damaged_nodes_of_three_create_no_cluster_and_keep_their_files_across_restarts()
    {
        var cluster = new TestCluster(seed: 3, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        cluster.Do(leader.Id, CreateOrders);
        ClusterId clusterId = leader.Replica.Identity.Cluster;
        foreach (TestNode node in cluster.Nodes)
        {
            node.Kill();
        }

        foreach (uint id in (uint[])[1, 2, 1])
        {
            cluster[id].SetAside().ShouldBeNull();
            cluster[id].Start();
            cluster.Pass(300);
            cluster[id].Kill();
        }

        cluster[1].Start();
        cluster[2].Start();
        cluster.Pass(500);
        cluster[1].Replica.Identity.Cluster.IsSet.ShouldBeFalse();
        cluster[1].Replica.Identity.Joins.ShouldBe(clusterId);
        cluster[1].Reports.ShouldContain(new WaitingToJoin(clusterId));
        cluster[3].Start();
        cluster.Pass(500);

        cluster.Nodes.Count(node => node.Replica.IsMember).ShouldBeLessThanOrEqualTo(1);
        cluster.Leader.ShouldBeNull();
        HasAside(cluster[1]).ShouldBeTrue();
        HasAside(cluster[2]).ShouldBeTrue();
    }

    [Fact]
    public void A_damaged_node_does_not_join_a_new_cluster_of_wiped_nodes()
    {
        // Node 1 creates a cluster with a majority. Otherwise there would be no cluster to refuse.
        int configured = 0;
        var cluster = new TestCluster(seed: 4, nodes: 3, options =>
            options with
            {
                Bootstrap = ++configured == 1 ? BootstrapPolicy.Majority : BootstrapPolicy.AllMembers,
            });
        TestNode leader = cluster.StartAndElect();
        cluster.Do(leader.Id, CreateOrders);
        ClusterId former = leader.Replica.Identity.Cluster;
        foreach (TestNode node in cluster.Nodes)
        {
            node.Kill();
        }

        cluster[1].Wipe();
        cluster[2].SetAside().ShouldBeNull();
        cluster[1].Start();
        cluster[2].Start();
        cluster.Pass(1_000);

        cluster[1].Replica.Core.CommitIndex.ShouldBe(LogIndex.Zero);
        cluster[2].Replica.Identity.Cluster.IsSet.ShouldBeFalse();
        cluster[2].Replica.Identity.Joins.ShouldBe(former);
        cluster[2].Reports.OfType<JoinRefused>().ShouldHaveSingleItem().Own.ShouldBe(former);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_member_whose_folder_was_set_aside_prevents_a_new_cluster_of_wiped_nodes(uint damaged)
    {
        var cluster = new TestCluster(seed: 4, nodes: 3);
        cluster.StartAndElect();
        foreach (TestNode node in cluster.Nodes)
        {
            node.Kill();
        }

        foreach (TestNode node in cluster.Nodes.Where(node => node.Id != damaged))
        {
            node.Wipe();
        }

        cluster[damaged].SetAside().ShouldBeNull();
        cluster.StartAll();
        cluster.Pass(1_000);

        cluster.Nodes.ShouldAllBe(node => !node.Replica.Identity.Cluster.IsSet);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_folder_is_not_set_aside_if_the_other_nodes_are_not_a_majority(int nodes)
    {
        var cluster = new TestCluster(seed: 5, nodes: nodes);
        cluster.StartAndElect();
        cluster[1].Kill();

        cluster[1].SetAside()!.ShouldContain("not a majority");

        IsUntouched(cluster[1]).ShouldBeTrue();
    }

    [Fact]
    public void A_folder_is_not_set_aside_if_its_owner_is_in_doubt_or_the_bootstrap_policy_is_majority()
    {
        var cluster = new TestCluster(seed: 6, nodes: 3);
        cluster.StartAndElect();
        TestNode node = cluster[1];
        node.Kill();

        SetAside(node, id: 2, BootstrapPolicy.AllMembers)!.ShouldContain("belongs to another node");
        SetAside(node, id: 1, BootstrapPolicy.Majority)!.ShouldContain("create a second cluster");
        node.Disk.FlipBit("identity", 20, 1);
        node.SetAside()!.ShouldContain("its owner is unknown");
        IsUntouched(node).ShouldBeTrue();
    }

    [Fact]
    public void A_folder_is_not_set_aside_without_space_for_a_new_log()
    {
        var cluster = new TestCluster(seed: 7, nodes: 3);
        cluster.StartAndElect();
        TestNode node = cluster[1];
        node.Kill();
        foreach (string spare in node.Disk.List().Where(name => name.EndsWith(".spare", StringComparison.Ordinal)))
        {
            node.Disk.Delete(spare);
        }

        node.Disk.CapacityBytes = node.Disk.UsedBytes + (2 * TestNode.WalOptions.SegmentBytes) - 1;
        node.SetAside()!.ShouldContain("no space");
        IsUntouched(node).ShouldBeTrue();

        node.Disk.CapacityBytes += 5_000;
        node.SetAside().ShouldBeNull();
        node.Start();
    }

    [Fact]
    public void A_folder_at_its_budget_is_set_aside_because_its_old_files_do_not_count()
    {
        var cluster = new TestCluster(seed: 8, nodes: 3);
        cluster.StartAndElect();
        TestNode node = cluster[1];
        node.Kill();
        foreach (string spare in node.Disk.List().Where(name => name.EndsWith(".spare", StringComparison.Ordinal)).Skip(1))
        {
            node.Disk.Delete(spare);
        }

        var files = new BudgetedFileSystem(node.Disk, node.Disk.UsedBytes, reserveBytes: 0);
        node.Disk.CapacityBytes = node.Disk.UsedBytes + TestNode.WalOptions.SegmentBytes - 1;
        SetAside(files)!.ShouldContain("no space");
        IsUntouched(node).ShouldBeTrue();

        node.Disk.CapacityBytes += 5_000;
        SetAside(files).ShouldBeNull();
        ReplicaFolder.Open(files, new NodeId(1), TestNode.WalOptions, cluster.DrawId, null).IsNew.ShouldBeTrue();
    }

    [Fact]
    public void An_idle_disk_checks_all_files_and_then_pauses()
    {
        var files = new SimulatedDisk(1);
        ulong id = 0;
        ReplicaFolder folder = ReplicaFolder.Open(files, new NodeId(1), TestNode.WalOptions, () => ++id, null);
        var disk = new DiskWorkers(files, folder, scrubPauseTicks: 3);
        var told = new List<ReplicaInput>();
        var write = new WalWrite(new HardState(new Term(1), null), null, [.. Enumerable.Range(1, 10).Select(EntryAt)]);
        disk.Do([new LogWrite(1, write, null)], told);
        while (disk.WorkInBackground(isTick: false, told))
        {
        }

        disk.WorkInBackground(isTick: true, told);
        files.FlipBit("0000000001.wal", 9_000, 1);
        int reads = files.Reads;

        for (int tick = 0; tick < 3; tick++)
        {
            disk.WorkInBackground(isTick: false, told);
            disk.WorkInBackground(isTick: true, told);
            files.Reads.ShouldBe(reads);
        }

        Should
            .Throw<StorageDamagedException>(() => disk.WorkInBackground(isTick: true, told))
            .Message.ShouldContain("0000000001.wal at offset");
    }

    [Fact]
    public void A_disk_that_is_never_idle_is_checked_too()
    {
        var files = new SimulatedDisk(1);
        ulong id = 0;
        ReplicaFolder folder = ReplicaFolder.Open(files, new NodeId(1), TestNode.WalOptions, () => ++id, null);
        var disk = new DiskWorkers(files, folder);
        var told = new List<ReplicaInput>();
        disk.Do(
            [
                new LogWrite(
                    1,
                    new WalWrite(new HardState(new Term(1), null), null, [.. Enumerable.Range(1, 10).Select(EntryAt)]),
                    null),
            ],
            told);
        files.FlipBit("0000000001.wal", 9_000, 1);

        Should.Throw<StorageDamagedException>(() =>
        {
            for (ulong write = 2; write < 10; write++)
            {
                disk.Do([new LogWrite(write, new WalWrite(new HardState(new Term(write), null), null, []), null)], told);
                disk.WorkInBackground(isTick: true, told);
            }
        }).Message.ShouldContain("0000000001.wal at offset");
    }

    private static LogEntry EntryAt(int index) =>
        new(
            new LogIndex((ulong)index),
            new Term(1),
            EntryKind.Command,
            new LogTime(index),
            Enumerable.Repeat((byte)7, 12_000).ToArray());

    private static string? SetAside(TestNode node, uint id, BootstrapPolicy policy) => SetAside(node.Disk, id, policy);

    private static string? SetAside(IFileSystem files, uint id = 1, BootstrapPolicy policy = BootstrapPolicy.AllMembers)
    {
        Member[] members =
        [
            .. Enumerable.Range(1, 3).Select(number => new Member(new NodeId((uint)number), 0, $"p{number}:1", $"c{number}:1")),
        ];
        var options = new ReplicaOptions
        {
            Members = members,
            Seed = 0,
            FreshCluster = ClusterId.None,
            FreshSecret = default,
            Bootstrap = policy,
        };
        return DamagedFolder.SetAside(files, new NodeId(id), options, TestNode.WalOptions, "a byte is wrong");
    }

    private static bool HasAside(TestNode node) => node.Disk.List().Any(DataFolder.IsAside);

    private static bool IsUntouched(TestNode node) =>
        !HasAside(node) && !DataFolder.IsBeingSetAside(node.Disk) && node.Disk.List().Contains("identity");
}
