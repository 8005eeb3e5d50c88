using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Settings;

namespace RaftMQ.Queues;

/// <summary>Where a policy comes from. The numbers are part of the log format.</summary>
public enum PolicyKind : byte
{
    /// <summary>
    /// A policy that was created through <c>/v1</c>. In its pattern, <c>*</c> matches any bytes. The policy sets only values that
    /// the queue does not set itself.
    /// </summary>
    Native = 0,

    /// <summary>
    /// A policy that was created through the management API. Its pattern is a regular expression. Its values are merged with the
    /// arguments of a queue as in RabbitMQ.
    /// </summary>
    RabbitMq = 1,

    /// <summary>
    /// An operator policy of the management API. It applies in addition to a queue's normal policy, and may have the same name as
    /// a normal policy.
    /// </summary>
    Operator = 2,
}

/// <summary>RabbitMQ's <c>apply-to</c>. The numbers are part of the log format.</summary>
public enum PolicyScope : byte
{
    /// <summary>Queues of all types.</summary>
    Queues = 0,

    /// <summary>Queues and exchanges.</summary>
    All = 1,

    /// <summary>Exchanges of all types.</summary>
    Exchanges = 2,

    /// <summary>Queues of <see cref="QueueType.Classic"/>.</summary>
    ClassicQueues = 3,

    /// <summary>Quorum queues, and native queues, which the management API shows as quorum queues.</summary>
    QuorumQueues = 4,

    /// <summary>Queues of <see cref="QueueType.Stream"/>.</summary>
    Streams = 5,
}

/// <summary>
/// Gives settings to all queues whose names match a pattern. If several policies match a queue, the policy with the highest
/// priority wins. Among equal priorities, the policy whose name sorts first wins. The constructor creates a policy of
/// <see cref="PolicyKind.Native"/>.
/// </summary>
/// <param name="VirtualHost">The id of the virtual host.</param>
/// <param name="Name">The name, which is unique among the policies, or among the operator policies, of the virtual host.</param>
/// <param name="Pattern">The pattern as it was written; see <see cref="PolicyKind"/>.</param>
/// <param name="Priority">The highest priority wins.</param>
/// <param name="Settings">The values that the policy sets.</param>
public sealed record Policy(uint VirtualHost, Utf8Text Name, Utf8Text Pattern, long Priority, SettingChanges Settings)
{
    /// <summary>The highest priority that <c>/v1</c> accepts.</summary>
    public const int MaxPriority = 1_000_000;

    /// <summary>The maximum size of a regular expression, in bytes.</summary>
    public const int MaxPatternBytes = 1_024;

    /// <summary>The maximum size of the encoded <see cref="Definition"/>, in bytes.</summary>
    private const int MaxDefinitionBytes = 4_096;

    /// <summary>
    /// Where the policy comes from. The kind decides the syntax of the pattern, and how the values merge with those of a queue.
    /// </summary>
    public PolicyKind Kind { get; private init; }

    /// <summary>The kinds of queues and exchanges that the policy was written for.</summary>
    public PolicyScope Scope { get; private init; }

    /// <summary>
    /// The keys and values of the policy as the client wrote them. For a policy of <c>/v1</c>, the equivalent keys of RabbitMQ.
    /// </summary>
    public FieldTable Definition => Kind != PolicyKind.Native ? Written : FieldTable.Of(
        RabbitKey.Write(Settings.ForRabbitMq(), QueueType.Native)
            .Where(pair => (pair.Key.Use & (KeyUse.PolicyKey | KeyUse.Extension)) == KeyUse.PolicyKey)
            .Select(pair => KeyValuePair.Create(pair.Key.Name, (object?)pair.Value)));

    /// <summary>
    /// The queue types and exchanges that the policy can apply to. This is the <see cref="Scope"/>, minus each queue type that
    /// does not support all keys of the policy.
    /// </summary>
    public Targets Targets { get; private init; } = Targets.AllQueues;

