using RaftMQ.Consensus;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests;

/// <summary>
/// A node starts with an address that differs from the one in the log. The node and its leader
/// report that.
/// </summary>
public sealed class Addresses
{
    private const string Elsewhere = "elsewhere:1";

    [Fact]
    public void An_isolated_node_reports_once_that_its_log_has_another_address_for_it()
    {
        World world = WithOneMoved(seed: 81, out WorldNode moved);
        WorldNode other = world.Nodes.First(node => node != moved && node != world.Leader);
        foreach (WorldNode alone in new[] { moved, other })
        {
            alone.Kill();
            world.Isolate(alone.Id);
            alone.Start();
            alone.Reports.Clear();
        }

        world.Pass(900);
        moved.Reports.ShouldBeEmpty("a leader may still connect and send a newer address");
        world.Until(() => moved.Reports.Count > 0);
        world.Pass(2_000);

        moved.Reports.ShouldHaveSingleItem().ShouldBe(new OwnAddressUnknown($"peer{moved.Id}:1", Elsewhere));
        other.Reports.ShouldBeEmpty("it is where the others look for it");
    }

    /// <summary>
    /// With a snapshot, the node knows at its start that its configuration is committed. It does
    /// not know yet whether there is a newer one.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_node_that_has_caught_up_reports_an_outdated_address_in_its_file_once(bool hasSnapshot)
    {
        World world = WithOneMoved(seed: 82, out WorldNode moved);
        world.Do(world.Leader!.Id, Ask.Create("orders"));
        for (int i = 0; hasSnapshot && moved.SnapshotsAsked == 0; i++)
        {
            i.ShouldBeLessThan(1_000);
            world.Do(world.Leader!.Id, Ask.Publish("orders", new byte[1_000]));
        }

        moved.Kill();
        moved.Reports.Clear();
        moved.Start();
        moved.Replica.Core.IsMembershipCommitted.ShouldBe(hasSnapshot);
        world.Until(() => moved.Replica.IsCaughtUp);
        world.Pass(2_000);

        ConfiguredAddressDiffers difference = moved.Reports.OfType<ConfiguredAddressDiffers>().ShouldHaveSingleItem();
        (difference.Configured.PeerAddress, difference.Configured.ClientAddress).ShouldBe(
            ($"peer{moved.Id}:1", $"client{moved.Id}:1"));
        (difference.Known!.PeerAddress, difference.Known.ClientAddress).ShouldBe((Elsewhere, "elsewhere:2"));
    }

    [Fact]
    public void A_leader_reports_once_that_a_member_without_a_link_has_another_address()
    {
        World world = WithOneMoved(seed: 83, out WorldNode moved);
        WorldNode leader = world.Leader!;
        PeerMetInput At(string address) => new(moved.Replica.Identity, address);
        PeerMetInput atHome = At($"peer{moved.Id}:1");
        PeerMetInput atNewHome = At(Elsewhere);
        leader.Reports.Clear();
        leader.Handle(atHome);
        world.Pass(300);
        leader.Handle(atNewHome);
        moved.Kill();
        world.Pass(300);
        leader.Handle(atNewHome);
        world.Pass(300);
        leader.Reports.OfType<MemberAddressWrong>().ShouldBeEmpty("first it had a link, then the right address");

        leader.Handle(atHome);
        world.Pass(100);
        leader.Handle(atHome);
        leader.Reports.OfType<MemberAddressWrong>().ShouldBeEmpty("a link takes its time");
        world.Pass(300);
        leader.Handle(atHome);
        world.Pass(300);

        leader.Reports.OfType<MemberAddressWrong>().ShouldHaveSingleItem().ShouldBe(
            new MemberAddressWrong(new NodeId(moved.Id), $"peer{moved.Id}:1", Elsewhere));
    }

    /// <summary>
    /// Creates three nodes. One has a new address in the log, but not in its configuration file.
    /// </summary>
    private static World WithOneMoved(int seed, out WorldNode moved)
    {
        var world = new World(seed, nodes: 3, options => options with { SnapshotLogBytes = 64 * 1024 });
        WorldNode leader = world.StartAndElect();
        WorldNode other = moved = world.Nodes.First(node => node != leader);
        world.Change(new MemberMove(new NodeId(other.Id), Elsewhere, "elsewhere:2"));
        world.Until(() =>
            other.Replica.Core.Membership!.Find(new NodeId(other.Id))!.PeerAddress == Elsewhere
            && other.Replica.Core.IsMembershipCommitted);
        return world;
    }
}
