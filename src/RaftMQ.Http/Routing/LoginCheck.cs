using System.Net;
using Microsoft.AspNetCore.Connections.Features;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Contracts;
using RaftMQ.Http.Management;
using RaftMQ.Http.Requests;
using RaftMQ.Queues.Users;

namespace RaftMQ.Http.Routing;

/// <summary>Logs in the client of a request, before the body is read.</summary>
/// <param name="service">The node.</param>
/// <param name="requirements">What each route needs.</param>
internal sealed class LoginCheck(HttpService service, RouteRequirements requirements)
{
    /// <summary>Continues with a <see cref="Caller"/>, if the route needs one.</summary>
    /// <exception cref="ProblemException">The login is refused.</exception>
    public async Task HandleAsync(HttpContext context, RequestDelegate next)
    {
        if (requirements.Of(context) is { Role: not null } requirement)
        {
            BrokerSession session =
                await service.Access.LogInAsync(ReadCredentials(context, requirement), new HttpConnection(context, service));
            Caller caller = session.Caller;
            context.Features.Set(session);
            context.Features.Set(caller);
            if (caller.Role != UserRole.Admin)
            {
                service.Connections.Users.Count(context, caller.Login.User);
            }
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

    private Credentials ReadCredentials(HttpContext context, Requirement requirement)
    {
        try
        {
            // Some of RabbitMQ's clients send their credentials only when they are asked.
            Credentials shown = AuthorizationHeader.Read(context) with { NeedsNoLeader = requirement.NeedsNoLeader };
            return shown is { Secret: null, Certificate: null } && ManagementApi.Handles(context)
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

    private sealed class HttpConnection(HttpContext context, HttpService service) : IClientConnection
    {
        public string Protocol => "http";

        // A publish without a confirm outlives its request, so these values are copied.
        public object Id { get; } = context.Connection.Id;

        public CancellationToken Aborted { get; } = context.RequestAborted;

        public Task ReserveResponseAsync() => service.Lists.EnterAsync(context);
    }
}
