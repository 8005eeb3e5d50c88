using RaftMQ.Consensus;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Tests.Cluster;

/// <summary>
/// One of three voters is replaced, and one of the four nodes is killed after any event of the change. The cluster tolerates this
/// failure at every step. When the killed node is back, a repeated request completes the change.
/// </summary>
public sealed class ReplacementUnderKillsTests
{
    private const long Second = 1_000_000;
    private const int EventsAfter = 5;

    public enum Role
    {
        Leader,
        OtherFollower,
        Leaves,
        Comes,
    }

    public static TheoryData<Role, bool> Victims => new(
        from role in Enum.GetValues<Role>()
        from leaderLeaves in new[] { false, true }
        where !(leaderLeaves && role == Role.Leaves)
        where Effort.Tier == Tier.Full || (role, leaderLeaves) is (Role.Leader, true) or (Role.Comes, false)
        select (role, leaderLeaves));

    [Theory, Slow]
    [MemberData(nameof(Victims))]
    public void The_other_nodes_continue_and_the_change_is_completed(Role victim, bool leaderLeaves)
    {
        long events = EventsOf(leaderLeaves);
        HashSet<string> struck = [];
        for (long after = 0; after <= events; after++)
        {
            var replacement = new Replacement(leaderLeaves);
            replacement.Ask(after);
            struck.Add(replacement.Step);

            SimulatedNode killed = replacement.NodeOf(victim);
            string when = $"killed after {after} events: {replacement.Step}";
            killed.StaysDown = true;
            killed.Kill(powerIsLost: true);
            replacement.RequireProgress(killed, when);

            killed.StaysDown = false;
            killed.Start();
            replacement.RequireCompletion(when);
        }

        struck.ShouldBeSubsetOf(["not named", "learner", "joint", "done"]);
        struck.Count.ShouldBe(4, string.Join(", ", struck));
    }

    /// <summary>How many events a replacement takes without a failure, plus some more.</summary>
    private static long EventsOf(bool leaderLeaves)
    {
        var replacement = new Replacement(leaderLeaves);
        long before = replacement.Cluster.Events;
        replacement.Ask();
        replacement.Cluster.Run(() => replacement.IsDone, 10 * Second).ShouldBeTrue();
        return replacement.Cluster.Events - before + EventsAfter;
    }

    /// <summary>A cluster of three nodes, and a fourth node that replaces one of them.</summary>
    private sealed class Replacement
    {
        private readonly SimulatedNode _leader;
        private readonly SimulatedNode _leaves;
        private readonly SimulatedNode _comes;

        public Replacement(bool leaderLeaves)
        {
            (_, Cluster) = ClustersWithLeader.Of(
                seeds: 100, plan =>
                    plan.InitialNodes == 3 && plan.Nodes > 3, conditions: null, comesUpWithin: 15 * Second, FaultKind.Membership)
                    .First();
            Cluster.Run(() => false, Second);
            _leader = SimulatedCluster.LeaderOf(Cluster.Nodes)!;
            _leaves = leaderLeaves ? _leader : Cluster.Nodes.First(node => node != _leader);
            _comes = Cluster.Nodes[4];
        }

        public SimulatedCluster Cluster { get; }

        private Membership InForce => SimulatedCluster.LeaderOf(Cluster.Nodes)!.Replica!.Core.Membership!;

        /// <summary>The step of the change, by the newest configuration in any log.</summary>
        public string Step
        {
            get
            {
                Membership newest = Cluster.Nodes.Where(node => node.Replica is { IsMember: true }).Select(
                    node => node.Replica!.Core).MaxBy(core => (core.Log.Last.Term.Value, core.Log.Last.Index.Value))!.Membership!;
                return newest.IsJoint ? "joint" : newest.Find(NumberOf(_comes)) is not { } newcomer ? "not named"
                    : newcomer.Suffrage == Suffrage.Learner ? "learner" : "done";
            }
        }

        public bool IsDone =>
            SimulatedCluster.LeaderOf(
                Cluster.Nodes)?.Replica is { Core: { Membership: { IsJoint: false } now, IsMembershipCommitted: true } }
            && now.Find(NumberOf(_comes)) is { Suffrage: Suffrage.Voter } && now.Find(NumberOf(_leaves)) is null;

        public SimulatedNode NodeOf(Role role) => role switch
        {
            Role.Leader => _leader,
            Role.Leaves => _leaves,
            Role.Comes => _comes,
            _ => Cluster.Nodes.First(node => node != _leader && node != _leaves && node.Id <= 3),
        };

        /// <summary>Sends the request, and waits for the given number of events.</summary>
        public void Ask(long events = 0)
        {
            long before = Cluster.Events;
            SimulatedNode? leader = SimulatedCluster.LeaderOf(Cluster.Nodes);
            if (leader is not null)
            {
                Cluster.Faults.Ask(new MemberReplacement(NumberOf(_leaves), Plan.MemberOf(_comes.Id)), leader);
            }

            Cluster.Run(() => Cluster.Events >= before + events, 10 * Second);
        }

        /// <summary>Another node is the leader, everything in its log is committed, and it keeps its majority.</summary>
        public void RequireProgress(SimulatedNode killed, string when)
        {
            Cluster.Run(() => Going(killed), 3 * Second).ShouldBeTrue($"{when}; {Cluster.Findings.First}");
            Cluster.Run(() => false, 2 * Second);
            Going(killed).ShouldBeTrue($"{when}; {Cluster.Findings.First}");
        }

        public void RequireCompletion(string when)
        {
            for (int attempt = 0; attempt < 20 && !IsDone; attempt++)
            {
                Ask();
                Cluster.Run(() => IsDone, Second);
            }

            IsDone.ShouldBeTrue($"{when}; {Step}; {Cluster.Findings.First}");
            InForce.Members.Count.ShouldBe(3, when);
            Cluster.Findings.First.ShouldBeNull(when);
        }

        private bool Going(SimulatedNode killed) =>
            SimulatedCluster.LeaderOf(Cluster.Nodes.Where(node => node != killed))?.Replica!.Core is { } core
            && core.CommitIndex == core.Log.Last.Index;

        private static NodeId NumberOf(SimulatedNode node) => new((uint)node.Id);
    }
}
