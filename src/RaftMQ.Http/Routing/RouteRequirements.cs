using System.Collections.Concurrent;
using RaftMQ.Broker.Security;

namespace RaftMQ.Http.Routing;

/// <summary>Finds the row of a route in <see cref="PermissionTable"/>.</summary>
internal sealed class RouteRequirements
{
    private readonly ConcurrentDictionary<RouteEndpoint, Requirement> _requirements = [];

    /// <summary>Requires that each route has a row.</summary>
    /// <exception cref="InvalidOperationException">One has none.</exception>
    public static void RequireRows(IEndpointRouteBuilder routes)
    {
        foreach (RouteEndpoint route in routes.DataSources.SelectMany(source => source.Endpoints).OfType<RouteEndpoint>())
        {
            Find(route);
        }
    }

    /// <summary>Null if there is no route. Then the answer is 404 or 405.</summary>
    public Requirement? Of(HttpContext context) =>
        context.GetEndpoint() is RouteEndpoint route ? _requirements.GetOrAdd(route, Find) : null;

    private static Requirement Find(RouteEndpoint route)
    {
        string method = RouteMethods.MethodsOf(route) is [var first, ..] ? first : "*";
        string path = RouteMethods.PathOf(route);
        return PermissionTable.OfRoute(method, path)
            ?? throw new InvalidOperationException($"{method} {path} has no row in {nameof(PermissionTable)}");
    }
}
