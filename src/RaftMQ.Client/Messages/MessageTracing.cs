namespace RaftMQ.Client;

/// <summary>Continues a W3C trace through a message. The tags follow OpenTelemetry's conventions for messaging.</summary>
internal static class MessageTracing
{
    private const string Parent = "traceparent";
    private const string State = "tracestate";

    private static readonly ActivitySource Source = new("RaftMQ.Client");

    public static Activity StartProcessing(BrokerMessage message)
    {
        string name = $"process {message.Queue}";
        bool hasParent = ActivityContext.TryParse(
            message.Headers.GetValueOrDefault(Parent) as string, message.Headers.GetValueOrDefault(State) as string,
            isRemote: true, out ActivityContext parent);
        Activity? activity = Source.StartActivity(name, ActivityKind.Consumer, parent);
        if (activity is null)
        {
            // No listener wants the activity. But logs and further publishes still need the trace id.
            activity = new Activity(name);
            if (hasParent)
            {
                activity.SetParentId(parent.TraceId, parent.SpanId, parent.TraceFlags).TraceStateString = parent.TraceState;
            }

            activity.Start();
        }

        return activity.SetTag("messaging.system", "raftmq").SetTag("messaging.operation.type", "process")
            .SetTag("messaging.destination.name", message.Queue).SetTag("messaging.message.id", message.Id);
    }

    /// <summary>
    /// Adds the current trace to the headers of a message, unless they have a trace. A node does this for a single publish. It
    /// cannot do so for a transaction, because all attempts of a transaction must have the same bytes.
    /// </summary>
    public static void AddCurrentTrace(JsonObject properties)
    {
        if (Activity.Current is not { IdFormat: ActivityIdFormat.W3C } activity)
        {
            return;
        }

        JsonObject headers = (properties["headers"] ??= new JsonObject()).AsObject();
        if (!headers.ContainsKey(State) && headers.TryAdd(Parent, activity.Id) && activity.TraceStateString is { } state)
        {
            headers[State] = state;
        }
    }
}
