using RaftMQ.Consensus;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Disk;
using RaftMQ.Storage;
using RaftMQ.Storage.Files;
using RaftMQ.Storage.Identity;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Replica.Tests;

/// <summary>
/// A node whose damaged folder was set aside gets its data from the others, or waits for them. It
/// never helps to create a new, empty cluster.
/// </summary>
public sealed class Repairs
{
    private static readonly QueueRequest CreateOrders = Ask.Create("orders");

    [Fact]
    public void A_majority_of_empty_folders_is_reported_by_the_node_that_is_left()
    {
        var world = new World(seed: 61, nodes: 3);
        world.StartAndElect();
        world.Pass(50);
        foreach (WorldNode node in world.Nodes)
        {
            node.Kill();
        }

        world[1].Start();
        world.Pass(2_000);
        world[1].Reports.OfType<MajorityLost>().ShouldBeEmpty("the others may only be stopped");

        world[2].Wipe();
        world[2].Start();
        world[3].Wipe();
        world[3].Start();
        world.Pass(200);

        world[1].Reports.OfType<MajorityLost>().ShouldHaveSingleItem().Nodes.ShouldBe([new NodeId(2), new NodeId(3)]);
        world[1].Replica.LostFolders.Count.ShouldBe(2);
    }

    [Fact]
    public void A_damaged_node_returns_as_a_new_incarnation_and_deletes_its_old_files_only_as_a_voter()
    {
        var world = new World(seed: 1, nodes: 3);
        WorldNode leader = world.StartAndElect();
        world.Do(leader.Id, CreateOrders);
        world.Do(leader.Id, Ask.Publish("orders", "kept"u8));
        WorldNode damaged = world.Nodes.First(node => node != leader);
        ServerIdentity before = damaged.Replica.Identity;
        damaged.Kill();

        damaged.SetAside().ShouldBeNull();
        damaged.Start();

        damaged.Replica.Identity.Joins.ShouldBe(before.Cluster);
        damaged.Replica.Identity.Server.Incarnation.ShouldNotBe(before.Server.Incarnation);
        world.Until(() =>
        {
            (HasAside(damaged) || damaged.Replica.IsMember).ShouldBeTrue("it is removed when the node is a voter again");
            return !HasAside(damaged);
        });
        damaged.Reports.OfType<SetAsideFilesDeleted>().ShouldHaveSingleItem().Files.ShouldBePositive();
        leader.Kill();
        world.Until(() => world.Leader is not null);
        world.Do(damaged.Id, Ask.Pop("orders")).Messages.ShouldHaveSingleItem();
    }

    [Fact]
    public void Files_that_were_set_aside_stay_until_the_node_is_promoted()
    {
        var world = new World(seed: 2, nodes: 3);
        WorldNode leader = world.StartAndElect();
        WorldNode damaged = world.Nodes.First(node => node != leader);
        WorldNode other = world.Nodes.First(node => node != leader && node != damaged);
        damaged.Kill();
        other.Kill();
        damaged.SetAside().ShouldBeNull();
        damaged.Start();

        world.Pass(1_000);

        damaged.Replica.IsMember.ShouldBeFalse();
        HasAside(damaged).ShouldBeTrue();
        other.Start();
        world.Until(() => damaged.Replica.IsMember && !HasAside(damaged));
    }

    [Fact]
    public void Two_damaged_nodes_of_three_create_no_cluster_and_keep_their_files_across_restarts()
    {
        var world = new World(seed: 3, nodes: 3);
        WorldNode leader = world.StartAndElect();
        world.Do(leader.Id, CreateOrders);
        ClusterId cluster = leader.Replica.Identity.Cluster;
        foreach (WorldNode node in world.Nodes)
        {
            node.Kill();
        }

        foreach (uint id in (uint[])[1, 2, 1])
        {
            world[id].SetAside().ShouldBeNull();
            world[id].Start();
            world.Pass(300);
            world[id].Kill();
        }

        world[1].Start();
        world[2].Start();
        world.Pass(500);
        world[1].Replica.Identity.Cluster.IsSet.ShouldBeFalse();
        world[1].Replica.Identity.Joins.ShouldBe(cluster);
        world[1].Reports.ShouldContain(new WaitingToJoin(cluster));
        world[3].Start();
        world.Pass(500);

        world.Nodes.Count(node => node.Replica.IsMember).ShouldBeLessThanOrEqualTo(1);
        world.Leader.ShouldBeNull();
        HasAside(world[1]).ShouldBeTrue();
        HasAside(world[2]).ShouldBeTrue();
    }

