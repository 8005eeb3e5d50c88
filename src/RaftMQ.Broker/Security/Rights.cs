using System.Text.RegularExpressions;
using RaftMQ.Queues.Routing;

namespace RaftMQ.Broker.Security;

/// <summary>
/// What a user may do at one moment. Each check returns the missing right as text for the client, or null if permitted.
/// </summary>
/// <param name="Stored">The stored user; null for a built-in login, which may do everything.</param>
internal readonly record struct Rights(string User, UserRole Role, Accounts Accounts, User? Stored) : IRights
{
    /// <summary>The usual pattern for all names.</summary>
    public const string AllNames = ".*";

    private const string ClientIdVariable = "{client_id}";

    /// <summary>The timeout of a pattern match. A match that times out denies access.</summary>
    private static readonly TimeSpan MatchTime = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// The patterns that plainly match every topic of MQTT, which is never empty and has no line break: <c>.*</c> or <c>.+</c>,
    /// with or without anchors and a group. Trying some topics would prove nothing, because a pattern can exclude any single one.
    /// </summary>
    private static readonly Regex AllTopics = new(@"\A\^?(\.[*+]|\(\.[*+]\))\$?\z");

    /// <summary>Caches compiled patterns. An entry is evicted when its pattern is garbage-collected.</summary>
    private static readonly ConditionalWeakTable<string, Regex> Compiled = [];

    /// <summary>Caches the patterns of topic permissions, with their variables replaced.</summary>
    private static readonly ConditionalWeakTable<TopicPermission, TopicPermission> Expanded = [];

    /// <summary>A monitor without permissions. A stored user of the same name does not change these rights.</summary>
    public static Rights OfMetricsPort { get; } =
        new(Login.MetricsPort.User, UserRole.Monitor, Accounts.Empty, new(Login.MetricsPort.User, UserRole.Monitor, ""));

    /// <summary>
    /// Whether a topic permission that refuses a key is void, because its exchange has another type. Null if none is.
    /// </summary>
    public Func<TopicPermission, bool>? IsVoid { get; init; }

    /// <inheritdoc cref="Login.ClientId"/>
    public string? ClientId { get; init; }

    public bool MayPublishWithQueuePermission => Stored?.Tags is null;

    public bool HasTopicPermissions => Stored is not null && Accounts.HasTopicPermissions(User);

    /// <summary>See <see cref="UserRules.NeedsNoPermissions"/>.</summary>
    public bool NeedsNoPermissions => Stored is null || UserRules.NeedsNoPermissions(Stored);

    /// <exception cref="ArgumentException">The pattern is not a valid regular expression.</exception>
    public static Regex Compile(string pattern) => new(pattern, RegexOptions.CultureInvariant, MatchTime);

    public string? MissingRole(UserRole role) => Role >= role ? null : $"\"{User}\" needs the role {UserRules.NameOf(role)}";

    public string? MissingVirtualHost(uint virtualHost) =>
        NeedsNoPermissions || Accounts.FindPermission(User, virtualHost) is not null ? null
            : $"\"{User}\" has no permission in this virtual host";

    public string? Missing(Access access, string kind, uint virtualHost, ReadOnlyMemory<byte> utf8Name)
    {
        if (NeedsNoPermissions)
        {
            return null;
        }

        if (Accounts.FindPermission(User, virtualHost) is not { } permission)
        {
            return MissingVirtualHost(virtualHost);
        }

        string name = Encoding.UTF8.GetString(utf8Name.Span);
        if (kind == "queue" && name == MqttQueues.Retained && Role != UserRole.Admin)
        {
            // The queue has the messages of all topics, so its readers would bypass the topic permissions.
            return $"only administrators may use the queue \"{name}\"";
        }

        (string verb, string pattern) = access switch
        {
            Access.Configure => ("configure", permission.Configure),
            Access.Write => ("write", permission.Write),
            _ => ("read", permission.Read),
        };
        return Matches(pattern, name) ? null : $"\"{User}\" has no {verb} permission for the {kind} \"{name}\"";
    }

    public string? MissingTopic(Access access, uint virtualHost, Utf8Text exchange, Utf8Text routingKey)
    {
        if (!HasTopicPermissions || exchange.IsEmpty
            || Accounts.FindTopicPermission(User, virtualHost, exchange.ToString()) is not { } topic)
        {
            return null;
        }

        TopicPermission patterns = Expanded.GetValue(
            topic, static each => each with { Write = Expand(each.Write, each), Read = Expand(each.Read, each) });
        (string verb, string pattern) = access == Access.Write ? ("write", patterns.Write) : ("read", patterns.Read);

        // The text is RabbitMQ's.
        return MatchesTopic(pattern, routingKey.ToString()) || IsVoid?.Invoke(topic) == true ? null
            : $"{verb} access to topic '{routingKey}' in exchange '{exchange}' in vhost '{topic.VirtualHostName}' "
                + $"refused for user '{User}'";
    }

    public string? MissingToForward(uint virtualHost, Utf8Text exchange, Utf8Text? routingKey)
    {
        // RabbitMQ checks no route. RaftMQ checks those to the exchange of MQTT, where topic permissions keep devices apart.
        if (!HasTopicPermissions || exchange != MqttTopics.Exchange
            || Accounts.FindTopicPermission(User, virtualHost, exchange.ToString()) is not { } topic
            || AllTopics.IsMatch(topic.Write))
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
            && !AllTopics.IsMatch(topic.Read);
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
    /// A client chooses its id. An id with a slash or a wildcard would reach into the topics of other clients, so it matches
    /// nothing.
    /// </summary>
    private bool MatchesTopic(string pattern, string routingKey)
    {
        if (ClientId is null || !pattern.Contains(ClientIdVariable, StringComparison.Ordinal))
        {
            return Matches(pattern, routingKey);
        }

        // A cache would keep a pattern for each device. A connection remembers its permitted topics anyway.
        string literal = ClientId.AsSpan().ContainsAny("/+*#") ? "(?!)" : Literal(ClientId.Replace('.', '/'));
        return Matches(pattern.Replace(ClientIdVariable, literal, StringComparison.Ordinal), routingKey, isCached: false);
    }

    /// <summary>Replaces the variables of a topic pattern. As in RabbitMQ, an empty pattern matches only the empty key.</summary>
    private static string Expand(string pattern, TopicPermission topic) => pattern.Length == 0 ? "^$" : pattern
        .Replace("{username}", Literal(topic.User), StringComparison.Ordinal)
        .Replace("{vhost}", Literal(topic.VirtualHostName), StringComparison.Ordinal);

    /// <summary>Escapes a name. With its closing brace escaped, too, a name cannot contain a variable.</summary>
    private static string Literal(string name) => Regex.Escape(name).Replace("}", @"\}", StringComparison.Ordinal);

    private static bool Matches(string pattern, string name, bool isCached = true)
    {
        try
        {
            return pattern == AllNames
                || (pattern.Length > 0 && (isCached ? Compiled.GetValue(pattern, Compile) : Compile(pattern)).IsMatch(name));
        }
        catch (Exception unusable) when (unusable is RegexMatchTimeoutException or ArgumentException)
        {
            return false;
        }
    }
}
