namespace RaftMQ.Http.Management;

/// <summary>
/// The requests of RabbitMQ's management API that clients and frameworks send
/// (<c>docs/reference/management-api.md</c>).
/// </summary>
internal static class ManagementApi
{
    /// <summary>The prefix of all paths of this API.</summary>
    public const string Prefix = "/api";

    /// <summary>Whether a request belongs to this API.</summary>
    public static bool Handles(HttpContext context) => context.Request.Path.StartsWithSegments(Prefix);

    /// <summary>Maps all requests.</summary>
    public static void Map(IEndpointRouteBuilder routes, HttpService service)
    {
        RouteGroupBuilder api = routes.MapGroup(Prefix);
        new NodeRoutes(service).Map(api);
        new HealthRoutes(service).Map(api);
        FeatureRoutes.Map(api);
        new VirtualHostRoutes(service).Map(api);
        new UserRoutes(service).Map(api);
        new LimitRoutes(service).Map(api);
        new PermissionRoutes(service).Map(api);
        new QueueRoutes(service).Map(api);
        new MessageRoutes(service).Map(api);
        new ExchangeRoutes(service).Map(api);
        new BindingRoutes(service).Map(api);
        new PolicyRoutes(service, isOperator: false).Map(api);
        new PolicyRoutes(service, isOperator: true).Map(api);
        ConnectionRoutes.Map(api);
        Metrics.MetricsEndpoint.MapOfRabbitMq(routes);
        new DefinitionRoutes(service).Map(api);
    }
}
