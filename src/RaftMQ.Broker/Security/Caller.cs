namespace RaftMQ.Broker.Security;

/// <summary>
/// A client that has logged in. Checks each request of the client with <see cref="IOperation.MissingPermission"/>. Each check
/// uses the current users and permissions.
/// </summary>
public sealed class Caller
{
    private readonly MessageBroker _access;

    internal Caller(MessageBroker access, Login login, IPAddress address) => (_access, Login, Address) = (access, login, address);

    public Login Login { get; }

    public IPAddress Address { get; }

    /// <summary>The user's current role; null if the login has ended.</summary>
    public UserRole? Role => Current?.Role;

    /// <summary>The user's limits. The built-in guest has no limits.</summary>
    public ResourceLimits Limits => StoredIn(_access.Accounts.Latest)?.Limits ?? ResourceLimits.None;

    /// <summary>See <see cref="User.Tags"/>. The built-in guest has no tags.</summary>
    public string? Tags => StoredIn(_access.Accounts.Latest)?.Tags;

    /// <summary>A number that changes whenever a user, a permission or a token changes.</summary>
    public long RightsVersion => _access.Accounts.Latest.Version;

    internal MessageBroker Broker => _access;

    /// <summary>Whether every operation is permitted, so that no check needs to decode it.</summary>
    internal bool MayDoEverything => Current is { NeedsNoPermissions: true, HasTopicPermissions: false };

    /// <summary>Whether the right to publish may depend on the routing key for a topic exchange.</summary>
    internal bool HasTopicPermissions => Current is { HasTopicPermissions: true };

    /// <summary>Null if the login has ended.</summary>
    internal Rights? Current => _access.Accounts.Latest switch
    {
        _ when Login.Method == LoginMethod.MetricsPort => Rights.OfMetricsPort,
        var accounts when Login.RoleIn(accounts, _access.Clock) is { } role =>
            new Rights(Login.User, role, accounts, StoredIn(accounts))
            {
                ClientId = Login.ClientId,
                VirtualHostName = VirtualHostName,
            },
        _ => null,
    };

    private string? VirtualHostName { get; init; }

    /// <summary>
    /// The idempotency key as the cluster stores it: a hash of the user, the person and the client's key. Anyone who repeats a
    /// key gets the result of the first request, so neither users nor persons may share keys. The guest's keys stay unchanged.
    /// </summary>
    public byte[] KeyOf(byte[] key) => Login.Method == LoginMethod.Guest ? key : SHA256.HashData(
        [.. Encoding.UTF8.GetBytes(Login.Person is { } person ? $"{Login.User}\0{person}" : Login.User), 0, .. key]);

    /// <summary>A copy of this caller whose login survives a password change, as a connection to RabbitMQ does.</summary>
    /// <param name="clientId">See <see cref="Login.ClientId"/>.</param>
    /// <param name="virtualHost">The name of the connection's virtual host, for the texts of refusals.</param>
    public Caller ForConnection(string? clientId = null, string? virtualHost = null)
    {
        long? passwordVersion = Login.Method == LoginMethod.Password ? null : Login.PasswordVersion;
        return new Caller(_access, Login with { PasswordVersion = passwordVersion, ClientId = clientId }, Address)
        {
            VirtualHostName = virtualHost,
        };
    }

    /// <summary>A copy of this caller that may do everything, whatever happens to its user.</summary>
    internal Caller WithAdminRights() =>
        new(_access, Login with { KeepsAdminRights = true, ExpiresAt = DateTimeOffset.MaxValue }, Address);

    /// <summary>
    /// Whether the client may publish with this <c>user_id</c>. Every user may use its own name. A user with the tag
    /// <c>impersonator</c> may use any name.
    /// </summary>
    /// <param name="asksToImpersonate">
    /// Whether the client has asked to use any name. An administrator may ask, because it could give itself the tag.
    /// </param>
    internal bool MayPublishAs(string user, bool asksToImpersonate) =>
        user == Login.User || UserRules.HasTag(Tags, UserRules.Impersonator) || (asksToImpersonate && Role == UserRole.Admin);

