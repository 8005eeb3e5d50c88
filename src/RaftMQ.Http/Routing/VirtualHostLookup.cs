using Microsoft.Extensions.Primitives;
using RaftMQ.Broker;
using RaftMQ.Http.Answers;
using RaftMQ.Node;
using RaftMQ.Queues;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Routing;

/// <summary>Finds the virtual host that a request names, before its endpoint runs.</summary>
/// <param name="queues">The node.</param>
internal sealed class VirtualHostLookup(IQueueService queues)
{
    private readonly ResultWriter _results = new(queues);

    /// <summary>Continues if the virtual host exists, or none is named.</summary>
    public Task HandleAsync(HttpContext context, RequestDelegate next)
    {
        // The endpoint refuses a parameter that is there twice.
        return context.Request.QueryString.HasValue && VirtualHost.IsAccepted(context)
            && context.Request.Query.TryGetValue(VirtualHost.Parameter, out StringValues names) && names.Count == 1
            ? FindAsync(names.ToString(), context, next)
            : next(context);
    }

    private async Task FindAsync(string name, HttpContext context, RequestDelegate next)
    {
        ReadResult<VirtualHostInfo?> found = await queues.ReadAsync(
            state => state.FindVirtualHost(Utf8Text.Of(name)), context.RequestAborted);
        if (_results.TryAccept(context, found))
        {
            VirtualHostInfo host = found.Value ?? throw new ProblemException(Outcomes.NoSuchVirtualHost(name));
            context.Features.Set(new VirtualHost(host.Number, name));
            await next(context);
        }
    }
}
