namespace RaftMQ.Http.Pipeline;

/// <summary>
/// Endpoint metadata: the role or permission that a client needs, checked before the request body is read.
/// <see cref="BrokerSession"/> checks each operation again, with the names of the queues and exchanges that the operation uses.
/// </summary>
/// <param name="Role">The role that is sufficient for the route; null if the route needs no login.</param>
internal sealed record Requirement(UserRole? Role)
{
    public static Requirement Anyone { get; } = new(Role: null);

    public static Requirement User { get; } = new(UserRole.None);

    public static Requirement Monitor { get; } = new(UserRole.Monitor);

    public static Requirement Operator { get; } = new(UserRole.Operator);

    public static Requirement Admin { get; } = new(UserRole.Admin);

    /// <summary>The role monitor, or any permission in the virtual host of the request.</summary>
    public static Requirement SeesVirtualHost { get; } = Monitor with { OrVirtualHost = true };

    /// <summary>
    /// The role operator, or any permission in the virtual host of the request. The operation then needs the tag policymaker.
    /// </summary>
    public static Requirement SetsPolicies { get; } = Operator with { OrVirtualHost = true };

    /// <summary>The role admin, or any permission in the virtual host of the request.</summary>
    public static Requirement UsesVirtualHost { get; } = Admin with { OrVirtualHost = true };

    /// <summary>As <see cref="UsesVirtualHost"/>, and the read permission for the queue in the path.</summary>
    public static Requirement ReadsQueue { get; } = UsesVirtualHost with { NeedsRead = true };

    /// <summary>Whether any permission in the virtual host of the request is enough, too.</summary>
    public bool OrVirtualHost { get; private init; }

    /// <summary>Whether the client also needs the read permission for the queue in the path.</summary>
    public bool NeedsRead { get; private init; }

    /// <summary>Whether the login must work while the cluster has no leader (<see cref="Credentials.NeedsNoLeader"/>).</summary>
    public bool NeedsNoLeader { get; init; }

    /// <summary>
    /// Whether scripts on the node's machine may ask without credentials, unless the guest is off. The route then has no user.
    /// </summary>
    public bool IsLocalProbe { get; init; }

    /// <summary>Whether a standby serves the route. It serves all routes that need no leader, which report its status.</summary>
    public bool IsServedByStandby { get => field || NeedsNoLeader; init; }
}
