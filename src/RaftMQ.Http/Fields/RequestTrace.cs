using RaftMQ.Contracts;
using RaftMQ.Node.Telemetry;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Http.Fields;

/// <summary>Gives a message the W3C trace context of the request that publishes it.</summary>
internal static class RequestTrace
{
    /// <summary>
    /// Adds the context to the headers of a message that has none. Not with a request key: a
    /// repetition has another span, and would be refused as a different request.
    /// </summary>
    public static Publish AddTo(Publish publish, HttpRequest request)
    {
        string? parent = request.Headers.TraceParent;
        if (!TraceHeaders.IsParent(parent) || request.Headers.ContainsKey(HeaderNames.IdempotencyKey)
            || !MessageProperties.TryRead(publish.Content.Properties, out MessageProperties properties))
        {
            return publish;
        }

        List<Field> own = [.. properties.Headers ?? default];
        if (own.Exists(IsOfTrace))
        {
            return publish;
        }

        List<KeyValuePair<string, object?>> added = [new(TraceHeaders.Parent, parent)];
        string? state = request.Headers.TraceState;
        if (TraceHeaders.IsState(state))
        {
            added.Add(new(TraceHeaders.State, state));
        }

        byte[] encoded = (properties with { Headers = FieldTable.Join([.. own, .. FieldTable.Of(added)]) }).Encode();
        return encoded.Length > MessageContent.MaxPropertyBytes ? publish
            : publish with { Content = publish.Content with { Properties = encoded } };
    }

    private static bool IsOfTrace(Field header) =>
        header.Name.Span.SequenceEqual("traceparent"u8) || header.Name.Span.SequenceEqual("tracestate"u8);
}
