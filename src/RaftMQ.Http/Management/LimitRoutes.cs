namespace RaftMQ.Http.Management;

/// <summary><c>/api/vhost-limits</c> and <c>/api/user-limits</c>.</summary>
internal static class LimitRoutes
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/vhost-limits", context => ListHostsAsync(context, Describe)).Requires(Requirement.User);
        routes.MapRead("/vhost-limits/{vhost}", context => ListHostsAsync(context, Describe))
            .Requires(Requirement.SeesVirtualHost);
        routes.MapPut("/vhost-limits/{vhost}/{limit}", context => ChangeHostAsync(context, removes: false))
            .Requires(Requirement.Admin);
        routes.MapDelete("/vhost-limits/{vhost}/{limit}", context => ChangeHostAsync(context, removes: true))
            .Requires(Requirement.Admin);
        routes.MapRead("/user-limits", ListUsersAsync).Requires(Requirement.User);
        routes.MapRead("/user-limits/{user}", ListUsersAsync).Requires(Requirement.Monitor);
        routes.MapPut("/user-limits/{user}/{limit}", context => ChangeUserAsync(context, removes: false))
            .Requires(Requirement.Admin);
        routes.MapDelete("/user-limits/{user}/{limit}", context => ChangeUserAsync(context, removes: true))
            .Requires(Requirement.Admin);
    }

    private static JsonObject Describe(VirtualHostInfo host, string hostName) =>
        new() { ["value"] = LimitJson.Describe(host.Limits), ["vhost"] = hostName };

    private static async Task ListHostsAsync(HttpContext context, Func<VirtualHostInfo, string, JsonObject> describe)
    {
        IEnumerable<VirtualHostInfo> limited = (await context.HostsAsync()).Where(host => host.Limits.Resources.Any());
        await ManagementResponse.SendListAsync(context, limited.Select(host => describe(host, host.Name.ToString())));
    }

    /// <summary>Lists the limits of users. A user without a role sees only its own limits.</summary>
    private static async Task ListUsersAsync(HttpContext context)
    {
        string? only = context.Request.RouteValues.ContainsKey("user") ? context.RouteText("user") : null;
        (string User, ResourceLimits Limits)[] users = await context.Session().Users.ListLimitsAsync(only);
        await ManagementResponse.SendListAsync(context, users.Where(each => each.Limits.Resources.Any())
            .Select(each => new JsonObject { ["user"] = each.User, ["value"] = LimitJson.Describe(each.Limits) }));
    }

    private static async Task ChangeHostAsync(HttpContext context, bool removes)
    {
        VirtualHostInfo host = await context.HostAsync();
        ResourceLimits changes = await ReadAsync(context, ResourceRow.OfVirtualHost, removes);
        await context.Session().VirtualHosts.ChangeLimitsAsync(host.Id, changes);
        ManagementResponse.Done(context);
    }

    private static async Task ChangeUserAsync(HttpContext context, bool removes)
    {
        string name = RoutePaths.UserName(context.RouteText("user"));
        ResourceLimits changes = await ReadAsync(context, ResourceRow.OfUser, removes);
        await context.Session().Users.SetAsync(name, new UserChanges { Limits = changes }, UserCondition.IfExists);
        ManagementResponse.Done(context);
    }

    /// <summary>Reads the change of one limit from a request. As in RabbitMQ, removing an unknown limit succeeds.</summary>
    private static async Task<ResourceLimits> ReadAsync(HttpContext context, IReadOnlyList<ResourceRow> rows, bool removes)
    {
        string name = context.RouteText("limit");
        return removes && rows.All(row => LimitJson.NameOf(row) != name) ? ResourceLimits.None : ResourceLimits.None.With(
            LimitJson.RowOf(rows, name).Resource,
            removes ? null : LimitJson.ValueOf(await ManagementBody.ReadAsync(context), "value"));
    }
}
