namespace RaftMQ.Queues.Users;

/// <summary>All users, permissions and tokens at one moment. The object is immutable, so any thread may read it.</summary>
public sealed record Accounts
{
    /// <summary>The maximum number of users, and separately of permissions, of topic permissions and of tokens.</summary>
    public const int MaxOfEach = 100_000;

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

    /// <summary>Whether an administrator has a password. The guest does not count, because its password may be known.</summary>
    public bool HasAdminWithPassword => !AdminsWithPassword.IsEmpty;

    /// <summary>
    /// Whether <see cref="HasAdminWithPassword"/> has ever become false again, since cluster version 4. Only the logins of the
    /// last release read this, but it is a part of the state and of its hash.
    /// </summary>
    public bool HasLostAdminPassword { get; internal init; }

    /// <summary>The names of the stored users with the role admin; derived.</summary>
    public ImmutableHashSet<string> Admins { get; private init; } = [];

    /// <summary>All users, in the order of their names.</summary>
    public IEnumerable<User> Users => UserSet.InOrder;

    /// <summary>All permissions, grouped by user.</summary>
    public IEnumerable<Permission> Permissions => PermissionSet.InOrder;

    /// <summary>All topic permissions, grouped by user.</summary>
    public IEnumerable<TopicPermission> TopicPermissions => TopicSet.InOrder;

    /// <summary>All tokens, in the order of their ids. Expired tokens may be included.</summary>
    public IEnumerable<Token> Tokens => TokenSet.InOrder;

    internal RecordSet<User> UserSet { get; private init; } = new(HashSeeds.User);

    internal RecordSet<Permission> PermissionSet { get; private init; } = new(HashSeeds.Permission);

    internal RecordSet<TopicPermission> TopicSet { get; private init; } = new(HashSeeds.TopicPermission);

    internal RecordSet<Token> TokenSet { get; private init; } = new(HashSeeds.Token);

    internal ulong Hash => UserSet.Hash + PermissionSet.Hash + TopicSet.Hash + TokenSet.Hash
        + (ulong)(4 * Version) + (HasHadGuest ? 2u : 0) + (HasHadFirstAdmin ? 1u : 0) + (HasLostAdminPassword ? 1ul << 63 : 0);

    internal long EncodedBytes => UserSet.Bytes + PermissionSet.Bytes + TopicSet.Bytes + TokenSet.Bytes;

    internal int Count => UserSet.Count + PermissionSet.Count + TopicSet.Count + TokenSet.Count;

    internal long MemoryBytes => (2 * EncodedBytes) + (Count * (long)RecordMemoryBytes);

    /// <summary>The names of the users in <see cref="TopicSet"/>; derived.</summary>
    private ImmutableHashSet<string> UsersWithTopics { get; init; } = [];

    /// <summary>The tokens of <see cref="TokenSet"/> by their users; derived.</summary>
    private RecordSet<Token> TokensByUser { get; init; } = new(HashSeeds.Token);

    /// <summary>The users of <see cref="TopicSet"/> who may read only some topics of MQTT, by their tags; derived.</summary>
    private ImmutableDictionary<(ulong User, uint VirtualHost), TopicPattern> Readers { get; init; } = [];

    /// <summary>The names of the users in <see cref="UserSet"/>, by their tags; derived.</summary>
    private ImmutableDictionary<ulong, string> Tags { get; init; } = [];

    /// <summary>See <see cref="HasAdminWithPassword"/>; derived.</summary>
    private ImmutableHashSet<string> AdminsWithPassword { get; init; } = [];

    internal bool HasTopicReaders => !Readers.IsEmpty;

    /// <summary>Null if no topic permission limits what the user reads over MQTT. Allocates nothing.</summary>
    /// <param name="user">A tag from <see cref="User.TagOf"/>.</param>
    public TopicPattern? FindTopicReader(ulong user, uint virtualHost) =>
        Readers.TryGetValue((user, virtualHost), out TopicPattern? reader) ? reader : null;

