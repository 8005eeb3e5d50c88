using System.Text;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Policies;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Tests.Settings;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Queues.Tests.Model;

/// <summary>
/// Generates names, settings, exchanges, bindings and policies. There are few names, so that dead letters and exchanges form
/// cycles.
/// </summary>
internal sealed class RandomTopology(int seed, RandomChoices random, ModelEngine model)
{
    private static readonly string[] Exchanges = ["x", "y", "z", "amq.direct", "amq.fanout", "amq.topic", "amq.headers"];

    private static readonly string[] Limits =
    [
        "max-length=2", "max-length=4", "max-length-bytes=20", "message-ttl=20", "expires=60", "delivery-limit=1",
        "max-failures=2", "delayed-retry-type=all delayed-retry-min=3 delayed-retry-max=8",
        "delayed-retry-type=failed delayed-retry-min=4", "delayed-retry-type=returned delayed-retry-min=5",
        "overflow=reject-publish", "overflow=reject-publish-dlx", "overflow=drop-head",
    ];

    private static readonly string[] OtherKeys =
    [
        "", "dead-letter-exchange= dead-letter-routing-key=b", "dead-letter-exchange=x", "dead-letter-routing-key=c",
        "dead-letter-strategy=at-least-once", "alternate-exchange=amq.fanout", "alternate-exchange=y", "retry-delay=5",
    ];

    /// <summary>For the flag of exchanges that is only compared.</summary>
    private readonly Random _labels = new(seed);

    /// <summary>Each history uses only some features, so that these features interact more often.</summary>
    public bool HasExchanges { get; } = seed % 3 != 0;

    public bool HasDeadLetters { get; } = seed / 3 % 3 != 0;

    /// <summary>Whether each queue sends its dead letters to the next queue, and messages are often dead-lettered.</summary>
    public bool HasCircle { get; } = seed / 3 % 3 == 1;

    public bool HasPolicies { get; } = seed / 9 % 3 == 0;

    public bool HasVirtualHosts { get; } = seed / 27 % 5 == 0;

    /// <summary>Whether queues may be quorum queues, and may replace the presets by RabbitMQ's defaults.</summary>
    public bool HasTypes { get; } = seed % 7 < 4;

    /// <summary>Whether most queues have small groups, and most messages a group.</summary>
    public bool HasGroups { get; } = seed % 11 < 4;

    /// <summary>Whether the queue b is mostly a stream.</summary>
    public bool HasStream { get; } = seed % 13 < 3;

    /// <summary>Whether the exchange x is used often, and most declared exchanges are hash exchanges.</summary>
    public bool HasHashes { get; } = seed % 4 == 2;

    /// <summary>Whether most new exchanges are delayed exchanges, and many messages have the header x-delay.</summary>
    public bool HasDelays => HasExchanges && !HasBroadcast && seed % 17 < (seed < RandomHistory.FirstSeedWithMqtt ? 4 : 10);

    /// <summary>Whether most bindings and dead letters use one fanout exchange, so that a letter has several targets.</summary>
    private bool HasBroadcast => seed % 7 == 0;

    /// <summary>Mostly 0, and sometimes a virtual host that does not exist.</summary>
    public uint NextVirtualHost() =>
        random.OneIn(200) ? 99U : HasVirtualHosts && random.OneIn(3) ? random.Pick(model.Exchanges.VirtualHosts).Id : 0;

    public QueueName NextQueue() => QueueName.Of(
        random.OneIn(40) ? "" : model.Queues.Count > 0 && random.OneIn(2) ? random.Pick("b", "b", "c") : "a") with
    { VirtualHost = NextVirtualHost() };

    public Utf8Text NextExchange() =>
        HasDelays && !random.OneIn(4) ? Utf8Text.Of(random.Pick("x", "x", "y"))
        : HasHashes && random.OneIn(2) ? Utf8Text.Of("x")
        : Utf8Text.Of(random.OneIn(40) ? "" : HasBroadcast && !random.OneIn(4) ? "amq.fanout" : random.Pick(Exchanges));

    public FieldTable NextDelay() =>
        !HasDelays ? default : FieldTable.Of([new("x-delay", random.Pick<object>(1L, 5L, 20L, 60L, "9", 2.5, -5L, "soon"))]);

