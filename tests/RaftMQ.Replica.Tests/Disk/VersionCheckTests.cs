using System.Security.Cryptography;
using RaftMQ.Consensus;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Disk;
using RaftMQ.Storage;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Replica.Tests.Disk;

/// <summary>A cluster that began with a version whose rules the newest program has deleted (docs/decisions/0014).</summary>
public sealed class VersionCheckTests
{
    private const string NeedsOldRules = "needs the rules of cluster version 1, and this program understands versions 2 to 3";

    private static readonly ClusterVersions First = new(1, 1);
    private static readonly ClusterVersions Previous = new(1, 2);
    private static readonly ClusterVersions Newest = new(2, 3);

    private readonly TestCluster _cluster = new(seed: 95, nodes: 3);

    public VersionCheckTests()
    {
        _cluster.Nodes.ToList().ForEach(node => node.Understands = First);
        _cluster.StartAndElect();
        _cluster.Do(1, Ask.Create("orders"));
        _cluster.Do(1, Ask.Publish("orders", "of version 1"u8));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_folder_that_needs_deleted_rules_is_refused_unchanged_until_it_has_a_newer_snapshot(
        bool hasOldSnapshot, bool isRaised)
    {
        TestNode node = _cluster[1];
        TakeSnapshots(hasOldSnapshot ? [node] : []);
        Install(isRaised ? Previous : First, [.. _cluster.Nodes]);
        node.Kill();

        RequireRefusalWithoutChange(node);

        Install(Previous, [.. _cluster.Nodes]);
        TakeSnapshots(node);
        Install(Newest, node);
        node.Replica.Machine.MessageCount.ShouldBe(1);
    }

    /// <summary>A leader sends the entries after its oldest snapshot.</summary>
    [Fact]
    public void An_older_snapshot_of_a_deleted_version_is_dropped()
    {
        TestNode node = _cluster[1];
        TakeSnapshots(node);
        Install(Previous, [.. _cluster.Nodes]);
        node.UpkeepIsHeld = false;
        Restart(node, Previous);
        _cluster.Pass(100);
        node.Kill();

        (OldestFor(Previous), OldestFor(Newest)).ShouldBe((1, 2));

        int OldestFor(ClusterVersions program)
        {
            using ReplicaFolder folder = Open(node, program);
            return RestoredState.FeaturesOf(folder.Snapshots.Oldest!).Version;
        }
    }

    [Fact]
    public void A_deleted_operation_after_the_snapshot_is_refused_too()
    {
        TestNode node = _cluster[1];
        Install(Previous, [.. _cluster.Nodes]);
        TakeSnapshots(node);
        node.Kill();
        using (ReplicaFolder folder = Open(node, Previous))
        {
            RecoveredLog log = folder.Recovered;
            byte[] unknown = [.. BatchWriter.Alone(default(SkipIds)).SkipLast(1), 32];
            var entry = new LogEntry(log.LastIndex.Next, log.HardState.CurrentTerm, EntryKind.Command, log.LastTime, unknown);
            folder.Log.Append(new WalWrite(null, null, [entry]));
            folder.Log.Sync();
        }

        RequireRefusalWithoutChange(node);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void After_the_upgrade_a_wiped_node_gets_a_snapshot_and_none_of_the_old_entries(bool hasOldSnapshot)
    {
        TakeSnapshots(hasOldSnapshot ? [.. _cluster.Nodes] : []);
        UpgradeAll();
        TestNode wiped = _cluster.Follower;
        wiped.Kill();
        wiped.Wipe();

        // The node restarts when it has nothing but the first entry, which is of version 1.
        _cluster.Changes = message => message is RaftPeerMessage && message.To.Node.Value == wiped.Id ? [] : [message];
        wiped.Start();
        _cluster.Pass(100);
        (wiped.Replica.VersionInForce, wiped.Replica.AnnouncedVersion).ShouldBe((1, 2));
        wiped.Kill();
        _cluster.Changes = null;
        wiped.Start();

        _cluster.Until(() => _cluster.Votes(1, 2, 3));
        (wiped.Replica.ClusterVersion, wiped.Replica.Machine.MessageCount).ShouldBe((3, 1));
        wiped.Reports.OfType<VersionRefused>().ShouldBeEmpty();
    }

    [Fact]
    public void Old_entries_from_the_leader_are_refused_until_a_leader_sends_a_snapshot()
    {
        Install(Previous, [.. _cluster.Nodes]);
        TestNode wiped = _cluster.Follower;
        TestNode[] others = [.. _cluster.Nodes.Except([wiped])];
        wiped.Kill();
        wiped.Wipe();
        wiped.Understands = Newest;

        wiped.Start();
        _cluster.Pass(500);

        wiped.Reports.OfType<VersionRefused>().ShouldHaveSingleItem().Reason.ShouldContain(NeedsOldRules);
        (wiped.Replica.Core.Log.Last, wiped.Replica.AppliedIndex).ShouldBe((BootstrapEntry.Position, LogIndex.Zero));

        TakeSnapshots(others);
        Array.ForEach(others, node => Restart(node, Newest));
        _cluster.Until(() => _cluster.Votes(1, 2, 3));
        wiped.Replica.Machine.MessageCount.ShouldBe(1);
    }

    [Fact]
    public void A_first_voter_does_not_join_a_cluster_that_begins_with_a_deleted_version()
    {
        var cluster = new TestCluster(seed: 1, nodes: 2);
        (cluster[1].Understands, cluster[2].Understands) = (First, Newest);

        cluster.StartAll();

        cluster.Until(() => cluster[2].Reports.OfType<VersionRefused>().Any());
        cluster[2].Replica.Identity.Cluster.IsSet.ShouldBeFalse();
    }

    [Fact]
    public void A_node_that_loses_its_snapshots_after_the_upgrade_is_damaged()
    {
        UpgradeAll();
        TestNode node = _cluster[1];
        node.Kill();

        Array.ForEach(SnapshotsOf(node), node.Disk.Delete);

        Should.Throw<StorageDamagedException>(node.Start);
    }

    [Fact]
    public void A_quiet_node_takes_one_snapshot_when_the_version_has_risen()
    {
        UpgradeAll();
        TestNode node = _cluster[1];
        _cluster.Pass(100);
        int asked = node.SnapshotsAsked;

        _cluster.Do(1, Ask.Create("later"));
        _cluster.Pass(100);
        node.Kill();

        node.SnapshotsAsked.ShouldBe(asked);
        using ReplicaFolder folder = Open(node, new ClusterVersions(3, 4));
        folder.Restored!.Machine.Features.Version.ShouldBe(3);
    }

    [Fact]
    public void A_backup_of_a_deleted_version_is_refused_with_its_own_remedy()
    {
        _cluster[1].Kill();
        using ReplicaFolder folder = Open(_cluster[1], First);
        IEnumerable<ReadOnlyMemory<byte>> backup = MinorityRecovery.Read(folder, null)!.Pieces;
        var files = new SimulatedDisk(1);

        string message = Should.Throw<StorageRefusedException>(() => BackupRestore.Fill(
            files, backup, TestCluster.MemberOf(1), TestNode.WalOptions, _cluster.DrawId, dateMs: 0, Newest)).Message;

        message.ShouldContain($"{NeedsOldRules}: restore it with raftmq 0.2.0");
        files.List().ShouldBeEmpty();
    }

    private static void RequireRefusalWithoutChange(TestNode node)
    {
        (string[] Files, int Syncs, long Written) Stamp() => (
            [.. node.Disk.List().Select(name => name + Convert.ToHexString(SHA256.HashData(node.Disk.Contents(name).Span)))],
            node.Disk.Syncs, node.Disk.BytesWritten);
        (string[] files, int syncs, long written) = Stamp();
        node.Understands = Newest;

        string? refusal = ReplicaFolder.FindRefusal(node.Disk, Newest);

        refusal.ShouldNotBeNull().ShouldContain($"{NeedsOldRules}: run raftmq 0.2.0");
        Stamp().Files.ShouldBe(files);
        (Stamp().Syncs, Stamp().Written).ShouldBe((syncs, written));
        Should.Throw<StorageRefusedException>(node.Start).Message.ShouldBe(refusal);
    }

    private static string[] SnapshotsOf(TestNode node) =>
        [.. node.Disk.List().Where(name => name.EndsWith(".snapshot", StringComparison.Ordinal))];

    private static void Restart(TestNode node, ClusterVersions program)
    {
        if (node.IsRunning)
        {
            node.Kill();
        }

        node.Understands = program;
        node.Start();
    }

    private ReplicaFolder Open(TestNode node, ClusterVersions program) =>
        ReplicaFolder.Open(node.Disk, new NodeId(node.Id), TestNode.WalOptions, _cluster.DrawId, null, understands: program);

    private void UpgradeAll()
    {
        Install(Previous, [.. _cluster.Nodes]);
        TakeSnapshots([.. _cluster.Nodes]);
        Install(Newest, [.. _cluster.Nodes]);
    }

    /// <summary>Restarts nodes with a program, and waits for the newest version that all nodes support.</summary>
    private void Install(ClusterVersions program, params TestNode[] nodes)
    {
        // Release 0.2.0 takes no snapshot when it raises the version. This code does, so its snapshots are held.
        Array.ForEach(nodes, node => node.UpkeepIsHeld = program == Previous);
        Array.ForEach(nodes, node => Restart(node, program));
        int version = _cluster.Nodes.Min(node => node.Understands.Newest);
        _cluster.Until(() => _cluster.Nodes.All(node => node.Replica is { IsCaughtUp: true } replica
            && replica.ClusterVersion == version));
        _cluster.Do(1, Ask.Create($"after {_cluster.NowMs}")).Reply.Refusal.ShouldBe(Refusal.None);
    }

    /// <summary>The remedy: a backup makes its node take a snapshot.</summary>
    private void TakeSnapshots(params TestNode[] nodes)
    {
        foreach (TestNode node in nodes)
        {
            var backup = new PendingBackup();
            node.UpkeepIsHeld = false;
            node.Handle(new RequestInput(backup));
            _cluster.Until(() => backup.HasEnded);
        }
    }
}
