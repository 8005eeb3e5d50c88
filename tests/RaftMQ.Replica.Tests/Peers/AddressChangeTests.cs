using RaftMQ.Consensus;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Peers;

/// <summary>A node starts with an address that differs from the one in the log. The node and its leader report that.</summary>
public sealed class AddressChangeTests
{
    private const string Elsewhere = "elsewhere:1";

    [Fact]
    public void An_isolated_node_reports_once_that_its_log_has_another_address_for_it()
    {
        TestCluster cluster = WithOneMoved(seed: 81, out TestNode moved);
        TestNode other = cluster.Nodes.First(node => node != moved && node != cluster.Leader);
        foreach (TestNode alone in new[] { moved, other })
        {
            alone.Kill();
            cluster.Isolate(alone.Id);
            alone.Start();
            alone.Reports.Clear();
        }

        cluster.Pass(900);
        moved.Reports.Remove(new NodeCutOff()).ShouldBeTrue();
        other.Reports.Remove(new NodeCutOff()).ShouldBeTrue();
        moved.Reports.ShouldBeEmpty("a leader may still connect and send a newer address");
        cluster.Until(() => moved.Reports.Count > 0);
        cluster.Pass(2_000);

        moved.Reports.ShouldHaveSingleItem().ShouldBe(new OwnAddressUnknown($"peer{moved.Id}:1", Elsewhere));
        other.Reports.ShouldBeEmpty("it is where the others look for it");
    }

    /// <summary>
    /// With a snapshot, the node knows at its start that its configuration is committed. The node does not know yet whether there
    /// is a newer configuration.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_node_that_has_caught_up_reports_an_outdated_address_in_its_file_once(bool hasSnapshot)
    {
        TestCluster cluster = WithOneMoved(seed: 82, out TestNode moved);
        cluster.Do(cluster.Leader!.Id, Ask.Create("orders"));
        for (int i = 0; hasSnapshot && moved.SnapshotsAsked == 0; i++)
        {
            i.ShouldBeLessThan(1_000);
            cluster.Do(cluster.Leader!.Id, Ask.Publish("orders", new byte[1_000]));
        }

        moved.Kill();
        moved.Reports.Clear();
        moved.Start();
        moved.Replica.Core.IsMembershipCommitted.ShouldBe(hasSnapshot);
        cluster.Until(() => moved.Replica.IsCaughtUp);
        cluster.Pass(2_000);

        ConfiguredAddressDiffers difference = moved.Reports.OfType<ConfiguredAddressDiffers>().ShouldHaveSingleItem();
        (difference.Configured.PeerAddress, difference.Configured.ClientAddress).ShouldBe(
            ($"peer{moved.Id}:1", $"client{moved.Id}:1"));
        (difference.Known!.PeerAddress, difference.Known.ClientAddress).ShouldBe((Elsewhere, "elsewhere:2"));
    }

    [Fact]
    public void A_leader_reports_once_that_a_member_without_a_link_has_another_address()
    {
        TestCluster cluster = WithOneMoved(seed: 83, out TestNode moved);
        TestNode leader = cluster.Leader!;
        PeerMetInput At(string address) => new(moved.Replica.Identity, address);
        PeerMetInput atHome = At($"peer{moved.Id}:1");
        PeerMetInput atNewHome = At(Elsewhere);
        leader.Reports.Clear();
        leader.Handle(atHome);
        cluster.Pass(300);
        leader.Handle(atNewHome);
        moved.Kill();
        cluster.Pass(300);
        leader.Handle(atNewHome);
        cluster.Pass(300);
        leader.Reports.OfType<MemberAddressWrong>().ShouldBeEmpty("first it had a link, then the right address");

        leader.Handle(atHome);
        cluster.Pass(100);
        leader.Handle(atHome);
        leader.Reports.OfType<MemberAddressWrong>().ShouldBeEmpty("a link takes its time");
        cluster.Pass(300);
        leader.Handle(atHome);
        cluster.Pass(300);

        leader.Reports.OfType<MemberAddressWrong>().ShouldHaveSingleItem().ShouldBe(
            new MemberAddressWrong(new NodeId(moved.Id), $"peer{moved.Id}:1", Elsewhere));
    }

    /// <summary>Creates three nodes. One has a new address in the log, but not in its configuration file.</summary>
    private static TestCluster WithOneMoved(int seed, out TestNode moved)
    {
        var cluster = new TestCluster(seed, nodes: 3, options => options with { SnapshotLogBytes = 64 * 1024 });
        TestNode leader = cluster.StartAndElect();
        TestNode other = moved = cluster.Nodes.First(node => node != leader);
        cluster.Change(new MemberMove(new NodeId(other.Id), Elsewhere, "elsewhere:2"));
        cluster.Until(() =>
            other.Replica.Core.Membership!.Find(new NodeId(other.Id))!.PeerAddress == Elsewhere
            && other.Replica.Core.IsMembershipCommitted);
        return cluster;
    }
}
