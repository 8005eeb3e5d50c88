namespace RaftMQ.Broker.Security;

/// <summary>Who may log in on this node besides the stored users, and the limits of logins.</summary>
public sealed record AccessOptions
{
    /// <summary>
    /// The default of the three limits of failed logins with <see cref="ClientsShareAddress"/>. All clients of a container come
    /// from one address, so one client with a wrong password would lock the others out. A node verifies one password at a time,
    /// so clients that only retry stay below this number.
    /// </summary>
    private const int MaxFailuresOfSharedAddress = 1_000;

    public AccessPolicy Policy { get; init; } = new();

    /// <summary>Whether the node expects that all its clients come from one address.</summary>
    public bool ClientsShareAddress { get; init; }

    /// <summary>
    /// The password hash of the first administrator; null for none. Ignored once the cluster has created that administrator, even
    /// if the user was deleted later.
    /// </summary>
    public string? AdminPasswordHash { get; init; }

    /// <summary>The user that is created if the cluster has never had a user; null for none.</summary>
    public FirstUser? FirstUser { get; init; }

    /// <summary>The virtual host that is created if the cluster has never had a user; null for the default one.</summary>
    public string? FirstVirtualHost { get; init; }

    /// <summary>The default queue type of the virtual hosts that have none of their own.</summary>
    public QueueType DefaultQueueType { get; init; }

    /// <summary>
    /// The consumer timeout of the queues that have none of their own. Null leaves it to the type of the queue, and
    /// <see cref="long.MaxValue"/> means no timeout.
    /// </summary>
    public long? ConsumerTimeoutMs { get; init; }

    /// <summary>The provider whose JWTs log in; null for none.</summary>
    public IOpenIdProvider? OpenId { get; init; }

    /// <summary>The maximum number of failed logins of one user from one address in a minute.</summary>
    public int MaxFailedLogins { get => LimitOfFailures(field, 10); init; }

    /// <summary>The number of failed logins from one address in a minute at which its logins are slowed down.</summary>
    public int MaxFailedLoginsPerAddress { get => LimitOfFailures(field, 30); init; }

    /// <summary>The maximum number of failed logins of one user in a minute.</summary>
    public int MaxFailedLoginsPerUser { get => LimitOfFailures(field, 30); init; }

    /// <summary>The cost of the hash of a chosen password. Only tests set it.</summary>
    public HashCost? PasswordCost { get; init; }

    /// <summary>The consumer timeout of a queue on this node; null for none.</summary>
    public long? ConsumerTimeoutMsOf(QueueInfo? queue)
    {
        if (ConsumerTimeoutMs is null || queue is not { Layers: var layers }
            || new EffectiveSettings(layers).OriginOf(QueueSetting.ConsumerTimeoutMs) != SettingOrigin.Default)
        {
            return queue?.Settings.ConsumerTimeoutMs;
        }

        return ConsumerTimeoutMs == long.MaxValue ? null : ConsumerTimeoutMs;
    }

    private int LimitOfFailures(int chosen, int usual) =>
        chosen > 0 ? chosen : ClientsShareAddress ? MaxFailuresOfSharedAddress : usual;
}

public interface IOpenIdProvider : IDisposable
{
    /// <summary>Checks a JWT. It does not check that the user of the login exists.</summary>
    /// <exception cref="ProblemException">The node has no keys of the provider yet.</exception>
    Task<OpenIdResult> VerifyAsync(string token);

    /// <returns>Null if the console offers no sign-in.</returns>
    ConsoleSignIn? DescribeSignIn();
}

/// <summary>Either the login of a valid JWT, or the reason for the refusal. The reason never quotes the token.</summary>
public readonly record struct OpenIdResult(Login? Login, string? Refusal);

/// <summary>What the console needs to get a token from the provider.</summary>
/// <param name="TokenEndpoint">The issuer, until the provider has told the node its endpoint.</param>
public sealed record ConsoleSignIn(Uri Issuer, Uri TokenEndpoint, string ClientId, string Scopes);
