namespace RaftMQ.Http.Routing;

/// <summary>Methods that follow from others.</summary>
internal static class RouteMethods
{
    private static readonly string[] Reading = [HttpMethods.Get, HttpMethods.Head];

    /// <summary>Maps a request that reads. <c>HEAD</c> works, too.</summary>
    public static void MapRead(this IEndpointRouteBuilder routes, string path, RequestDelegate handler) =>
        routes.MapMethods(path, Reading, handler);

    /// <summary>Lets <c>OPTIONS</c> name the methods of each path that was mapped before.</summary>
    public static void MapOptions(this IEndpointRouteBuilder routes)
    {
        IEnumerable<IGrouping<string, string>> paths = routes.DataSources
            .SelectMany(source => source.Endpoints)
            .OfType<RouteEndpoint>()
            .SelectMany(endpoint => MethodsOf(endpoint).Select(method => (Path: endpoint.RoutePattern.RawText!, Method: method)))
            .GroupBy(mapped => mapped.Path, mapped => mapped.Method);
        foreach (IGrouping<string, string> path in paths.Where(path => !path.Contains(HttpMethods.Options)).ToArray())
        {
            string allowed = string.Join(", ", path.Append(HttpMethods.Options).Order(StringComparer.Ordinal));
            routes.MapMethods(path.Key, [HttpMethods.Options], context =>
            {
                context.Response.Headers.Allow = allowed;
                context.Response.StatusCode = StatusCodes.Status204NoContent;
                return Task.CompletedTask;
            });
        }
    }

    /// <summary>The path of a route, without the slash that a group adds.</summary>
    public static string PathOf(RouteEndpoint route) =>
        route.RoutePattern.RawText is "/" ? "/" : route.RoutePattern.RawText!.TrimEnd('/');

    /// <summary>The methods of an endpoint.</summary>
    public static IReadOnlyList<string> MethodsOf(Endpoint endpoint) =>
        endpoint.Metadata.GetMetadata<IHttpMethodMetadata>()?.HttpMethods ?? [];
}
