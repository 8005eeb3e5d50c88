using RaftMQ.Consensus;
using RaftMQ.Replica.Apply;
using RaftMQ.Replica.Capacity;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Requests;
using RaftMQ.Replica.Snapshots;

namespace RaftMQ.Replica.Tests.Snapshots;

/// <summary>How a backup is read from a snapshot.</summary>
public sealed class BackupReaderTests
{
    private readonly SingleNode _node = new();
    private readonly SnapshotScheduler _snapshots;
    private readonly BackupReader _backups;
    private readonly PendingBackup _backup = new();

    public BackupReaderTests()
    {
        var capacity = new DiskCapacity(_node.Context);
        _snapshots = new SnapshotScheduler(_node.Context, capacity, new ContentLoader(_node.Context));
        _backups = new BackupReader(_node.Context, _snapshots);
        _snapshots.OnApplied(_node.FirstEntry);
        _snapshots.OnApplied(_node.Apply(Ask.Create("orders")));
    }

    [Fact]
    public void A_backup_waits_for_a_snapshot_with_all_that_was_applied_when_it_began()
    {
        LogPosition applied = _node.Context.Applied;
        _backups.Start(_backup);
        _backups.WantsSnapshot.ShouldBeTrue();
        _backups.Update();
        _node.Work.OfType<SnapshotRead>().ShouldBeEmpty();

        SaveSnapshot();

        SnapshotLoad load = _node.Work.OfType<SnapshotRead>().ShouldHaveSingleItem().Request;
        (load.Snapshot, load.Offset).ShouldBe((applied, 0));
        BackupReader.IsForBackup(load).ShouldBeTrue();
        _backups.OnLoaded(new SnapshotLoadedInput(load, "all of it"u8.ToArray(), IsLast: true));
        _backup.Result.IsLast.ShouldBeTrue();
        _backups.Snapshot.ShouldBeNull();
    }

    [Fact]
    public void A_second_backup_is_refused_until_the_first_client_is_gone()
    {
        var second = new PendingBackup();
        _backups.Start(_backup);
        _backups.Start(second);
        second.Result.Outcome.ShouldBe(RequestOutcome.Overloaded);

        _node.Pass(600_000);
        _backups.Update();
        _backup.HasEnded.ShouldBeFalse("the time in which the client waits for its snapshot does not count");
        SaveSnapshot();
        SnapshotLoad load = _node.Work.OfType<SnapshotRead>().Single().Request;
        _backups.OnLoaded(new SnapshotLoadedInput(load, new byte[10], IsLast: false));
        _node.Pass(60_000);
        _backups.Update();
        var third = new PendingBackup();
        _backups.Start(third);

        third.HasEnded.ShouldBeFalse();
    }

    [Fact]
    public void A_backup_ends_when_its_snapshot_is_gone()
    {
        _backups.Start(_backup);
        SaveSnapshot();

        _backups.OnSnapshotGone(_node.Work.OfType<SnapshotRead>().Single().Request);

        _backup.Result.Outcome.ShouldBe(RequestOutcome.OutcomeUnknown);
        _backups.Snapshot.ShouldBeNull();
    }

    private void SaveSnapshot()
    {
        _snapshots.Update(_backups.WantsSnapshot);
        _snapshots.OnSaved(new SnapshotSavedInput(1_000));
        _backups.Update();
    }
}
