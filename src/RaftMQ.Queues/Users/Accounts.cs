namespace RaftMQ.Queues.Users;

/// <summary>All users, permissions and tokens at one moment. The object is immutable, so any thread may read it.</summary>
public sealed record Accounts
{
    /// <summary>The maximum number of users, and separately of permissions, of topic permissions and of tokens.</summary>
    public const int MaxOfEach = 10_000;

    /// <summary>
    /// The fixed memory of one user, permission or token, in bytes: its objects, and its node in the sorted set.
    /// </summary>
    private const int RecordMemoryBytes = 400;

    private Accounts()
    {
    }

    public static Accounts Empty { get; } = new();

    /// <summary>How often the accounts have changed.</summary>
    public long Version { get; internal init; }

    /// <summary>Whether there has ever been a user <see cref="User.FirstAdmin"/>.</summary>
    public bool HasHadFirstAdmin { get; internal init; }

    /// <summary>
    /// Whether a user <see cref="User.Guest"/> has ever been stored. If so, the built-in guest no longer exists.
    /// </summary>
    public bool HasHadGuest { get; internal init; }

    /// <summary>All users, in the order of their names.</summary>
    public IEnumerable<User> Users => UserSet.InOrder;

    /// <summary>All permissions, grouped by user.</summary>
    public IEnumerable<Permission> Permissions => PermissionSet.InOrder;

    /// <summary>All topic permissions, grouped by user.</summary>
    public IEnumerable<TopicPermission> TopicPermissions => TopicSet.InOrder;

    /// <summary>All tokens, in the order of their ids. Expired tokens may be included.</summary>
    public IEnumerable<Token> Tokens => TokenSet.InOrder;

    internal RecordSet<User> UserSet { get; init; } = new(HashSeeds.User);

    internal RecordSet<Permission> PermissionSet { get; init; } = new(HashSeeds.Permission);

    internal RecordSet<TopicPermission> TopicSet { get; private init; } = new(HashSeeds.TopicPermission);

    internal RecordSet<Token> TokenSet { get; init; } = new(HashSeeds.Token);

    internal ulong Hash => UserSet.Hash + PermissionSet.Hash + TopicSet.Hash + TokenSet.Hash
        + (ulong)(4 * Version) + (HasHadGuest ? 2u : 0) + (HasHadFirstAdmin ? 1u : 0);

    internal long EncodedBytes => UserSet.Bytes + PermissionSet.Bytes + TopicSet.Bytes + TokenSet.Bytes;

    internal long MemoryBytes =>
        (2 * EncodedBytes) + ((UserSet.Count + PermissionSet.Count + TopicSet.Count + TokenSet.Count) * (long)RecordMemoryBytes);

    /// <summary>The names of the users in <see cref="TopicSet"/>; derived.</summary>
    private ImmutableHashSet<string> UsersWithTopics { get; init; } = [];

    public User? FindUser(string name) => UserSet.Find(name);

    public Permission? FindPermission(string user, uint virtualHost) => PermissionSet.Find(KeyOf(user, virtualHost));

    /// <summary>Whether a user has a topic permission in any virtual host. Allocates nothing.</summary>
    public bool HasTopicPermissions(string user) => !UsersWithTopics.IsEmpty && UsersWithTopics.Contains(user);

    public TopicPermission? FindTopicPermission(string user, uint virtualHost, string exchange) =>
        TopicSet.Find($"{KeyOf(user, virtualHost)}\n{exchange}");

    public Token? FindToken(string id) => TokenSet.Find(id);

    /// <summary>Shows only the version, so that no hash is logged.</summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"accounts, version {Version}");

    internal Accounts With(User user) => this with { UserSet = UserSet.With(user.Name, user) };

    internal Accounts With(Permission permission) =>
        this with { PermissionSet = PermissionSet.With(KeyOf(permission.User, permission.VirtualHost), permission) };

    internal Accounts With(TopicPermission topic) => this with
    {
        TopicSet = TopicSet.With($"{KeyOf(topic.User, topic.VirtualHost)}\n{topic.Exchange}", topic),
        UsersWithTopics = UsersWithTopics.Add(topic.User),
    };

    internal Accounts With(Token token) => this with { TokenSet = TokenSet.With(token.Id, token) };

    internal Accounts WithoutPermissions(Func<Permission, bool> isRemoved) =>
        this with { PermissionSet = PermissionSet.Without(isRemoved) };

    internal Accounts WithoutTopicPermissions(Func<TopicPermission, bool> isRemoved)
    {
        RecordSet<TopicPermission> rest = TopicSet.Without(isRemoved);
        return rest.Count == TopicSet.Count ? this
            : this with { TopicSet = rest, UsersWithTopics = [.. rest.InOrder.Select(topic => topic.User)] };
    }

    /// <summary>
    /// The key of a permission. The line break is a safe separator, because no user name has a control character.
    /// </summary>
    private static string KeyOf(string user, uint virtualHost) =>
        string.Create(CultureInfo.InvariantCulture, $"{user}\n{virtualHost}");
}
