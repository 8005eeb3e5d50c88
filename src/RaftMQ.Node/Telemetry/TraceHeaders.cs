using System.Buffers;
using System.Diagnostics;
using System.Text;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Node.Telemetry;

/// <summary>
/// The W3C trace context in the headers of a message. Clients choose these values, so an invalid one is ignored.
/// </summary>
public static class TraceHeaders
{
    /// <summary>The header with the ids of the trace and of the publisher's span.</summary>
    public const string Parent = "traceparent";

    /// <summary>The header with the data of tracing systems.</summary>
    public const string State = "tracestate";

    /// <summary>The length in version 00, the only version so far.</summary>
    private const int ParentLength = 55;

    /// <summary>The length that every participant should propagate (W3C Trace Context, section 3.3.1.5).</summary>
    private const int MaxStateLength = 512;

    /// <summary>A type and a length stand between the name and the value of a header.</summary>
    private const int BytesBeforeValue = 5;

    private static readonly SearchValues<byte> _oddDigits = SearchValues.Create("13579bdf"u8);

    /// <summary>The name after its length, as AMQP encodes it.</summary>
    private static ReadOnlySpan<byte> EncodedParent => "\vtraceparent"u8;

    /// <summary>Whether a text is a valid <see cref="Parent"/>.</summary>
    public static bool IsParent(string? text) =>
        text is { Length: ParentLength } && ActivityContext.TryParse(text, null, out _) && text[2] == '-' && text[35] == '-'
        && text[52] == '-';

    /// <summary>Whether a text is short and plain enough for <see cref="State"/>.</summary>
    public static bool IsState(string? text) =>
        text is { Length: > 0 and <= MaxStateLength } && !text.AsSpan().ContainsAnyExceptInRange(' ', '~');

    /// <summary>False if encoded messages certainly have no sampled context. It allocates nothing.</summary>
    internal static bool MayBeSampled(ReadOnlySpan<byte> encoded)
    {
        while (encoded.IndexOf(EncodedParent) is >= 0 and var at)
        {
            encoded = encoded[(at + EncodedParent.Length)..];
            if (encoded.Length >= BytesBeforeValue + ParentLength
                && _oddDigits.Contains(encoded[BytesBeforeValue + ParentLength - 1]))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>The context of a message; null if it has none that is valid and sampled.</summary>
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
