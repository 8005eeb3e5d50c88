using RaftMQ.Queues.Users;

namespace RaftMQ.Broker.Security;

/// <summary>What a client needs before a route runs.</summary>
/// <param name="Role">The role that is enough; null if the route needs no login.</param>
public sealed record Requirement(UserRole? Role)
{
    /// <summary>Whether any permission in the virtual host of the request is enough, too.</summary>
    public bool OrVirtualHost { get; init; }

    /// <summary>Whether it also needs the read permission for the queue in the path.</summary>
    public bool ReadsQueue { get; init; }

    /// <summary>See <see cref="Credentials.NeedsNoLeader"/>.</summary>
    public bool NeedsNoLeader { get; init; }

    /// <summary>
    /// Whether the request goes into the audit log. Operations on the queues do so by themselves.
    /// </summary>
    public bool IsAudited { get; init; }
}
