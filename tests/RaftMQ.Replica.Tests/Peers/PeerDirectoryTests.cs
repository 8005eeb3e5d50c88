using RaftMQ.Consensus;
using RaftMQ.Replica.Peers;
using RaftMQ.Storage.Identity;

namespace RaftMQ.Replica.Tests.Peers;

/// <summary>What a node remembers of the others.</summary>
public sealed class PeerDirectoryTests
{
    private readonly SingleNode _node = new();
    private readonly PeerDirectory _peers;

    public PeerDirectoryTests()
    {
        _peers = new PeerDirectory(_node.Context);
    }

    [Fact]
    public void A_link_is_with_one_incarnation_of_a_node()
    {
        var server = new ServerId(new NodeId(2), 5);
        _peers.OnLinkUp(server, new ClusterVersions(1, 3));

        _peers.IsLinked(server).ShouldBeTrue();
        _peers.IsLinked(new ServerId(server.Node, 4)).ShouldBeFalse();
        _peers.UnderstoodByLinked[server.Node].ShouldBe(new ClusterVersions(1, 3));

        _peers.OnLinkDown(new ServerId(server.Node, 4));
        _peers.IsLinked(server.Node).ShouldBeTrue("the link of the previous incarnation went down earlier");

        _peers.OnLinkDown(server);
        _peers.IsLinked(server.Node).ShouldBeFalse();
        _peers.UnderstoodByLinked.ShouldBeEmpty();
    }

    [Fact]
    public void An_unknown_node_of_the_same_cluster_is_a_visitor_until_it_has_gone()
    {
        Meet(2, _node.Context.Identity.Cluster);
        Meet(3, new ClusterId(99));
        _peers.Visits.ShouldBe([(new NodeId(2), "peer2:1")]);

        _peers.OnLinkUp(new ServerId(new NodeId(2), 1), default);
        _node.Pass(60_000);
        _peers.OnTick();
        _peers.Visits.Count().ShouldBe(1, "it has a link");

        _peers.OnLinkDown(new ServerId(new NodeId(2), 1));
        _peers.OnTick();
        _peers.Visits.ShouldBeEmpty();
    }

    [Fact]
    public void Unknown_nodes_do_not_displace_nodes_that_have_a_link()
    {
        Meet(2, ClusterId.None);
        _peers.OnLinkUp(new ServerId(new NodeId(2), 1), default);
        for (uint id = 3; id < 1_000; id++)
        {
            Meet(id, ClusterId.None);
        }

        _peers.TryGetIdentity(new NodeId(2), out _).ShouldBeTrue();
        _peers.TryGetIdentity(new NodeId(999), out _).ShouldBeTrue("the newest unknown node replaces another one");
        _peers.Identities.Count().ShouldBeLessThanOrEqualTo(4 * Membership.MaxMembers);
    }

    private void Meet(uint id, ClusterId cluster) =>
        _peers.OnMet(new ServerIdentity(cluster, new ServerId(new NodeId(id), 1)), $"peer{id}:1");
}
