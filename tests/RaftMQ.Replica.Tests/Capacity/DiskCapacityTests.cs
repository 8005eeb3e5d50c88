using RaftMQ.Replica.Capacity;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Requests;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Replica.Tests.Capacity;

/// <summary>When a leader refuses publishes because its disk is full.</summary>
public sealed class DiskCapacityTests
{
    private readonly SingleNode _node = new();
    private readonly DiskCapacity _capacity;

    public DiskCapacityTests() => _capacity = new DiskCapacity(_node.Context);

    [Theory]
    [InlineData(WalSpace.Ample, true, true)]
    [InlineData(WalSpace.ReserveOnly, false, true)]
    [InlineData(WalSpace.Exhausted, false, false)]
    public void The_reserve_is_kept_for_requests_that_are_not_publishes(WalSpace space, bool acceptsPublishes, bool acceptsOthers)
    {
        _capacity.OnDiskSpace(new DiskSpaceInput(space, 1_000_000));

        (_capacity.RefusalOfPublish(100) is null).ShouldBe(acceptsPublishes);
        _capacity.IsExhausted.ShouldBe(!acceptsOthers);
        _node.Context.Core.HasSpaceForEntries.ShouldBe(acceptsOthers);
    }

    [Fact]
    public void A_full_node_tells_the_others_that_it_accepts_no_publishes()
    {
        _capacity.OnDiskSpace(new DiskSpaceInput(WalSpace.ReserveOnly, 0));
        _capacity.OnTick();
        _node.Context.Core.AcceptsPublishes.ShouldBeFalse();

        _capacity.OnDiskSpace(new DiskSpaceInput(WalSpace.Ample, 1_000));
        _capacity.OnTick();
        _node.Context.Core.AcceptsPublishes.ShouldBeTrue();
    }

    [Fact]
    public void A_publish_that_is_larger_than_the_free_space_is_refused()
    {
        _capacity.OnDiskSpace(new DiskSpaceInput(WalSpace.Ample, 1_000));

        _capacity.RefusalOfPublish(1_000).ShouldBeNull();
        _capacity.RefusalOfPublish(1_001).ShouldNotBeNull();
    }

    [Fact]
    public void A_refusal_names_the_budget_of_the_folder_if_it_has_one()
    {
        _capacity.OnDiskSpace(new DiskSpaceInput(WalSpace.ReserveOnly, 0, BudgetBytes: 77));

        _capacity.RefusalOfPublish(100).ShouldBe((RequestOutcome.DiskFull, new LimitReached(NodeLimit.DiskBudget, 77)));
    }

    [Fact]
    public void The_size_of_the_next_snapshot_is_reported_once_while_it_stays_the_same()
    {
        _capacity.OnTick();
        _capacity.OnTick();

        _node.Work.ShouldHaveSingleItem().ShouldBeOfType<NextSnapshotSize>().Bytes.ShouldBePositive();
    }
}
