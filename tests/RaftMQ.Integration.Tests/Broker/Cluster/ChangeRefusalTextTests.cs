using RaftMQ.Broker.Cluster;
using RaftMQ.Consensus;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Integration.Tests.Broker.Cluster;

/// <summary>What an operator reads when a change of the cluster is not possible.</summary>
public sealed class ChangeRefusalTextTests
{
    private static readonly NodeId One = new(1);
    private static readonly NodeId Four = new(4);

    private static readonly (ChangeRefusal Refusal, string Text)[] Rows =
    [
        (new AddressInUse(One, "peer:1", "client:1"),
            "node 1 is a member at peer:1 for peers and client:1 for clients; choose other addresses"),
        (new MemberHasOtherAddresses(new Member(One, 5, "peer:1", "client:1"), new Member(One, 0, "peer:2", "client:2")),
            "node 1 is a member already, at peer:1 for peers and client:1 for clients; give a new node an unused id; "
            + "if this node has moved: raftmq cluster move 1 --client client:2 --peer peer:2"),
        (new TooManyMembers(9),
            "there are 9 other members already, and a cluster has at most 9; remove one first: raftmq cluster remove"),
        (new AlreadyReplacing(Four, One), "node 4 is already replacing node 1; remove node 4 first, or wait"),
        (new AlreadyBeingReplaced(One, Four), "node 4 is already replacing node 1; remove node 4 first"),
        (new MemberDoesNotReplace(Four, One, IsLearner: true),
            "node 4 is a member already and does not replace node 1; remove node 4 first, and ask again"),
        (new MemberDoesNotReplace(Four, One, IsLearner: false),
            "node 4 is a member already and does not replace node 1; to only remove node 1: raftmq cluster remove 1"),
        (new MemberIsStandby(Four), "node 4 is a standby; to make it a voter: raftmq cluster promote 4"),
        (new MemberIsNoStandby(One),
            "node 1 is a voter, or is becoming one; to make it a standby, remove it first: raftmq cluster remove 1"),
        (new SelfReplacement(One),
            "node 1 cannot replace itself; a node whose disk was lost joins again when it starts with an empty folder"),
        (new LastVoter(One), "node 1 is the last voter, and a cluster needs at least one; add another node first"),
        (new NotAVoter(Four), "node 4 is not a voter of this cluster; see raftmq cluster status"),
        (new NotAMember(Four), "node 4 is not a member of this cluster; see raftmq cluster status"),
        (new VersionNotSupported(Four, new ClusterVersions(1, 2), 3),
            "node 4 supports versions 1 to 2, and the cluster is at version 3: "
            + "on that node, run a release of raftmq that supports this version"),
        (new MajorityUnreachable(2),
            "of the 2 nodes that would vote after this change, fewer than a majority respond at the moment"),
        (new NoOtherVoter(), "there is no other voter; add a node first: raftmq cluster add"),
        (new TransferTargetNotReady(Four),
            "node 4 does not respond at the moment, or is far behind; "
            + "see raftmq cluster status; ask again when it has caught up"),
        (new TransferTargetNotReady(Node: null),
            "no other voter responds at the moment, or all are far behind; see raftmq cluster status; "
            + "ask again when one has caught up"),
        (new TransferTimedOut(),
            "no node took over within an election timeout, and this node still leads; ask again, or name another node"),
    ];

    [Fact]
    public void A_refusal_says_why_and_what_to_do()
    {
        foreach ((ChangeRefusal refusal, string text) in Rows)
        {
            ChangeRefusalText.Describe(refusal).ShouldBe(text);
        }
    }

    [Fact]
    public void Every_kind_of_refusal_has_a_row() =>
        typeof(ChangeRefusal).Assembly.GetTypes()
            .Where(type => type.IsSubclassOf(typeof(ChangeRefusal)))
            .Except(Rows.Select(row => row.Refusal.GetType()))
            .ShouldBeEmpty();
}