    [Fact]
    public void A_damaged_node_does_not_join_a_new_cluster_of_wiped_nodes()
    {
        // Node 1 creates a cluster with a majority: otherwise there would be none to refuse.
        int configured = 0;
        var world = new World(seed: 4, nodes: 3, options =>
            options with
            {
                Bootstrap = ++configured == 1 ? BootstrapPolicy.Majority : BootstrapPolicy.AllMembers,
            });
        WorldNode leader = world.StartAndElect();
        world.Do(leader.Id, CreateOrders);
        ClusterId former = leader.Replica.Identity.Cluster;
        foreach (WorldNode node in world.Nodes)
        {
            node.Kill();
        }

        world[1].Wipe();
        world[2].SetAside().ShouldBeNull();
        world[1].Start();
        world[2].Start();
        world.Pass(1_000);

        world[1].Replica.Core.CommitIndex.ShouldBe(LogIndex.Zero);
        world[2].Replica.Identity.Cluster.IsSet.ShouldBeFalse();
        world[2].Replica.Identity.Joins.ShouldBe(former);
        world[2].Reports.OfType<JoinRefused>().ShouldHaveSingleItem().Own.ShouldBe(former);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_member_whose_folder_was_set_aside_prevents_a_new_cluster_of_wiped_nodes(uint damaged)
    {
        var world = new World(seed: 4, nodes: 3);
        world.StartAndElect();
        foreach (WorldNode node in world.Nodes)
        {
            node.Kill();
        }

        foreach (WorldNode node in world.Nodes.Where(node => node.Id != damaged))
        {
            node.Wipe();
        }

        world[damaged].SetAside().ShouldBeNull();
        world.StartAll();
        world.Pass(1_000);

        world.Nodes.ShouldAllBe(node => !node.Replica.Identity.Cluster.IsSet);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_folder_is_not_set_aside_if_the_other_nodes_are_not_a_majority(int nodes)
    {
        var world = new World(seed: 5, nodes: nodes);
        world.StartAndElect();
        world[1].Kill();

        world[1].SetAside()!.ShouldContain("no majority");

        IsUntouched(world[1]).ShouldBeTrue();
    }

    [Fact]
    public void A_folder_is_not_set_aside_if_its_owner_is_in_doubt_or_the_bootstrap_policy_is_majority()
    {
        var world = new World(seed: 6, nodes: 3);
        world.StartAndElect();
        WorldNode node = world[1];
        node.Kill();

        SetAside(node, id: 2, BootstrapPolicy.AllMembers)!.ShouldContain("belongs to another node");
        SetAside(node, id: 1, BootstrapPolicy.Majority)!.ShouldContain("create a new cluster");
        node.Disk.FlipBit("identity", 20, 1);
        node.SetAside()!.ShouldContain("its owner is unknown");
        IsUntouched(node).ShouldBeTrue();
    }

    [Fact]
    public void A_folder_is_not_set_aside_without_space_for_a_new_log()
    {
        var world = new World(seed: 7, nodes: 3);
        world.StartAndElect();
        WorldNode node = world[1];
        node.Kill();
        foreach (string spare in node.Disk.List().Where(name => name.EndsWith(".spare", StringComparison.Ordinal)))
        {
            node.Disk.Delete(spare);
        }

        node.Disk.CapacityBytes = node.Disk.UsedBytes + (2 * WorldNode.WalOptions.SegmentBytes) - 1;
        node.SetAside()!.ShouldContain("no space");
        IsUntouched(node).ShouldBeTrue();

        node.Disk.CapacityBytes += 5_000;
        node.SetAside().ShouldBeNull();
        node.Start();
    }

    [Fact]
    public void A_folder_at_its_budget_is_set_aside_because_its_old_files_do_not_count()
    {
        var world = new World(seed: 8, nodes: 3);
        world.StartAndElect();
        WorldNode node = world[1];
        node.Kill();
        foreach (string spare in node.Disk.List().Where(name => name.EndsWith(".spare", StringComparison.Ordinal)).Skip(1))
        {
            node.Disk.Delete(spare);
        }

        var files = new BudgetedFileSystem(node.Disk, node.Disk.UsedBytes, reserveBytes: 0);
        node.Disk.CapacityBytes = node.Disk.UsedBytes + WorldNode.WalOptions.SegmentBytes - 1;
        SetAside(files)!.ShouldContain("no space");
        IsUntouched(node).ShouldBeTrue();

        node.Disk.CapacityBytes += 5_000;
        SetAside(files).ShouldBeNull();
        ReplicaFolder.Open(files, new NodeId(1), WorldNode.WalOptions, world.DrawId, null).IsNew.ShouldBeTrue();
    }

    [Fact]
    public void An_idle_disk_checks_all_files_and_then_pauses()
    {
        var files = new SimulatedDisk(1);
        ulong id = 0;
        ReplicaFolder folder = ReplicaFolder.Open(files, new NodeId(1), WorldNode.WalOptions, () => ++id, null);
        var disk = new DiskWorkers(files, folder, scrubRestMoments: 3);
        var told = new List<ReplicaInput>();
        var batch = new WalBatch(new HardState(new Term(1), null), null, [.. Enumerable.Range(1, 10).Select(EntryAt)]);
        disk.Do([new PersistBatch(1, batch, null)], told);
        while (disk.WorkInBackground(isMoment: false, told))
        {
        }

        disk.WorkInBackground(isMoment: true, told);
        files.FlipBit("0000000001.wal", 9_000, 1);
        int reads = files.Reads;

        for (int moment = 0; moment < 3; moment++)
        {
            disk.WorkInBackground(isMoment: false, told);
            disk.WorkInBackground(isMoment: true, told);
            files.Reads.ShouldBe(reads);
        }

        Should
            .Throw<StorageDamagedException>(() => disk.WorkInBackground(isMoment: true, told))
            .Message.ShouldContain("0000000001.wal at offset");
    }

    [Fact]
    public void A_disk_that_is_never_idle_is_checked_too()
    {
        var files = new SimulatedDisk(1);
        ulong id = 0;
        ReplicaFolder folder = ReplicaFolder.Open(files, new NodeId(1), WorldNode.WalOptions, () => ++id, null);
        var disk = new DiskWorkers(files, folder);
        var told = new List<ReplicaInput>();
        disk.Do(
            [
                new PersistBatch(
                    1,
                    new WalBatch(new HardState(new Term(1), null), null, [.. Enumerable.Range(1, 10).Select(EntryAt)]),
                    null),
            ],
            told);
        files.FlipBit("0000000001.wal", 9_000, 1);

        Should.Throw<StorageDamagedException>(() =>
        {
            for (ulong batch = 2; batch < 10; batch++)
            {
                disk.Do([new PersistBatch(batch, new WalBatch(new HardState(new Term(batch), null), null, []), null)], told);
                disk.WorkInBackground(isMoment: true, told);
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

    private static string? SetAside(WorldNode node, uint id, BootstrapPolicy policy) => SetAside(node.Disk, id, policy);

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
            Bootstrap = policy,
        };
        return DamagedFolder.SetAside(files, new NodeId(id), options, WorldNode.WalOptions, "a byte is wrong");
    }

    private static bool HasAside(WorldNode node) => node.Disk.List().Any(DataFolder.IsAside);

    private static bool IsUntouched(WorldNode node) =>
        !HasAside(node) && !DataFolder.IsBeingSetAside(node.Disk) && node.Disk.List().Contains("identity");
}
