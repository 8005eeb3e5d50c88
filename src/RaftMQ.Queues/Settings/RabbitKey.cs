namespace RaftMQ.Queues.Settings;

/// <summary>The queue types and exchanges that a key or a policy can apply to.</summary>
[Flags]
public enum Targets
{
    None = 0,

    Classic = 1 << QueueType.Classic,

    Quorum = 1 << QueueType.Quorum,

    Stream = 1 << QueueType.Stream,

    /// <summary>All queues except streams.</summary>
    Queues = Classic | Quorum,

    /// <summary>Queues of all types, including streams.</summary>
    AllQueues = Queues | Stream,

    Exchanges = 8,
}

/// <summary>Where a <see cref="RabbitKey"/> may be written.</summary>
[Flags]
public enum KeyUse
{
    /// <summary>In the arguments of a queue, with the prefix <c>x-</c>.</summary>
    Argument = 1,

    PolicyKey = 2,

    OperatorKey = 4,

    /// <summary>RabbitMQ 4 removed this key. Only imports accept it.</summary>
    Removed = 8,

    /// <summary>RabbitMQ does not know the key.</summary>
    Extension = 16,

    /// <summary>
    /// A second declaration of a queue may have another value, as in RabbitMQ. The first value stays in effect.
    /// </summary>
    NotCompared = 32,

    /// <summary>A queue type that lacks the argument ignores it. Without this flag, the type refuses it.</summary>
    IgnoredByOtherTypes = 64,
}

/// <summary>An argument of a queue, or a key of a policy, as RabbitMQ clients write it.</summary>
/// <param name="Name">The key in a policy.</param>
/// <param name="Types">The queue types that have the argument.</param>
public sealed record RabbitKey(string Name, KeyUse Use, KeyValues Values, Targets Types = Targets.Queues)
{
    public string Argument { get; } = "x-" + Name;

    /// <summary>The queue types that a policy with this key can apply to. Other types ignore the whole policy.</summary>
    public Targets PolicyTypes { get; init; } = Types;

    public static Targets TargetOf(QueueType type) => (Targets)(1 << (int)type);

    /// <summary>Whether only RaftMQ knows the key.</summary>
    internal bool IsOwn => Use.HasFlag(KeyUse.Extension);

    internal bool IsArgumentOf(QueueType type) => Use.HasFlag(KeyUse.Argument) && Types.HasFlag(TargetOf(type));

    /// <summary>The fields of a table by name. If a name occurs twice, the first field wins.</summary>
    internal static Dictionary<string, Field> Index(FieldTable table)
    {
        var fields = new Dictionary<string, Field>(StringComparer.Ordinal);
        foreach (Field field in table)
        {
            fields.TryAdd(Encoding.UTF8.GetString(field.Name.Span), field);
        }

        return fields;
    }
}

/// <summary>What the arguments of a queue, or the keys of a policy, set.</summary>
/// <param name="DeadLetterRoutingKey">Kept apart, because the exchange for it may come from another layer.</param>
/// <param name="RetryMinMs">The value of <see cref="SettingTable.RetryMin"/>.</param>
/// <param name="RetryMaxMs">The value of <see cref="SettingTable.RetryMax"/>.</param>
internal sealed record KeySettings(SettingChanges Settings, Utf8Text? DeadLetterRoutingKey, long? RetryMinMs, long? RetryMaxMs)
{
    /// <summary>The value of <see cref="SettingTable.MuteWarnings"/>.</summary>
    public Utf8Text? MutedWarnings { get; private init; }

    /// <summary>
    /// Translates fields to settings. If two keys set the same setting, the later key wins. If that setting is a limit, the lower
    /// value wins instead.
    /// </summary>
    /// <param name="find">Returns the field of a key, if the table has the field and its value is allowed.</param>
    public static KeySettings Read(Func<RabbitKey, Field?> find)
    {
        var settings = new SettingChanges();
        foreach ((RabbitKey key, SettingRow? row) in SettingTable.Keys)
        {
            if (row is { Setting: not QueueSetting.DeadLetters } && find(key) is not null)
            {
                long? value = NumberOf(key, row.Range.Max);
                bool losesToFirst = settings.TryGet(row.Setting, out long? first) && row.IsLimit && !row.IsLower(value, first);
                settings.Set(row.Setting, losesToFirst ? first : value);
            }
        }

        Utf8Text? routingKey = TextOf(find(SettingTable.DeadLetterRoutingKey));
        if (TextOf(find(SettingTable.DeadLetterExchange)) is { } exchange)
        {
            settings.SetDeadLetters(new(exchange, routingKey));
        }

        const long MaxMs = EngineLimits.MaxDelayMs;
        return new(settings, routingKey, NumberOf(SettingTable.RetryMin, MaxMs), NumberOf(SettingTable.RetryMax, MaxMs))
        {
            MutedWarnings = TextOf(find(SettingTable.MuteWarnings)),
        };

        // A value above the range is too high for any queue to reach, so capping it is safe.
        long? NumberOf(RabbitKey key, long max) =>
            find(key) is { } field && key.Values.Read(KeyValues.Of(field)) is { } value ? Math.Min(value, max) : null;
    }