    /// <summary>The name of a queue, or some words.</summary>
    public Utf8Text NextRoutingKey() => random.OneIn(2) ? Utf8Text.Of(random.Pick("a", "b", "c")) : Words("a", "b", "");

    public FieldTable NextHeaders() => new(Fields(random.Next(4)));

    /// <summary>Properties with headers, among them further routing keys.</summary>
    public byte[] NextProperties()
    {
        FieldTable keys = FieldTable.Of(((string[])["CC", "BCC"]).Where(_ => random.OneIn(2))
            .Select(name => KeyValuePair.Create<string, object?>(name, (object?[])[$"{NextRoutingKey()}", 7L])));
        return new MessageProperties { Headers = FieldTable.Join([.. NextHeaders(), .. keys, .. NextDelay()]) }.Encode();
    }

    /// <summary>Properties with the values that a hash exchange may hash.</summary>
    public byte[] NextHashedProperties() => new MessageProperties
    {
        Headers = NextHeaders(),
        MessageId = random.Pick("1", "2", "3", null),
        CorrelationId = random.Pick("4", "5", "6", null),
        TimestampSeconds = random.Pick<long?>(7, 8, 9, null),
    }.Encode();

    /// <summary>An operation on exchanges, policies or virtual hosts.</summary>
    public IOperation NextChange(uint session)
    {
        int which = random.Next(20);
        return HasVirtualHosts && which < 4 ? NextHostChange()
            : HasPolicies && (!HasExchanges || which < 9) ? NextPolicyChange()
            : which < 12 ? new DeclareExchange(NextVirtualHost(), NextExchange(), WithHash(NextExchangeSettings()))
            : which == 12 ? new DeleteExchange(NextVirtualHost(), NextExchange())
            {
                IfUnused = random.OneIn(2),
                DeletesMessages = _labels.Next(2) == 0,
            }
            : NextBind(session);
    }

    public IOperation NextHostChange() => random.OneIn(2) || model.Exchanges.VirtualHosts.Count == 1
        ? new CreateVirtualHost(Utf8Text.Of(random.Pick("", "h", "h", "i", "/")))
        {
            IsProtected = model.Features.ProtectsVirtualHosts && model.Index % 2 == 0 ? model.Index % 6 == 0 : null,
        }
        : new DeleteVirtualHost(Utf8Text.Of(random.Pick("h", "h", "i", "/"))) { IfEmpty = random.OneIn(2) };

    /// <summary>
    /// Settings that mostly depend only on the seed and the name, so that most declarations of a queue are equal.
    /// </summary>
    public QueueSettings NextSettings(QueueName queue)
    {
        int name = queue.Utf8.IsEmpty ? 0 : queue.Utf8.Span[0];
        QueueSettings settings = NextSettings(name, random.OneIn(4) ? random.Next(int.MaxValue) : (seed * 7) + name);
        return !HasStream || name != 'b' ? settings
            : SettingTable.Rows.Where(row => row.IsOf(QueueType.Stream)).Aggregate(
                EffectiveSettings.DefaultsOf(QueueType.Stream), (stream, row) => row.With(stream, row.Get(settings)));
    }

    /// <summary>In a fifth of the histories, most queues are declared by their arguments.</summary>
    public DeclareQueue WithArguments(DeclareQueue declare)
    {
        if (seed % 5 != 2 || random.OneIn(5))
        {
            return declare;
        }

        // GetHashCode differs from process to process, so it would give a seed another history in each run.
        int ofName = declare.Queue.ToString()
            .Aggregate((int)declare.Queue.VirtualHost, (sum, letter) => ((31 * sum) + letter) % 9_973);
        var own = new Random(random.OneIn(4) ? random.Next(int.MaxValue) : seed + ofName);
        string arguments = $"{Limits[own.Next(Limits.Length)]} {OtherKeys[own.Next(OtherKeys.Length)]}";
        QueueDeclaration declaration = Written.Queue((QueueType)own.Next(2), arguments);
        return declare with
        {
            Declaration = declaration,
            Overrides = new SettingChanges(),
            MustExist = declaration.Fault() is not null,
        };
    }

    public SettingChanges NextChanges(int oneIn)
    {
        QueueSettings settings = NextSettings(random.Next('a', 'd'), random.Next(int.MaxValue));
        var changes = new SettingChanges();
        foreach (QueueSetting setting in Enum.GetValues<QueueSetting>().Skip(1)
            .Where(setting => setting is <= QueueSetting.DeadLetters or QueueSetting.MaxPerGroup && random.OneIn(oneIn)))
        {
            _ = setting == QueueSetting.DeadLetters
                ? changes.SetDeadLetters(settings.DeadLetters)
                : changes.Set(setting, settings[setting]);
        }

        return changes;
    }

