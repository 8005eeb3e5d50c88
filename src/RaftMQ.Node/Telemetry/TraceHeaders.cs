using System.Buffers;
using System.Text;

namespace RaftMQ.Node.Telemetry;

/// <summary>
/// Reads the W3C trace context in the headers of a message. The values come from clients, so an invalid value is ignored.
/// </summary>
public static class TraceHeaders
{
    /// <summary>The header with the ids of the trace and of the publisher's span.</summary>
    public const string Parent = "traceparent";

    /// <summary>The header with vendor-specific data of tracing systems.</summary>
    public const string State = "tracestate";

    /// <summary>The length of <c>traceparent</c> in version 00, the only version so far.</summary>
    private const int ParentLength = 55;

    /// <summary>
    /// The maximum length of <c>tracestate</c>. Every participant should propagate at least this length (W3C Trace Context,
    /// section 3.3.1.5).
    /// </summary>
    private const int MaxStateLength = 512;

    /// <summary>The number of bytes between the name and the value of a header: the type (1) and the length (4).</summary>
    private const int BytesBeforeValue = 5;

    private static readonly SearchValues<byte> OddDigits = SearchValues.Create("13579bdf"u8);

    /// <summary>The header name as AMQP encodes it: a length byte, then the name.</summary>
    private static ReadOnlySpan<byte> EncodedParent => "\vtraceparent"u8;

    /// <summary>Whether a text is a valid <see cref="Parent"/>.</summary>
    public static bool IsParent(string? text) =>
        text is { Length: ParentLength } && ActivityContext.TryParse(text, null, out _) && text[2] == '-' && text[35] == '-'
        && text[52] == '-';

    /// <summary>Whether a text is accepted as <see cref="State"/>: not empty, not too long, and only printable ASCII.</summary>
    public static bool IsState(string? text) =>
        text is { Length: > 0 and <= MaxStateLength } && !text.AsSpan().ContainsAnyExceptInRange(' ', '~');

    /// <summary>
    /// A quick check without allocation. Returns false if the encoded messages certainly have no sampled trace context.
    /// </summary>
    internal static bool MayBeSampled(ReadOnlySpan<byte> encoded)
    {
        while (encoded.IndexOf(EncodedParent) is >= 0 and var at)
        {
            encoded = encoded[(at + EncodedParent.Length)..];
            if (encoded.Length >= BytesBeforeValue + ParentLength
                && OddDigits.Contains(encoded[BytesBeforeValue + ParentLength - 1]))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>The trace context of a message; null if the context is missing, invalid or not sampled.</summary>
    internal static ActivityContext? SampledContextOf(MessageProperties properties)
    {
        (string? parent, string? state) = (null, null);
        foreach (Field header in properties.Headers ?? default)
        {
            parent = header.Name.Span.SequenceEqual("traceparent"u8) ? TextOf(header) : parent;
            state = header.Name.Span.SequenceEqual("tracestate"u8) ? TextOf(header) : state;
        }

        return IsParent(parent)
            && ActivityContext.TryParse(parent, IsState(state) ? state : null, isRemote: true, out ActivityContext context)
            && context.TraceFlags.HasFlag(ActivityTraceFlags.Recorded) ? context : null;
    }

    private static string? TextOf(Field header) =>
        header is { Type: 'S' or 'x', Value.Length: <= MaxStateLength } ? Encoding.UTF8.GetString(header.Value.Span) : null;
}
