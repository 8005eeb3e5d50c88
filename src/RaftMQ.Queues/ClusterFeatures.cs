namespace RaftMQ.Queues;

/// <summary>
/// Names everything that depends on the cluster version (docs/decisions/0014). Other code reads a property of this type, and
/// never compares versions. So the old behaviour is easy to find, and to delete when its version is no longer supported.
/// </summary>
/// <param name="Version">The cluster version. Release 0.1.0 has version 1.</param>
public readonly record struct ClusterFeatures(int Version)
{
    public static ClusterFeatures Newest => new(2);

    /// <summary>
    /// Whether the state hash covers the version. Then a snapshot cannot be restored with a wrong version, and a node that
    /// applies entries with a wrong version has a different hash at once.
    /// </summary>
    public bool HashesVersion => Version >= 2;

    /// <summary>
    /// Whether an exchange loses its policy when it is deleted. In version 1, an exchange that waits for its cleanup can outlive
    /// its policy, and a snapshot would then name a missing policy.
    /// </summary>
    public bool DeletedExchangesHaveNoPolicy => Version >= 2;
}
