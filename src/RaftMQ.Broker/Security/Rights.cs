using RaftMQ.Queues.Patterns;

namespace RaftMQ.Broker.Security;

/// <summary>
/// What a user may do at one moment. Each check returns the missing right as text for the client, or null if permitted.
/// </summary>
/// <param name="Stored">The stored user; null for a built-in login, which may do everything.</param>
internal readonly record struct Rights(string User, UserRole Role, Accounts Accounts, User? Stored) : IRights
{
    /// <summary>The usual pattern for all names.</summary>
    public const string AllNames = ".*";

    /// <summary>Caches compiled patterns; null for a refused one. An entry ends when its pattern is garbage-collected.</summary>
    private static readonly ConditionalWeakTable<string, NameRegex?> Compiled = [];

    private static readonly ConditionalWeakTable<TopicPermission, TopicPattern> ReadPatterns = [];
    private static readonly ConditionalWeakTable<TopicPermission, TopicPattern> WritePatterns = [];

    /// <summary>A monitor without permissions. A stored user of the same name does not change these rights.</summary>
    public static Rights OfMetricsPort { get; } =
        new(Login.MetricsPort.User, UserRole.Monitor, Accounts.Empty, new(Login.MetricsPort.User, UserRole.Monitor, ""));

    /// <summary>
    /// Whether a topic permission that refuses a key is void, because its exchange has another type. Null if none is.
    /// </summary>
    public Func<TopicPermission, bool>? IsVoid { get; init; }

    /// <summary>Whether a queue is an MQTT session or an exclusive queue of this user. Null if that is not known.</summary>
    public Func<QueueName, bool>? IsOwn { get; init; }

    /// <inheritdoc cref="Login.ClientId"/>
    public string? ClientId { get; init; }

    /// <summary>The virtual host of a client that stays connected; otherwise null.</summary>
    public string? VirtualHostName { get; init; }

    public bool MayPublishWithQueuePermission => Stored?.Tags is null;

    public bool HasTopicPermissions => Stored is not null && Accounts.HasTopicPermissions(User);

    /// <summary>See <see cref="UserRules.NeedsNoPermissions"/>.</summary>
    public bool NeedsNoPermissions => Stored is null || UserRules.NeedsNoPermissions(Stored);

    /// <summary>Whether the user has a role or a tag that RabbitMQ's management API accepts.</summary>
    public bool HasManagementTag => Role >= UserRole.Monitor
        || UserRules.HasTag(Stored?.Tags, UserRules.Management) || UserRules.HasTag(Stored?.Tags, UserRules.Policymaker);

    private byte[] Utf8ClientId => Encoding.UTF8.GetBytes(ClientId ?? "");

    public string? MissingRole(UserRole role) => Role >= role ? null : $"\"{User}\" needs the role {UserRules.NameOf(role)}";

    public string? MissingManagementTag() => HasManagementTag ? null
        : $"\"{User}\" has neither a role nor the tag {UserRules.Management}, and so may use only /v1";

    /// <summary>Whether the user sees all queues, exchanges, bindings and policies of a virtual host.</summary>
    public bool SeesAllIn(uint virtualHost) => Role >= UserRole.Monitor
        || (Accounts.FindPermission(User, virtualHost) is { } permission
            && (HasManagementTag || permission is { Configure: AllNames } or { Write: AllNames } or { Read: AllNames }));

    /// <summary>
    /// Requires that the user may see a queue or an exchange. A user without a tag sees those that one of its patterns matches.
    /// The patterns of a device match the MQTT sessions of all devices, so a session must also be the user's own.
    /// </summary>
    /// <param name="owningUser">The user of an MQTT session; 0 if it is not known.</param>
    public string? MissingToSee(QueueName subject, ulong owningUser)
    {
        if (SeesAllIn(subject.VirtualHost))
        {
            return null;
        }

        string name = subject.Utf8.IsEmpty ? ExchangeResponse.DefaultName : Encoding.UTF8.GetString(subject.Utf8.Span);
        ReadOnlySpan<byte> utf8 = subject.Utf8.IsEmpty ? Encoding.UTF8.GetBytes(name) : subject.Utf8.Span;
        bool isNamed = Accounts.FindPermission(User, subject.VirtualHost) is { } permission
            && (Matches(permission.Read, utf8) || Matches(permission.Write, utf8) || Matches(permission.Configure, utf8));
        bool isOfOthers =
            !subject.IsOfExchange && MqttQueues.IsNameOfSession(name) && owningUser != RaftMQ.Queues.Users.User.TagOf(User);
        return isNamed && !isOfOthers ? null
            : $"\"{User}\" has no permission for the {(subject.IsOfExchange ? "exchange" : "queue")} \"{name}\"";
    }

    /// <inheritdoc cref="UserRules.IsOfDevice"/>
    public bool IsDeviceIn(uint virtualHost) =>
        !NeedsNoPermissions && UserRules.IsOfDevice(Accounts.FindPermission(User, virtualHost));

    public string? MissingVirtualHost(uint virtualHost) =>
        NeedsNoPermissions || Accounts.FindPermission(User, virtualHost) is not null ? null
            : VirtualHostName is null ? $"\"{User}\" has no permission in this virtual host"
            : $"access to vhost '{VirtualHostName}' refused for user '{User}'";

    public string? Missing(Access access, string kind, uint virtualHost, ReadOnlyMemory<byte> utf8Name)
    {
        if (NeedsNoPermissions)
        {
            return null;
        }

        Permission? permission = Accounts.FindPermission(User, virtualHost);
        if (permission is null && VirtualHostName is null)
        {
            return MissingVirtualHost(virtualHost);
        }

        string name = Encoding.UTF8.GetString(utf8Name.Span);
        if (kind == "queue" && name == MqttQueues.Retained && Role != UserRole.Admin)
        {
            // The queue has the messages of all topics, so its readers would bypass the topic permissions.
            return $"only administrators may use the queue \"{name}\"";
        }

        (string verb, string? pattern) = access switch
        {
            Access.Configure => ("configure", permission?.Configure),
            Access.Write => ("write", permission?.Write),
            _ => ("read", permission?.Read),
        };
        if (pattern is not null && Matches(pattern, utf8Name.Span))
        {
            return kind == "queue" ? MissingAsDevice(new QueueName(utf8Name, virtualHost)) : null;
        }

        // A connected client gets the text of RabbitMQ, because programs match it.
        return VirtualHostName is null ? $"\"{User}\" has no {verb} permission for the {kind} \"{name}\""
            : $"{verb} access to {kind} '{name}' in vhost '{VirtualHostName}' refused for user '{User}'";
    }

    public string? MissingTopic(Access access, uint virtualHost, Utf8Text exchange, Utf8Text routingKey)
    {
        if (!HasTopicPermissions || exchange.IsEmpty
            || Accounts.FindTopicPermission(User, virtualHost, exchange.ToString()) is not { } topic)
        {
            return null;
        }

        return MatchesTopic(access, topic, routingKey) || IsVoid?.Invoke(topic) == true ? null
            : Refusal(access, topic, routingKey);
    }

    /// <summary>
    /// RabbitMQ compares only the text of the key. That is not enough for a device: <c>#.status</c> matches a pattern for topics
    /// of two levels, and gets longer topics, too. Nothing filters an ordinary queue, so the key must have only permitted topics.
    /// </summary>
    public string? MissingToBind(uint virtualHost, Utf8Text exchange, Utf8Text bindingKey)
    {
        if (exchange != MqttTopics.Exchange || ReaderIn(virtualHost) is not { } reader || !IsDeviceIn(virtualHost))
        {
            return MissingTopic(Access.Read, virtualHost, exchange, bindingKey);
        }

        string[] words = $"{bindingKey}".Split('.');
        int wildcard = Array.FindIndex(words, word => word is "*" or "#");
        if (wildcard < 0)
        {
            return MissingTopic(Access.Read, virtualHost, exchange, bindingKey);
        }

        // The key a.# also matches a.
        TopicPermission topic = Accounts.FindTopicPermission(User, virtualHost, $"{exchange}")!;
        string start = string.Join('.', words[..wildcard]);
        bool isPermitted = wildcard > 0 && reader.MatchesAllTopicsWith(Encoding.UTF8.GetBytes($"{start}."), Utf8ClientId)
            && (words[wildcard..].Any(word => word != "#") || MatchesTopic(Access.Read, topic, Utf8Text.Of(start)));
        return isPermitted ? null
            : $"{Refusal(Access.Read, topic, bindingKey)}; the key may match topics that this device may not read, "
                + "so bind single topics, or subscribe over MQTT";
    }

    /// <summary>
    /// The engine keeps the forbidden topics out of a session, so a filter may be wider than the permission. A filter is refused
    /// only if it has no permitted topic.
    /// </summary>
    public string? MissingToSubscribe(uint virtualHost, Utf8Text filter)
    {
        Utf8Text pattern = MqttTopics.PatternOf(filter);
        if ((ClientId is null && !IsDeviceIn(virtualHost)) || !filter.Bytes.Span.ContainsAny((byte)'+', (byte)'#')
            || ReaderIn(virtualHost) is not { } reader)
        {
            return MissingTopic(Access.Read, virtualHost, MqttTopics.Exchange, pattern);
        }

        return reader.MayMatchSomeOf(filter, Utf8ClientId) ? null
            : Refusal(Access.Read, Accounts.FindTopicPermission(User, virtualHost, $"{MqttTopics.Exchange}")!, pattern);
    }

    /// <summary>Null if no topic permission limits what the user reads over MQTT.</summary>
    public TopicPattern? ReaderIn(uint virtualHost) =>
        HasTopicPermissions ? Accounts.FindTopicReader(RaftMQ.Queues.Users.User.TagOf(User), virtualHost) : null;

    public string? MissingToForward(uint virtualHost, Utf8Text exchange, Utf8Text? routingKey)
    {
        // RabbitMQ checks no route. RaftMQ checks those to the exchange of MQTT, where topic permissions keep devices apart.
        if (!HasTopicPermissions || exchange != MqttTopics.Exchange
            || Accounts.FindTopicPermission(User, virtualHost, exchange.ToString()) is not { } topic
            || TopicPattern.IsUnlimited(topic.Write))
        {
            return null;
        }

        return routingKey is { } key ? MissingTopic(Access.Write, virtualHost, exchange, key)
            : $"\"{User}\" may write only some topics of \"{exchange}\", and this route could forward messages to any topic; "
                + "use dead letters with a fixed, permitted routing key, or ask an administrator for the write pattern .*";
    }

    public string? MissingToForwardAllTopics(uint virtualHost)
    {
        bool readsOnlySome = Stored is not null
            && Accounts.FindTopicPermission(User, virtualHost, $"{MqttTopics.Exchange}") is { } topic
            && !TopicPattern.IsUnlimited(topic.Read);
        bool readsNone =
            Role < UserRole.Operator && Missing(Access.Read, "exchange", virtualHost, MqttTopics.Exchange.Bytes) is not null;
        return Role == UserRole.Admin || !(readsOnlySome || readsNone) ? null
            : $"\"{User}\" may not read all topics of \"{MqttTopics.Exchange}\", and this policy could forward the messages of "
                + "MQTT clients; begin its pattern with ^ and the start of your own names, or ask an administrator";
    }

    public string? MissingToSetPolicies(uint virtualHost) =>
        Role < UserRole.Operator && UserRules.HasTag(Stored?.Tags, UserRules.Policymaker)
            ? MissingVirtualHost(virtualHost)
            : MissingRole(UserRole.Operator);

    /// <summary>
    /// The patterns of all devices match every queue with a name like those of MQTT, also an ordinary queue with the topics of
    /// another device. So outside of MQTT, a device may use only the queues that it owns.
    /// </summary>
    private string? MissingAsDevice(QueueName queue) =>
        ClientId is null && queue.Utf8.Span.StartsWith("mqtt-"u8) && IsDeviceIn(queue.VirtualHost) && IsOwn?.Invoke(queue) != true
            ? $"\"{User}\" is a device, and \"{queue}\" is not its MQTT session; for other protocols, ask an administrator for a "
                + "queue whose name does not begin with mqtt-"
            : null;

    /// <summary>The text is RabbitMQ's.</summary>
    private string Refusal(Access access, TopicPermission topic, Utf8Text routingKey) =>
        $"{(access == Access.Write ? "write" : "read")} access to topic '{routingKey}' in exchange '{topic.Exchange}' "
        + $"in vhost '{topic.VirtualHostName}' refused for user '{User}'";

    private bool MatchesTopic(Access access, TopicPermission topic, Utf8Text routingKey)
    {
        if ((access == Access.Write ? topic.Write : topic.Read) == AllNames)
        {
            return true;
        }

        TopicPattern pattern = access == Access.Write
            ? WritePatterns.GetValue(topic, static each => new TopicPattern(each, each.Write))
            : ReadPatterns.GetValue(topic, static each => new TopicPattern(each, each.Read));
        if (ClientId is null && !(Utf8Text.Of(topic.Exchange) == MqttTopics.Exchange && IsDeviceIn(topic.VirtualHost)))
        {
            return pattern.MatchesKey(routingKey.Bytes.Span);
        }

        long steps = 0;
        return pattern.MatchesTopic(routingKey.Bytes.Span, Utf8ClientId, ref steps);
    }

    /// <summary>An older release may have stored a pattern that the parser refuses. Such a pattern matches nothing.</summary>
    private static bool Matches(string pattern, ReadOnlySpan<byte> name)
    {
        if (pattern is AllNames or "")
        {
            return pattern == AllNames;
        }

        long steps = 0;
        NameRegex? regex = Compiled.GetValue(pattern, static text => RegexParser.Compile(Utf8Text.Of(text), out _));
        return regex?.Matches(name, ref steps) == true;
    }
}
