using System.Buffers;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Routing;

namespace RaftMQ.Http.Metrics;

/// <summary>Answers Prometheus. It needs no leader.</summary>
/// <param name="service">The node.</param>
internal sealed class MetricsEndpoint(HttpService service)
{
    public void Map(IEndpointRouteBuilder routes) => routes.MapRead("/metrics", GetAsync)
                                                         .Requires(Requirement.Monitor with { NeedsNoLeader = true });

    private async Task GetAsync(HttpContext context)
    {
        NodeMetrics metrics = service.Metrics ?? throw new ProblemException(
            Problem.Of(Reason.NotFound, "the metrics of this node are off", "set metrics.enabled to true"));
        var selection = QueueSelection.Read(context.Request.Query);
        context.Response.ContentType = PrometheusText.MediaType;
        context.Response.Headers.CacheControl = "no-store";
        if (selection is null)
        {
            await SendTotalsAsync(context, metrics);
            return;
        }

        await service.Lists.EnterAsync(context);
        await metrics.WriteAsync(selection, context.Response.BodyWriter, context.RequestAborted);
    }

    private static async Task SendTotalsAsync(HttpContext context, NodeMetrics metrics)
    {
        var text = new ArrayBufferWriter<byte>();
        await metrics.WriteAsync(text);
        context.Response.ContentLength = text.WrittenCount;
        await context.Response.BodyWriter.WriteAsync(text.WrittenMemory, context.RequestAborted);
    }
}
