using System.Collections.Concurrent;
using System.Net;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Contracts;
using RaftMQ.Http.Management;
using RaftMQ.Http.Requests;
using RaftMQ.Queues.Users;

namespace RaftMQ.Http.Routing;

/// <summary>
/// Logs in the client, and applies the row of its route in <see cref="PermissionTable"/>. That
/// happens before the body is read.
/// </summary>
/// <param name="service">The node.</param>
internal sealed class AccessCheck(HttpService service)
{
    private readonly ConcurrentDictionary<RouteEndpoint, Requirement> _requirements = [];
    private readonly ClusterState _cluster = new(service);

    /// <summary>Requires that each route has a row.</summary>
    /// <exception cref="InvalidOperationException">One has none.</exception>
    public static void RequireRows(IEndpointRouteBuilder routes)
    {
        foreach (RouteEndpoint route in routes.DataSources.SelectMany(source => source.Endpoints).OfType<RouteEndpoint>())
        {
            Find(route);
        }
    }

    /// <summary>Continues with a <see cref="Caller"/>, if the route needs one.</summary>
    /// <exception cref="ProblemException">The login is refused.</exception>
    public async Task LogInAsync(HttpContext context, RequestDelegate next)
    {
        if (RequirementOf(context) is { Role: not null } requirement)
        {
            context.Features.Set(await service.Access.LogInAsync(ReadCredentials(context, requirement), context.RequestAborted));
        }

        await next(context);
    }

    /// <summary>
    /// Ends the connection of another machine after a request without a login. Otherwise strangers
    /// could keep all connections of a node open.
    /// </summary>
    public static void CloseIfStranger(HttpContext context)
    {
        if (context.Features.Get<Caller>() is null && context.Connection.RemoteIpAddress is { } address
            && !IPAddress.IsLoopback(address))
        {
            context.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose();
        }
    }

    /// <summary>Continues if the caller has what the route needs.</summary>
    /// <exception cref="ProblemException">It lacks something.</exception>
    public Task PermitAsync(HttpContext context, RequestDelegate next) => RequirementOf(context) is { Role: { } role } requirement
        && (requirement.IsAudited || context.Caller().Role != UserRole.Admin)
            ? PermitAsync(context, requirement, role, next)
            : next(context);

    private Credentials ReadCredentials(HttpContext context, Requirement requirement)
    {
        try
        {
            // Some of RabbitMQ's clients send their credentials only when they are asked.
            Credentials shown = AuthorizationHeader.Read(context) with { NeedsNoLeader = requirement.NeedsNoLeader };
            return shown is { Secret: null, Certificate: null } && IsManagement(context)
                ? throw new ProblemException(new Problem(Reason.NotAuthenticated, "the request has no credentials"))
                : shown;
        }
        catch (ProblemException refused)
        {
            var client = new Credentials(context.Connection.RemoteIpAddress);
            service.Access.Audit.RecordRefusal(null, client.Address, refused.Problem);
            throw;
        }
    }

    private async Task PermitAsync(HttpContext context, Requirement requirement, UserRole role, RequestDelegate next)
    {
        Caller caller = context.Caller();
        if (requirement.OrVirtualHost && !(caller.Role >= role))
        {
            uint host = IsManagement(context) ? (await _cluster.HostAsync(context)).Number : VirtualHost.NumberOf(context);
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

        await (requirement.IsAudited ? RunAuditedAsync(context, caller, next) : next(context));
    }

    private async Task RunAuditedAsync(HttpContext context, Caller caller, RequestDelegate next)
    {
        string outcome = "unknown";
        try
        {
            await next(context);
            outcome = context.RequestAborted.IsCancellationRequested ? outcome
                : context.Response.StatusCode < StatusCodes.Status300MultipleChoices ? "done"
                : context.Response.Headers[HeaderNames.Reason].FirstOrDefault() ?? Reason.NotLeader.Token;
        }
        catch (ProblemException refused)
        {
            outcome = refused.Problem.Reason.Token;
            throw;
        }
        finally
        {
            // Without the query, where a client might put a secret.
            string target = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget.Split('?')[0];
            service.Access.Audit.Record(caller, context.Request.Method, target, outcome);
        }
    }

    private static bool IsManagement(HttpContext context) => context.Request.Path.StartsWithSegments(ManagementApi.Prefix);

    /// <summary>Null if there is no route. Then the answer is 404 or 405.</summary>
    private Requirement? RequirementOf(HttpContext context) =>
        context.GetEndpoint() is RouteEndpoint route ? _requirements.GetOrAdd(route, Find) : null;

    private static Requirement Find(RouteEndpoint route)
    {
        string method = RouteMethods.MethodsOf(route) is [var first, ..] ? first : "*";
        string path = RouteMethods.PathOf(route);
        return PermissionTable.OfRoute(method, path)
            ?? throw new InvalidOperationException($"{method} {path} has no row in {nameof(PermissionTable)}");
    }
}
