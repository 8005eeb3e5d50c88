namespace RaftMQ.Queues.Policies;

/// <summary>RabbitMQ's <c>apply-to</c>. The numbers are part of the log format.</summary>
public enum PolicyScope : byte
{
    Queues = 0,

    /// <summary>Queues and exchanges.</summary>
    All = 1,

    Exchanges = 2,

    ClassicQueues = 3,

    QuorumQueues = 4,

    Streams = 5,
}

/// <summary>
/// Gives settings to all queues and exchanges whose names match a pattern. If several policies match, the policy with the highest
/// priority wins. Among equal priorities, the policy whose name sorts first wins. <c>Define</c> completes a new policy.
/// </summary>
/// <param name="Name">The name, which is unique among the policies, or among the operator policies, of the virtual host.</param>
/// <param name="Pattern">A regular expression of at most <see cref="MaxPatternBytes"/>.</param>
public sealed record Policy(uint VirtualHost, Utf8Text Name, Utf8Text Pattern, long Priority, PolicyScope Scope)
{
    /// <summary>The maximum size of a regular expression, in bytes.</summary>
    public const int MaxPatternBytes = 1_024;

    /// <summary>The maximum size of the encoded <see cref="Definition"/>, in bytes.</summary>
    private const int MaxDefinitionBytes = 4_096;

    private static readonly SearchValues<byte> Metacharacters = SearchValues.Create(@"\^$.|?*+()[{"u8);
    private static readonly KeySettings NoKeys = KeySettings.Read(_ => null);

    /// <summary>Whether this is an operator policy. It applies in addition to a normal policy, and caps the limits.</summary>
    public bool IsOperator { get; init; }

    /// <summary>
    /// A policy keeps the dialect in which it was set. So an upgrade changes the policy of no queue, which could drop messages.
    /// </summary>
    public Dialect Dialect { get; init; }

    /// <summary>The keys and values as the client wrote them.</summary>
    public FieldTable Definition { get; private init; }

    public SettingChanges Settings => Keys.Settings;

    /// <summary>
    /// The queue types and exchanges that the policy can apply to. This is the <see cref="Scope"/>, minus each queue type that
    /// does not support all keys of the policy.
    /// </summary>
    public Targets Targets { get; private init; }

    /// <summary>The alternate exchange for exchanges that do not name their own.</summary>
    public Utf8Text? Alternate { get; private init; }

    internal KeySettings Keys { get; private init; } = null!;

    /// <summary>The only name that a pattern such as <c>^orders\.eu$</c> matches; null for other patterns.</summary>
    internal Utf8Text? ExactName { get; private init; }

    /// <summary>The bytes of the pattern and the definition.</summary>
    internal int TextBytes => Pattern.Bytes.Length + Definition.Encoded.Length;

    /// <summary>The <see cref="Footprint"/> of the policy, including the compiled pattern.</summary>
    internal int MemoryBytes =>
        Footprint.Policy + TextBytes + (Regex is null ? Pattern.Bytes.Length : Regex.States * NameRegex.StateBytes);

    /// <summary>The most steps of <see cref="Work"/> that the policy adds to finding the policy of any name.</summary>
    internal int MaxWorkToMatch => Regex?.MaxWork ?? 0;

    /// <summary>The steps of <see cref="Work"/> for reading the definition and compiling the pattern.</summary>
    internal int WorkToRead => Work.Definition + (Work.Visit * (TextBytes + (Regex is null ? 0 : NameRegex.MaxStates)));

    /// <summary>
    /// Whether the policy may forward messages of MQTT: the dead letters of a session or of a shared subscription, or what
    /// <c>amq.topic</c> cannot route.
    /// </summary>
    internal bool MayForwardTopics =>
        (Settings.DeadLetters is not null && Targets.HasFlag(Targets.Classic)
            && (MayMatchNameWith(MqttQueues.SessionPrefix) || MayMatchNameWith(MqttQueues.SharedPrefix)))
        || (Alternate is not null && MatchesTopicExchange());

    private object Identity => (VirtualHost, Name, Pattern, Priority, Scope, IsOperator, new Utf8Text(Definition.Encoded));

    /// <summary>Null if the policy has an <see cref="ExactName"/>.</summary>
    private NameRegex? Regex { get; init; }

