using System.Net.ServerSentEvents;

namespace RaftMQ.Http.Status;

/// <summary>The overview, once or as a stream (<c>docs/operations/monitoring.md</c>).</summary>
internal static class OverviewEndpoints
{
    public const string EventStreamType = "text/event-stream";

    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder api = routes.MapFeature("Cluster").Requires(Requirement.User with { NeedsNoLeader = true });
        api.MapGet("/v1/overview", GetOverviewAsync).AndHead();
        api.MapGet("/v1/events", StreamOverviewAsync).Produces<OverviewEvents>(contentType: EventStreamType);
    }

    /// <summary>Show the problems, the nodes, and the message counts of the cluster.</summary>
    /// <remarks>The overview is at most about a second old, and needs no leader.</remarks>
    internal static async Task<Ok<Overview>> GetOverviewAsync(MonitorSession monitor) =>
        TypedResults.Ok(await monitor.GetOverviewAsync());

    /// <summary>Stream the overview, once a second.</summary>
    /// <remarks>
    /// The server-sent events are named "overview" and "queue". The last event is named "end". The schema of the response has
    /// the data of each event under its name.
    /// </remarks>
    /// <param name="queue">Send the counts of this queue, too.</param>
    /// <param name="vhost">The virtual host of the queue.</param>
    /// <param name="history">Begin with the event "history", which has the samples of the last hour.</param>
    internal static Task StreamOverviewAsync(
        HttpContext context, MonitorSession monitor, string? queue = null, string vhost = "/", bool history = false) =>
        monitor.WatchAsync(queue, vhost, history, events => SendAsync(context, events));

    /// <summary>
    /// Writes the server-sent events. <c>TypedResults.ServerSentEvents</c> is not used: it would change <c>Cache-Control</c>, and
    /// cannot send the field <c>retry</c> without an event.
    /// </summary>
    internal static async Task SendAsync(HttpContext context, IAsyncEnumerable<SseItem<object>> events)
    {
        HttpResponse response = context.Response;
        response.ContentType = EventStreamType;
        response.Headers.CacheControl = "no-store";

        // Close the connection after the stream, so that a client does not reuse it when the node stops. Tell nginx not to
        // buffer.
        response.Headers.Connection = "close";
        response.Headers["X-Accel-Buffering"] = "no";
        await response.WriteAsync("retry: 1000\n\n", context.RequestAborted);
        await SseFormatter.WriteAsync(events, response.Body, WriteData, context.RequestAborted);
    }

    private static void WriteData(SseItem<object> item, IBufferWriter<byte> output) =>
        output.Write(JsonSerializer.SerializeToUtf8Bytes(item.Data, RecordJson.Options.GetTypeInfo(item.Data.GetType())));
}

/// <summary>The data of each server-sent event, by the name of the event. The stream never contains this object.</summary>
internal sealed record OverviewEvents(OverviewHistory History, Overview Overview, QueueOverview Queue, SseEndEvent End);
