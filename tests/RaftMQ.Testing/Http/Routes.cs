using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Routing;
using RaftMQ.Http;
using RaftMQ.Http.Pipeline;

namespace RaftMQ.Testing.Http;

/// <summary>All routes of a node.</summary>
internal static class Routes
{
    /// <summary>Methods and paths, without <c>HEAD</c> and <c>OPTIONS</c>, which follow from the others.</summary>
    public static IReadOnlyList<(string Method, string Path)> All { get; } = Find(HttpApi.Map);

    /// <summary>The methods and paths of the management API.</summary>
    public static IReadOnlyList<(string Method, string Path)> Management { get; } =
        Find(RaftMQ.Http.Management.ManagementApi.Map);

    /// <summary>The paths of a route, with all combinations of the values of its parameters.</summary>
    public static IEnumerable<string> PathsOf(string route, Func<string, string[]> valuesOf) =>
        Regex.Match(route, @"\{(\w+)\}") is { Success: true } parameter
            ? valuesOf(parameter.Groups[1].Value).SelectMany(
                value => PathsOf(route.Replace(parameter.Value, Uri.EscapeDataString(value), StringComparison.Ordinal), valuesOf))
            : [route];

    private static (string Method, string Path)[] Find(Action<IEndpointRouteBuilder> map)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Services.AddHttpApi();
        builder.WebHost.UseKestrelCore();
        IEndpointRouteBuilder routes = builder.Build();
        map(routes);
        return
        [
            .. routes.DataSources.SelectMany(source => source.Endpoints).OfType<RouteEndpoint>()
                .SelectMany(route => RouteConventions.MethodsOf(route).Select(method => (method, RouteConventions.PathOf(route))))
                .Where(route => route.method is not ("HEAD" or "OPTIONS")),
        ];
    }
}
