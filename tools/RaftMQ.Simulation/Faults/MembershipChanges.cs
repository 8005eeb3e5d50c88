using RaftMQ.Consensus;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Invariants;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Faults;

/// <summary>
/// Simulates an operator who adds, removes, replaces and moves nodes, including the leader, and transfers leadership. In half of
/// the simulations the operator waits for the end of each change. In the other half the operator does not wait, repeats some
/// requests, and sends some requests to a random node. The nodes that may lose their data (<see cref="Runs.Plan.Vulnerable"/>)
/// always stay a minority. Otherwise even a correct cluster could lose committed entries. In half of the simulations the operator
/// also adds, promotes and removes standbys, and tries <c>raftmq recover</c> on copies of their disks.
/// </summary>
internal sealed class MembershipChanges(SimulatedCluster cluster, RandomSource random, bool isHasty)
{
    private readonly ConcurrentAdditions _additions = new(cluster, random.Fork(1));
    private readonly RandomSource? _standbys = random.Fork(2).Percent(50) ? random.Fork(3) : null;
    private int _moves;

    public static void Plan(SimulatedCluster cluster, Plan plan, long events)
    {
        if (!plan.IsOn(FaultKind.Membership))
        {
            return;
        }

        RandomSource random = plan.RandomFor(FaultKind.Membership);
        var changes = new MembershipChanges(cluster, random.Fork(2), random.Fork(3).Percent(50));
        for (long left = random.Between(10, 60); left > 0; left--)
        {
            cluster.Faults.When(random.Between(0, events), changes.Next);
        }
    }

    private void Next()
    {
        if (cluster.Model.Cluster?.Committed.Configuration.Membership is not { } membership)
        {
            return;
        }

        _additions.StartWhenAdded(membership);
        foreach (Member standby in membership.Members.Where(member => member.IsStandby))
        {
            StandbyRules.TryRecovery(cluster, cluster.Nodes[(int)standby.Node.Value], _standbys!.Next());
        }

        // Also wait for uncommitted configurations on any node, because such a configuration may still come into force.
        bool isSettled = !membership.IsJoint && !cluster.Faults.AwaitsChanges && !cluster.Model.Configurations.AnyIsUncommitted();
        if (!isHasty && !isSettled)
        {
            return;
        }

        SimulatedNode? asked = isHasty && random.Percent(20) ? cluster.Nodes[(int)random.Between(1, cluster.Nodes.Count)]
            : SimulatedCluster.LeaderOf(cluster.Nodes);
        do
        {
            Ask(asked, membership);
        }
        while (isHasty && random.Percent(30));
    }

    private void Ask(SimulatedNode? asked, Membership membership)
    {
        if (asked is not { IsRunning: true } || Draw(membership, (uint)asked.Id) is not { } change
            || !cluster.Faults.KeepsIntactMajority(change))
        {
            return;
        }

        _additions.DelaySome(change);
        cluster.Faults.Ask(change, asked);
        if (isHasty && random.Percent(25))
        {
            cluster.Faults.Ask(change, asked);
        }
    }

    private ClusterChange? Draw(Membership membership, uint asked)
    {
        NodeId[] voters =
            [.. membership.Members.Where(member => member.Suffrage == Suffrage.Voter).Select(member => member.Node)];
        int[] others = [.. cluster.Nodes.Select(node => node.Id).Where(node => membership.Find(new NodeId((uint)node)) is null)];
        NodeId leaves = random.Percent(25) && voters.Contains(new NodeId(asked)) ? new NodeId(asked)
            : voters[random.Below(voters.Length)];
        Member? comes = others.Length > 0 ? Runs.Plan.MemberOf(others[random.Below(others.Length)]) : null;
        NodeId[] standbys = [.. membership.Members.Where(member => member.IsStandby).Select(member => member.Node)];
        NodeId? standby = standbys.Length > 0 ? standbys[_standbys!.Below(standbys.Length)] : null;
        return (_standbys?.Below(20), standby) switch
        {
            ( < 3, _) or ( < 10, null) when comes is not null => new MemberAddition(comes with { IsStandby = true }),
            (3, { } node) => new StandbyPromotion(node, null),
            (4, { } node) => new StandbyPromotion(node, leaves),
            (5, { } node) => new MemberRemoval(node),
            (6, { } node) => new LeadershipTransfer(node),
            _ => DrawForVoters(leaves, comes),
        };
    }

    private ClusterChange? DrawForVoters(NodeId leaves, Member? comes)
    {
        return random.Below(12) switch
        {
            < 4 when comes is not null => new MemberAddition(comes),
            < 6 when comes is not null => new MemberReplacement(leaves, comes),
            < 9 => new MemberRemoval(leaves),
            9 => new MemberMove(leaves, $"peer{leaves}:{++_moves + 1}", $"client{leaves}:1"),
            10 => new LeadershipTransfer(leaves),
            11 => new LeadershipTransfer(null),
            _ => null,
        };
    }
}