    /// <summary>The alternate exchange for exchanges that do not name their own.</summary>
    public Utf8Text? Alternate { get; private init; }

    /// <summary>Whether the kind is <see cref="PolicyKind.Operator"/>.</summary>
    public bool IsOperator => Kind == PolicyKind.Operator;

    /// <summary>
    /// The dead-letter routing key of the policy. The key is stored separately, because it also applies to a queue whose
    /// dead-letter exchange comes from an argument.
    /// </summary>
    internal Utf8Text? DeadLetterRoutingKey { get; private init; }

    /// <summary>The bytes of the pattern and the definition.</summary>
    internal int TextBytes => Pattern.Bytes.Length + Written.Encoded.Length;

    /// <summary>The <see cref="Footprint"/> of the policy, including the compiled pattern.</summary>
    internal int MemoryBytes => Footprint.Policy + (Regex is null ? 0 : TextBytes + (Regex.States * NameRegex.StateBytes));

    /// <summary>The maximum number of <see cref="Work"/> steps that <see cref="Matches"/> takes.</summary>
    internal int MaxWorkToMatch => Regex?.MaxWork ?? (1 + (Pattern.Bytes.Length / 16));

    /// <summary>The steps of <see cref="Work"/> for reading the definition and compiling the pattern.</summary>
    internal int WorkToRead => Regex is null ? 0 : Work.Definition + (Work.Visit * (TextBytes + NameRegex.MaxStates));

    private FieldTable Written { get; init; }

    private NameRegex? Regex { get; init; }

    /// <summary>Makes a policy of the management API, and checks it as RabbitMQ does.</summary>
    /// <param name="head">The virtual host, the name, the regular expression and the priority.</param>
    /// <param name="scope">RabbitMQ's <c>apply-to</c>.</param>
    /// <param name="definition">The keys as written. The caller decides whether to allow <see cref="KeyUse.Removed"/>
    /// keys.</param>
    /// <param name="error">If the result is null: a message that says what is wrong and what is allowed.</param>
    public static Policy? Create(Policy head, bool isOperator, PolicyScope scope, FieldTable definition, out string? error)
    {
        Dictionary<string, Field> fields = RabbitKey.Index(definition);
        error = head.Pattern.Bytes.Length > MaxPatternBytes ? $"the pattern is too long; use at most {MaxPatternBytes} bytes"
            : definition.Encoded.Length > MaxDefinitionBytes ? $"the definition may have {MaxDefinitionBytes} bytes"
            : fields.Count == 0 ? "no policy provided; the definition needs at least one key"
            : fields.Select(pair => FaultOf(pair.Key, pair.Value, isOperator)).FirstOrDefault(fault => fault is not null);
        if (error is not null)
        {
            return null;
        }

        if (RegexParser.Compile(head.Pattern, out string? reason) is not { } regex)
        {
            error = $"the pattern {head.Pattern} is refused: {reason}";
            return null;
        }

        // As in RabbitMQ, a policy does not apply to a queue type that lacks support for one of its keys.
        Targets targets = SettingTable.Keys.Select(each => each.Key).Where(key => fields.ContainsKey(key.Name)).Aggregate(
            TargetsOf(scope),
            (left, key) => left & (key.PolicyTypes | Targets.Exchanges | (key.Types == Targets.Stream ? 0 : Targets.Native)));
        return head with
        {
            Kind = isOperator ? PolicyKind.Operator : PolicyKind.RabbitMq,
            Scope = scope,
            Targets = isOperator ? targets & Targets.AllQueues : targets,
            Written = definition,
            Regex = regex,
            Settings = RabbitKey.Read(Find),
            Alternate = RabbitKey.TextOf(Find(SettingTable.AlternateExchange)),
            DeadLetterRoutingKey = RabbitKey.TextOf(Find(SettingTable.DeadLetterRoutingKey)),
        };

        Field? Find(RabbitKey key) => fields.TryGetValue(key.Name, out Field field) ? field : null;
    }

