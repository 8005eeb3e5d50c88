using RaftMQ.Simulation.Cluster;

namespace RaftMQ.Simulation.Runs;

/// <summary>Waits until a condition is true, the timeout expires, or a check fails. The timeout starts at construction.</summary>
internal sealed class Wait(SimulatedCluster cluster, Func<bool> until, long atMostUs)
{
    private readonly long _endsAt = cluster.Now + atMostUs;

    /// <summary>Whether the condition became true and no check failed. Read this value only after the wait has ended.</summary>
    public bool IsMet { get; private set; }

    /// <summary>Whether the wait has ended. Call this method before each event.</summary>
    public bool IsOver()
    {
        bool isOpen = cluster.Findings.First is null && !until();
        IsMet = !isOpen && cluster.Findings.First is null;
        return !isOpen || cluster.Now >= _endsAt || cluster.Schedule.NextAt == long.MaxValue;
    }
}
