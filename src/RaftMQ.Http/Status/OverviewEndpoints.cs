using System.Buffers;
using System.Net.ServerSentEvents;
using System.Text.Json;
using Microsoft.AspNetCore.Http.HttpResults;
using RaftMQ.Broker;
using RaftMQ.Contracts;

namespace RaftMQ.Http.Status;

/// <summary>The overview, once or as a stream (<c>docs/reference/overview.md</c>).</summary>
internal static class OverviewEndpoints
{
    private const string EventStreamType = "text/event-stream";

    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder api = routes.MapFeature("Cluster").Requires(Requirement.User with { NeedsNoLeader = true });
        api.MapGet("/v1/overview", GetOverviewAsync).AndHead();
        api.MapGet("/v1/events", StreamOverviewAsync).Produces<string>(contentType: EventStreamType);
    }

    /// <summary>Show what is wrong, the nodes, and the message counts.</summary>
    /// <remarks>The overview is at most about a second old, and needs no leader.</remarks>
    internal static async Task<Ok<Overview>> GetOverviewAsync(BrokerSession session) =>
        TypedResults.Ok(await session.GetOverviewAsync());

    /// <summary>Get the overview each second.</summary>
    /// <remarks>The server-sent events are named overview, queue, and at last end.</remarks>
    /// <param name="queue">Send the counts of this queue, too.</param>
    /// <param name="vhost">The virtual host of the queue.</param>
    internal static Task StreamOverviewAsync(
        HttpContext context, BrokerSession session, string? queue = null, string vhost = "/") =>
        session.WatchAsync(queue, vhost, events => SendAsync(context, events));

    /// <summary><c>TypedResults.ServerSentEvents</c> would change <c>Cache-Control</c>, and cannot send a retry alone.</summary>
    private static async Task SendAsync(HttpContext context, IAsyncEnumerable<SseItem<object>> events)
    {
        HttpResponse response = context.Response;
        response.ContentType = EventStreamType;
        response.Headers.CacheControl = "no-store";

        // A client must not reuse the connection to a node that stops, and nginx must not buffer the events.
        response.Headers.Connection = "close";
        response.Headers["X-Accel-Buffering"] = "no";
        await response.WriteAsync("retry: 1000\n\n", context.RequestAborted);
        await SseFormatter.WriteAsync(events, response.Body, WriteData, context.RequestAborted);
    }

    private static void WriteData(SseItem<object> item, IBufferWriter<byte> output) =>
        output.Write(JsonSerializer.SerializeToUtf8Bytes(item.Data, HttpJson.Options.GetTypeInfo(item.Data.GetType())));
}