    /// <summary>The targets of a scope, before unsupported keys exclude any queue type.</summary>
    public static Targets TargetsOf(PolicyScope scope) => scope switch
    {
        PolicyScope.All => Targets.AllQueues | Targets.Exchanges,
        PolicyScope.Queues => Targets.AllQueues,
        PolicyScope.Exchanges => Targets.Exchanges,
        PolicyScope.ClassicQueues => Targets.Classic,
        PolicyScope.QuorumQueues => Targets.Quorum,
        PolicyScope.Streams => Targets.Stream,
        _ => Targets.None,
    };

    /// <summary>A policy of which only the name is known. The policy has no keys, and matches nothing.</summary>
    internal static Policy Placeholder(uint virtualHost, Utf8Text name) =>
        new(virtualHost, name, default, 0, default) { Keys = NoKeys };

    /// <summary>Returns this policy with its keys, after the checks that RabbitMQ makes.</summary>
    /// <param name="definition">The keys. The caller decides whether to allow <see cref="KeyUse.Removed"/> keys.</param>
    /// <param name="error">If the result is null: a message that says what is wrong and what is allowed.</param>
    public Policy? Define(FieldTable definition, out string? error)
    {
        Dictionary<string, Field> fields = RabbitKey.Index(definition);
        error = FaultOf(definition, fields);
        Utf8Text? exactName = error is null ? ExactNameOf(Pattern.Bytes.Span) : null;
        NameRegex? regex = null;
        if (error is null && exactName is null)
        {
            regex = RegexParser.Compile(Pattern, out string? reason, new RegexSyntax(Dialect));
            error = regex is null ? $"the pattern {Pattern} is refused as a regular expression: {reason}" : null;
        }

        KeySettings? keys = error is null ? KeySettings.Read(Find) : null;
        if (keys is null || (error = FaultOfRetry(keys)) is not null)
        {
            return null;
        }

        // As in RabbitMQ, a policy does not apply to a queue type that lacks support for one of its keys.
        Targets targets = SettingTable.Keys.Select(each => each.Key).Where(key => fields.ContainsKey(key.Name))
            .Aggregate(TargetsOf(Scope), (left, key) => left & (key.PolicyTypes | Targets.Exchanges));
        return this with
        {
            Targets = IsOperator ? targets & Targets.AllQueues : targets,
            Definition = definition,
            Keys = keys,
            Alternate = KeySettings.TextOf(Find(SettingTable.AlternateExchange)),
            ExactName = exactName,
            Regex = regex,
        };

        Field? Find(RabbitKey key) => fields.TryGetValue(key.Name, out Field field) ? field : null;
    }

    /// <summary>
    /// Returns this policy with the keys that express the settings. If a setting has two keys, uses the key that more queue types
    /// support.
    /// </summary>
    /// <inheritdoc cref="Define(FieldTable, out string)"/>
    public Policy? Define(SettingChanges settings, out string? error, string? mutedWarnings = null)
    {
        List<KeyValuePair<string, object?>> keys =
            mutedWarnings is null ? [] : [new(SettingTable.MuteWarnings.Name, mutedWarnings)];
        foreach ((SettingRow row, long? value) in settings.Values)
        {
            RabbitKey? key = row.Keys.Where(key => key.Use.HasFlag(KeyUse.PolicyKey) && Reach(key) > 0)
                .Where(key => value is { } number && key.Values.Write(number) is { } text && key.Values.Read(text) == number)
                .MaxBy(Reach);
            if (row.Setting == QueueSetting.DeadLetters && settings.DeadLetters is var (exchange, routingKey))
            {
                keys.Add(new(SettingTable.DeadLetterExchange.Name, $"{exchange}"));
                keys.AddRange(routingKey is null ? [] : [new(SettingTable.DeadLetterRoutingKey.Name, $"{routingKey}")]);
            }
            else if (key is not null)
            {
                keys.Add(new(key.Name, key.Values.Write(value!.Value)));
            }
            else
            {
                error = $"a policy for these queues cannot set {row.Name} to this value; leave it out, or set it on each queue";
                return null;
            }
        }

        return Define(FieldTable.Of(keys), out error);

        int Reach(RabbitKey key) => BitOperations.PopCount((uint)(key.PolicyTypes & TargetsOf(Scope)));
    }

    /// <summary>Policies are equal if a client has written them alike. The <see cref="Dialect"/> does not count.</summary>
    public bool Equals(Policy? other) => other is not null && Identity.Equals(other.Identity);

    public override int GetHashCode() => Identity.GetHashCode();