    /// <summary>Whether the client may publish to all exchanges of a virtual host, with any routing key.</summary>
    internal bool MayPublishAnything(uint virtualHost) => Current is { HasTopicPermissions: false } rights
        && (rights.NeedsNoPermissions || rights.Accounts.FindPermission(Login.User, virtualHost)?.Write == Rights.AllNames);

    /// <summary>Whether the client has a permission in a virtual host.</summary>
    public bool MayUse(uint virtualHost) => Current is { } rights && rights.MissingVirtualHost(virtualHost) is null;

    /// <summary>Whether the client may see a virtual host, with the sums of its queues.</summary>
    public bool MaySee(uint virtualHost) => Role >= UserRole.Monitor || MayUse(virtualHost);

    /// <inheritdoc cref="Rights.SeesAllIn"/>
    public bool SeesAllIn(uint virtualHost) => Current?.SeesAllIn(virtualHost) == true;

    /// <summary>Whether the client may see a queue or an exchange; see <see cref="Rights.MissingToSee"/>.</summary>
    public bool MaySee(QueueName subject, ulong owningUser = 0) =>
        Current is { } rights && rights.MissingToSee(subject, owningUser) is null;

    /// <summary>A binding names both of its ends.</summary>
    public bool MaySee(BindingInfo binding) => MaySee(QueueName.OfExchange(binding.VirtualHost, binding.Exchange))
        && MaySee(binding.ToExchange
            ? QueueName.OfExchange(binding.VirtualHost, binding.Target)
            : new QueueName(binding.Target.Bytes, binding.VirtualHost));

    public bool MayRead(QueueName queue) =>
        Current is { } rights && rights.Missing(Access.Read, "queue", queue.VirtualHost, queue.Utf8) is null;

    /// <summary>Whether the client may read the messages of a queue or an exchange, and so may see their keys and ids.</summary>
    /// <param name="owningUser">The user of an exclusive queue; otherwise 0.</param>
    /// <param name="routingKey">The key of the message. It matters only for an exchange.</param>
    public bool MayRead(QueueName source, ulong owningUser, Utf8Text routingKey)
    {
        if (!source.IsOfExchange)
        {
            bool isOwn = owningUser == User.TagOf(Login.User);
            return (isOwn || owningUser == 0 || Role == UserRole.Admin) && Current is { } current
                && (current with { IsOwn = isOwn ? static _ => true : null })
                    .Missing(Access.Read, "queue", source.VirtualHost, source.Utf8) is null;
        }

        ReadOnlyMemory<byte> permitted = source.Utf8.IsEmpty ? Utf8Text.Of(ExchangeResponse.DefaultName).Bytes : source.Utf8;
        return Current is { } rights && rights.Missing(Access.Read, "exchange", source.VirtualHost, permitted) is null
            && MayUseTopic(Access.Read, source, routingKey);
    }

    /// <summary>Whether the client may see the names, users and addresses of those who use a queue or an exchange.</summary>
    /// <inheritdoc cref="MayRead(QueueName, ulong, Utf8Text)"/>
    public bool MaySeeClientsOf(QueueName source, ulong owningUser = 0, Utf8Text routingKey = default) =>
        Role >= UserRole.Monitor || MayRead(source, owningUser, routingKey);

    public bool MayConfigureExchange(uint virtualHost, Utf8Text name) =>
        Current is { } rights && rights.Missing(Access.Configure, "exchange", virtualHost, name.Bytes) is null;

    /// <exception cref="ProblemException">The user lacks the role, or the login has ended.</exception>
    public ValueTask RequireAsync(UserRole role, CancellationToken cancellation) =>
        RequireAsync(role, static (rights, needed) => rights.MissingRole(needed), cancellation);

