using RaftMQ.Consensus;
using RaftMQ.Simulation.Cluster;

namespace RaftMQ.Simulation.Tests.Cluster;

/// <summary>
/// After a partial failure starts, the reachable majority follows one leader within two election timeouts. After it ends, all
/// nodes do. Then nothing changes any more. An idle cluster may first need two seconds to wake up
/// (src/RaftMQ.Replica/README.md#idle-clusters).
/// </summary>
public sealed class PartialFailureTests
{
    private const long Second = 1_000_000;
    private const long Millisecond = 1_000;
    private const long HourMs = 3_600_000;
    private const int StableTimeouts = 20;

    /// <summary>Two election timeouts, plus the time of the last votes.</summary>
    private const double MaxTimeouts = 2.1;

    public enum Fault
    {
        LeaderIsHeardByNobody,
        LeaderHearsNobody,
        LeaderIsCutOff,
        FollowerIsHeardByNobody,
        FollowerHearsNobody,
        FollowerIsCutOff,
        LeaderIsABridge,
        FollowerIsABridge,
        LeaderStandsStill,
        FollowerStandsStill,
        ClockOfTheLeaderJumps,
        ClockOfAFollowerJumps,
    }

    public static TheoryData<Fault> Faults => [.. Enum.GetValues<Fault>()];

    [Theory]
    [MemberData(nameof(Faults))]
    public void The_cluster_is_stable_after_two_election_timeouts(Fault fault)
    {
        foreach ((ulong seed, SimulatedCluster cluster)
            in ClustersWithLeader.Of(
                seeds: (ulong)Effort.Of(quick: 1, gate: 3, full: 12), plan =>
                    plan.InitialNodes is 3 or 5 or 7, conditions: null, comesUpWithin: 15 * Second))
        {
            cluster.Run(() => false, 2 * Second);
            SimulatedNode leader = SimulatedCluster.LeaderOf(cluster.Nodes)!;
            SimulatedNode victim = fault.ToString().Contains("Leader") ? leader : cluster.Nodes.First(node => node != leader);

            Term term = leader.Replica!.Core.CurrentTerm;
            bool mayBeIdle = cluster.Plan.Replica.IdleAfterMilliseconds is not null;
            double max = MaxTimeouts + (mayBeIdle ? 2.0 * Second / TimeoutUs(cluster) : 0);

            Strike(cluster, fault, victim, 1);
            double unrestWithIt = UnrestIn(cluster, [.. Going(cluster, fault, victim)], LengthOf(fault));
            Strike(cluster, fault, victim, -1);
            double unrestAfterIt = UnrestIn(cluster, [.. cluster.Nodes], StableTimeouts * TimeoutUs(cluster));

            unrestWithIt.ShouldBeLessThanOrEqualTo(max, $"seed {seed}");
            unrestAfterIt.ShouldBeLessThanOrEqualTo(MaxTimeouts, $"seed {seed}");
            if (fault is Fault.LeaderIsABridge or Fault.FollowerIsABridge)
            {
                // Every candidate with a vote starts a new term. So an unchanged term shows that there was no election.
                cluster.Nodes.ShouldAllBe(
                    node => node.Replica!.Core.CurrentTerm == term && node.Replica.Core.Leader == leader.Identity.Server,
                    $"seed {seed}");
            }
        }
    }

    private static long LengthOf(Fault fault) =>
        fault is Fault.LeaderStandsStill or Fault.FollowerStandsStill ? 30 * Second : 5 * Second;

    /// <summary>The nodes that still reach a majority.</summary>
    private static IEnumerable<SimulatedNode> Going(SimulatedCluster cluster, Fault fault, SimulatedNode victim) => fault switch
    {
        Fault.ClockOfAFollowerJumps or Fault.ClockOfTheLeaderJumps => cluster.Nodes,
        Fault.LeaderIsABridge or Fault.FollowerIsABridge =>
            cluster.Nodes.Where(node => node == SimulatedCluster.LeaderOf(cluster.Nodes)),
        _ => cluster.Nodes.Where(node => node != victim),
    };

    /// <summary>Starts a fault (1) or ends it (-1).</summary>
    private static void Strike(SimulatedCluster cluster, Fault fault, SimulatedNode victim, int sign)
    {
        switch (fault)
        {
            case Fault.LeaderIsHeardByNobody or Fault.FollowerIsHeardByNobody:
                Cut(cluster, victim, outgoing: sign, incoming: 0);
                break;
            case Fault.LeaderHearsNobody or Fault.FollowerHearsNobody:
                Cut(cluster, victim, outgoing: 0, incoming: sign);
                break;
            case Fault.LeaderIsCutOff or Fault.FollowerIsCutOff:
                Cut(cluster, victim, outgoing: sign, incoming: sign);
                break;
            case Fault.LeaderIsABridge or Fault.FollowerIsABridge:
                Split(cluster, victim, sign);
                break;
            case Fault.ClockOfTheLeaderJumps or Fault.ClockOfAFollowerJumps:
                victim.Clock.WallOffsetMs += sign * HourMs;
                break;
            case Fault.LeaderStandsStill or Fault.FollowerStandsStill when sign > 0:
                victim.Process!.Pause();
                break;
            default:
                victim.Process!.Resume();
                break;
        }
    }

    private static void Cut(SimulatedCluster cluster, SimulatedNode node, int outgoing, int incoming)
    {
        foreach (SimulatedNode other in cluster.Nodes.Where(other => other != node))
        {
            cluster.Network[node.Id, other.Id].Cuts += outgoing;
            cluster.Network[other.Id, node.Id].Cuts += incoming;
        }
    }

    /// <summary>Divides the other nodes into two sides that do not reach each other.</summary>
    private static void Split(SimulatedCluster cluster, SimulatedNode bridge, int cuts)
    {
        SimulatedNode[] others = [.. cluster.Nodes.Where(node => node != bridge)];
        foreach (SimulatedNode left in others[..(others.Length / 2)])
        {
            foreach (SimulatedNode right in others[(others.Length / 2)..])
            {
                cluster.Network[left.Id, right.Id].Cuts += cuts;
                cluster.Network[right.Id, left.Id].Cuts += cuts;
            }
        }
    }

    /// <summary>The time until these nodes follow one leader and do not change any more, in election timeouts.</summary>
    private static double UnrestIn(SimulatedCluster cluster, List<SimulatedNode> nodes, long time)
    {
        long began = cluster.Now;
        long timeout = TimeoutUs(cluster);
        long lastUnrest = began;
        Term term = default;
        while (cluster.Now < began + time)
        {
            cluster.Run(() => false, Millisecond);
            cluster.Findings.First.ShouldBeNull();
            SimulatedNode? leader = SimulatedCluster.LeaderOf(nodes);
            bool isStill = leader is not null && leader.Replica!.Core.CurrentTerm == term && nodes.TrueForAll(
                node => node.Replica!.Core is { } core && core.Leader == leader.Identity.Server && core.CurrentTerm == term);
            term = leader?.Replica!.Core.CurrentTerm ?? default;
            lastUnrest = isStill ? lastUnrest : cluster.Now;
        }

        return (double)(lastUnrest - began) / timeout;
    }

    private static long TimeoutUs(SimulatedCluster cluster) =>
        cluster.Nodes.Max(node =>
            node.Replica!.Core.ElectionTimeoutTicks) * cluster.Plan.Replica.Raft.TickMilliseconds * Millisecond;
}