    public static Utf8Text? TextOf(Field? field) => field is { } found ? new Utf8Text(found.Value) : null;
}

/// <summary>The values of a <see cref="RabbitKey"/>, and their translation to the value of a setting.</summary>
/// <param name="Allowed">The allowed values in words, for errors.</param>
/// <param name="Read">Translates an accepted value.</param>
/// <param name="Write">Translates back; null if the key cannot express the value.</param>
public sealed record KeyValues(string Allowed, Func<object?, bool> Accepts, Func<object?, long?> Read, Func<long, object?> Write)
{
    internal static readonly KeyValues Any = new("any value", _ => true, _ => null, _ => null);

    internal static readonly KeyValues Flag = Switch(on: 1, off: 0);

    /// <summary>The name of an exchange, or a routing key.</summary>
    internal static readonly KeyValues Name = Any with
    {
        Allowed = "a text of at most 255 bytes",
        Accepts = value => value is string text && Encoding.UTF8.GetByteCount(text) <= byte.MaxValue,
    };

    /// <summary>An age above the longest time to live means no limit, because a cap would remove messages too early.</summary>
    internal static readonly KeyValues Age = new(
        "a number from 1 and one of the units Y, M, D, h, m and s",
        value => value is string text && Interval.ParseMs(text) is not null,
        value => Interval.ParseMs((string)value!) is <= EngineLimits.MaxDelayMs and var ms ? ms : null,
        ms => $"{Math.Max((ms + 999) / 1_000, 1)}s");

    /// <summary>
    /// The values of <c>delivery-limit</c>. RabbitMQ's limit is the number of times that a message may return.
    /// <see cref="QueueSettings.MaxFailures"/> also counts the final failure, so it is higher by one. RabbitMQ does not validate
    /// the argument: a negative or non-numeric value means no limit. A value that is too high for the failure counter also means
    /// no limit.
    /// </summary>
    internal static readonly KeyValues DeliveryLimit = new(
        "a whole number, negative for no limit",
        value => value is long,
        value => value switch
        {
            long limit and >= 0 and < Message.MaxFailures => limit + 1,
            double limit and >= 0 and < Message.MaxFailures => (long)limit + 1,
            _ => 0,
        },
        failures => failures - 1)
    {
        ForArgument = Any,
    };

    /// <summary>
    /// The values of <c>consumer-timeout</c>. RabbitMQ does not check the argument: a value that is not an integer means no
    /// limit.
    /// </summary>
    internal static readonly KeyValues ConsumerTimeout = Number(0) with
    {
        Read = value => value is long ms ? Math.Max(0, ms) : null,
        ForArgument = Any,
    };

    /// <summary>The check for a queue argument, if RabbitMQ checks the argument differently from the policy key.</summary>
    internal KeyValues? ForArgument { get; init; }

    /// <summary>
    /// Decodes the value of a field. Timestamps, lists and tables are left encoded, because no key accepts them.
    /// </summary>
    internal static object? Of(Field field) => field.Type is 'T' or 'D' or 'A' or 'F' or 'x'
        ? (field.Type, new Utf8Text(field.Value))
        : field.ToObject();

    /// <summary>Formats a value for an error message.</summary>
    internal static string Show(Field field) => Of(field) switch
    {
        string text => $"'{(text.Length > 60 ? text[..60] + "..." : text)}'",
        bool flag => flag ? "'true'" : "'false'",

        // Without the point, the error would ask for a whole number instead of one that looks whole.
        double number when double.IsInteger(number) => FormattableString.Invariant($"'{number:0.0}'"),
        (long or double) and var number => FormattableString.Invariant($"'{number}'"),
        _ => $"a value of the type {field.Type}",
    };

    internal static KeyValues Number(long min, long max = long.MaxValue) => new(
        max == long.MaxValue ? $"a whole number of at least {min}" : $"a whole number from {min} to {max}",
        value => value is long number && number >= min && number <= max,
        value => (long)value!,
        number => number >= min ? number : null);

    /// <summary>
    /// The values of a duration in milliseconds. RabbitMQ limits a queue argument to ten years, but not a policy key.
    /// </summary>
    internal static KeyValues Duration(long min) => Number(min) with { ForArgument = Number(min, 315_360_000_000) };

    internal static KeyValues Switch(long on, long off) => new(
        "true or false",
        value => value is bool,
        value => value is true ? on : off,
        number => number == on ? true : number == off ? false : null);

    /// <param name="words">The word for each value of the setting; null for a value without a word.</param>
    internal static KeyValues Words(params string?[] words) => new(
        string.Join(" or ", words.OfType<string>()),
        value => value is string word && words.Contains(word),
        value => Array.IndexOf(words, value),
        number => words[number]);
}
