using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Http.Requests;
using RaftMQ.Queues.Users;

namespace RaftMQ.Http.Routing;

/// <summary>Checks that the client may use a route, before the body is read.</summary>
/// <param name="service">The node.</param>
/// <param name="requirements">What each route needs.</param>
internal sealed class PermissionCheck(HttpService service, RouteRequirements requirements)
{
    private readonly ClusterState _cluster = new(service);
    private readonly RouteAudit _audit = new(service);

    /// <summary>Continues if the caller has what the route needs.</summary>
    /// <exception cref="ProblemException">It lacks something.</exception>
    public Task HandleAsync(HttpContext context, RequestDelegate next) =>
        requirements.Of(context) is { Role: { } role } requirement
        && (requirement.IsAudited || context.Caller().Role != UserRole.Admin)
            ? PermitAsync(context, requirement, role, next)
            : next(context);

    private async Task PermitAsync(HttpContext context, Requirement requirement, UserRole role, RequestDelegate next)
    {
        Caller caller = context.Caller();
        if (requirement.OrVirtualHost && !(caller.Role >= role))
        {
            uint host = context.Request.RouteValues.ContainsKey(VirtualHost.Parameter)
                ? (await _cluster.HostAsync(context)).Number
                : VirtualHost.NumberOf(context);
            await caller.RequireVirtualHostAsync(host, context.RequestAborted);
        }
        else
        {
            await caller.RequireAsync(role, context.RequestAborted);
        }

        if (requirement.ReadsQueue)
        {
            string queue = ExactPaths.ExistingNameOf(context, "queue");
            await caller.RequireReadAsync(VirtualHost.QueueOf(context, queue), context.RequestAborted);
        }

        await (requirement.IsAudited ? _audit.RunAsync(context, caller, next) : next(context));
    }
}
