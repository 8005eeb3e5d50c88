using CsCheck;

namespace RaftMQ.Integration.Tests.Rules;

/// <summary>
/// A virtual host with its contents and its users. Queues and exchanges are named by their place in their list, so a queue and
/// an exchange may have the same name. <see cref="LiveTopology"/> leaves out the choices that an API or a type does not have.
/// </summary>
internal sealed record RandomTopology(
    string DefaultQueueType, string[] Tags, Setting[] Limits, RandomQueue[] Queues, RandomExchange[] Exchanges,
    RandomBinding[] Bindings, RandomPolicy[] Policies, RandomUser[] Users) : RandomInput
{
    private const string NotStream = "classic quorum";

    private static readonly Gen<string> AnyQueueType = Gen.OneOf("classic", "quorum", "stream");

    private static readonly Gen<Setting[]> AnyQueueArguments = SomeOf<Setting>(
        new("x-max-length", 100L, NotStream), new("x-max-length-bytes", 5_000_000_000L), new("x-max-priority", 5L, "classic"),
        new("x-message-ttl", 0L, NotStream), new("x-dead-letter-exchange", "", NotStream), new("x-max-age", "7D", "stream"),
        new("x-delivery-limit", 3L, "quorum"), new("x-single-active-consumer", true, NotStream),
        new("x-max-per-group", 2L, NotStream), new("owners", new List<object?> { "Zoë", 1L }));

    private static readonly Gen<Setting[]> AnyOverrides = SomeOf<Setting>(
        new("maxMessages", 7L), new("maxBytes", null), new("deduplicationWindowMs", 500L), new("maxPriority", 4L, "classic"),
        new("maxFailures", 3L, NotStream), new("overflow", "drop-oldest", NotStream), new("allOrNone", false, NotStream),
        new("deadLetterQueue", "dead", NotStream));

    private static readonly Gen<RandomQueue> AnyQueue = Gen.Select(
        Gen.Enum<MadeWith>(), Gen.OneOf<string?>(null, "classic", "classic", "quorum", "stream"), Gen.Enum<Lifetime>(),
        AnyQueueArguments, Gen.OneOf<Setting[]>(Gen.Const<Setting[]>(Array.Empty<Setting>()), AnyOverrides),
        (api, type, lifetime, arguments, overrides) => new RandomQueue(api, type, lifetime, arguments, overrides));

    private static readonly Gen<RandomExchange> AnyExchange = Gen.Select(
        Gen.Enum<MadeWith>(), Gen.OneOf("direct", "fanout", "topic", "headers", "x-consistent-hash", "x-modulus-hash"),
        SomeOf(Enum.GetValues<ExchangeFeature>()), (api, type, features) => new RandomExchange(api, type, features));

    private static readonly Gen<RandomBinding> AnyBinding = Gen.Select(
        Gen.Enum<MadeWith>(), Gen.Int[0, 3], Gen.Int[0, 3], Gen.Bool, Gen.OneOf("", "7", "a.* ~#"),
        Gen.OneOf<string?>(null, "all", "any"), SomeOf<Setting>(new("size", 2L), new("colour", "red"), new("weight", 2.0)),
        (api, source, target, toExchange, key, match, headers) =>
            new RandomBinding(api, source, target, toExchange, key, match, headers));

    /// <summary>RabbitMQ does not know the last two keys, so an export writes them into other fields.</summary>
    private static readonly Gen<Setting[]> AnyPolicyKeys = Gen.OneOf<Setting>(
        new Setting("max-length", 50L), new Setting("message-ttl", 9_000L), new Setting("max-failures", 4L),
        new Setting("max-parked", 6L)).Array[1, 3].Select(keys => keys.Distinct().ToArray());

    private static readonly Gen<RandomPolicy> AnyPolicy = Gen.Select(
        Gen.Bool, Gen.OneOf("", "^item", "[01]$"), Gen.OneOf("all", "queues", "quorum_queues"), AnyPolicyKeys,
        (isOperator, pattern, applyTo, keys) => new RandomPolicy(isOperator, pattern, applyTo, keys));

    private static readonly Gen<RandomUser> AnyUser = Gen.Select(
        Gen.OneOf<string?>(null, null, null, "none", "monitor", "admin"), SomeOf("monitoring", "policymaker", "administrator"),
        Gen.OneOf("", ".*", "^item", "1$").Array[3], Gen.Bool, Gen.Bool,
        (role, tags, patterns, hasTopics, hasLimit) => new RandomUser(role, tags, patterns, hasTopics, hasLimit));

    public static Gen<RandomTopology> Any { get; } = Gen.Select(
        AnyQueueType, SomeOf("production", "eu"),
        SomeOf<Setting>(new("max-queues", 20L), new("max-connections", 5L), new("max-messages", 0L)),
        AnyQueue.Array[1, 4], AnyExchange.Array[1, 3], AnyBinding.Array[0, 6], AnyPolicy.Array[0, 3], AnyUser.Array[0, 2],
        (type, tags, limits, queues, exchanges, bindings, policies, users) =>
            new RandomTopology(type, tags, limits, queues, exchanges, bindings, policies, users));
}

internal enum MadeWith
{
    Amqp,
    Management,
    V1,
}

internal enum Lifetime
{
    Durable,
    Transient,
    AutoDelete,
    Exclusive,
}

internal enum ExchangeFeature
{
    Transient,
    AutoDelete,
    Internal,
    Delayed,
    Alternate,
    HashHeader,
}

/// <param name="Types">The types of queues that have this setting; null for all.</param>
internal sealed record Setting(string Name, object? Value, string? Types = null);

/// <param name="Type">Null for the default of the virtual host.</param>
internal sealed record RandomQueue(MadeWith Api, string? Type, Lifetime Lifetime, Setting[] Arguments, Setting[] Overrides);

internal sealed record RandomExchange(MadeWith Api, string Type, ExchangeFeature[] Features);

/// <param name="Match">Null for a binding without arguments.</param>
internal sealed record RandomBinding(
    MadeWith Api, int Source, int Target, bool ToExchange, string Key, string? Match, Setting[] Headers);

internal sealed record RandomPolicy(bool IsOperator, string Pattern, string ApplyTo, Setting[] Keys);

/// <param name="Role">The role of a user of <c>/v1</c>. Null for a user of the management API, which has tags.</param>
/// <param name="Patterns">The permissions to configure, write and read.</param>
internal sealed record RandomUser(string? Role, string[] Tags, string[] Patterns, bool HasTopics, bool HasLimit);
