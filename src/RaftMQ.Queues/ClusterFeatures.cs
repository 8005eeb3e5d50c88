namespace RaftMQ.Queues;

/// <summary>
/// Names everything that depends on the cluster version (docs/decisions/0014). Other code reads a property of this type, and
/// never compares versions. So the old behaviour is easy to find, and to delete when its version is no longer supported. So far,
/// version 3 has the same rules as version 2.
/// </summary>
/// <param name="Version">The cluster version. Release 0.2.0 has version 2.</param>
public readonly record struct ClusterFeatures(int Version)
{
    public static ClusterFeatures Newest => new(3);
}
