using Microsoft.Extensions.Logging;
using RaftMQ.Http.Endpoints;
using RaftMQ.Http.Management;
using RaftMQ.Http.Metrics;
using RaftMQ.Http.Routing;
using RaftMQ.Http.WebConsole;

namespace RaftMQ.Http;

/// <summary>
/// The HTTP API of a node: the course API (<c>docs/reference/course-api.md</c>), <c>/v1</c>, the
/// health checks, and RabbitMQ's management API.
/// </summary>
public static class HttpApi
{
    /// <summary>Answers all requests of an application.</summary>
    /// <param name="app">The application. It has the services of endpoint routing.</param>
    /// <param name="service">The node and its limits.</param>
    /// <param name="logger">Gets internal errors.</param>
    public static void Use(IApplicationBuilder app, HttpService service, ILogger logger)
    {
        app.Use(new RequestFrame(service.Connections, logger).HandleAsync);
        app.UseWhen(ManagementApi.Handles, management => management.Use(ManagementFrame.HandleAsync));
        app.Use(ConsolePages.HandleAsync);
        app.Use(OtherSites.HandleAsync);
        app.UseRouting();
        var requirements = new RouteRequirements();
        app.Use(new LoginCheck(service, requirements).HandleAsync);
        app.Use(new VirtualHostLookup(service.Queues).HandleAsync);
        app.Use(new PermissionCheck(service, requirements).HandleAsync);
        app.UseEndpoints(routes =>
        {
            Map(routes, service);
            ManagementApi.Map(routes, service);
            RouteRequirements.RequireRows(routes);
        });
        app.Run(RequestFrame.AnswerNotFound);
    }

    /// <summary>Maps all requests.</summary>
    internal static void Map(IEndpointRouteBuilder routes, HttpService service)
    {
        new CourseEndpoints(service).Map(routes);
        new VirtualHostEndpoints(service).Map(routes);
        MapQueues(VirtualHost.Group(routes), service);
        new ClusterEndpoints(service).Map(routes);
        new UserEndpoints(service).Map(routes);
        new LimitEndpoints(service).Map(routes);
        new TokenEndpoints(service).Map(routes);
        new LoginEndpoints(service).Map(routes);
        new NodeEndpoints(service).Map(routes);
        new MetricsEndpoint(service).Map(routes);
        new OverviewEndpoints(service).Map(routes);
        new ConnectionEndpoints(service).Map(routes);
        new BackupEndpoint(service).Map(routes);
        new OpenApiEndpoint(service).Map(routes);
        routes.MapOptions();
    }

    private static void MapQueues(IEndpointRouteBuilder routes, HttpService service)
    {
        new QueueListEndpoint(service).Map(routes);
        new QueueEndpoints(service).Map(routes);
        new ConsumerListEndpoint(service).Map(routes);
        new PeekEndpoint(service).Map(routes);
        new PublishEndpoint(service).Map(routes);
        new ReceiveEndpoint(service).Map(routes);
        new SettleEndpoint(service).Map(routes);
        new TransactionEndpoint(service).Map(routes);
        new ExchangeEndpoints(service).Map(routes);
        new BindingEndpoints(service).Map(routes);
        new BindingListEndpoint(service).Map(routes);
        new PolicyEndpoints(service).Map(routes);
    }
}
