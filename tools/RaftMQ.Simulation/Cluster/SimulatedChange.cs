using RaftMQ.Replica.Requests;

namespace RaftMQ.Simulation.Cluster;

/// <summary>A cluster change that was sent to a node. If the process ends first, there is no response.</summary>
internal sealed class SimulatedChange(ClusterChange change, SimulatedNode node)
{
    private readonly ulong _process = node.ProcessNumber;

    public PendingChange Request { get; } = new(change);

    /// <summary>Whether a response may still arrive.</summary>
    public bool IsAwaited => !Request.HasEnded && node.IsRunning && node.ProcessNumber == _process;
}
