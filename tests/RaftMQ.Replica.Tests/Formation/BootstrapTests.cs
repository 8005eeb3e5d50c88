using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Formation;
using RaftMQ.Replica.Peers;
using RaftMQ.Storage.Identity;

namespace RaftMQ.Replica.Tests.Formation;

/// <summary>When a node without data creates a cluster, and which one it may join.</summary>
public sealed class BootstrapTests
{
    private static readonly ClusterId Fresh = new(50);
    private static readonly ClusterId Existing = new(7);

    [Fact]
    public void A_cluster_is_created_only_when_no_member_is_missing()
    {
        var node = new EmptyNode(1);
        node.Link(IdentityOf(2));

        node.Pass(60_000);
        node.ShouldWait(new WaitingForMembers(new EventList<Member>([TestCluster.MemberOf(3)]), IsMajorityEnough: false));
        node.Part.MissingMembers.ShouldHaveSingleItem().ShouldBe(new NodeId(3));

        node.Link(IdentityOf(3));
        node.Pass(10);
        node.Context.Identity.Cluster.ShouldBe(Fresh);
        node.Ports.Reports[^1].ShouldBe(new ClusterCreated(Fresh, Reachable: 3, Members: 3));
    }

    [Fact]
    public void Only_the_member_with_the_lowest_id_creates_a_cluster()
    {
        var node = new EmptyNode(2);
        node.Link(IdentityOf(1), IdentityOf(3));

        node.Pass(60_000);
        node.Pass(60_000);

        node.ShouldWait(new WaitingForCreator(new NodeId(1)));
    }

    [Fact]
    public void A_contact_from_an_initialised_node_prevents_a_new_cluster_for_half_a_minute()
    {
        var node = new EmptyNode(1);
        node.Link(IdentityOf(2), IdentityOf(3));
        node.Part.OnIntroduced(IdentityOf(9) with { Cluster = Existing }, isContact: true);

        node.Pass(29_999);
        node.ShouldWait(new WaitingToJoin(ClusterId.None));

        node.Pass(1);
        node.Context.Identity.Cluster.ShouldBe(Fresh);
    }

    [Fact]
    public void A_node_that_must_join_a_cluster_creates_none()
    {
        var node = new EmptyNode(1, joins: Existing);
        node.Link(IdentityOf(2), IdentityOf(3));

        node.Pass(60_000);

        node.ShouldWait(new WaitingToJoin(Existing));
    }

    [Fact]
    public void Another_member_that_must_join_a_cluster_prevents_a_new_one()
    {
        var node = new EmptyNode(1);
        node.Link(IdentityOf(2), IdentityOf(3) with { Joins = Existing });

        node.Pass(60_000);

        node.ShouldWait(new WaitingToJoin(ClusterId.None));
    }

    [Fact]
    public void A_node_that_must_join_a_cluster_refuses_another_one_and_reports_it_once()
    {
        var node = new EmptyNode(2, joins: Existing);
        var other = new ClusterId(99);

        node.Part.MayJoin(other, node.Ports.FirstEntry).ShouldBeFalse();
        node.Part.MayJoin(other, node.Ports.FirstEntry).ShouldBeFalse();
        node.Part.MayJoin(Existing, node.Ports.FirstEntry).ShouldBeTrue();

        node.Ports.Reports.ShouldHaveSingleItem().ShouldBe(new JoinRefused(other, Existing));
    }

    [Fact]
    public void A_node_may_join_only_by_a_first_entry_and_only_while_it_has_no_cluster()
    {
        var node = new EmptyNode(1);
        LogEntry later = node.Ports.Apply(Ask.Create("orders"));
        node.Part.MayJoin(Existing, later).ShouldBeFalse();
        node.Part.MayJoin(Existing, node.Ports.FirstEntry).ShouldBeTrue();

        node.Link(IdentityOf(2), IdentityOf(3));
        node.Pass(10);

        node.Part.MayJoin(Existing, node.Ports.FirstEntry).ShouldBeFalse();
    }

    private static ServerIdentity IdentityOf(uint id) => new(ClusterId.None, new ServerId(new NodeId(id), 10 + id));

    /// <summary>A node with an empty data folder. Nodes 1 to 3 are configured.</summary>
    private sealed class EmptyNode
    {
        private readonly PeerDirectory _peers;

        public EmptyNode(uint id, ClusterId joins = default)
        {
            ServerIdentity identity = IdentityOf(id) with { Joins = joins };
            var options = new ReplicaOptions
            {
                Members = [TestCluster.MemberOf(1), TestCluster.MemberOf(2), TestCluster.MemberOf(3)],
                Seed = 1,
                FreshCluster = Fresh,
                FreshSecret = default,
            };
            var log = new RecoveredLog();
            var core = new RaftCore(new RaftOptions { Self = identity.Server, Seed = 1 }, log);
            Context = new ReplicaContext(options, identity, core, new QueueEngine(), Ports);
            Context.UpdateTime(new TickInput(1_000, 1_700_000_000_000));
            _peers = new PeerDirectory(Context);
            Part = new Bootstrap(Context, _peers, log);
        }

        /// <summary>Records the reports, and has the entries of an existing cluster.</summary>
        public SingleNode Ports { get; } = new();

        public ReplicaContext Context { get; }

        public Bootstrap Part { get; }

        public void Link(params ServerIdentity[] others)
        {
            foreach (ServerIdentity other in others)
            {
                _peers.OnMet(other, address: null);
                _peers.OnLinkUp(other.Server, ClusterVersions.OfThisProgram);
            }
        }

        public void Pass(int milliseconds)
        {
            Context.UpdateTime(new TickInput(Context.NowMs + milliseconds, Context.WallMs + milliseconds));
            Part.OnTick();
        }

        /// <summary>The node has no cluster, and has reported the reason once.</summary>
        public void ShouldWait(ReplicaEvent reason)
        {
            Context.Identity.Cluster.IsSet.ShouldBeFalse();
            Ports.Reports.ShouldHaveSingleItem().ShouldBe(reason);
        }
    }
}
