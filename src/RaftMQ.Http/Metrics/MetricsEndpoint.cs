using Microsoft.AspNetCore.Connections.Features;
using RaftMQ.Monitoring.Metrics;

namespace RaftMQ.Http.Metrics;

/// <summary>
/// The metrics for Prometheus (<c>docs/reference/metrics.md</c>). A node serves them even if the cluster has no leader.
/// </summary>
internal static class MetricsEndpoint
{
    private const string PrometheusType = "text/plain; version=0.0.4; charset=utf-8";
    private const string PerObjectPath = "/metrics/per-object";
    private const string DetailedPath = "/metrics/detailed";
    private const int MaxValues = 100;

    // Do not use MapFeature here: it refuses repeated query parameters, and Prometheus repeats a parameter to send a list.
    public static void Map(IEndpointRouteBuilder routes) => routes.MapGet("/metrics", GetMetricsAsync).AndHead().WithTags("Node")
        .Requires(Requirement.Monitor with { NeedsNoLeader = true }).Produces<string>(contentType: "text/plain");

    /// <summary>Maps the paths of RabbitMQ's Prometheus plugin.</summary>
    public static void MapOfRabbitMq(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder metrics = routes.MapGroup("").Requires(Requirement.Monitor with { NeedsNoLeader = true });
        metrics.MapRead(PerObjectPath, context => WriteForRabbitMqAsync(context, isDetailed: false));
        metrics.MapRead(DetailedPath, context => WriteForRabbitMqAsync(context, isDetailed: true));
    }

    /// <summary>Gives a request on the metrics port its session, or refuses the request. Credentials are not read.</summary>
    public static Task AdmitWithoutLoginAsync(HttpContext context, RequestDelegate next)
    {
        // Otherwise idle strangers could keep all connections of the port.
        context.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose();
        if (context.Request is not { Method: "GET" or "HEAD", Path.Value: "/metrics" or PerObjectPath or DetailedPath })
        {
            throw new ProblemException(Problem.Of(
                Reason.NotFound, "this port has only the metrics", $"use GET /metrics, {PerObjectPath} or {DetailedPath}"));
        }

        ApiRequest request = ApiRequest.Of(context);
        request.Session = request.Service.Access.OpenMetricsSession(new Credentials(context.Connection.RemoteIpAddress), request);
        return next(context);
    }

    /// <summary>Get the metrics for Prometheus.</summary>
    /// <remarks>Without parameters: the node, and the totals of all queues. With a parameter: only the selected queues.</remarks>
    /// <param name="queue">Up to 100 names of queues. A name that ends with * is a prefix.</param>
    /// <param name="vhost">Up to 100 names of virtual hosts.</param>
    internal static async Task GetMetricsAsync(HttpContext context, MonitorSession monitor, string[]? queue, string[]? vhost)
    {
        HttpResponse response = context.Response;
        RequireKnown(context.Request.Query, "queue", "vhost");
        response.ContentType = PrometheusType;
        response.Headers.CacheControl = "no-store";
        if (context.Request.Query.Count > 0)
        {
            await monitor.WriteQueueMetricsAsync(new QueueSelection(queue ?? [], vhost ?? []), response.BodyWriter);
            return;
        }

        ReadOnlyMemory<byte> text = await monitor.GetMetricsAsync();
        response.ContentLength = text.Length;
        await response.BodyWriter.WriteAsync(text, context.RequestAborted);
    }

    /// <summary>The response has all gauges of the queues, whichever families the parameter <c>family</c> names.</summary>
    private static Task WriteForRabbitMqAsync(HttpContext context, bool isDetailed)
    {
        RequireKnown(context.Request.Query, "family", "vhost");
        context.Response.ContentType = PrometheusType;
        context.Response.Headers.CacheControl = "no-store";
        return context.Monitor().WriteRabbitMqMetricsAsync(
            isDetailed, [.. context.Request.Query["vhost"].OfType<string>()], context.Response.BodyWriter);
    }

    private static void RequireKnown(IQueryCollection query, params string[] known)
    {
        foreach ((string name, StringValues values) in query)
        {
            if (!known.Contains(name))
            {
                throw FieldRule.Refused(
                    name, Reason.UnknownField, $"there is no parameter \"{name}\"",
                    $"the parameters are {string.Join(", ", known)}");
            }

            if (values.Count > MaxValues)
            {
                throw FieldRule.Refused(
                    name, Reason.BadValue, $"\"{name}\" is there {values.Count} times", $"{MaxValues} are allowed");
            }
        }
    }
}
