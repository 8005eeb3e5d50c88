namespace RaftMQ.Queues.Limits;

/// <summary>Whose limit a request has reached.</summary>
public enum LimitScope : byte
{
    /// <summary>No limit is reached.</summary>
    None = 0,

    /// <summary>The limit that an operator has set for the virtual host.</summary>
    VirtualHost,

    /// <summary>The limit of the cluster: nothing is left for any tenant.</summary>
    Cluster,

    /// <summary>
    /// The virtual host has used up its share of the cluster's limit. The rest is reserved for other virtual hosts.
    /// </summary>
    VirtualHostShare,

    /// <summary>The user has used up its share of what the virtual host can get. The rest is reserved for other users.</summary>
    UserShare,

    /// <summary>The trash would have to evict, and the request is not worth that.</summary>
    Trash,
}

/// <summary>The rule by which tenants share a limit (src/RaftMQ.Queues/README.md#shared-limits).</summary>
public static class SharedLimit
{
    private const int Tenth = 10;

    /// <summary>
    /// Returns the maximum amount that one tenant may use: 90% of the amount that the other tenants leave free, rounded up.
    /// </summary>
    /// <param name="limit">The limit of all tenants together.</param>
    /// <param name="usedByOthers">The amount that all other tenants use. The amount may exceed a limit that was lowered.</param>
    public static long ShareOf(long limit, long usedByOthers)
    {
        long left = Math.Max(limit - usedByOthers, 0);
        return left - (left / Tenth);
    }

    /// <summary>
    /// How far the results of workers may exceed a limit: by 5 %, rounded up. That is half of what <see cref="ShareOf"/> keeps
    /// for the other tenants.
    /// </summary>
    public static long HeadroomOf(long limit) => limit <= 0 ? 0 : ((limit - 1) / (2 * Tenth)) + 1;
}
