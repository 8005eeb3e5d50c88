namespace RaftMQ.Http.Management;

/// <summary>
/// The requests of RabbitMQ's management API that clients and frameworks send
/// (<c>docs/reference/http-api.md#rabbitmqs-management-api</c>).
/// </summary>
internal static class ManagementApi
{
    public const string Prefix = "/api";

    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder api = routes.MapGroup(Prefix).RefusesDryRun();
        NodeRoutes.Map(api);
        HealthRoutes.Map(api);
        FeatureRoutes.Map(api);
        VirtualHostRoutes.Map(api);
        UserRoutes.Map(api);
        LimitRoutes.Map(api);
        PermissionRoutes.Map(api);
        QueueRoutes.Map(api);
        MessageRoutes.Map(api);
        ExchangeRoutes.Map(api);
        BindingRoutes.Map(api);
        new PolicyRoutes(isOperator: false).Map(api);
        new PolicyRoutes(isOperator: true).Map(api);
        ConnectionRoutes.Map(api);
        Metrics.MetricsEndpoint.MapOfRabbitMq(routes);
        DefinitionRoutes.Map(routes.MapGroup(Prefix));
    }
}