    private QueueSettings NextSettings(int name, int seedOfSettings)
    {
        var own = new Random(seedOfSettings);
        QueueSettings settings = QueueSettings.Default with
        {
            MaxFailures = HasCircle ? own.Next(1, 4) : own.Next(6),
            RetryDelayMs = own.Next(2) * own.Next(20),
            RetryFactor = own.Next(4) is > 0 and var factor ? factor : null,
            MaxRetryDelayMs = own.Next(100),
            TimeToLiveMs = own.Next(4) == 0 ? own.Next(50) : null,
            MaxPriority = own.Next(2) * own.Next(5),
            SingleActiveConsumer = own.Next(5) == 0,
            AutoDelete = own.Next(8) == 0,
            ExpiresUnusedMs = own.Next(6) == 0 ? own.Next(1, 100) : 0,
            DeduplicationWindowMs = own.Next(2) * own.Next(100),
            MaxMessages = own.Next(3) == 0 ? own.Next(6) : null,
            MaxBytes = own.Next(6) == 0 ? own.Next(40) : null,
            Overflow = own.Next(3) == 0 ? QueueOverflow.Reject : QueueOverflow.DropOldest,
            DeadLetters = HasDeadLetters && own.Next(4) != 0 ? NextDeadLetters(own, name) : null,
        };
        settings = !HasTypes ? settings : settings with
        {
            Type = (QueueType)own.Next(2),
            CountedFailures = (FailureCounting)own.Next(2),
            DelayedReturns = (DelayedReturns)own.Next(5),
            IsolatePoison = own.Next(2) == 0,
            AllOrNone = own.Next(4) == 0,
            DeadLetterStrategy = HasBroadcast ? DeadLetterStrategy.AtLeastOnce : (DeadLetterStrategy)own.Next(3),
            DeadLetters = HasBroadcast ? new DeadLetterTarget(Utf8Text.Of("amq.fanout"), null) : settings.DeadLetters,
            MaxParked = own.Next(4) == 0 ? own.Next(3) : null,
            MaxMessages = own.Next(2) == 0 ? own.Next(4) : null,
            Overflow = own.Next(3) == 0 ? QueueOverflow.Reject : (QueueOverflow)own.Next(3),
        };

        // The later rows of the table sometimes get a small value, so a new setting is compared with the model at once.
        foreach (SettingRow row in SettingTable.Rows.Where(row => row.Setting > QueueSetting.MaxParked && own.Next(4) == 0))
        {
            settings = row.With(settings, Math.Clamp(own.Next(40), row.Range.Min, row.Range.Max));
        }

        return HasGroups ? settings with { MaxPerGroup = own.Next(2) == 0 ? 1 : own.Next(5) } : settings;
    }

    private DeadLetterTarget NextDeadLetters(Random own, int name) =>
        HasCircle && own.Next(4) != 0 ? DeadLetterTarget.Queue($"{"abc"[(name + 1 - 'a') % 3]}")
        : own.Next(HasTypes ? 2 : 3) == 0 && HasExchanges
        ? new DeadLetterTarget(Utf8Text.Of(Exchanges[own.Next(Exchanges.Length)]), own.Next(2) == 0 ? Utf8Text.Of("a.b") : null)
        : own.Next(8) == 0 ? new DeadLetterTarget(default, null)
        : DeadLetterTarget.Queue($"{"abc"[own.Next(3)]}");

    private IOperation NextPolicyChange()
    {
        (string name, bool isOperator) = (random.OneIn(30) ? "" : random.Pick("p", "q", "r"), random.OneIn(4));
        string definition = $"{random.Pick(Limits)} {random.Pick(isOperator ? Limits : OtherKeys)}";
        string pattern = random.Pick("", "^a$", "^a$", "^b$", "^x$", "b|x", "^(?!a)", "[c-z]", @"^amq\.", ".{2}");
        return random.OneIn(4)
            ? new DeletePolicy(NextVirtualHost(), Utf8Text.Of(name)) { IsOperator = isOperator }
            : new SetPolicy(Written.Policy(
                definition, pattern, (PolicyScope)random.Next(6), random.Next(3) - 1, name, isOperator, NextVirtualHost()));
    }

