namespace RaftMQ.Http.Management;

/// <summary>
/// The requests of RabbitMQ's management API that clients and frameworks send
/// (<c>docs/reference/management-api.md</c>).
/// </summary>
internal static class ManagementApi
{
    /// <summary>All paths begin with it.</summary>
    public const string Prefix = "/api";

    /// <summary>Maps all requests.</summary>
    public static void Map(IEndpointRouteBuilder routes, HttpService service)
    {
        RouteGroupBuilder api = routes.MapGroup(Prefix);
        var queues = new ManagementQueues(service);
        new NodeRoutes(queues).Map(api);
        new VirtualHostRoutes(queues).Map(api);
        new UserRoutes(queues).Map(api);
        new PermissionRoutes(queues).Map(api);
        new QueueRoutes(queues).Map(api);
        new MessageRoutes(queues).Map(api);
        new ExchangeRoutes(queues).Map(api);
        new BindingRoutes(queues).Map(api);
        new PolicyRoutes(queues).Map(api);
        new ConnectionRoutes(queues).Map(api);
        new DefinitionRoutes(queues).Map(api);
        api.Map("/{**path}", ManagementFrame.AnswerNotFound);
    }
}