    /// <exception cref="ProblemException">Access is denied.</exception>
    public ValueTask RequireVirtualHostAsync(uint virtualHost, CancellationToken cancellation) =>
        RequireAsync(virtualHost, static (rights, host) => rights.MissingVirtualHost(host), cancellation);

    /// <exception cref="ProblemException">The user has neither a role nor a tag that gives one.</exception>
    public ValueTask RequireManagementTagAsync(CancellationToken cancellation) =>
        RequireAsync(UserRole.None, static (rights, _) => rights.MissingManagementTag(), cancellation);

    /// <summary>Requires <see cref="SeesAllIn"/>, for what no permission can name.</summary>
    /// <exception cref="ProblemException">Access is denied.</exception>
    public ValueTask RequireAllVisibleAsync(uint virtualHost, CancellationToken cancellation) => RequireAsync(
        virtualHost,
        static (rights, host) => rights.SeesAllIn(host) ? null : rights.MissingVirtualHost(host)
            ?? $"\"{rights.User}\" sees only what its permissions name, and needs a role or the tag management to see more",
        cancellation);

    /// <exception cref="ProblemException">Access is denied.</exception>
    internal ValueTask RequireVisibleAsync(QueueName subject, ulong owningUser, CancellationToken cancellation) => RequireAsync(
        (subject, owningUser), static (rights, wanted) => rights.MissingToSee(wanted.subject, wanted.owningUser), cancellation);

    /// <exception cref="ProblemException">Access is denied.</exception>
    public ValueTask RequireReadAsync(QueueName queue, CancellationToken cancellation) => RequireAsync(
        queue,
        static (rights, name) =>
            rights.Missing(Access.Read, name.IsOfExchange ? "exchange" : "queue", name.VirtualHost, name.Utf8),
        cancellation);

    /// <exception cref="ProblemException">Access is denied.</exception>
    internal ValueTask RequireAsync(IOperation operation, CancellationToken cancellation) =>
        RequireAsync(operation, static (rights, wanted) => wanted.MissingPermission(rights), cancellation);

    /// <summary>Requires the permissions that a request with one operation needs.</summary>
    /// <exception cref="ProblemException">Access is denied.</exception>
    internal ValueTask RequireAsync(QueueRequest request, CancellationToken cancellation) =>
        MayDoEverything ? ValueTask.CompletedTask : RequireAsync(Request.Decode(request.Encoded), cancellation);

    /// <summary>
    /// Whether an operation is permitted whatever the types of its exchanges are. Only such a result may be cached, because an
    /// exchange can be declared again as a topic exchange.
    /// </summary>
    internal bool MayAlways(IOperation operation) => Current is { } rights && operation.MissingPermission(rights) is null;

    /// <summary>Whether the topic permission for an exchange allows a routing key, whatever type the exchange has.</summary>
    internal bool MayUseTopic(Access access, QueueName exchange, Utf8Text routingKey) =>
        Current is { } rights && rights.MissingTopic(access, exchange.VirtualHost, new(exchange.Utf8), routingKey) is null;

    /// <summary>Whether the user may publish a topic of MQTT now, even if this login has expired.</summary>
    internal bool MayUserPublish(uint virtualHost, Utf8Text routingKey)
    {
        Accounts accounts = _access.Accounts.Latest;
        if (StoredIn(accounts) is not { } user)
        {
            return Login.IsBuiltIn(accounts);
        }

        var rights = new Rights(user.Name, user.Role, accounts, user) { ClientId = Login.ClientId };
        return rights.Missing(Access.Write, "exchange", virtualHost, MqttTopics.Exchange.Bytes) is null
            && rights.MissingTopic(Access.Write, virtualHost, MqttTopics.Exchange, routingKey) is null;
    }