    /// <summary>The targets of a scope, before unsupported keys exclude any queue type.</summary>
    public static Targets TargetsOf(PolicyScope scope) => scope switch
    {
        PolicyScope.All => Targets.AllQueues | Targets.Exchanges,
        PolicyScope.Queues => Targets.AllQueues,
        PolicyScope.Exchanges => Targets.Exchanges,
        PolicyScope.ClassicQueues => Targets.Classic,
        PolicyScope.QuorumQueues => Targets.Quorum | Targets.Native,
        PolicyScope.Streams => Targets.Stream,
        _ => Targets.None,
    };

    /// <summary>Whether the policy applies to a queue or an exchange of its virtual host.</summary>
    /// <param name="target">The type of the queue, or exchanges.</param>
    /// <param name="name">At most 255 bytes.</param>
    /// <param name="steps">Increased by the steps of <see cref="Work"/> that the match takes.</param>
    internal bool Matches(Targets target, ReadOnlySpan<byte> name, ref long steps)
    {
        steps += Regex is null ? MaxWorkToMatch : Targets.HasFlag(target) ? 0 : 1;
        return Targets.HasFlag(target) && (Regex?.Matches(name, ref steps) ?? MatchesStars(Pattern.Bytes.Span, name));
    }

    internal void Write(PayloadWriter writer)
    {
        writer.Number(VirtualHost);
        writer.Text(Name);
        writer.Number(Pattern.Bytes.Length);
        writer.Bytes(Pattern.Bytes.Span);
        writer.SignedNumber(Priority);
        writer.Byte((byte)Kind);
        if (Kind == PolicyKind.Native)
        {
            Settings.Write(writer);
            return;
        }

        writer.Byte((byte)Scope);
        writer.Table(Written);
    }

    internal static Policy Read(ref PayloadReader reader)
    {
        var head = new Policy(
            reader.SmallNumber(),
            reader.Text().Copy(),
            new Utf8Text(reader.Bytes((int)reader.Number(MaxPatternBytes))).Copy(),
            reader.SignedNumber(),
            new SettingChanges());
        var kind = (PolicyKind)reader.Byte();
        if (kind == PolicyKind.Native)
        {
            reader.Require(head.Pattern.Bytes.Length <= byte.MaxValue);
            return head with { Settings = SettingChanges.Read(ref reader) };
        }

        var scope = (PolicyScope)reader.Byte();
        Policy? policy = Create(head, kind == PolicyKind.Operator, scope, reader.Table(MaxDefinitionBytes), out _);
        reader.Require(policy is not null && kind <= PolicyKind.Operator && scope <= PolicyScope.Streams);
        return policy ?? head;
    }

    private static string? FaultOf(string name, Field field, bool isOperator)
    {
        KeyUse use = isOperator ? KeyUse.OperatorKey : KeyUse.PolicyKey;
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

    private static bool MatchesStars(ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> name)
    {
        (int first, int last) = (pattern.IndexOf((byte)'*'), pattern.LastIndexOf((byte)'*'));
        if (first < 0 || !name.StartsWith(pattern[..first]) || !name[first..].EndsWith(pattern[(last + 1)..]))
        {
            return first < 0 && name.SequenceEqual(pattern);
        }

        // Match each part between two stars at its earliest position in the name. This leaves the longest rest of the name for
        // the later parts, so no backtracking is needed.
        name = name[first..^(pattern.Length - last - 1)];
        ReadOnlySpan<byte> middle = pattern[first..last];
        foreach (Range range in middle.Split((byte)'*'))
        {
            int place = name.IndexOf(middle[range]);
            if (place < 0)
            {
                return false;
            }

            name = name[(place + middle[range].Length)..];
        }

        return true;
    }
}
