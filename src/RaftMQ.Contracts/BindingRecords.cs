using System.ComponentModel;

namespace RaftMQ.Contracts;

/// <summary>A new binding. Set either queue or toExchange.</summary>
/// <param name="Queue">The queue that gets the messages.</param>
/// <param name="ToExchange">The exchange that gets the messages, instead of a queue.</param>
/// <param name="RoutingKey">The routing key; the pattern for topic, or the weight for consistent-hash. At most 255 bytes.</param>
/// <param name="Match">For a headers exchange: whether all headers must match, or any.</param>
/// <param name="Headers">For a headers exchange: the headers that messages must have, as strings, numbers, true or false.</param>
[Example("""{"queue": "jobs", "routingKey": "order.*"}""")]
public sealed record CreateBindingRequest(
    string? Queue = null, string? ToExchange = null, string RoutingKey = "",
    [property: AllowedValues("all", "any"), DefaultValue("all")] string? Match = null, JsonElement? Headers = null);

/// <summary>The binding exists.</summary>
/// <param name="Created">False if the binding existed before.</param>
public sealed record CreateBindingResponse(uint Id, bool Created);

/// <summary>A binding from an exchange to a queue or to another exchange.</summary>
public sealed record BindingResponse
{
    /// <summary>The id of the binding. It is needed to remove the binding.</summary>
    public required uint Id { get; init; }

    /// <summary>The exchange that the messages come from.</summary>
    public required string Exchange { get; init; }

    /// <summary>The queue that gets the messages.</summary>
    public string? Queue { get; init; }

    /// <summary>The exchange that gets the messages, instead of a queue.</summary>
    public string? ToExchange { get; init; }

    /// <summary>The routing key, or the pattern for a topic exchange.</summary>
    public required string RoutingKey { get; init; }

    /// <summary>The headers that messages must have, as an object.</summary>
    public JsonElement? Headers { get; init; }

    /// <summary>Whether all headers must match, or any.</summary>
    public string? Match { get; init; }
}

// The list is lazy: a node encodes each binding only after the client has read the earlier bindings.

/// <summary>A list of bindings.</summary>
/// <param name="Total">Only in the list of all bindings: how many bindings match the search.</param>
public sealed record BindingListResponse(IEnumerable<BindingResponse> Bindings, int? Total = null);
