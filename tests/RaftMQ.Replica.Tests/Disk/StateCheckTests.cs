using RaftMQ.Queues.Limits;
using RaftMQ.Replica.Events;
using RaftMQ.Storage;
using RaftMQ.Storage.Snapshots;

namespace RaftMQ.Replica.Tests.Disk;

/// <summary>A bug in a snapshot costs no data, although all nodes have the same bug.</summary>
public sealed class StateCheckTests
{
    private const int Messages = 40;

    private readonly TestCluster _cluster = new(seed: 1, nodes: 3, options => options with { SnapshotLogBytes = 50_000 });

    [Fact]
    public void Nodes_whose_snapshots_fail_the_check_keep_their_files_and_restart_with_all_messages()
    {
        StartAndFill();
        string[] before = SnapshotsOf(_cluster[1]);

        MiscountMemory(1);
        Publish();
        _cluster.Pass(ticks: 4_000);

        _cluster.Nodes.ShouldAllBe(node => node.Replica.FailedSnapshotCheck != null);
        _cluster[1].Reports.OfType<SnapshotCheckFailed>().Count().ShouldBeInRange(2, 8, "the node pauses between its attempts");
        SnapshotsOf(_cluster[1]).ShouldBe(before);
        _cluster.Nodes.ToList().ForEach(node => node.Kill());
        _cluster.StartAll();
        _cluster.Until(() => _cluster.Nodes.All(node => node.Replica.Machine.MessageCount == 2 * Messages));
    }

    [Fact]
    public void The_problem_ends_without_further_traffic_when_the_state_has_lost_its_flaw()
    {
        StartAndFill();
        string[] before = SnapshotsOf(_cluster[1]);
        MiscountMemory(1);
        Publish();
        _cluster[1].Replica.FailedSnapshotCheck.ShouldNotBeNull();

        MiscountMemory(-1);

        _cluster.Until(() => _cluster[1].Replica.FailedSnapshotCheck is null, atMostTicks: 4_000);
        SnapshotsOf(_cluster[1]).ShouldNotBe(before);
    }

    /// <summary>Only a <see cref="StorageDamagedException"/> makes a node set its files aside.</summary>
    [Fact]
    public void A_node_that_needs_an_undecodable_snapshot_refuses_to_start_and_reports_no_damage()
    {
        StartAndFill();
        TestNode node = _cluster[1];
        node.Kill();
        using (var store = SnapshotStore.Open(node.Disk))
        {
            SnapshotMetadata newest = store.Load((metadata, _, _) => metadata, Assert.Fail)!;
            store.Begin(newest, [new byte[9]], alone: true);
            store.Step(stepBytes: 10_000, out _).ShouldBeTrue();
        }

        Should.Throw<StorageRefusedException>(node.Start).Message.ShouldContain("its checksums are right");
    }

    private static string[] SnapshotsOf(TestNode node) =>
        [.. node.Disk.List().Where(name => name.Contains("snapshot", StringComparison.Ordinal))];

    private void StartAndFill()
    {
        _cluster.StartAndElect();
        _cluster.Do(1, Ask.Create("orders"));
        Publish();
        SnapshotsOf(_cluster[1]).Length.ShouldBe(2);
    }

    private void Publish()
    {
        for (int i = 0; i < Messages; i++)
        {
            _cluster.Do(1, Ask.Publish("orders", new byte[10_000])).IsComplete.ShouldBeTrue();
        }
    }

    /// <summary>Plants a bug: a snapshot then states another size than its contents have.</summary>
    private void MiscountMemory(int bytes) => _cluster.Nodes.ToList()
        .ForEach(node => node.Replica.Machine.State.VirtualHosts.CountForCluster(Resource.MemoryBytes, bytes));
}