    /// <summary>Whether the policy applies to a queue or an exchange of its virtual host.</summary>
    /// <param name="target">The type of the queue, or exchanges.</param>
    /// <param name="name">At most 255 bytes.</param>
    /// <param name="steps">Increased by the steps of <see cref="Work"/> that the match takes.</param>
    internal bool Matches(Targets target, Utf8Text name, ref long steps)
    {
        steps += Regex is null || !Targets.HasFlag(target) ? 1 : 0;
        return Targets.HasFlag(target) && (Regex?.Matches(name.Bytes.Span, ref steps) ?? name == ExactName);
    }

    internal void Write(PayloadWriter writer)
    {
        writer.Number(VirtualHost);
        writer.Text(Name);
        writer.Number(Pattern.Bytes.Length);
        writer.Bytes(Pattern.Bytes.Span);
        writer.SignedNumber(Priority);
        writer.Number((long)Scope);
        writer.Flags(IsOperator, Dialect == Dialect.RabbitMq);
        writer.Table(Definition);
    }

    internal static Policy Read(ref PayloadReader reader)
    {
        var head = new Policy(
            reader.SmallNumber(),
            reader.Text().Copy(),
            new Utf8Text(reader.Bytes((int)reader.Number(MaxPatternBytes))).Copy(),
            reader.SignedNumber(),
            (PolicyScope)reader.Number((long)PolicyScope.Streams));
        (bool isOperator, bool isOfRabbitMq) = reader.Flags();
        head = head with { IsOperator = isOperator, Dialect = isOfRabbitMq ? Dialect.RabbitMq : Dialect.Version4 };
        Policy? policy = head.Define(reader.Table(MaxDefinitionBytes), out _);
        reader.Require(policy is not null);
        return policy ?? head;
    }

    private bool MayMatchNameWith(string prefix) =>
        Regex?.MayMatchNameWith(Encoding.UTF8.GetBytes(prefix)) ?? $"{ExactName}".StartsWith(prefix, StringComparison.Ordinal);

    private bool MatchesTopicExchange()
    {
        long steps = 0;
        return Matches(Targets.Exchanges, MqttTopics.Exchange, ref steps);
    }

    private static Utf8Text? ExactNameOf(ReadOnlySpan<byte> pattern)
    {
        if (pattern is not [(byte)'^', .. var text, (byte)'$'])
        {
            return null;
        }

        List<byte> name = [];
        for (int i = 0; i < text.Length; i++)
        {
            // A backslash makes a literal of any character that is no letter or digit.
            bool isEscape = text[i..] is [(byte)'\\', var next, ..] && !char.IsAsciiLetterOrDigit((char)next);
            if (!isEscape && Metacharacters.Contains(text[i]))
            {
                return null;
            }

            name.Add(text[isEscape ? ++i : i]);
        }

        return new Utf8Text(name.ToArray());
    }

    private static string? FaultOfRetry(KeySettings keys) => keys switch
    {
        _ when keys.RetryMaxMs < keys.RetryMinMs => "delayed-retry-max is below delayed-retry-min; raise it, or leave it out",
        { RetryMinMs: null } when keys.Settings.TryGet(QueueSetting.DelayedReturns, out long? type)
            && type != (long)DelayedReturns.Disabled && !keys.Settings.Names(QueueSetting.RetryDelayMs)
            => "delayed-retry-type needs a delay; add delayed-retry-min",
        _ => null,
    };

    private string? FaultOf(FieldTable definition, Dictionary<string, Field> fields) => fields switch
    {
        _ when Pattern.Bytes.Length > MaxPatternBytes => $"the pattern is too long; use at most {MaxPatternBytes} bytes",
        _ when definition.Encoded.Length > MaxDefinitionBytes => $"the definition may have {MaxDefinitionBytes} bytes",
        { Count: 0 } => "no policy provided; the definition needs at least one key",
        _ => fields.Select(pair => FaultOf(pair.Key, pair.Value)).FirstOrDefault(fault => fault is not null),
    };

    private string? FaultOf(string name, Field field)
    {
        KeyUse use = IsOperator ? KeyUse.OperatorKey : KeyUse.PolicyKey;
        IEnumerable<RabbitKey> keys = SettingTable.Keys.Select(each => each.Key);
        if (keys.FirstOrDefault(key => key.Name == name && (key.Use & (use | KeyUse.Removed)) != 0) is not { } found)
        {
            IEnumerable<string> known = keys.Where(key => key.Use.HasFlag(use)).Except(SettingTable.KeysWithoutEffect)
                .Select(key => key.Name);
            return $"{name} is not a recognised policy setting; use {string.Join(", ", known)}";
        }

        return found.Values.Accepts(KeyValues.Of(field)) ? null
            : $"{KeyValues.Show(field)} is not a valid {name}; use {found.Values.Allowed}";
    }
}
