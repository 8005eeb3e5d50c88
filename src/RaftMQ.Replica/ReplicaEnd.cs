namespace RaftMQ.Replica;

/// <summary>Why a replica has ended.</summary>
public enum ReplicaEndReason
{
    /// <summary>The replica was asked to stop, and nothing is left to wait for.</summary>
    Stopped,

    /// <summary>
    /// The replica has abandoned its cluster. The owner empties the data folder and starts a new replica there.
    /// </summary>
    ClusterAbandoned,
}

/// <summary>The end of a replica. The replica accepts no further input.</summary>
public sealed record ReplicaEnd(ReplicaEndReason Reason);
