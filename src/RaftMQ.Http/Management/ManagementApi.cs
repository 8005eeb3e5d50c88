using RaftMQ.Http.Requests;

namespace RaftMQ.Http.Management;

/// <summary>
/// The requests of RabbitMQ's management API that clients and frameworks send
/// (<c>docs/reference/management-api.md</c>).
/// </summary>
internal static class ManagementApi
{
    /// <summary>All paths begin with it.</summary>
    public const string Prefix = "/api";

    /// <summary>Whether a request belongs to this API.</summary>
    public static bool Handles(HttpContext context) => context.Request.Path.StartsWithSegments(Prefix);

    /// <summary>Maps all requests.</summary>
    public static void Map(IEndpointRouteBuilder routes, HttpService service)
    {
        RouteGroupBuilder api = routes.MapGroup(Prefix);
        var cluster = new ClusterState(service);
        new NodeRoutes(cluster).Map(api);
        new VirtualHostRoutes(cluster).Map(api);
        new UserRoutes(cluster).Map(api);
        new LimitRoutes(cluster).Map(api);
        new PermissionRoutes(cluster).Map(api);
        new QueueRoutes(cluster).Map(api);
        new MessageRoutes(cluster).Map(api);
        new ExchangeRoutes(cluster).Map(api);
        new BindingRoutes(cluster).Map(api);
        new PolicyRoutes(cluster, isOperator: false).Map(api);
        new PolicyRoutes(cluster, isOperator: true).Map(api);
        new ConnectionRoutes(cluster).Map(api);
        new DefinitionRoutes(cluster).Map(api);
        api.Map("/{**path}", ManagementFrame.AnswerNotFound);
    }
}
