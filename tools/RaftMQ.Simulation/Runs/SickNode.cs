using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Invariants;

namespace RaftMQ.Simulation.Runs;

/// <summary>
/// A node whose disk hangs during the liveness phase, while its links are healthy. Its consumers must not keep their messages
/// from the consumers of the healthy majority for more than 30 s (I27).
/// </summary>
internal sealed class SickNode(SimulatedCluster cluster, SimulatedNode node)
{
    private const long LimitUs = 30_000_000;

    public SimulatedNode Node => node;

    /// <summary>Waits until the run of the node has ended with all its consumers, and then stops the node.</summary>
    public IEnumerable<Wait> ExpectEndOfRun()
    {
        if (WaitsForDisk && HasRun())
        {
            // Each new leader measures the silence of the node from the beginning.
            Wait wait;
            int leaderChanges;
            do
            {
                leaderChanges = cluster.LeaderChanges;
                yield return wait = new Wait(cluster, () => !WaitsForDisk || !HasRun(), LimitUs);
            }
            while (!wait.IsMet && cluster.LeaderChanges > leaderChanges && cluster.Findings.First is null);

            if (wait.IsMet)
            {
                cluster.Situations.Count(Situation.RunEndedByHungDisk);
            }
            else if (cluster.Findings.First is null)
            {
                cluster.Findings.Report("I27", $"node {node.Id} may still have consumers, although its disk has hung for 30 s");
            }
        }

        node.StaysDown = true;
        node.Kill(powerIsLost: false);
    }

    /// <summary>A node that needs no read serves its consumers well, even if a read would hang.</summary>
    private bool WaitsForDisk => node.Process?.DiskThreads.HasHungWork == true;

    private bool HasRun()
    {
        ReferenceMachine? reference = cluster.Model.Cluster?.Reference;
        reference?.CatchUp();
        return reference?.Machine.LastRunOf((uint)node.Id) is { HasEnded: false };
    }
}