    private ExchangeSettings NextExchangeSettings() => new(
        HasDelays && random.OneIn(2) ? ExchangeType.Fanout : (ExchangeType)random.Next(1, 5))
    {
        AutoDelete = random.OneIn(4),
        IsInternal = random.OneIn(8),
        IsDelayed = HasDelays && _labels.Next(4) != 0,
        Durable = NextLabel(oneIn: 2),
        Alternate = random.OneIn(3) ? NextExchange() : default,
    };

    private ExchangeSettings WithHash(ExchangeSettings settings) => !HasHashes || random.OneIn(4) ? settings : settings with
    {
        Type = random.OneIn(3) ? ExchangeType.ModulusHash : ExchangeType.ConsistentHash,
        Arguments = new FieldTable(random.Pick(
            [], Text("hash-header", random.Pick("h0", "h0", "BCC", "x-last-death-queue")),
            Text("hash-property", random.Pick("message_id", "correlation_id", "timestamp")))),
    };

    private bool? NextLabel(int oneIn) => _labels.Next(oneIn) == 0 ? _labels.Next(2) == 0 : null;

    private Bind NextBind(uint session)
    {
        if (model.Exchanges.Bindings.Count > 0 && random.OneIn(5))
        {
            BindingInfo binding = random.Pick(model.Exchanges.Bindings);
            return new Bind(binding.VirtualHost, binding.Exchange, binding.Target, binding.RoutingKey)
            {
                ToExchange = binding.ToExchange,
                Arguments = binding.Arguments,
                Removes = random.OneIn(2),
                Session = session,
            };
        }

        bool toExchange = random.OneIn(3);
        return new Bind(
            NextVirtualHost(),
            NextExchange(),
            toExchange ? NextExchange() : new Utf8Text(NextQueue().Utf8),
            HasHashes && !random.OneIn(4) ? Utf8Text.Of(random.Pick("1", "1", "2", "+3", "05", "10000", "10001", "0"))
                : random.OneIn(3) ? NextRoutingKey() : Words("a", "b", "*", "#", "#"))
        {
            ToExchange = toExchange,
            Arguments = random.OneIn(2) ? NextArguments() : default,
            Removes = random.OneIn(12),
            Session = session,
        };
    }

    private Utf8Text Words(params string[] words) =>
        Utf8Text.Of(string.Join('.', Enumerable.Range(0, random.Next(4)).Select(_ => random.Pick(words))));

    private FieldTable NextArguments() => new((byte[])[
        .. random.OneIn(4) ? [] : Text("x-match", random.Pick("all", "any", "all-with-x", "any-with-x", "other")),
        .. random.OneIn(6) ? Text(random.Pick("x-first-death-queue", "x-last-death-queue"), "a") : [],
        .. Fields(random.Next(3)),
    ]);

    /// <summary>
    /// Fields with different names and types. Many have the value 1, and some have equal values of different types.
    /// </summary>
    private byte[] Fields(int count) => [.. Enumerable.Range(0, count).SelectMany(i =>
    {
        string name = random.OneIn(3) ? "x-a" : $"h{i}";
        byte one = (byte)random.Next(1, 3);
        return random.Next(10) switch
        {
            0 => [.. Name(name, 'V')],
            1 => [.. Name(name, 't'), one],
            2 => [.. Name(name, 'b'), one],
            3 => [.. Name(name, 'u'), 0, one],
            4 => [.. Name(name, 'I'), 0, 0, 0, one],
            5 => [.. Name(name, 'd'), 0x3F, 0xF0, 0, 0, 0, 0, 0, 0],
            6 => [.. Name(name, 'f'), 0x3F, 0x80, 0, 0],
            7 => [.. Name(name, 'T'), 0, 0, 0, 0, 0, 0, 0, one],
            8 when one == 1 => [.. Name(name, 'x'), 0, 0, 0, 1, (byte)'1'],
            _ => Text(name, "1"),
        };
    })];

    private static byte[] Text(string name, string value) =>
        [.. Name(name, 'S'), 0, 0, 0, (byte)value.Length, .. Encoding.ASCII.GetBytes(value)];

    private static byte[] Name(string name, char type) => [(byte)name.Length, .. Encoding.ASCII.GetBytes(name), (byte)type];
}
