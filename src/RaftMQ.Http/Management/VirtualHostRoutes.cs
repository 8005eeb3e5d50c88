namespace RaftMQ.Http.Management;

internal static class VirtualHostRoutes
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/vhosts", ListAsync).Requires(Requirement.User);
        routes.MapRead("/vhosts/{vhost}", GetAsync).Requires(Requirement.SeesVirtualHost);
        routes.MapPut("/vhosts/{vhost}", PutAsync).Requires(Requirement.Admin);
        routes.MapDelete("/vhosts/{vhost}", DeleteAsync).Requires(Requirement.Admin);
        routes.MapPost("/vhosts/{vhost}/deletion/protection", context => ProtectAsync(context, true)).Requires(Requirement.Admin);
        routes.MapDelete("/vhosts/{vhost}/deletion/protection", context => ProtectAsync(context, false))
            .Requires(Requirement.Admin);
    }

    private static async Task ListAsync(HttpContext context)
    {
        VirtualHostInfo[] hosts = await context.HostsAsync();
        Func<JsonObject, uint, JsonObject> addStatistics = await StatisticsJson.ReadHostsAsync(context, null);
        await ManagementResponse.SendAsync(
            context, hosts, host => host.Name.ToString(),
            host => addStatistics(VirtualHostJson.Describe(host, context.Session()), host.Id));
    }

    private static async Task GetAsync(HttpContext context)
    {
        VirtualHostInfo host = await context.HostAsync();
        Func<JsonObject, uint, JsonObject> addStatistics = await StatisticsJson.ReadHostsAsync(context, host.Id);
        JsonObject described = addStatistics(VirtualHostJson.Describe(host, context.Session()), host.Id);
        ManagementResponse.Write(context, ListQuery.Read(context.Request).Select(described));
    }

    private static async Task PutAsync(HttpContext context)
    {
        string name = context.RouteText("vhost");
        ManagementFields fields = await ManagementBody.ReadAsync(context);
        VirtualHostChanges changes = VirtualHostJson.Read(name, fields, warning => ManagementResponse.Warn(context, warning));

        // As in RabbitMQ, a request without a type resets the type. An import without a type keeps it.
        QueueType ofNode = context.Session().VirtualHosts.DefaultQueueTypeOf(default);
        changes = changes with { DefaultQueueType = changes.DefaultQueueType ?? ofNode };
        ManagementResponse.Done(context, isNew: await context.Session().VirtualHosts.SetAsync(name, changes));
    }

    private static async Task ProtectAsync(HttpContext context, bool isProtected)
    {
        VirtualHostInfo host = await context.HostAsync();
        await context.Session().VirtualHosts.SetAsync($"{host.Name}", new VirtualHostChanges(IsProtected: isProtected));
        ManagementResponse.Done(context);
    }

    /// <summary>Deletes a virtual host with its queues, as RabbitMQ does.</summary>
    private static async Task DeleteAsync(HttpContext context)
    {
        VirtualHostInfo host = await context.HostAsync();
        if (host.Id == 0)
        {
            throw new ProblemException(Problem.Of(
                Reason.BadValue, "the vhost / cannot be deleted", "delete its queues and exchanges one by one"));
        }

        await context.Session().VirtualHosts.DeleteAsync($"{host.Name}", ifEmpty: false);
        ManagementResponse.Done(context);
    }
}
