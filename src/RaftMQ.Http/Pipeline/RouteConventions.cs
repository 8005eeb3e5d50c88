namespace RaftMQ.Http.Pipeline;

/// <summary>Extension methods with which a feature declares its routes and their rules.</summary>
internal static class RouteConventions
{
    private static readonly string[] GetAndHead = [HttpMethods.Get, HttpMethods.Head];

    /// <summary>
    /// Creates the route group for a feature of <c>/v1</c>. These routes refuse query parameters that their handler does not
    /// have.
    /// </summary>
    /// <param name="tag">The heading in the OpenAPI document.</param>
    public static RouteGroupBuilder MapFeature(this IEndpointRouteBuilder routes, string tag)
    {
        RouteGroupBuilder group = routes.MapGroup("").WithTags(tag);
        ((IEndpointConventionBuilder)group).Add(endpoint => endpoint.Metadata.Add(new QueryCheck()));
        return group;
    }

    /// <summary>Lets the query parameter <c>vhost</c> choose the virtual host of the session.</summary>
    public static RouteGroupBuilder InVirtualHost(this RouteGroupBuilder group) =>
        group.WithMetadata(ExtraParameters.VirtualHost);

    /// <summary>Declares who may use a route. Every route needs this call; otherwise the node does not start.</summary>
    public static T Requires<T>(this T route, Requirement requirement)
        where T : IEndpointConventionBuilder => route.WithMetadata(requirement);

    /// <summary>
    /// Lets a route work while the node is low on memory, because clients need it to consume, or operators to find and fix the
    /// cause. <c>GET</c>, <c>HEAD</c> and <c>DELETE</c> are always essential. All other routes respond with 429 then.
    /// </summary>
    public static T Essential<T>(this T route)
        where T : IEndpointConventionBuilder => route.WithMetadata(new EssentialRouteMetadata());

    public static bool IsEssential(HttpContext context) => context.Request.Method is "GET" or "HEAD" or "DELETE"
        || context.GetEndpoint()?.Metadata.GetMetadata<EssentialRouteMetadata>() is not null;

    /// <summary>Lets a <c>GET</c> route serve <c>HEAD</c>, too. Use this method only for a route that changes nothing.</summary>
    public static T AndHead<T>(this T route)
        where T : IEndpointConventionBuilder => route.WithMetadata(new HttpMethodMetadata(GetAndHead));

    /// <summary>Maps <c>GET</c> and <c>HEAD</c> to a handler without typed parameters.</summary>
    public static IEndpointConventionBuilder MapRead(this IEndpointRouteBuilder routes, string path, RequestDelegate handler) =>
        routes.MapMethods(path, GetAndHead, handler);

    /// <summary>
    /// Checks that every route has a requirement, and adds <c>OPTIONS</c> to each path. Call this after all routes are mapped.
    /// </summary>
    /// <exception cref="InvalidOperationException">A route has no <see cref="Requirement"/>.</exception>
    public static void Complete(this IEndpointRouteBuilder routes)
    {
        RouteEndpoint[] all = [.. routes.DataSources.SelectMany(source => source.Endpoints).OfType<RouteEndpoint>()];
        if (Array.Find(all, route => route.Metadata.GetMetadata<Requirement>() is null) is { } open)
        {
            throw new InvalidOperationException(
                $"{MethodsOf(open).FirstOrDefault() ?? "*"} {PathOf(open)} lacks a call of {nameof(Requires)}");
        }

        foreach (IGrouping<string, RouteEndpoint> path in all.GroupBy(PathOf))
        {
            string[] methods = [.. path.SelectMany(MethodsOf)];
            if (methods.Length > 0 && !methods.Contains(HttpMethods.Options))
            {
                string allowed = string.Join(", ", methods.Append(HttpMethods.Options).Order(StringComparer.Ordinal));
                routes.MapMethods(path.Key, [HttpMethods.Options], context =>
                {
                    context.Response.Headers.Allow = allowed;
                    context.Response.StatusCode = StatusCodes.Status204NoContent;
                    return Task.CompletedTask;
                }).Requires(Requirement.Anyone);
            }
        }
    }

    /// <summary>The path of a route, without the slash that a group adds.</summary>
    public static string PathOf(RouteEndpoint route) =>
        route.RoutePattern.RawText is "/" ? "/" : route.RoutePattern.RawText!.TrimEnd('/');

    /// <summary>The methods of an endpoint; none if it accepts all methods.</summary>
    public static IReadOnlyList<string> MethodsOf(Endpoint endpoint) =>
        endpoint.Metadata.GetMetadata<IHttpMethodMetadata>()?.HttpMethods ?? [];

    private sealed class EssentialRouteMetadata;
}
