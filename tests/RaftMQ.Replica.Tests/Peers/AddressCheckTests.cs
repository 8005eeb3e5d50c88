using RaftMQ.Consensus;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Peers;
using RaftMQ.Storage.Identity;

namespace RaftMQ.Replica.Tests.Peers;

/// <summary>Which differences between addresses are reported.</summary>
public sealed class AddressCheckTests
{
    [Fact]
    public void A_configuration_file_that_matches_the_members_is_not_reported()
    {
        var node = new SingleNode();
        new AddressCheck(node.Context, new PeerDirectory(node.Context)).CheckFile();

        node.Reports.ShouldBeEmpty();
    }

    [Fact]
    public void A_configuration_file_with_another_address_is_reported()
    {
        var node = new SingleNode(SingleNode.Options with { Members = [new Member(new NodeId(1), 1, "moved:1", "client1:1")] });
        new AddressCheck(node.Context, new PeerDirectory(node.Context)).CheckFile();

        node.Reports.ShouldHaveSingleItem().ShouldBeOfType<ConfiguredAddressDiffers>().Configured.PeerAddress.ShouldBe("moved:1");
    }

    [Fact]
    public void A_node_that_is_no_member_is_not_reported_as_unreachable()
    {
        var node = new SingleNode();
        var check = new AddressCheck(node.Context, new PeerDirectory(node.Context));
        check.OnMet(new ServerIdentity(node.Context.Identity.Cluster, new ServerId(new NodeId(2), 1)), "peer2:1");

        node.Pass(10_000);
        check.OnTick();

        node.Reports.ShouldBeEmpty();
    }
}
