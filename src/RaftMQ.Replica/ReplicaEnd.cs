namespace RaftMQ.Replica;

public enum ReplicaEnd
{
    /// <summary>The replica was asked to stop, and nothing is left to wait for.</summary>
    Stopped,

    /// <summary>
    /// The replica has abandoned its cluster. The owner empties the data folder and starts a new replica there.
    /// </summary>
    ClusterAbandoned,
}
