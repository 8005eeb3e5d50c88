using System.Net;
using RaftMQ.Consensus;
using RaftMQ.Replica.Peers;
using RaftMQ.Storage.Identity;
using RaftMQ.Transport.Tests.Support;

namespace RaftMQ.Transport.Tests.Links;

/// <summary>Links between real networks on the loopback interface.</summary>
[Collection("loopback")]
public sealed class PeerLinkTests
{
    private static readonly ClusterId Cluster = new(42);

    [Fact]
    public async Task Three_nodes_exchange_messages_in_order()
    {
        const int Count = 20_000;
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2, 3);
        TestNode[] nodes = [.. ports.Keys.Select(node => TestNode.Start(new ServerIdentity(Cluster, TestNode.Id(node)), ports))];
        await Task.WhenAll(nodes.SelectMany(a => nodes.Where(b => a != b).Select(b => a.Events.UntilUp(b.Server))));

        await Task.WhenAll(nodes.Select(from => Task.Run(() =>
        {
            for (int i = 0; i < Count; i++)
            {
                foreach (TestNode to in nodes.Where(node => node != from))
                {
                    from.Network.TrySend(new StatusReport(from.Server, to.Server, i)).ShouldBeTrue();
                }
            }
        })));

        foreach (TestNode to in nodes)
        {
            await to.Events.UntilMessages(2 * Count);
            foreach (TestNode from in nodes.Where(node => node != to))
            {
                to.Events.Messages.Cast<StatusReport>().Where(message => message.From == from.Server)
                    .Select(message => message.WallMs)
                    .ShouldBe(Enumerable.Range(0, Count).Select(i => (long)i));
            }

            to.Events.Of<RecordedEvents.Received>().ShouldAllBe(got => got.Cluster == Cluster);
        }

        await Task.WhenAll(nodes.Select(node => node.DisposeAsync().AsTask()));
    }

    [Fact]
    public async Task The_parts_of_a_large_message_are_signs_of_life()
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2);
        await using TestNode node = TestNode.Start(new ServerIdentity(Cluster, TestNode.Id(1)), ports);
        using RawPeer peer = await RawPeer.HandshakeAsync(ports[1], new ServerIdentity(Cluster, TestNode.Id(2)), node.Server);
        byte[] frame = Frames.Of(Cluster, new BatchMessage(TestNode.Id(2), node.Server, new byte[350_000]));

        foreach ((int before, byte[] part) in frame.Chunk(100_000).SkipLast(1).Index())
        {
            await peer.SendAsync(part);
            await Eventually.TrueAsync(() => node.Events.Progress.Count > before, () => $"part {before} was not reported");
        }

        node.Events.Progress.ShouldAllBe(sender => sender == TestNode.Id(2));
        node.Events.Messages.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_node_that_listens_on_all_addresses_can_be_reached_with_IPv4()
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2);
        await using TestNode one = TestNode.Start(new ServerIdentity(Cluster, TestNode.Id(1)), ports);
        await using TestNode two = TestNode.Start(
            new ServerIdentity(Cluster, TestNode.Id(2)), ports,
            options => options with { Listen = new IPEndPoint(IPAddress.IPv6Any, ports[2]) });

        await one.Events.UntilUp(two.Server);
        await two.Events.UntilUp(one.Server);
    }

    [Fact]
    public async Task A_peer_is_reported_down_when_it_stops_and_up_when_it_returns()
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2);
        await using TestNode stays = TestNode.Start(new ServerIdentity(Cluster, TestNode.Id(1)), ports);
        TestNode ends = TestNode.Start(new ServerIdentity(Cluster, TestNode.Id(2)), ports);
        await stays.Events.UntilUp(ends.Server);

        await ends.DisposeAsync();
        await stays.Events.UntilDown(ends.Server);
        stays.Network.TrySend(new StatusReport(stays.Server, ends.Server, 1)).ShouldBeFalse();

        await using TestNode back = TestNode.Start(ends.Self, ports);
        await stays.Events.UntilUp(back.Server, times: 2);
        await back.Events.UntilUp(stays.Server);
        stays.Network.TrySend(new StatusReport(stays.Server, back.Server, 2)).ShouldBeTrue();
        await back.Events.UntilMessages(1);
        back.Events.Messages.ShouldBe([new StatusReport(stays.Server, back.Server, 2)]);
    }
}
