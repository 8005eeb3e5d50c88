using System.Text.Json;

namespace RaftMQ.Queues.Limits;

/// <summary>A resource that tenants share and that a limit applies to. The numbers are part of the log format.</summary>
public enum Resource : byte
{
    None = 0,

    /// <summary>All queues, including exclusive queues.</summary>
    Queues = 1,

    /// <summary>Exchanges that clients have declared. The predefined exchanges do not count.</summary>
    Exchanges = 2,

    /// <summary>Bindings to queues and to exchanges.</summary>
    Bindings = 3,

    /// <summary>Consumers, including cancelled consumers that still hold messages.</summary>
    Consumers = 4,

    /// <summary>Messages in any state. A message counts once for each of its queues.</summary>
    Messages = 5,

    /// <summary>The bytes of messages in the log. A body counts once, however many queues have it.</summary>
    Bytes = 6,

    Policies = 7,

    /// <summary>The message ids that queues remember to find duplicates.</summary>
    DeduplicationIds = 8,

    /// <summary>The idempotency keys that the engine remembers.</summary>
    IdempotencyKeys = 9,

    /// <summary>AMQP connections. The engine stores their limits, and the nodes count them.</summary>
    Connections = 10,

    /// <summary>AMQP channels. The engine stores their limits, and the nodes count them.</summary>
    Channels = 11,

    /// <summary>The size of the state in memory, as <see cref="Footprint"/> counts it.</summary>
    MemoryBytes = 12,

    /// <summary>The offsets that streams store for their named readers.</summary>
    Offsets = 13,
}

/// <summary>One row of the table of resources. Checks, errors, the overview and the APIs are derived from this table.</summary>
/// <param name="Unit">The plural noun for messages to users, as in "10 queues".</param>
/// <param name="ClusterLimit">The cluster-wide limit; <see cref="EngineLimit.None"/> if the nodes count the resource, and not the
/// engine.</param>
/// <param name="IsSpace">Whether publishes need the resource, and consuming messages frees it.</param>
public sealed record ResourceRow(Resource Resource, string Unit, EngineLimit ClusterLimit, bool IsSpace = false)
{
    /// <summary>All rows, in the order of <see cref="Limits.Resource"/>.</summary>
    public static IReadOnlyList<ResourceRow> All { get; } =
    [
        new(Resource.Queues, "queues", EngineLimit.MaxQueues),
        new(Resource.Exchanges, "exchanges", EngineLimit.MaxExchanges),
        new(Resource.Bindings, "bindings", EngineLimit.MaxBindings),
        new(Resource.Consumers, "consumers", EngineLimit.MaxConsumers),
        new(Resource.Messages, "messages", EngineLimit.MaxMessages, IsSpace: true),
        new(Resource.Bytes, "bytes", EngineLimit.MaxBytes, IsSpace: true),
        new(Resource.Policies, "policies", EngineLimit.MaxPolicies),
        new(Resource.DeduplicationIds, "deduplication ids", EngineLimit.MaxKeys),
        new(Resource.IdempotencyKeys, "idempotency keys", EngineLimit.MaxKeys),
        new(Resource.Connections, "connections", EngineLimit.None),
        new(Resource.Channels, "channels", EngineLimit.None),
        new(Resource.MemoryBytes, "bytes of memory", EngineLimit.MaxMemoryBytes, IsSpace: true),
        new(Resource.Offsets, "stored offsets", EngineLimit.MaxOffsets),
    ];

    public static IReadOnlyList<ResourceRow> OfEngine { get; } = [.. All.Where(row => row.ClusterLimit != EngineLimit.None)];

    public static IReadOnlyList<ResourceRow> OfVirtualHost { get; } = [.. OfEngine, Of(Resource.Connections)];

    public static IReadOnlyList<ResourceRow> OfUser { get; } = [Of(Resource.Connections), Of(Resource.Channels)];

    /// <summary>The name of the resource in JSON, for example <c>queues</c>.</summary>
    public string Name { get; } = JsonNamingPolicy.CamelCase.ConvertName(Resource.ToString());

    /// <summary>The name of the resource's limit for a virtual host or a user, for example <c>maxQueues</c>.</summary>
    public string LimitName { get; } = $"max{Resource}";

    public static ResourceRow Of(Resource resource) => All[(int)resource - 1];
}
