using RaftMQ.Replica.Disk;
using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Faults;
using RaftMQ.Storage;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Simulation.Runs;

/// <summary>The last phase of a simulation. All nodes lose power, and every disk must still contain its durable data.</summary>
internal static class FinalRecovery
{
    /// <summary>
    /// Opens each folder twice, each time after a power failure. Everything that the first recovery finds must be durable.
    /// </summary>
    public static void Check(SimulatedCluster cluster)
    {
        foreach (SimulatedNode node in cluster.Nodes)
        {
            node.Program.Install(Upgrades.Newer);
            OpenAfterPowerLoss(cluster, node, cluster.Model.Recovery.OnStarted);
            OpenAfterPowerLoss(cluster, node, cluster.Model.Recovery.RequireWhole);
        }
    }

    private static void OpenAfterPowerLoss(
        SimulatedCluster cluster, SimulatedNode node, Action<SimulatedNode, ReplicaFolder> check)
    {
        node.LosePower();
        node.Disk.EndFaults();
        if (node.IsBroken || cluster.Findings.First is not null)
        {
            return;
        }

        try
        {
            ReplicaFolder folder = node.Folder.Open();
            using WriteAheadLog log = folder.Log;
            check(node, folder);
            node.Folder.OnOpened(folder);
        }
        catch (StorageDamagedException damage)
        {
            if (node.Causes.IsExplained(damage, "refuses its last start"))
            {
                node.Break(damage.Message);
            }
        }
        catch (Exception e) when (e is StorageFailedException or IOException)
        {
            if (!node.Disk.IsDamaged)
            {
                cluster.Findings.Report(
                    "I22", $"node {node.Id} refuses its last start although nothing on its disk was harmed: {e}");
            }

            node.Break(e.Message);
        }
        catch (Exception e)
        {
            cluster.Findings.Report("I22", $"node {node.Id} fails in its last recovery: {e}");
        }
    }
}
