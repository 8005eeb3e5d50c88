namespace RaftMQ.Broker.Security;

/// <summary>Who may log in on this node besides the stored users, and the limits of logins.</summary>
public sealed record AccessOptions
{
    /// <summary>From where <see cref="Login.Guest"/> may log in.</summary>
    public GuestAccess Guest { get; init; } = GuestAccess.Loopback;

    /// <summary>
    /// The password hash of the first administrator; null for none. Ignored once the cluster has created that administrator, even
    /// if the user was deleted later.
    /// </summary>
    public string? AdminPasswordHash { get; init; }

    /// <summary>
    /// A function that verifies a JWT of an OpenID Connect provider, and returns null for an invalid JWT. The property is null if
    /// no provider is configured.
    /// </summary>
    public Func<string, Task<OpenIdLogin?>>? VerifyOpenId { get; init; }

    /// <summary>The maximum number of failed logins of one user from one address in a minute.</summary>
    public int MaxFailedLogins { get; init; } = 10;

    /// <summary>The maximum number of failed logins from one address in a minute.</summary>
    public int MaxFailedLoginsPerAddress { get; init; } = 30;

    /// <summary>The maximum number of failed logins of one user in a minute.</summary>
    public int MaxFailedLoginsPerUser { get; init; } = 30;

    /// <summary>The maximum number of AMQP connections of one user on this node.</summary>
    public int MaxConnectionsPerUser { get; init; } = 2_048;

    /// <summary>The maximum number of AMQP channels of one user on this node.</summary>
    public int MaxChannelsPerUser { get; init; } = 32_768;

    /// <summary>The PBKDF2 iterations of a password hash. Only tests lower the value.</summary>
    public int PasswordIterations { get; init; } = PasswordHash.Iterations;
}

/// <summary>From where <see cref="Login.Guest"/> may log in.</summary>
public enum GuestAccess
{
    /// <summary>From this machine.</summary>
    Loopback,

    /// <summary>From nowhere.</summary>
    Off,

    /// <summary>From all addresses.</summary>
    Anywhere,
}

/// <summary>The user name and the expiry time of a valid JWT.</summary>
public sealed record OpenIdLogin(string User, DateTimeOffset ExpiresAt);
