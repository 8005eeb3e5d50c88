using RaftMQ.Queues.Users;

namespace RaftMQ.Broker.Security;

/// <summary>The proof that a client is a certain user. A login ends when its secret is no longer valid.</summary>
public sealed record Login(string User, LoginMethod Method)
{
    /// <summary>The built-in user that needs no setup. The guest is an administrator, and is not stored.</summary>
    public static Login Guest { get; } = new("guest", LoginMethod.Guest);

    /// <summary>When the login expires.</summary>
    public DateTimeOffset ExpiresAt { get; init; } = DateTimeOffset.MaxValue;

    /// <summary>The id of the token, for a login with a token.</summary>
    public string? TokenId { get; init; }

    /// <summary>Whether the login needs no stored user. A built-in login has the role admin.</summary>
    internal bool IsBuiltIn => Method is LoginMethod.Guest or LoginMethod.NodeCertificate;

    /// <summary>The password hash that the login depends on, if any. The login ends when the user's hash changes.</summary>
    internal string? PasswordHash { get; init; }

    /// <summary>The role of the user now; null if the login has ended.</summary>
    internal UserRole? RoleIn(Accounts accounts, TimeProvider clock)
    {
        if (ExpiresAt != DateTimeOffset.MaxValue && ExpiresAt <= clock.GetUtcNow())
        {
            return null;
        }

        return IsBuiltIn ? UserRole.Admin
            : accounts.FindUser(User) is { } user
                && (PasswordHash is null || PasswordHash == user.PasswordHash)
                && (TokenId is null || accounts.FindToken(TokenId) is not null) ? user.Role
            : null;
    }
}

/// <summary>How a client has logged in.</summary>
public enum LoginMethod
{
    /// <summary>As the guest.</summary>
    Guest,

    /// <summary>With a password.</summary>
    Password,

    /// <summary>With a token of the cluster.</summary>
    Token,

    /// <summary>With a JWT of an OpenID Connect provider.</summary>
    OpenId,

    /// <summary>With the certificate of a user.</summary>
    Certificate,

    /// <summary>With the certificate of a node.</summary>
    NodeCertificate,
}
