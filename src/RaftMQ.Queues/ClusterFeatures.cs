namespace RaftMQ.Queues;

/// <summary>
/// Names everything that depends on the cluster version (docs/decisions/0014). Other code reads a property of this type, and
/// never compares versions. So the old behaviour is easy to find, and to delete when its version is no longer supported.
/// </summary>
/// <param name="Version">The cluster version. Release 0.2.0 has version 2.</param>
public readonly record struct ClusterFeatures(int Version)
{
    public static ClusterFeatures Newest => new(3);

    /// <summary>
    /// Whether <see cref="CopyRetained"/> skips the topics that cannot match. Version 2 visits all topics that begin with the
    /// filter's text before its first wildcard.
    /// </summary>
    public bool SkipsRetainedBranches => Version >= 3;
}
