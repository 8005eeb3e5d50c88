using RaftMQ.Consensus;
using RaftMQ.Simulation.Cluster;

namespace RaftMQ.Simulation.Runs;

/// <summary>
/// The leader of a healthy majority must stay (I19), with one exception. Another node may have won a pre-vote during the faults,
/// and so have a higher term than the leader. Any response with that term deposes the leader (Figure 2), and the node can follow
/// again only in this way. Pre-votes only keep a node from raising its term further (thesis §9.6). So the exception ends with the
/// first leader that has reached the highest term of the time of the faults.
/// </summary>
internal static class StableLeader
{
    /// <param name="findLeader">Returns the leader of the healthy nodes.</param>
    /// <param name="stableUs">For how long a leader must stay.</param>
    /// <param name="expectLeader">Waits until all healthy nodes follow one leader.</param>
    public static IEnumerable<Wait> Expect(
        SimulatedCluster cluster, Func<SimulatedNode?> findLeader, long stableUs, Func<IEnumerable<Wait>> expectLeader)
    {
        Term highest = cluster.HighestTerm;
        while (true)
        {
            int changes = cluster.LeaderChanges;
            bool hasOldTerm = findLeader()?.Replica?.Core.CurrentTerm < highest;
            NodeId? leader = findLeader()?.Replica?.Identity.Server.Node;
            yield return new Wait(cluster, () => hasOldTerm && cluster.LeaderChanges > changes, stableUs);

            // A leader change is allowed if the former leader has left the cluster. A learner that has just caught up may have
            // replaced it.
            bool hasLeft = leader is { } former
                && cluster.Model.Cluster?.Committed.Configuration.Membership?.Find(former) is null;
            if (cluster.LeaderChanges == changes || hasLeft || cluster.Findings.First is not null)
            {
                yield break;
            }

            if (!hasOldTerm)
            {
                cluster.Findings.Report("I19", "the leader has changed without a reason");
                yield break;
            }

            foreach (Wait wait in expectLeader())
            {
                yield return wait;
            }
        }
    }
}
