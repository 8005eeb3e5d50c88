namespace RaftMQ.Http.Pipeline;

/// <summary>Logs in the client and checks the <see cref="Requirement"/> of the route, before the body is read.</summary>
internal static class AccessMiddleware
{
    public static async Task HandleAsync(HttpContext context, RequestDelegate next)
    {
        // Without a route there is no requirement, and the response is 404 or 405.
        if (context.GetEndpoint()?.Metadata.GetMetadata<Requirement>() is not { Role: { } role } requirement)
        {
            await next(context);
            return;
        }

        ApiRequest request = ApiRequest.Of(context);
        HttpService service = request.Service;
        if (service.Monitor.IsStandby && !requirement.IsServedByStandby)
        {
            throw new ProblemException(new Problem(Reason.Standby));
        }

        if (requirement.IsLocalProbe && service.Access.Options.Policy.Guest != Reach.Nowhere
            && ReadCredentials(context, requirement) is { IsEmpty: true, IsFromThisMachine: true })
        {
            await next(context);
            return;
        }

        // A request on the metrics port has its session already.
        BrokerSession session =
            request.Session ??= await service.Access.LogInAsync(ReadCredentials(context, requirement), request);
        MeteredConnection.Of(context).Admit(context, session.Caller);
        await TimeSlices.YieldAsync();
        RoutePaths.DecodeValues(context);
        if (VirtualHostInQuery(context) is { } host)
        {
            await session.UseVirtualHostAsync(host);
        }

        if (session.Caller.Role != UserRole.Admin)
        {
            await PermitAsync(context, session, requirement, role);
        }

        await next(context);
    }

    /// <summary>
    /// Returns the virtual host that the query names, or null. A repeated parameter gives null, and <see cref="QueryCheck"/>
    /// refuses the request later.
    /// </summary>
    private static string? VirtualHostInQuery(HttpContext context) =>
        context.Request.QueryString.HasValue && context.Request.Query[RoutePaths.VirtualHost] is [var name]
        && context.GetEndpoint()!.Metadata.Contains(ExtraParameters.VirtualHost) ? name : null;

    private static async Task PermitAsync(HttpContext context, BrokerSession session, Requirement requirement, UserRole role)
    {
        Caller caller = session.Caller;
        bool needsTag = ApiRequest.Of(context).Dialect.NeedsTag;
        if (needsTag)
        {
            await caller.RequireManagementTagAsync(context.RequestAborted);
        }

        if (requirement.OrVirtualHost && !(caller.Role >= role))
        {
            uint host = context.Request.RouteValues[RoutePaths.VirtualHost] is not string name ? session.VirtualHost.Id
                : (await session.VirtualHosts.FindAsync(name))?.Id
                    ?? throw new ProblemException(Problem.Of(Reason.NotFound, $"no vhost '{name}'"));
            await caller.RequireVirtualHostAsync(host, context.RequestAborted);
        }
        else
        {
            await caller.RequireAsync(role: role, context.RequestAborted);
        }

        // A user with a tag sees its whole virtual host. The other routes check the permissions of their operations.
        if (!needsTag && requirement == Requirement.SeesVirtualHost && SubjectOf(context, session) is { } subject)
        {
            await session.RequireVisibleAsync(subject);
        }

        if (requirement.NeedsRead)
        {
            await caller.RequireReadAsync(session.QueueNamed(context.RouteText("queue")), context.RequestAborted);
        }
    }

    /// <summary>The queue or the exchange in the path, if any.</summary>
    private static QueueName? SubjectOf(HttpContext context, BrokerSession session)
    {
        if (context.Request.RouteValues["queue"] is string queue)
        {
            return QueueName.Of(queue, session.VirtualHost.Id);
        }

        return context.Request.RouteValues["exchange"] is string exchange
            ? QueueName.OfExchange(session.VirtualHost.Id, Utf8Text.Of(exchange))
            : null;
    }

    private static Credentials ReadCredentials(HttpContext context, Requirement requirement)
    {
        try
        {
            return ApiRequest.Of(context).Dialect.ReadCredentials(context) with { NeedsNoLeader = requirement.NeedsNoLeader };
        }
        catch (ProblemException refused)
        {
            context.Service().Access.ClientErrors.Record(ApiRequest.Of(context).DescribeRefusedLogin(default, refused.Problem));
            throw;
        }
    }
}
