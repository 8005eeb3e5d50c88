using System.Globalization;
using RaftMQ.Queues.State;

namespace RaftMQ.Queues.Users;

/// <summary>All users, permissions and tokens at one moment. The object is immutable, so any thread may read it.</summary>
public sealed record Accounts
{
    /// <summary>The maximum number of users. The same limit applies separately to permissions and to tokens.</summary>
    public const int MaxOfEach = 10_000;

    /// <summary>
    /// The fixed memory of one user, permission or token, in bytes: its objects, and its node in the sorted set.
    /// </summary>
    private const int RecordMemoryBytes = 400;

    private Accounts()
    {
    }

    /// <summary>The accounts of a new cluster.</summary>
    public static Accounts Empty { get; } = new();

    /// <summary>How often the accounts have changed.</summary>
    public long Version { get; internal init; }

    /// <summary>Whether there has ever been a user <see cref="User.FirstAdmin"/>.</summary>
    public bool HasHadFirstAdmin { get; internal init; }

    /// <summary>All users, in the order of their names.</summary>
    public IEnumerable<User> Users => UserSet.InOrder;

    /// <summary>All permissions, grouped by user.</summary>
    public IEnumerable<Permission> Permissions => PermissionSet.InOrder;

    /// <summary>All tokens, in the order of their ids. Expired tokens may be included.</summary>
    public IEnumerable<Token> Tokens => TokenSet.InOrder;

    internal RecordSet<User> UserSet { get; init; } = new(Identity.User);

    internal RecordSet<Permission> PermissionSet { get; init; } = new(Identity.Permission);

    internal RecordSet<Token> TokenSet { get; init; } = new(Identity.Token);

    internal ulong Hash => UserSet.Hash + PermissionSet.Hash + TokenSet.Hash + (ulong)(2 * Version) + (HasHadFirstAdmin ? 1u : 0);

    internal long EncodedBytes => UserSet.Bytes + PermissionSet.Bytes + TokenSet.Bytes;

    internal long MemoryBytes =>
        (2 * EncodedBytes) + ((UserSet.Count + PermissionSet.Count + TokenSet.Count) * (long)RecordMemoryBytes);

    /// <summary>A user, or null.</summary>
    public User? FindUser(string name) => UserSet.Find(name);

    /// <summary>The permission of a user in a virtual host, or null.</summary>
    public Permission? FindPermission(string user, uint virtualHost) => PermissionSet.Find(KeyOf(user, virtualHost));

    /// <summary>A token, or null.</summary>
    public Token? FindToken(string id) => TokenSet.Find(id);

    /// <summary>Shows only the version, so that no hash is logged.</summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"accounts, version {Version}");

    internal Accounts With(User user) => this with { UserSet = UserSet.With(user.Name, user) };

    internal Accounts With(Permission permission) =>
        this with { PermissionSet = PermissionSet.With(KeyOf(permission.User, permission.VirtualHost), permission) };

    internal Accounts With(Token token) => this with { TokenSet = TokenSet.With(token.Id, token) };

    internal Accounts WithoutPermissions(Func<Permission, bool> isRemoved) =>
        this with { PermissionSet = PermissionSet.Without(isRemoved) };

    /// <summary>
    /// The key of a permission. The line break is a safe separator, because no user name has a control character.
    /// </summary>
    private static string KeyOf(string user, uint virtualHost) =>
        string.Create(CultureInfo.InvariantCulture, $"{user}\n{virtualHost}");
}
