using System.Globalization;
using System.Text.Json.Nodes;

namespace RaftMQ.Contracts;

/// <summary>Where to read a stream, and how much.</summary>
/// <param name="From">"first" (the default), "last", "next", an offset, an interval before now such as "1h", or the value of
/// "next" in the last response.</param>
/// <param name="FromMs">Instead of from: begin with the first message at or after this time, in milliseconds since 1970.</param>
/// <param name="Reader">Begin at the offset that is stored under this name. If there is none, from or fromMs applies.</param>
/// <param name="MaxMessages">The maximum number of messages. Together they have at most 1 MiB, unless one is larger.</param>
/// <param name="WaitMs">How long to wait for a message at the end of the stream.</param>
/// <param name="Backward">Read the messages before the start, the newest first. The default start is then "next".</param>
/// <param name="Peek">Only look: each message has a handle, and skipped messages cause no warning about a slow reader.</param>
[Example("""{"from": "first", "maxMessages": 100, "waitMs": 20000}""")]
public sealed record ReadStreamRequest(
    JsonValue? From = null,
    [property: Range(0d, StreamPosition.MaxOffset)] long? FromMs = null,
    [property: MaxBytes(FieldBounds.MaxTextBytes)] string? Reader = null,
    [property: Range(1, 1_000)] int MaxMessages = 100,
    [property: Range(0, 60_000)] int WaitMs = 0,
    bool Backward = false,
    bool Peek = false);

/// <summary>Consecutive messages of a stream. They stay in the stream.</summary>
/// <param name="Next">The value of "from" for the next read, and the offset to store when the messages are processed. It is
/// an offset with the id of the stream, such as "17@3".</param>
/// <param name="Skipped">How many messages at the requested offset had left the stream already.</param>
public sealed record ReadStreamResponse(IReadOnlyList<StreamMessageResponse> Messages, string Next, long Skipped);

/// <summary>A message of a stream.</summary>
public sealed record StreamMessageResponse : MessageResponse
{
    /// <summary>The place of the message in its stream, from 0.</summary>
    public required long Offset { get; init; }

    /// <summary>With "peek": names the message for a request that gets it with all its properties.</summary>
    public string? Handle { get; init; }
}

/// <summary>Where a named reader continues.</summary>
[Example("""{"offset": 0}""")]
public sealed record StoreOffsetRequest
{
    /// <summary>The first message that the reader still needs: "next" of its last read, or an offset.</summary>
    public required JsonValue Offset { get; init; }
}

/// <summary>
/// An offset in one particular stream. A stream that is deleted and created again has the same offsets, but another id.
/// </summary>
/// <param name="Offset">0 to <see cref="MaxOffset"/>.</param>
/// <param name="StreamId">Null for whichever stream has the name now.</param>
public readonly record struct StreamPosition(long Offset, uint? StreamId)
{
    /// <summary>2⁵³, the highest integer that every JSON library represents exactly.</summary>
    public const long MaxOffset = 1L << 53;

    /// <summary>Reads the result of <see cref="ToString"/>; null for any other text.</summary>
    public static StreamPosition? Parse(string text) => Array.ConvertAll(text.Split('@', 3), NumberOf) switch
    {
        [>= 0 and <= MaxOffset and var offset] => new StreamPosition(offset, null),
        [>= 0 and <= MaxOffset and var offset, > 0 and <= uint.MaxValue and var id] => new StreamPosition(offset, (uint)id),
        _ => null,
    };

    /// <summary>For example <c>17@3</c>, or <c>17</c> without the id of a stream.</summary>
    public override string ToString() => StreamId is null ? $"{Offset}" : $"{Offset}@{StreamId}";

    private static long NumberOf(string digits) =>
        long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : -1;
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
