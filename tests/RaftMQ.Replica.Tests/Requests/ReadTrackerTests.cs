using RaftMQ.Consensus;
using RaftMQ.Replica.Apply;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Requests;

/// <summary>Reads on a follower, without the rest of the replica.</summary>
public sealed class ReadTrackerTests
{
    private readonly FollowerContext _node = new();
    private readonly ReadTracker _reads;

    public ReadTrackerTests()
    {
        _reads = new ReadTracker(_node.Replica, new Deadlines(), new ContentLoader(_node.Replica));
    }

    [Fact]
    public void A_read_can_be_served_once_its_index_is_applied()
    {
        _node.HearFromLeader();
        var read = Ask.Queues();
        _reads.RequestIndex(read);
        ConfirmIndex(read, index: 5);

        Apply(4);
        _reads.TakeNext().ShouldBeNull();
        _reads.HasIndex(read).ShouldBeTrue();

        Apply(5);
        _reads.TakeNext().ShouldBe(read);
        _reads.TakeNext().ShouldBeNull();
    }

    [Fact]
    public void A_read_without_a_leader_is_tried_again()
    {
        var read = Ask.Queues();
        _reads.RequestIndex(read);
        read.Read.ShouldBeNull();

        _node.HearFromLeader();
        _reads.Retry();
        read.Read.ShouldNotBeNull();
    }

    [Fact]
    public void A_read_that_lost_its_leader_is_tried_again()
    {
        _node.HearFromLeader();
        var read = Ask.Queues();
        _reads.RequestIndex(read);
        var output = new RaftOutput();
        output.ReadsLost.Add(read.Read!.Value);
        _reads.Update(output);
        read.Read.ShouldBeNull();

        _reads.Retry();
        read.Read.ShouldNotBeNull();
    }

    [Fact]
    public void A_read_that_ended_meanwhile_is_left_out()
    {
        _node.HearFromLeader();
        (PendingRead<string[]> gone, PendingRead<string[]> next) = (Ask.Queues(), Ask.Queues());
        _reads.RequestIndex(gone);
        _reads.RequestIndex(next);
        ConfirmIndex(gone, index: 1);
        ConfirmIndex(next, index: 2);
        gone.Refuse(RequestOutcome.Cancelled, leader: null);
        _reads.Forget(gone);

        Apply(2);
        _reads.TakeNext().ShouldBe(next);
    }

    private void ConfirmIndex(PendingRequest request, ulong index)
    {
        var output = new RaftOutput();
        output.ReadsReady.Add(new ReadReady(request.Read!.Value, new LogIndex(index)));
        _reads.Update(output);
    }

    private void Apply(ulong index) => _node.Replica.Applied = new LogPosition(new LogIndex(index), new Term(1));
}
