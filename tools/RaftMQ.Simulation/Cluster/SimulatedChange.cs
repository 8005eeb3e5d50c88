using RaftMQ.Replica.Requests;

namespace RaftMQ.Simulation.Cluster;

/// <summary>
/// A change of the cluster that a node was asked for. If the process ends first, there is no
/// answer.
/// </summary>
internal sealed class SimulatedChange(ClusterChange change, SimulatedNode node)
{
    private readonly ulong _process = node.ProcessNumber;

    /// <summary>The request.</summary>
    public PendingChange Request { get; } = new(change);

    /// <summary>Whether there may still be an answer.</summary>
    public bool IsAwaited => !Request.HasEnded && node.IsRunning && node.ProcessNumber == _process;
}
