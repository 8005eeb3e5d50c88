using RaftMQ.Consensus;
using RaftMQ.Replica.Apply;
using RaftMQ.Replica.Batches;
using RaftMQ.Replica.Capacity;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Requests;
using RaftMQ.Replica.Snapshots;
using RaftMQ.Replica.Tests.Batches;

namespace RaftMQ.Replica.Tests.Apply;

/// <summary>Committed entries on their way to the state machine, without the rest of the replica.</summary>
public sealed class ApplierTests
{
    private static readonly byte[][] Commands =
        [RunEntries.Open, new RunEntries().Next(Ask.Create("orders"), Ask.Publish("orders", "first"u8))];

    [Fact]
    public void Only_committed_entries_are_applied()
    {
        var node = new FollowerContext(Commands);
        Applier applier = ApplierOf(node.Replica);
        applier.TryApplyNext(out _, out _).ShouldBeFalse();

        node.HearFromLeader();
        applier.HasWork.ShouldBeTrue();
        AppliedBy(applier).ShouldBe([1, 2, 3]);
        applier.HasWork.ShouldBeFalse();
        node.Replica.Applied.ShouldBe(node.Log[^1].Position);
        node.Replica.Machine.MessageCount.ShouldBe(1);
    }

    [Fact]
    public void Entries_that_are_not_in_memory_are_read_from_disk()
    {
        var node = new FollowerContext(Commands, isInMemory: false);
        Applier applier = ApplierOf(node.Replica);
        node.HearFromLeader();
        AppliedBy(applier).ShouldBeEmpty();
        node.DiskWork.ShouldHaveSingleItem().ShouldBeOfType<ApplyLoad>().Last.ShouldBe(new LogIndex(3));
        applier.HasWork.ShouldBeFalse("it waits for the disk");

        applier.OnLoaded(new ApplyEntriesLoadedInput(new LogIndex(1), node.Log.AsMemory(0, 2)));
        AppliedBy(applier).ShouldBe([1, 2]);
        applier.OnLoaded(new ApplyEntriesLoadedInput(new LogIndex(3), node.Log.AsMemory(2)));
        AppliedBy(applier).ShouldBe([3]);
        node.DiskWork.Count.ShouldBe(2);
    }

    [Fact]
    public void Entries_that_were_read_before_a_snapshot_was_installed_are_dropped()
    {
        var node = new FollowerContext(Commands, isInMemory: false);
        Applier applier = ApplierOf(node.Replica);
        node.HearFromLeader();
        AppliedBy(applier).ShouldBeEmpty();

        node.Replica.Applied = node.Log[1].Position;
        applier.DropLoadedUpTo(new LogIndex(2));
        applier.OnLoaded(new ApplyEntriesLoadedInput(new LogIndex(1), node.Log));
        AppliedBy(applier).ShouldBeEmpty();
        node.DiskWork[^1].ShouldBeOfType<ApplyLoad>().First.ShouldBe(new LogIndex(3));
    }

    private static Applier ApplierOf(ReplicaContext context)
    {
        var (capacity, contents, deadlines) = (new DiskCapacity(context), new ContentLoader(context), new Deadlines());
        var sender = new BatchSender(context, new BatchIntake(context, capacity));
        var reads = new ReadTracker(context, deadlines, contents);
        var requests = new ClientRequests(context, deadlines, reads, sender, contents, new SpaceAdmission(context, capacity));
        return new Applier(context, new SnapshotScheduler(context, capacity, contents), requests);
    }

    private static List<ulong> AppliedBy(Applier applier)
    {
        var applied = new List<ulong>();
        while (applier.TryApplyNext(out LogEntry entry, out _))
        {
            applied.Add(entry.Index.Value);
        }

        return applied;
    }
}
