namespace RaftMQ.Contracts;

// The names and ranges are those of ResourceRow in RaftMQ.Queues, and of ClusterLimits in RaftMQ.Broker.

/// <summary>Limits of a virtual host by name. Null removes a limit.</summary>
[Example("""{"maxConnections": 100}""")]
public sealed class VirtualHostLimitChanges : Dictionary<string, long?>;

/// <summary>Limits of a user by name. Null removes a limit.</summary>
[Example("""{"maxConnections": 100}""")]
public sealed class UserLimitChanges : Dictionary<string, long?>;

/// <summary>Limits of the cluster by name, as in the section "limits" of the configuration file.</summary>
[Example("""{"maxMessageBytes": 2097152}""")]
public sealed class ClusterLimitValues : Dictionary<string, long>;

/// <summary>All limits of a virtual host, and their usage.</summary>
public sealed record VirtualHostLimitsResponse(string Vhost, IReadOnlyList<LimitUsageResponse> Limits);

/// <summary>All limits of a user, and their usage.</summary>
public sealed record UserLimitsResponse(string User, IReadOnlyList<LimitUsageResponse> Limits);

/// <summary>One limit of a virtual host or of a user.</summary>
/// <param name="Name">For example maxQueues.</param>
/// <param name="Used">The usage in the whole cluster.</param>
/// <param name="Limit">Null for no limit.</param>
/// <param name="Share">The maximum amount that the virtual host may now use under the limit of the cluster; null if the cluster
/// has no such limit.</param>
public sealed record LimitUsageResponse(
    string Name, long Used,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] long? Limit,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] long? Share);
