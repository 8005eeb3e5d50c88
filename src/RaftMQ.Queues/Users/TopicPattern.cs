using System.Collections.Concurrent;

namespace RaftMQ.Queues.Users;

/// <summary>
/// The read or the write pattern of a <see cref="TopicPermission"/>, with the values of its variables. A value is only ever
/// compared with the key, so no name can add syntax to the pattern. Thread-safe.
/// </summary>
/// <remarks>
/// The engine asks the read pattern for <c>amq.topic</c> before it gives a message to an MQTT session, and the node asks it again
/// before it sends the message (src/RaftMQ.Mqtt/README.md#sessions).
/// </remarks>
public sealed class TopicPattern(TopicPermission permission, string text, Dialect dialect = Dialect.RabbitMq)
{
    public const string UserVariable = "{username}";
    public const string VirtualHostVariable = "{vhost}";
    public const string ClientIdVariable = "{client_id}";

    /// <summary>The cache is emptied at this size. A fleet of devices has only a few different patterns.</summary>
    private const int MaxShared = 1_000;

    /// <summary>Users with the same text share one automaton, which is larger than the memory that a user counts.</summary>
    private static readonly ConcurrentDictionary<(string Text, Dialect Dialect), NameRegex?> Shared = [];

    private readonly bool _hasClientId = text.Contains(ClientIdVariable, StringComparison.Ordinal);

    /// <summary>Whether an older release has stored a pattern that the parser refuses.</summary>
    public bool IsRefused => Pattern.Regex is null;

    /// <summary>Compiled at the first use, because most users of a large fleet may never subscribe.</summary>
    private Compiled Pattern => field ??= new Compiled(permission, CompileShared());

    private TopicPattern OfVersion4 => field ??= new TopicPattern(permission, text, Dialect.Version4);

    /// <inheritdoc cref="RegexParser.Compile" path="/returns"/>
    /// <remarks>As in RabbitMQ, an empty pattern matches only the empty key.</remarks>
    public static NameRegex? Compile(string text, out string? error, Dialect dialect = Dialect.RabbitMq) => RegexParser.Compile(
        Utf8Text.Of(text.Length == 0 ? "^$" : text), out error,
        new RegexSyntax(dialect) { Variables = [UserVariable, VirtualHostVariable, ClientIdVariable] });

    /// <summary>
    /// Whether a pattern plainly matches every topic, which is never empty and has no line break: <c>.*</c> or <c>.+</c>, with or
    /// without anchors and a group. Trying some topics would prove nothing, because a pattern can exclude any single one.
    /// </summary>
    public static bool IsUnlimited(string pattern) =>
        pattern.AsSpan((pattern.StartsWith('^') ? 1 : 0)..^(pattern.EndsWith('$') ? 1 : 0)) is ".*" or ".+" or "(.*)" or "(.+)";

    /// <summary>Matches a key of AMQP. As in RabbitMQ, names stand as they are, and <c>{client_id}</c> is only text.</summary>
    public bool MatchesKey(ReadOnlySpan<byte> routingKey)
    {
        long steps = 0;
        var values = new RegexValues(Pattern.User, Pattern.VirtualHost, "{client_id}"u8);
        return Pattern.Regex?.Matches(routingKey, ref steps, values) == true;
    }

    /// <summary>
    /// Matches a topic of MQTT, in which each name is one level. A pattern that the parser refuses matches no topic. In version
    /// 4, it has matched all topics, and the node has checked them.
    /// </summary>
    /// <param name="routingKey">The topic as a routing key.</param>
    /// <param name="steps">Is raised by the <see cref="Work"/> of the match.</param>
    public bool MatchesTopic(ReadOnlySpan<byte> routingKey, ReadOnlySpan<byte> clientId, ref long steps)
    {
        steps += Work.Visit;
        return Pattern.Regex?.Matches(routingKey, ref steps, LevelsFor(clientId, stackalloc byte[clientId.Length]))
            ?? dialect == Dialect.Version4;
    }

    /// <summary>False if the pattern certainly matches no topic of a filter. In doubt, true.</summary>
    /// <param name="filter">A valid filter, without the prefix of a shared subscription.</param>
    public bool MayMatchSomeOf(Utf8Text filter, ReadOnlySpan<byte> clientId)
    {
        long steps = 0;
        ReadOnlySpan<byte> key = MqttTopics.SwapSeparators(filter).Bytes.Span;
        int wildcard = key.IndexOfAny((byte)'+', (byte)'#');
        if (wildcard < 0)
        {
            return MatchesTopic(key, clientId, ref steps);
        }

        // The filter a/# also matches a.
        return text.Length > 0 && Pattern.Regex is { } regex
            && (regex.MayMatchNameWith(key[..wildcard], LevelsFor(clientId, new byte[clientId.Length]))
                || (key[wildcard] == '#' && wildcard > 0 && MatchesTopic(key[..(wildcard - 1)], clientId, ref steps)));
    }

    /// <summary>True if the pattern certainly matches all topics that begin with a prefix. In doubt, false.</summary>
    public bool MatchesAllTopicsWith(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> clientId) =>
        Pattern.Regex?.MatchesAllNamesWith(prefix, LevelsFor(clientId, new byte[clientId.Length])) == true;

    /// <summary>The pattern as apply reads it.</summary>
    internal TopicPattern In(ClusterFeatures features) => features.Dialect == Dialect.Version4 ? OfVersion4 : this;

    /// <summary>False if the id has no effect on <see cref="MatchesTopic"/>, because it is not a part of the topic.</summary>
    internal bool DependsOnClientId(ReadOnlySpan<byte> routingKey, ReadOnlySpan<byte> clientId)
    {
        Span<byte> level = stackalloc byte[_hasClientId ? clientId.Length : 0];
        MqttTopics.SwapSeparators(clientId[..level.Length], level);
        return !level.IsEmpty && routingKey.IndexOf(level) >= 0;
    }

    private NameRegex? CompileShared()
    {
        if (Shared.Count >= MaxShared)
        {
            Shared.Clear();
        }

        return Shared.GetOrAdd((text, dialect), static key => Compile(key.Text, out _, key.Dialect));
    }

    /// <summary>
    /// A user or a client whose name has a slash gets no level. Otherwise the client <c>a/b</c> could read topics that belong to
    /// the client <c>a</c>.
    /// </summary>
    private RegexValues LevelsFor(ReadOnlySpan<byte> clientId, Span<byte> level)
    {
        MqttTopics.SwapSeparators(clientId, level);
        return new RegexValues(Pattern.UserLevel, Pattern.VirtualHostLevel, clientId.Contains((byte)'/') ? default : level);
    }

    private sealed class Compiled(TopicPermission permission, NameRegex? regex)
    {
        public NameRegex? Regex => regex;

        public byte[] User { get; } = Encoding.UTF8.GetBytes(permission.User);

        public byte[] VirtualHost { get; } = Encoding.UTF8.GetBytes(permission.VirtualHostName);

        public byte[] UserLevel { get; } =
            permission.User.Contains('/', StringComparison.Ordinal) ? [] : LevelOf(permission.User);

        public byte[] VirtualHostLevel { get; } = LevelOf(permission.VirtualHostName);

        private static byte[] LevelOf(string name) => Encoding.UTF8.GetBytes(name.Replace('.', '/'));
    }
}
