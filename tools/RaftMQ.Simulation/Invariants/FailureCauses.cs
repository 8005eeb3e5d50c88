using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Disk;
using RaftMQ.Simulation.Runs;
using RaftMQ.Storage;
using RaftMQ.Storage.Files;

namespace RaftMQ.Simulation.Invariants;

/// <summary>
/// Checks that a node reports disk damage or a disk failure only if the damage or failure really happened (I20, I22).
/// </summary>
internal sealed class FailureCauses(SimulatedNode node, SimulatedCluster cluster)
{
    private long _failuresBefore;

    /// <summary>Called before a process starts, so that earlier disk failures do not count for this process.</summary>
    public void OnStarting() => _failuresBefore = node.Disk.Failures;

    /// <summary>
    /// Checks that a disk error that ends a process has a cause: the disk has failed since the process started, is damaged, or is
    /// full.
    /// </summary>
    public void Require(Exception failure)
    {
        cluster.Findings.Checks++;
        bool isFull = failure is DiskFullException && node.Disk.CapacityBytes < long.MaxValue;
        if (node.Disk.Failures == _failuresBefore && !node.Disk.IsDamaged && !isFull)
        {
            cluster.Findings.Report(
                "I22", $"node {node.Id} ends although its disk has done all that it was asked for: {failure}");
        }
    }

    /// <summary>Whether the disk was damaged. Reports a violation of I20 if the disk is intact.</summary>
    /// <param name="damage">What the node has found.</param>
    /// <param name="what">The node's reaction, for the error message.</param>
    public bool IsExplained(StorageDamagedException damage, string what)
    {
        cluster.Findings.Checks++;
        if (!node.Disk.IsDamaged)
        {
            cluster.Findings.Report("I20", $"node {node.Id} {what} although nothing on its disk was harmed: {damage.Message}");
            return false;
        }

        if (damage.Message.Contains(SimulatedDisk.LogEnding + " at offset ", StringComparison.Ordinal))
        {
            cluster.Situations.Count(Situation.MiddleDamageDetected);
        }

        return true;
    }
}
