using RaftMQ.Queues.Users;

namespace RaftMQ.Broker.Security;

/// <summary>
/// The proof that a client is a user. It ends when its secret is no longer valid.
/// </summary>
/// <param name="User">The name of the user.</param>
/// <param name="Method">How the client has proved it.</param>
public sealed record Login(string User, LoginMethod Method)
{
    /// <summary>The user that needs no setup. It is an administrator, and is not stored.</summary>
    public static Login Guest { get; } = new("guest", LoginMethod.Guest);

    /// <summary>When it ends.</summary>
    public DateTimeOffset ExpiresAt { get; init; } = DateTimeOffset.MaxValue;

    /// <summary>The id of its token, if it has one.</summary>
    public string? TokenId { get; init; }

    /// <summary>Whether it needs no stored user. Then it is an administrator.</summary>
    internal bool IsBuiltIn => Method is LoginMethod.Guest or LoginMethod.NodeCertificate;

    /// <summary>The hash that its password fits, if it has one.</summary>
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
