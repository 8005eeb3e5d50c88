using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;
using RaftMQ.Replica.Apply;
using RaftMQ.Replica.Capacity;
using RaftMQ.Replica.Members;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;
using RaftMQ.Replica.Snapshots;

namespace RaftMQ.Replica.Tests.Members;

/// <summary>How changes of the members begin and end on their leader.</summary>
public sealed class MembershipControllerTests
{
    private static readonly ServerId Newcomer = new(new NodeId(2), 22);

    private readonly SingleNode _node = new();
    private readonly PeerDirectory _peers;
    private readonly MembershipController _controller;

    public MembershipControllerTests()
    {
        _peers = new PeerDirectory(_node.Context);
        var capacity = new DiskCapacity(_node.Context);
        var snapshots = new SnapshotScheduler(_node.Context, capacity, new ContentLoader(_node.Context));
        _controller = new MembershipController(_node.Context, _peers, new VersionController(_node.Context, _peers, snapshots));
    }

    [Fact]
    public void A_change_ends_when_its_first_step_is_committed()
    {
        PendingChange change = Add(Newcomer.Node);
        _controller.Update();
        _node.Ended.ShouldBeEmpty("the entry is not durable");

        _node.Commit();
        _controller.Update();

        _node.Ended.ShouldBe([change]);
        change.Result.Outcome.ShouldBe(ChangeOutcome.Done);
        _node.Context.Core.Membership!.Find(Newcomer.Node)!.Suffrage.ShouldBe(Suffrage.Learner);
    }

    [Fact]
    public void Only_64_changes_wait_at_the_same_time()
    {
        for (uint node = 2; node < 66; node++)
        {
            Add(new NodeId(node));
        }

        _node.Ended.ShouldBeEmpty();
        Add(new NodeId(66));

        _node.Ended.ShouldHaveSingleItem().ShouldBeOfType<PendingChange>().Result.Outcome.ShouldBe(ChangeOutcome.Busy);
    }

    [Fact]
    public void The_outcome_of_a_cancelled_change_is_unknown_only_if_an_entry_was_proposed()
    {
        PendingChange proposed = Add(Newcomer.Node);
        _controller.Update();
        PendingChange waiting = Add(new NodeId(3));
        _controller.Update();

        _controller.Cancel(proposed);
        _controller.Cancel(waiting);

        (proposed.Result.Outcome, waiting.Result.Outcome).ShouldBe((ChangeOutcome.OutcomeUnknown, ChangeOutcome.Busy));
    }

    [Fact]
    public void A_learner_becomes_a_voter_when_it_is_connected_and_has_the_log()
    {
        Add(Newcomer.Node);
        _controller.Update();
        _node.Commit();
        _node.Context.Core.OnLinkUp(Newcomer);
        _controller.OnTick();
        _node.Context.Core.Membership!.IsJoint.ShouldBeFalse("it has not responded");

        Acknowledge(Newcomer);
        _controller.OnTick();
        _node.Context.Core.Membership!.IsJoint.ShouldBeFalse("there is no link with it any more");

        _peers.OnLinkUp(Newcomer, ClusterVersions.OfThisProgram);
        _controller.OnTick();

        _node.Context.Core.Membership!.NewVoters.ShouldBe([_node.Context.Identity.Server, Newcomer]);
    }

    private PendingChange Add(NodeId node)
    {
        var change = new PendingChange(new MemberAddition(TestCluster.MemberOf(node.Value)));
        _controller.Start(change);
        return change;
    }

    private void Acknowledge(ServerId server)
    {
        RaftCore core = _node.Context.Core;
        core.Receive(new AppendEntriesResponse(
            server, _node.Context.Identity.Server, core.CurrentTerm, Success: true, core.Log.Last.Index, LogPosition.Zero,
            ReadRound: 0, AcceptsPublishes: true)).ShouldBeNull();
    }
}