    /// <summary>Whether the cluster has an administrator, and would have none if these users lost the role.</summary>
    public bool AreLastAdmins(IReadOnlyCollection<string> users, AdminGuard guard)
    {
        ImmutableHashSet<string> admins = guard switch
        {
            AdminGuard.StoredOrGuest when !HasHadGuest => Admins.Add(User.Guest),
            AdminGuard.StoredExceptGuest => Admins.Remove(User.Guest),
            _ => Admins,
        };
        return guard != AdminGuard.None && !admins.IsEmpty && admins.Count <= users.Count && admins.IsSubsetOf(users);
    }

    public User? FindUser(string name) => UserSet.Find(name);

    public Permission? FindPermission(string user, uint virtualHost) => PermissionSet.Find(KeyOf(user, virtualHost));

    public IEnumerable<Permission> PermissionsOf(string user) => PermissionSet.StartingWith($"{user}\n");

    /// <summary>Whether a user has a topic permission in any virtual host. Allocates nothing.</summary>
    public bool HasTopicPermissions(string user) => !UsersWithTopics.IsEmpty && UsersWithTopics.Contains(user);

    public TopicPermission? FindTopicPermission(string user, uint virtualHost, string exchange) =>
        TopicSet.Find(KeyOf(user, virtualHost, exchange));

    /// <summary>The accounts as they would be with a topic permission, to check it before it is set.</summary>
    public Accounts Assuming(TopicPermission topic) => With(topic);

    public Token? FindToken(string id) => TokenSet.Find(id);

    /// <summary>The tokens of one user, in the order of their ids. Expired tokens may be included.</summary>
    public IEnumerable<Token> TokensOf(string user) => TokensByUser.StartingWith($"{user}\n");

    /// <summary>Shows only the version, so that no hash is logged.</summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"accounts, version {Version}");

    /// <param name="tag">From <see cref="User.TagOf"/>.</param>
    internal bool HasUser(ulong tag) => Tags.ContainsKey(tag);

    /// <summary>
    /// Whether a user exists, and may publish a topic of MQTT. A refused pattern allows nothing; in version 4, it allows all.
    /// </summary>
    /// <param name="session">The queue of the client's session.</param>
    /// <param name="steps">Is raised by the <see cref="Work"/> of the check.</param>
    internal bool MayPublish(ulong tag, QueueName session, Utf8Text routingKey, Dialect dialect, ref long steps)
    {
        if (!Tags.TryGetValue(tag, out string? name))
        {
            return false;
        }

        if (FindUser(name) is not { Role: UserRole.Admin, Tags: null })
        {
            string pattern = FindPermission(name, session.VirtualHost)?.Write ?? "";
            steps += pattern.Length * Work.Visit;
            NameRegex? regex = RegexParser.Compile(Utf8Text.Of(pattern), out _, new RegexSyntax(dialect));
            if (pattern.Length == 0
                || !(regex?.Matches(MqttTopics.Exchange.Bytes.Span, ref steps) ?? dialect == Dialect.Version4))
            {
                return false;
            }
        }

        if (FindTopicPermission(name, session.VirtualHost, $"{MqttTopics.Exchange}") is not { } topic)
        {
            return true;
        }

        steps += topic.Write.Length * Work.Visit;
        var writer = new TopicPattern(topic, topic.Write, dialect);
        return writer.MatchesTopic(routingKey.Bytes.Span, MqttQueues.Utf8ClientIdOf(session), ref steps);
    }

    internal Accounts With(User user) => this with
    {
        UserSet = UserSet.With(user.Name, user),
        Tags = Tags.SetItem(User.TagOf(user.Name), user.Name),
        Admins = user.Role == UserRole.Admin ? Admins.Add(user.Name) : Admins.Remove(user.Name),
        AdminsWithPassword = user is { Role: UserRole.Admin, PasswordHash: not "", Name: not User.Guest }
            ? AdminsWithPassword.Add(user.Name) : AdminsWithPassword.Remove(user.Name),
    };

