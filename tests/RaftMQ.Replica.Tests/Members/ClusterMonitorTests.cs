using RaftMQ.Consensus;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Formation;
using RaftMQ.Replica.Members;
using RaftMQ.Replica.Peers;

namespace RaftMQ.Replica.Tests.Members;

/// <summary>What is reported when the leader or the members change.</summary>
public sealed class ClusterMonitorTests
{
    private readonly SingleNode _node = new();
    private readonly ClusterMonitor _monitor;

    public ClusterMonitorTests()
    {
        var peers = new PeerDirectory(_node.Context);
        var bootstrap = new Bootstrap(_node.Context, peers, new RecoveredLog());
        _monitor = new ClusterMonitor(_node.Context, bootstrap, new AddressCheck(_node.Context, peers), peers);
    }

    [Fact]
    public void A_new_leader_is_reported_once()
    {
        _monitor.Update().ShouldBeTrue();
        _monitor.Update().ShouldBeFalse();

        _node.Reports.ShouldBe([new LeadershipGained(new Term(1))]);
    }

    [Fact]
    public void New_members_are_reported_when_they_are_committed()
    {
        _monitor.Update();
        _node.Reports.Clear();
        _node.Context.Core.ProposeMembership(default, _node.Context.Core.Membership!.WithLearner(TestCluster.MemberOf(2)));
        _monitor.Update();
        _node.Reports.ShouldBeEmpty();

        _node.Commit();
        _monitor.Update();

        _node.Reports.ShouldHaveSingleItem().ShouldBeOfType<MembersChanged>().Members.Count.ShouldBe(2);
    }
}
