using RaftMQ.Consensus;
using RaftMQ.Replica.Members;
using RaftMQ.Replica.Peers;
using RaftMQ.Storage.Identity;

namespace RaftMQ.Replica.Tests.Members;

/// <summary>When a node reports that its cluster has lost too many data folders.</summary>
public sealed class LostFolderMonitorTests
{
    private readonly FollowerContext _node = new();
    private readonly PeerDirectory _peers;
    private readonly LostFolderMonitor _monitor;

    public LostFolderMonitorTests()
    {
        _peers = new PeerDirectory(_node.Replica);
        _monitor = new LostFolderMonitor(_node.Replica, _peers);
    }

    [Fact]
    public void A_voter_that_returned_without_data_is_lost_if_the_others_are_no_majority()
    {
        _monitor.OnTick();
        _monitor.Nodes.ShouldBeEmpty("nothing is known about node 2");

        MeetNode2(incarnation: 99);
        _monitor.OnTick();
        _monitor.Nodes.ShouldBe([FollowerContext.Leader.Node]);

        MeetNode2(FollowerContext.Leader.Incarnation);
        _monitor.OnTick();
        _monitor.Nodes.ShouldBeEmpty("the old folder is back");
    }

    [Fact]
    public void Nothing_is_lost_while_there_is_a_leader()
    {
        _node.HearFromLeader();
        MeetNode2(incarnation: 99);

        _monitor.OnTick();

        _monitor.Nodes.ShouldBeEmpty();
    }

    private void MeetNode2(ulong incarnation) => _peers.OnMet(
        new ServerIdentity(ClusterId.None, new ServerId(FollowerContext.Leader.Node, incarnation)), address: null);
}