    /// <param name="wanted">A role, the id of a virtual host, or an operation.</param>
    private static string WordsOfManagementApi<T>(T wanted) => wanted switch
    {
        UserRole.None => RabbitMqWording.NoTag,
        UserRole.Monitor => "Not monitor user",
        UserRole => "Not administrator user",
        uint => "User not authorised to access virtual host",
        SetPolicy or DeletePolicy => "User not authorised to access object",
        _ => "Access refused.",
    };

    private User? StoredIn(Accounts accounts) => Login.IsBuiltIn(accounts) ? null : accounts.FindUser(Login.User);

    private ValueTask RequireAsync<T>(T wanted, Func<Rights, T, string?> findMissing, CancellationToken cancellation) =>
        Current is { } rights && findMissing(rights, wanted) is null ? ValueTask.CompletedTask
            : RequireWithNewestUsersAsync(wanted, findMissing, cancellation);

    private async ValueTask RequireWithNewestUsersAsync<T>(
        T wanted, Func<Rights, T, string?> findMissing, CancellationToken cancellation)
    {
        if (_access.Accounts.CanRead)
        {
            await _access.Accounts.ReadAsync(cancellation);
        }

        Rights? newest = Current is { } current ? await WithOwnQueuesAsync(current, wanted, findMissing, cancellation) : null;
        Problem? problem = newest switch
        {
            null => new Problem(Reason.NotAuthenticated, "the login has ended"),
            { } rights when findMissing(rights with { IsVoid = _ => true }, wanted) is { } missing =>
                new Problem(Reason.NotPermitted, missing) { RabbitMqWords = WordsOfManagementApi(wanted) },
            { } rights =>
                findMissing(await WithExchangeTypesAsync(rights, wanted, findMissing, cancellation), wanted) is { } topic
                    ? Problem.Of(Reason.NotPermitted, topic)
                    : null,
        };
        if (problem is not null)
        {
            throw new ProblemException(problem);
        }
    }

    /// <summary>Sets <see cref="Rights.IsOwn"/>. Reads only the queues whose owners decide about the request.</summary>
    private async ValueTask<Rights> WithOwnQueuesAsync<T>(
        Rights rights, T wanted, Func<Rights, T, string?> findMissing, CancellationToken cancellation)
    {
        HashSet<QueueName> asked = [];
        findMissing(rights with { IsVoid = _ => true, IsOwn = Collect }, wanted);
        if (asked.Count == 0)
        {
            return rights;
        }

        ulong user = User.TagOf(Login.User);
        HashSet<QueueName> own = await _access.Accounts.ReadAsync(
            state => asked.Where(queue => state.FindQueue(queue)?.OwningUser == user).ToHashSet(), cancellation);
        return rights with { IsOwn = own.Contains };

        bool Collect(QueueName queue)
        {
            asked.Add(queue);
            return true;
        }
    }

    /// <summary>
    /// Sets <see cref="Rights.IsVoid"/>: as in RabbitMQ, a topic permission has no effect on an exchange of another type. Reads
    /// only the exchanges whose permissions would refuse the request. The permission for a missing exchange is not void, because
    /// a topic exchange could be declared before the request is executed.
    /// </summary>
    private async ValueTask<Rights> WithExchangeTypesAsync<T>(
        Rights rights, T wanted, Func<Rights, T, string?> findMissing, CancellationToken cancellation)
    {
        HashSet<TopicPermission> refusing = [];
        if (rights.HasTopicPermissions)
        {
            findMissing(rights with { IsVoid = Collect }, wanted);
        }

        return refusing.Count == 0 ? rights : rights with
        {
            IsVoid = (await _access.Accounts.ReadAsync(
                state => refusing.Where(topic => state.FindExchange(topic.VirtualHost, Utf8Text.Of(topic.Exchange))
                    is { Settings.Type: not ExchangeType.Topic }).ToHashSet(),
                cancellation)).Contains,
        };

        bool Collect(TopicPermission topic)
        {
            refusing.Add(topic);
            return true;
        }
    }
}
