namespace RaftMQ.Broker.Security;

/// <summary>
/// Who may log in on this node beside the stored users, and the limits of logins.
/// </summary>
public sealed record AccessOptions
{
    /// <summary>From where <see cref="Login.Guest"/> may log in.</summary>
    public GuestAccess Guest { get; init; } = GuestAccess.Loopback;

    /// <summary>
    /// The hash of the password of the first administrator; null for none. It is only used if the
    /// cluster has never had one.
    /// </summary>
    public string? AdminPasswordHash { get; init; }

    /// <summary>
    /// Verifies a JWT of an OpenID Connect provider, and returns null if it is not valid. Null if
    /// there is no provider.
    /// </summary>
    public Func<string, Task<OpenIdLogin?>>? VerifyOpenId { get; init; }

    /// <summary>The most failed logins of one user from one address in a minute.</summary>
    public int MaxFailedLogins { get; init; } = 10;

    /// <summary>The most failed logins from one address in a minute.</summary>
    public int MaxFailedLoginsPerAddress { get; init; } = 30;

    /// <summary>The most failed logins of one user in a minute.</summary>
    public int MaxFailedLoginsPerUser { get; init; } = 30;

    /// <summary>The most AMQP connections of one user on this node.</summary>
    public int MaxConnectionsPerUser { get; init; } = 2_048;

    /// <summary>The most AMQP channels of one user on this node.</summary>
    public int MaxChannelsPerUser { get; init; } = 32_768;

    /// <summary>The work of hashing a password. Only tests lower it.</summary>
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

/// <summary>What a valid JWT says.</summary>
/// <param name="User">The name of the user.</param>
/// <param name="ExpiresAt">When it ends.</param>
public sealed record OpenIdLogin(string User, DateTimeOffset ExpiresAt);
