using RaftMQ.Consensus;
using RaftMQ.Storage.Identity;
using RaftMQ.Transport.Tests.Support;

namespace RaftMQ.Transport.Tests;

/// <summary>Members are added, removed and moved while the network runs.</summary>
[Collection("loopback")]
public sealed class MembershipChangeTests
{
    private static readonly ClusterId Cluster = new(42);

    [Fact]
    public async Task Only_members_are_accepted()
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2);
        await using TestNode old = TestNode.Prepare(
            IdentityOf(1), ports, options => options with { Peers = new Dictionary<NodeId, string>() });
        await using TestNode newNode = TestNode.Prepare(new ServerIdentity(ClusterId.None, TestNode.Id(2)), ports);
        old.Start();
        newNode.Start();
        await old.Log.UntilLine("raftmq cluster add");
        old.Events.Of<RecordedEvents.Up>().ShouldBeEmpty();
        old.Events.Of<RecordedEvents.Reported>().ShouldBeEmpty("only members are reported");

        old.Network.SetPeers(PeersAt(ports, 2));
        await old.Events.UntilUp(newNode.Server);
        await newNode.Events.UntilUp(old.Server);

        old.Network.SetPeers(new Dictionary<NodeId, string>());
        await old.Events.UntilDown(newNode.Server);
        await newNode.Events.UntilDown(old.Server);
        await old.Log.UntilLine("it is no longer a member");
        old.Log.Lines.ShouldNotContain(line => line.Contains("reconnecting failed", StringComparison.Ordinal));
        old.Network.SetPeers(PeersAt(ports, 2));
        await old.Events.UntilUp(newNode.Server, times: 2);
    }

    [Fact]
    public async Task A_refused_node_of_the_same_cluster_is_reported_with_its_address()
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2, 3);
        await using TestNode outdated = TestNode.Start(
            IdentityOf(1), ports, options => options with { Peers = new Dictionary<NodeId, string>() });
        await using TestNode uninitialised = TestNode.Start(
            new ServerIdentity(ClusterId.None, TestNode.Id(3)), ports,
            options => options with { Peers = new Dictionary<NodeId, string>() });
        await using TestNode newer = TestNode.Start(
            IdentityOf(2), ports, options => options with { Address = "10.0.0.2:7001", Peers = PeersAt(ports, 1, 3) });

        await outdated.Events.UntilReported(IdentityOf(2));
        await uninitialised.Events.UntilReported(IdentityOf(2));
        outdated.Events.Of<RecordedEvents.Reported>()
            .ShouldAllBe(met => met == new RecordedEvents.Reported(IdentityOf(2), "10.0.0.2:7001"));
        outdated.Events.Of<RecordedEvents.Up>().ShouldBeEmpty();
        await outdated.Log.UntilLine("refused node 2 at", "its next attempt is accepted");
        await newer.Log.UntilLine("node 1 at", "the next attempt is accepted");
        outdated.Log.Lines.ShouldNotContain(
            line => line.Contains("raftmq cluster add", StringComparison.Ordinal), "nobody has to act");

        outdated.Network.SetPeers(PeersAt(ports, 2));
        await outdated.Events.UntilUp(newer.Server);
    }

    /// <summary>Addresses come from the log, so an invalid address would crash the node at every start.</summary>
    [Fact]
    public async Task An_invalid_address_of_one_member_does_not_affect_links_to_others()
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2);
        await using TestNode one = TestNode.Start(IdentityOf(1), ports,
            options => options with { Peers = new Dictionary<NodeId, string>() });
        await using TestNode two = TestNode.Start(IdentityOf(2), ports);

        one.Network.SetPeers(new Dictionary<NodeId, string>(PeersAt(ports, 2)) { [new NodeId(3)] = "nowhere" });

        await one.Events.UntilUp(two.Server);
        await one.Log.UntilLine("node 3", "raftmq cluster move 3 --client HOST:PORT --peer HOST:PORT --url http://HOST:PORT");
    }

    [Theory]
    [InlineData("")]
    [InlineData("nowhere")]
    public async Task An_invalid_address_in_a_hello_is_ignored(string address)
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2);
        await using TestNode outdated = TestNode.Start(
            IdentityOf(1), ports, options => options with { Peers = new Dictionary<NodeId, string>() });
        await using TestNode newer = TestNode.Start(
            IdentityOf(2), ports, options => options with { Address = address, Peers = PeersAt(ports, 1) });

        await outdated.Events.UntilReported(IdentityOf(2));
        outdated.Events.Of<RecordedEvents.Reported>().ShouldAllBe(met => met.Address == null);
    }

    [Fact]
    public async Task A_member_that_moves_keeps_its_link_and_is_found_at_the_new_address_later()
    {
        IReadOnlyDictionary<uint, int> before = TestNode.FreePorts(1, 2, 3);
        await using TestNode stays = TestNode.Start(
            IdentityOf(1), before, options => options with { Peers = PeersAt(before, 2) });
        TestNode moves = TestNode.Start(IdentityOf(2), before, options => options with { Peers = PeersAt(before, 1) });
        await stays.Events.UntilUp(moves.Server);

        // Node 2 moves to the port that was reserved for node 3.
        IReadOnlyDictionary<uint, int> after = new Dictionary<uint, int> { [1] = before[1], [2] = before[3] };
        stays.Network.SetPeers(PeersAt(after, 2));
        stays.Events.Of<RecordedEvents.Down>().ShouldBeEmpty();
        await moves.DisposeAsync();
        await stays.Events.UntilDown(moves.Server);

        await using TestNode moved = TestNode.Start(IdentityOf(2), after);
        await stays.Events.UntilUp(moved.Server, times: 2);
        await moved.Events.UntilUp(stays.Server);
    }

    [Fact]
    public async Task The_configured_address_is_tried_if_the_address_in_the_log_fails()
    {
        IReadOnlyDictionary<uint, int> configured = TestNode.FreePorts(1, 2, 3);
        await using TestNode stays = TestNode.Start(IdentityOf(1), configured, options =>
            options with
            {
                Peers = PeersAt(configured, 2),
            });
        stays.Network.SetPeers(PeersAt(new Dictionary<uint, int> { [2] = configured[3] }, 2));

        await using TestNode other = TestNode.Start(IdentityOf(2), configured, options =>
            options with
            {
                Peers = PeersAt(configured, 1),
            });
        await stays.Events.UntilUp(other.Server);
        await other.Events.UntilUp(stays.Server);
    }

    private static ServerIdentity IdentityOf(uint node) => new(Cluster, TestNode.Id(node));

    private static Dictionary<NodeId, string> PeersAt(IReadOnlyDictionary<uint, int> ports, params uint[] nodes) =>
        nodes.ToDictionary(node => new NodeId(node), node => $"127.0.0.1:{ports[node]}");
}
