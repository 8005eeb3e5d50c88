namespace RaftMQ.Contracts;

/// <summary>The settings of a new exchange.</summary>
/// <param name="Type">The type, which decides how the exchange matches messages with bindings.</param>
/// <param name="AlternateExchange">The exchange that gets the messages that match no binding.</param>
/// <param name="AutoDelete">Whether the exchange is deleted with its last binding.</param>
/// <param name="Internal">Whether only other exchanges can send messages to the exchange.</param>
/// <param name="Delayed">Whether the exchange holds a message with a delay, and routes it when it is due.</param>
/// <param name="HashHeader">For consistent-hash: the header that is hashed instead of the routing key.</param>
/// <param name="HashProperty">For consistent-hash: the property that is hashed instead of the routing key.</param>
[Example("""{"type": "topic"}""")]
public sealed record CreateExchangeRequest(
    [property: AllowedValues("direct", "fanout", "topic", "headers", "consistent-hash", "modulus-hash")] string Type,
    [property: AcceptsNull] string? AlternateExchange = null, bool AutoDelete = false, bool Internal = false,
    bool Delayed = false,
    [property: MaxBytes(FieldBounds.MaxTextBytes)] string? HashHeader = null,
    [property: AllowedValues("message_id", "correlation_id", "timestamp")] string? HashProperty = null);

/// <summary>The exchange exists with the requested settings.</summary>
/// <param name="Created">False if the exchange existed before.</param>
public sealed record CreateExchangeResponse(string Exchange, bool Created);

/// <summary>An exchange with its settings.</summary>
/// <param name="Delayed">Whether the exchange holds a message with a delay, and routes it when it is due.</param>
/// <param name="Messages">How many messages wait in the exchange.</param>
public sealed record ExchangeResponse(
    string Exchange,
    [property: AllowedValues("direct", "fanout", "topic", "headers", "consistent-hash", "modulus-hash")] string Type,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? AlternateExchange, bool AutoDelete, bool Internal,
    bool Delayed, long Messages, string? HashHeader = null, string? HashProperty = null)
{
    /// <summary>The name under which the default exchange is shown, and can be muted.</summary>
    public const string DefaultName = "amq.default";

    /// <summary>What has become of the published messages, since this node last loaded a snapshot.</summary>
    public ExchangeTraffic Counts { get; init; } = new(0, 0, 0, 0);

    /// <summary>The counts per second, in the last 5 to 10 seconds. Missing if the node has no sample to compare with.</summary>
    public ExchangeTraffic? Rates { get; init; }

    /// <summary>Empty if there is nothing to report.</summary>
    public IReadOnlyList<FindingResponse> Findings { get; init; } = [];

    /// <summary>The muted states, whether they apply or not.</summary>
    public IReadOnlyList<string> Muted { get; init; } = [];

    /// <summary>The values of mute-warnings that have no effect, such as mistyped ones. Missing if there are none.</summary>
    public IReadOnlyList<string>? IdleArguments { get; init; }

    /// <summary>The routing keys that the user may read, the latest first. Missing in a list of exchanges.</summary>
    public IReadOnlyList<RoutingKeyCount>? Keys { get; init; }
}

/// <summary>The messages that clients have published with one routing key, since this node last loaded a snapshot.</summary>
/// <param name="RoutingKey">A word that is an id is shown as *. The key # stands for all keys that found no room.</param>
/// <param name="Messages">How many messages had the key.</param>
/// <param name="FirstSeenMs">The time of the first message, in milliseconds since 1970.</param>
/// <param name="LastSeenMs">The time of the last message, in milliseconds since 1970.</param>
/// <param name="Queues">How many queues have got the last message.</param>
/// <param name="Publisher">The name of the client, or else the user, that has published the last message.</param>
public sealed record RoutingKeyCount(
    string RoutingKey, long Messages, long FirstSeenMs, long LastSeenMs, int Queues, string? Publisher);

/// <summary>Published is the sum of the other three. Dead letters do not count.</summary>
/// <param name="Routed">Messages that have reached a queue, or wait in a delayed exchange.</param>
/// <param name="Unroutable">Messages without a route that were dropped.</param>
/// <param name="Returned">Messages without a route that went back to their publisher.</param>
public sealed record ExchangeTraffic(double Published, double Routed, double Unroutable, double Returned);

/// <summary>One page of exchanges.</summary>
/// <param name="Next">The value of the parameter "after" for the next page; null on the last page.</param>
public sealed record ExchangeListResponse(
    IReadOnlyList<ExchangeResponse> Exchanges, [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Next);

/// <summary>The exchange is deleted.</summary>
/// <param name="Bindings">How many bindings were deleted with the exchange.</param>
public sealed record DeleteExchangeResponse(long Bindings)
{
    /// <summary>The id of the entry of the trash that can undo the request; missing for none.</summary>
    public uint? Trash { get; init; }
}

/// <summary>The parts of a message that decide its route.</summary>
[Example("""{"routingKey": "order.paid"}""")]
public sealed record RouteRequest
{
    /// <summary>Empty by default.</summary>
    [MaxBytes(FieldBounds.MaxTextBytes)]
    public string? RoutingKey { get; init; }

    /// <summary>An object of strings, numbers and booleans.</summary>
    public JsonElement? Headers { get; init; }

    /// <summary>For an exchange with the hashProperty message_id.</summary>
    [MaxBytes(FieldBounds.MaxTextBytes)]
    public string? MessageId { get; init; }

    /// <summary>For an exchange with the hashProperty correlation_id.</summary>
    [MaxBytes(FieldBounds.MaxTextBytes)]
    public string? CorrelationId { get; init; }

    /// <summary>For an exchange with the hashProperty timestamp: seconds since 1970.</summary>
    [Range(0d, uint.MaxValue)]
    public long? Timestamp { get; init; }
}

/// <summary>The queues that would get a message. A queue that is full may still refuse it.</summary>
/// <param name="Queues">The first 1,000 names, the oldest queue first.</param>
/// <param name="Total">How many queues match.</param>
public sealed record RouteResponse(IReadOnlyList<string> Queues, int Total);
