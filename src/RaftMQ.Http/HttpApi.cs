using System.Diagnostics;
using Microsoft.Extensions.Logging;

namespace RaftMQ.Http;

/// <summary>The HTTP API of a node: <c>/v1</c>, the course API, health checks, metrics, and RabbitMQ's management API.</summary>
public static class HttpApi
{
    /// <summary>
    /// The route table is immutable, and its handlers find their node in the request. So all nodes of a process share one table.
    /// Building it is most of the time that an embedded node needs to start.
    /// </summary>
    private static readonly Lazy<(RequestDelegate HandleAsync, EndpointDataSource Routes)> Routing = new(BuildRouting);

    internal static IEnumerable<RouteEndpoint> Routes => Routing.Value.Routes.Endpoints.OfType<RouteEndpoint>();

    public static IServiceCollection AddHttpApi(this IServiceCollection services) => services
        .AddRoutingCore()
        .ConfigureHttpJsonOptions(json => RecordJson.Configure(json.SerializerOptions))
        .AddScoped(_ => new ApiRequest())
        .AddScoped(scope => scope.GetRequiredService<ApiRequest>().Service)
        .AddScoped(scope => scope.GetRequiredService<ApiRequest>().Session!)
        .AddScoped(scope => scope.GetRequiredService<ApiRequest>().Monitor);

    public static void Use(IApplicationBuilder app, HttpService service, ILogger logger)
    {
        app.Use(new ErrorMiddleware(service, logger).HandleAsync);
        app.Use(ConsolePages.HandleAsync);
        app.Use(OtherSites.HandleAsync);
        app.Use(CourseEndpoints.RequireExactPathAsync);
        app.Run(Routing.Value.HandleAsync);
    }

    /// <summary>Removes a prefix from the requests that have it. Routes are matched with the raw target.</summary>
    public static void UsePathPrefix(IApplicationBuilder app, string prefix) => app.Use((context, next) =>
    {
        IHttpRequestFeature request = context.Features.GetRequiredFeature<IHttpRequestFeature>();
        if (context.Request.Path.StartsWithSegments(prefix, StringComparison.Ordinal, out PathString rest)
            && request.RawTarget.StartsWith(prefix, StringComparison.Ordinal))
        {
            request.RawTarget = (rest.HasValue ? "" : "/") + request.RawTarget[prefix.Length..];
            context.Request.Path = rest.HasValue ? rest : "/";
        }

        return next(context);
    });

    /// <summary>The pipeline of the metrics port, which needs no login and has no other route.</summary>
    public static void UseOnlyMetrics(IApplicationBuilder app, HttpService service, ILogger logger)
    {
        app.Use(new ErrorMiddleware(service, logger).HandleAsync);
        app.Use(MetricsEndpoint.AdmitWithoutLoginAsync);
        app.Run(Routing.Value.HandleAsync);
    }

    private static (RequestDelegate, EndpointDataSource) BuildRouting()
    {
        ServiceProvider services = new ServiceCollection().AddLogging().AddMetrics().AddHttpApi()
            .AddSingleton(new DiagnosticListener(nameof(HttpApi))).BuildServiceProvider();
        var app = new ApplicationBuilder(services);
        app.UseRouting();
        app.Use(AccessMiddleware.HandleAsync);
        app.Use(QueryCheck.HandleAsync);
        app.UseEndpoints(routes =>
        {
            Map(routes);
            ManagementApi.Map(routes);
            routes.Complete();
        });
        app.Run(context => throw new ProblemException(ErrorMiddleware.NotFound(context)));
        return (app.Build(), services.GetRequiredService<EndpointDataSource>());
    }

    /// <summary>Maps all routes that the OpenAPI document describes. The document lists the routes in this order.</summary>
    internal static void Map(IEndpointRouteBuilder routes)
    {
        QueueEndpoints.Map(routes);
        PublishEndpoints.Map(routes);
        ReceiveEndpoints.Map(routes);
        BrowseEndpoints.Map(routes);
        TrashEndpoints.Map(routes);
        SettleEndpoints.Map(routes);
        StreamEndpoints.Map(routes);
        MigrationEndpoints.Map(routes);
        ExchangeEndpoints.Map(routes);
        BindingEndpoints.Map(routes);
        PolicyEndpoints.Map(routes);
        VirtualHostEndpoints.Map(routes);
        LimitEndpoints.Map(routes);
        UserEndpoints.Map(routes);
        TokenEndpoints.Map(routes);
        ClusterEndpoints.Map(routes);
        NodeEndpoints.Map(routes);
        MetricsEndpoint.Map(routes);
        OverviewEndpoints.Map(routes);
        MapEndpoint.Map(routes);
        DiagnosisEndpoints.Map(routes);
        TailEndpoint.Map(routes);
        ConnectionEndpoints.Map(routes);
        OpenApiEndpoint.Map(routes);
        CourseEndpoints.Map(routes);
    }
}