    internal Accounts With(Permission permission) =>
        this with { PermissionSet = PermissionSet.With(KeyOf(permission.User, permission.VirtualHost), permission) };

    internal Accounts With(TopicPermission topic) => this with
    {
        TopicSet = TopicSet.With(KeyOf(topic.User, topic.VirtualHost, topic.Exchange), topic),
        UsersWithTopics = UsersWithTopics.Add(topic.User),
        Readers = IsOfMqtt(topic) && !TopicPattern.IsUnlimited(topic.Read)
            ? Readers.SetItem(ReaderOf(topic), new TopicPattern(topic, topic.Read))
            : WithoutReader(Readers, topic),
    };

    internal Accounts With(Token token) => this with
    {
        TokenSet = TokenSet.With(token.Id, token),
        TokensByUser = (FindToken(token.Id) is { } former ? TokensByUser.Without(KeyOf(former)) : TokensByUser)
            .With(KeyOf(token), token),
    };

    internal IEnumerable<TopicPermission> TopicPermissionsOf(string user, uint virtualHost) =>
        TopicSet.StartingWith(KeyOf(user, virtualHost, exchange: ""));

    /// <summary>Removes a user with its permissions and tokens.</summary>
    internal Accounts WithoutUser(string name) =>
        Without(PermissionSet.StartingWith($"{name}\n")).Without(TopicSet.StartingWith($"{name}\n")).Without(TokensOf(name)) with
        {
            UserSet = UserSet.Without(name),
            Tags = Tags.Remove(User.TagOf(name)),
            Admins = Admins.Remove(name),
            AdminsWithPassword = AdminsWithPassword.Remove(name),
        };

    internal Accounts Without(IEnumerable<Permission> permissions) => this with
    {
        PermissionSet = permissions.Aggregate(PermissionSet, (rest, each) => rest.Without(KeyOf(each.User, each.VirtualHost))),
    };

    internal Accounts Without(IEnumerable<TopicPermission> topics)
    {
        (RecordSet<TopicPermission> rest, ImmutableHashSet<string> users) = (TopicSet, UsersWithTopics);
        foreach (TopicPermission topic in topics)
        {
            rest = rest.Without(KeyOf(topic.User, topic.VirtualHost, topic.Exchange));
            users = rest.StartingWith($"{topic.User}\n").Any() ? users : users.Remove(topic.User);
        }

        return this with { TopicSet = rest, UsersWithTopics = users, Readers = topics.Aggregate(Readers, WithoutReader) };
    }

    internal Accounts Without(IEnumerable<Token> tokens) => tokens.Aggregate(this, (rest, token) => rest with
    {
        TokenSet = rest.TokenSet.Without(token.Id),
        TokensByUser = rest.TokensByUser.Without(KeyOf(token)),
    });

    private static bool IsOfMqtt(TopicPermission topic) => Utf8Text.Of(topic.Exchange) == MqttTopics.Exchange;

    private static (ulong, uint) ReaderOf(TopicPermission topic) => (User.TagOf(topic.User), topic.VirtualHost);

    private static ImmutableDictionary<(ulong, uint), TopicPattern> WithoutReader(
        ImmutableDictionary<(ulong, uint), TopicPattern> readers, TopicPermission topic) =>
        IsOfMqtt(topic) ? readers.Remove(ReaderOf(topic)) : readers;

    private static string KeyOf(Token token) => $"{token.User}\n{token.Id}";

    private static string KeyOf(string user, uint virtualHost, string exchange) => $"{KeyOf(user, virtualHost)}\n{exchange}";

    /// <summary>
    /// The key of a permission. The line break is a safe separator, because no user name has a control character.
    /// </summary>
    private static string KeyOf(string user, uint virtualHost) =>
        string.Create(CultureInfo.InvariantCulture, $"{user}\n{virtualHost}");
}
