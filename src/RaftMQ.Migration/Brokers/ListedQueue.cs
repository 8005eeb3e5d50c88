namespace RaftMQ.Migration.Brokers;

/// <summary>A queue as the management API of the source lists it. The counts of RabbitMQ are some seconds old.</summary>
internal sealed class ListedQueue(JsonObject json)
{
    public const string Overrides = "raftmq_overrides";

    public string VirtualHost { get; } = $"{json["vhost"]}";

    public string Name { get; } = $"{json["name"]}";

    /// <summary>The role that the name suggests.</summary>
    public QueueRole Role => MqttQueues.RoleByName(Name);

    public bool IsStream { get; } = $"{json["type"]}" == "stream";

    public bool IsQuorum { get; } = $"{json["type"]}" == "quorum";

    public bool IsExclusive { get; } = IsTrue(json["exclusive"]);

    /// <summary>
    /// Whether the queue belongs to MQTT. RabbitMQ gives its sessions the same names. A copy would be an ordinary queue, and
    /// would keep the client from opening its session at the target.
    /// </summary>
    public bool IsOfMqtt => Role != QueueRole.Ordinary;

    public bool IsAutoDelete { get; } = IsTrue(Overridden(json, "autoDelete", json["auto_delete"]));

    public bool HasSingleConsumer { get; } =
        IsTrue(Overridden(json, "singleActiveConsumer", Field(json, "arguments", "x-single-active-consumer")));

    /// <summary>Whether an AMQP client can receive the ready messages.</summary>
    public bool CanMove => !IsStream && !IsExclusive && !IsOfMqtt;

    public bool RefusesGet => IsQuorum && HasSingleConsumer;

    /// <summary>The state of a queue that cannot count its messages, for example because its node is down; else null.</summary>
    public string? Outage { get; } = OutageOf(json);

    public long? Consumers { get; } = Count(json["consumers"]);

    /// <summary>The ready, unacknowledged and parked messages; null if the source has no count.</summary>
    public long? Messages { get; } = Count(json["messages"]) - (Count(json["messages_dlx"]) ?? 0);

    public long? Ready { get; } = Count(json["messages_ready"]);

    public long Unacknowledged { get; } = Count(json["messages_unacknowledged"]) ?? 0;

    /// <summary>
    /// The delayed messages, including dead letters that wait for their target. RabbitMQ has only the second kind.
    /// </summary>
    public long Delayed { get; } = Count(json["messages_delayed"] ?? json["messages_dlx"]) ?? 0;

    /// <summary>The part of <see cref="Ready"/> that waits for earlier messages of its groups.</summary>
    public long Blocked { get; } = Count(json["messages_blocked"]) ?? 0;

    public long Parked { get; } = Count(json["messages_parked"]) ?? 0;

    public long Bytes { get; } = Count(json["message_bytes"]) ?? 0;

    public bool HasTimeToLive { get; } = Overridden(json, "timeToLiveMs", Setting(json, "message-ttl")) is not null;

    /// <summary>The time without use after which the queue is deleted; null for never.</summary>
    public TimeSpan? Expiry { get; } =
        Count(Overridden(json, "expiresUnusedMs", Setting(json, "expires"))) is > 0 and var ms
            ? TimeSpan.FromMilliseconds(Math.Min(ms, int.MaxValue)) : null;

    /// <summary>How often a message may be requeued before it is dead-lettered or dropped; null for no limit.</summary>
    public long? DeliveryLimit { get; } = Count(json["delivery_limit"] ?? Setting(json, "delivery-limit"));

    /// <summary>Returns a number of at least 0; null for anything else.</summary>
    public static long? Count(JsonNode? node) =>
        node is JsonValue value && value.TryGetValue(out long count) && count >= 0 ? count : null;

    public MoveKey KeyOf(MoveKind kind) => new(VirtualHost, Name, kind);

    /// <summary>This queue with the counts of a newer list.</summary>
    /// <param name="totals">Null if that list lacks the queue. Its counts are then unknown.</param>
    public ListedQueue WithCountsOf(ListedQueue? totals)
    {
        var merged = (JsonObject)json.DeepClone();
        merged["messages"] = totals?.Total;
        merged["messages_ready"] = totals?.Ready;
        merged["messages_unacknowledged"] = totals?.Unacknowledged;
        if (Count(json["messages_dlx"]) is { } deadLetters && totals is { Total: { } total, Ready: { } ready })
        {
            merged["messages_dlx"] = Math.Clamp(total - ready - totals.Unacknowledged, 0, deadLetters);
        }

        return new ListedQueue(merged);
    }

    private long? Total { get; } = Count(json["messages"]);

    private static string? OutageOf(JsonObject json)
    {
        string state = $"{json["state"]}";
        if (state is "down" or "crashed" or "stopped" or "terminated" or "minority")
        {
            return state;
        }

        // A quorum queue without a leader responds to a passive declaration with 0 messages.
        bool lacksMajority =
            json["members"] is JsonArray members && json["online"] is JsonArray online && 2 * online.Count <= members.Count;
        return lacksMajority ? "minority" : null;
    }

    private static bool IsTrue(JsonNode? node) => $"{node}" == "true";

    /// <summary>In RaftMQ, an override replaces the value of the declaration and the policy.</summary>
    private static JsonNode? Overridden(JsonObject json, string setting, JsonNode? otherwise) =>
        json[Overrides] is JsonObject overrides && overrides.ContainsKey(setting) ? overrides[setting] : otherwise;

    /// <summary>Of an argument and a policy, the lower limit applies.</summary>
    private static JsonNode? Setting(JsonObject json, string key)
    {
        JsonNode? argument = Field(json, "arguments", "x-" + key);
        JsonNode? ofPolicy = Field(json, "effective_policy_definition", key);
        return Count(argument) is null || Count(ofPolicy) < Count(argument) ? ofPolicy ?? argument : argument;
    }

    /// <summary>RabbitMQ 3 writes an empty table as a list.</summary>
    private static JsonNode? Field(JsonObject json, string table, string key) => (json[table] as JsonObject)?[key];
}
