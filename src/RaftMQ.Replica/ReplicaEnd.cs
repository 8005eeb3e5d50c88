namespace RaftMQ.Replica;

/// <summary>Why a replica has ended.</summary>
public enum ReplicaEndReason
{
    /// <summary>It was asked to stop, and nothing is left to wait for.</summary>
    Stopped,

    /// <summary>
    /// It has abandoned its cluster. The owner empties the data folder and starts a new replica in
    /// it.
    /// </summary>
    ClusterAbandoned,

    /// <summary>
    /// The cluster is at a version that this program does not understand. Everything durable is
    /// kept, and a newer program has to go on with it.
    /// </summary>
    VersionRefused,
}

/// <summary>The end of a replica. It takes no further input.</summary>
/// <param name="Reason">Why it has ended.</param>
/// <param name="ClusterVersion">The version that was refused, if that is the reason.</param>
public sealed record ReplicaEnd(ReplicaEndReason Reason, int ClusterVersion = 0);
