using RaftMQ.Consensus;
using RaftMQ.Replica.Peers;
using RaftMQ.Storage.Identity;
using RaftMQ.Transport.Codec;
using RaftMQ.Transport.Handshakes;
using RaftMQ.Transport.Tests.Support;

namespace RaftMQ.Transport.Tests.Handshakes;

/// <summary>Which nodes accept each other, tested with real connections.</summary>
[Collection("loopback")]
public sealed class HandshakeTests
{
    private static readonly ClusterId Ours = new(42);
    private static readonly ClusterId Theirs = new(7);

    [Fact]
    public async Task A_link_with_an_uninitialised_node_stays_up_when_that_node_joins_the_cluster()
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2);
        await using TestNode initialised = TestNode.Start(new ServerIdentity(Ours, TestNode.Id(1)), ports);
        await using TestNode uninitialised = TestNode.Start(new ServerIdentity(ClusterId.None, TestNode.Id(2)), ports);
        await Task.WhenAll(initialised.Events.UntilUp(uninitialised.Server), uninitialised.Events.UntilUp(initialised.Server));

        uninitialised.Network.TrySend(new StatusReport(uninitialised.Server, initialised.Server, 1)).ShouldBeTrue();
        uninitialised.Identify(uninitialised.Self with { Cluster = Ours });
        uninitialised.Network.TrySend(new StatusReport(uninitialised.Server, initialised.Server, 2)).ShouldBeTrue();
        await initialised.Events.UntilMessages(2);

        initialised.Events.Of<RecordedEvents.Received>().Select(got => got.Cluster).ShouldBe([ClusterId.None, Ours]);
        initialised.Events.Of<RecordedEvents.Up>().Count.ShouldBe(1);
        initialised.Events.Of<RecordedEvents.Reported>()
            .ShouldContain(new RecordedEvents.Reported(new ServerIdentity(ClusterId.None, uninitialised.Server)));
    }

    /// <summary>Otherwise members that lost their disks could create a second cluster with this node.</summary>
    [Fact]
    public async Task A_node_without_data_says_which_cluster_it_joins()
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2);
        await using TestNode one = TestNode.Start(new ServerIdentity(ClusterId.None, TestNode.Id(1)), ports);
        await using TestNode two = TestNode.Start(new ServerIdentity(ClusterId.None, TestNode.Id(2)) { Joins = Theirs }, ports);

        await one.Events.UntilReported(two.Self);
        await two.Events.UntilReported(one.Self);
    }

    [Fact]
    public async Task Nodes_of_different_clusters_refuse_each_other_and_both_log_it()
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2);
        await using TestNode one = TestNode.Start(new ServerIdentity(Ours, TestNode.Id(1)), ports);
        await using TestNode two = TestNode.Start(new ServerIdentity(Theirs, TestNode.Id(2)), ports);

        await one.Events.UntilReported(two.Self);
        await two.Events.UntilReported(one.Self);
        await one.Log.UntilLine("node 2", "refused this node", "different clusters", "empty data folder");
        await one.Log.UntilLine("refused a connection from 2/66", "different clusters");
        await two.Log.UntilLine("node 1", "refused this node", "different clusters");

        one.Events.Of<RecordedEvents.Up>().ShouldBeEmpty();
        one.Network.TrySend(new StatusReport(one.Server, two.Server, 1)).ShouldBeFalse();
    }

    [Fact]
    public async Task A_refused_peer_is_accepted_after_it_has_left_its_cluster()
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2);
        await using TestNode one = TestNode.Start(new ServerIdentity(Ours, TestNode.Id(1)), ports, Soon);
        await using TestNode two = TestNode.Start(new ServerIdentity(Theirs, TestNode.Id(2)), ports, Soon);
        await one.Events.UntilReported(two.Self);

        two.Identify(new ServerIdentity(ClusterId.None, TestNode.Id(2, incarnation: 9)));

        await one.Events.UntilUp(two.Server);
        await two.Events.UntilUp(one.Server);
        one.Events.Of<RecordedEvents.Down>().ShouldBeEmpty();
    }

    [Fact]
    public async Task A_new_incarnation_of_a_connected_node_performs_a_new_handshake()
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2);
        await using TestNode one = TestNode.Start(new ServerIdentity(Ours, TestNode.Id(1)), ports);
        await using TestNode two = TestNode.Start(new ServerIdentity(Ours, TestNode.Id(2)), ports);
        ServerId before = two.Server;
        await Task.WhenAll(one.Events.UntilUp(before), two.Events.UntilUp(one.Server));

        two.Identify(new ServerIdentity(ClusterId.None, TestNode.Id(2, incarnation: 9)));
        await one.Events.UntilUp(two.Server);

        one.Events.Of<object>().Where(happened => happened is RecordedEvents.Up or RecordedEvents.Down).ShouldBe(
        [
            new RecordedEvents.Up(before, new ClusterVersions(1, 1)),
            new RecordedEvents.Down(before),
            new RecordedEvents.Up(two.Server, new ClusterVersions(1, 1)),
        ]);
        one.Network.TrySend(new StatusReport(one.Server, before, 1)).ShouldBeFalse();
        one.Network.TrySend(new StatusReport(one.Server, two.Server, 2)).ShouldBeTrue();
    }

    [Fact]
    public async Task A_link_ends_when_the_uninitialised_node_joins_another_cluster()
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2);
        await using TestNode one = TestNode.Start(new ServerIdentity(Ours, TestNode.Id(1)), ports);
        await using TestNode two = TestNode.Start(new ServerIdentity(ClusterId.None, TestNode.Id(2)), ports);
        await Task.WhenAll(one.Events.UntilUp(two.Server), two.Events.UntilUp(one.Server));

        two.Identify(two.Self with { Cluster = Theirs });

        await one.Events.UntilDown(two.Server);
        await two.Events.UntilDown(one.Server);
        await one.Log.UntilLine("different clusters");
    }

    [Fact]
    public async Task A_frame_from_another_cluster_closes_the_connection()
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2);
        await using TestNode node = TestNode.Start(new ServerIdentity(Ours, TestNode.Id(1)), ports);
        using RawPeer peer = await RawPeer.HandshakeAsync(ports[1], new ServerIdentity(Ours, TestNode.Id(2)), node.Server);

        await peer.SendAsync(Frames.Of(Theirs, new StatusReport(TestNode.Id(2), node.Server, 1)));

        HandshakeMessage response = await peer.ReadHandshakeMessageAsync();
        response.Reason.ShouldBe(RefusalReason.OtherCluster);
        (await peer.IsClosedAsync()).ShouldBeTrue();
        node.Events.Messages.ShouldBeEmpty();
    }

    [Theory]
    [InlineData(2, 3, RefusalReason.WrongNode)]
    [InlineData(9, 1, RefusalReason.NotAMember)]
    [InlineData(1, 1, RefusalReason.SameNode)]
    internal async Task A_refused_node_is_told_the_reason(uint node, uint expects, RefusalReason reason)
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2);
        await using TestNode acceptor = TestNode.Start(new ServerIdentity(Ours, TestNode.Id(1)), ports);
        using RawPeer peer = await RawPeer.ConnectAsync(ports[1]);

        await peer.SendAsync(Frames.Hello(new ServerIdentity(Ours, TestNode.Id(node)), TestNode.Id(expects)));

        HandshakeMessage response = await peer.ReadResponseAsync();
        response.Type.ShouldBe(FrameType.Refusal);
        response.Reason.ShouldBe(reason);
        response.Identity.ShouldBe(acceptor.Self);
        (await peer.IsClosedAsync()).ShouldBeTrue();
        string[] line = reason == RefusalReason.NotAMember
            ? [$"refused node {node} at", "not a member in this node's log", "its next attempt is accepted"]
            : [$"connection from {TestNode.Id(node)}", HandshakeRules.Advice(reason, false, Frames.Version1, Frames.Version1)];
        await acceptor.Log.UntilLine(line);
    }

    [Fact]
    public async Task Another_protocol_version_is_refused_and_logged()
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2);
        await using TestNode node = TestNode.Start(new ServerIdentity(Ours, TestNode.Id(1)), ports);
        using RawPeer peer = await RawPeer.ConnectAsync(ports[1]);
        byte[] hello = Frames.Hello(new ServerIdentity(Ours, TestNode.Id(2)), node.Server);
        hello[PeerNetwork.Magic.Length] = 1;

        await peer.SendAsync(hello);

        (await peer.ReadResponseAsync()).Reason.ShouldBe(RefusalReason.Version);
        (await peer.IsClosedAsync()).ShouldBeTrue();
        await node.Log.UntilLine(peer.Local.ToString()!, "version 1");
        node.Events.Of<RecordedEvents.Reported>().ShouldBeEmpty();
    }

    [Fact]
    public async Task A_second_incarnation_is_refused_until_the_first_has_disconnected()
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2);
        await using TestNode node = TestNode.Start(new ServerIdentity(Ours, TestNode.Id(1)), ports);
        var first = new ServerIdentity(Ours, TestNode.Id(2, incarnation: 5));
        var second = new ServerIdentity(Ours, TestNode.Id(2, incarnation: 6));
        RawPeer connected = await RawPeer.HandshakeAsync(ports[1], first, node.Server);

        using (RawPeer refused = await RawPeer.ConnectAsync(ports[1]))
        {
            await refused.SendAsync(Frames.Hello(second, node.Server));
            (await refused.ReadResponseAsync()).Reason.ShouldBe(RefusalReason.OtherIncarnation);
        }

        await node.Events.UntilReported(second);
        connected.Dispose();
        RefusalReason response;
        do
        {
            using RawPeer again = await RawPeer.ConnectAsync(ports[1]);
            await again.SendAsync(Frames.Hello(second, node.Server));
            response = (await again.ReadResponseAsync()).Reason;
        }
        while (response == RefusalReason.OtherIncarnation);

        response.ShouldBe(RefusalReason.None);
    }

    [Fact]
    public async Task A_second_connection_of_the_same_incarnation_replaces_the_first()
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2);
        await using TestNode node = TestNode.Start(new ServerIdentity(Ours, TestNode.Id(1)), ports);
        var peer = new ServerIdentity(Ours, TestNode.Id(2));
        using RawPeer first = await RawPeer.HandshakeAsync(ports[1], peer, node.Server);

        using RawPeer second = await RawPeer.HandshakeAsync(ports[1], peer, node.Server);
        (await first.IsClosedAsync()).ShouldBeTrue();

        await second.SendAsync(Frames.Of(Ours, new StatusReport(peer.Server, node.Server, 1)));
        await node.Events.UntilMessages(1);
    }

    [Fact]
    public async Task Messages_with_another_sender_or_receiver_than_in_the_handshake_are_dropped()
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2, 3);
        await using TestNode node = TestNode.Start(new ServerIdentity(Ours, TestNode.Id(1)), ports);
        var self = new ServerIdentity(Ours, TestNode.Id(2));
        using RawPeer peer = await RawPeer.HandshakeAsync(ports[1], self, node.Server);

        await peer.SendAsync(Frames.Of(Ours, new StatusReport(TestNode.Id(3), node.Server, 1)));
        await peer.SendAsync(Frames.Of(Ours, new StatusReport(TestNode.Id(2, incarnation: 9), node.Server, 2)));
        await peer.SendAsync(Frames.Of(Ours, new StatusReport(self.Server, TestNode.Id(1, incarnation: 9), 3)));
        await peer.SendAsync(Frames.Of(Ours, new StatusReport(self.Server, node.Server, 4)));
        await node.Events.UntilMessages(1);

        node.Events.Messages.ShouldBe([new StatusReport(self.Server, node.Server, 4)]);
    }

    private static PeerNetworkOptions Soon(PeerNetworkOptions options) =>
        options with { Timeouts = new PeerTimeouts { RefusedRedial = TimeSpan.FromMilliseconds(50) } };
}
