using System.ComponentModel.DataAnnotations;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace RaftMQ.Contracts;

/// <summary>Where to read a stream, and how much.</summary>
/// <param name="From">"first" (the default), "last", "next", an offset, or an interval before now such as "1h".</param>
/// <param name="FromMs">Instead of from: begin with the first message at or after this time, in milliseconds since 1970.</param>
/// <param name="Reader">Begin at the offset that is stored under this name. If there is none, from or fromMs applies.</param>
/// <param name="MaxMessages">The maximum number of messages. Together they have at most 1 MiB, unless one is larger.</param>
/// <param name="WaitMs">How long to wait for a message at the end of the stream.</param>
[Example("""{"from": "first", "maxMessages": 100, "waitMs": 20000}""")]
public sealed record ReadStreamRequest(
    JsonValue? From = null,
    [property: Range(0d, StoreOffsetRequest.MaxOffset)] long? FromMs = null,
    [property: MaxLength(FieldBounds.MaxTextBytes)] string? Reader = null,
    [property: Range(1, 1_000)] int MaxMessages = 100,
    [property: Range(0, 60_000)] int WaitMs = 0);

/// <summary>Consecutive messages of a stream. They stay in the stream.</summary>
/// <param name="Next">The value of "from" for the next read, and the offset to store when the messages are processed.</param>
/// <param name="Skipped">How many messages at the requested offset had left the stream already.</param>
public sealed record ReadStreamResponse(IReadOnlyList<StreamMessageResponse> Messages, long Next, long Skipped);

/// <summary>A message of a stream.</summary>
public sealed record StreamMessageResponse : MessageResponse
{
    /// <summary>The place of the message in its stream, from 0.</summary>
    public required long Offset { get; init; }
}

/// <summary>Where a named reader continues.</summary>
[Example("""{"offset": 0}""")]
public sealed record StoreOffsetRequest
{
    /// <summary>2⁵³, the highest integer that every JSON library represents exactly.</summary>
    public const long MaxOffset = 1L << 53;

    /// <summary>The first message that the reader still needs: "next" of its last read.</summary>
    [Range(0d, MaxOffset)]
    public required long Offset { get; init; }
}

/// <summary>The stored offset of a named reader.</summary>
/// <param name="Offset">The first message that the reader still needs.</param>
/// <param name="Lag">How many messages were published from this offset on.</param>
public sealed record OffsetResponse(string Reader, long Offset, long Lag);

/// <summary>One page of the named readers of a stream, sorted by name.</summary>
/// <param name="Next">The value of the parameter "after" for the next page; null on the last page.</param>
/// <param name="Total">How many named readers the stream has.</param>
public sealed record OffsetListResponse(
    IReadOnlyList<OffsetResponse> Offsets, [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Next, int Total);
