namespace RaftMQ.Http.Management;

/// <summary><c>/api/permissions</c> and <c>/api/topic-permissions</c>: what users may do in virtual hosts.</summary>
internal static class PermissionRoutes
{
    private const string OfOneUser = "/permissions/{vhost}/{user}";
    private const string TopicsOfOneUser = "/topic-permissions/{vhost}/{user}";

    public static void Map(IEndpointRouteBuilder routes)
    {
        foreach (string prefix in new[] { "", "/users/{user}", "/vhosts/{vhost}" })
        {
            routes.MapRead($"{prefix}/permissions", async context => await SendAsync(context, await FindAsync(context)))
                .Requires(Requirement.Admin);
            routes.MapRead($"{prefix}/topic-permissions", async context =>
                await SendAsync(context, await FindTopicsAsync(context))).Requires(Requirement.Admin);
        }

        routes.MapRead(OfOneUser, async context => ManagementResponse.Write(
            context, (await FindAsync(context)).FirstOrDefault() ?? throw NoSuchPermission())).Requires(Requirement.Admin);
        routes.MapPut(OfOneUser, PutAsync).Requires(Requirement.Admin);
        routes.MapDelete(OfOneUser, DeleteAsync).Requires(Requirement.Admin);
        foreach (string path in new[] { TopicsOfOneUser, TopicsOfOneUser + "/{exchange}" })
        {
            routes.MapRead(path, async context => await SendAsync(context, await RequireTopicsAsync(context)))
                .Requires(Requirement.Admin);
            routes.MapPut(path, PutTopicAsync).Requires(Requirement.Admin);
            routes.MapDelete(path, DeleteTopicsAsync).Requires(Requirement.Admin);
        }

        routes.MapPreview(HttpMethods.Put, TopicsOfOneUser, PutTopicAsync).Requires(Requirement.Admin);
        routes.MapPreview(HttpMethods.Delete, TopicsOfOneUser + "/{exchange}", DeleteTopicsAsync).Requires(Requirement.Admin);
    }

    private static Task SendAsync(HttpContext context, IEnumerable<JsonObject> permissions) =>
        ManagementResponse.SendAsync(context, permissions, each => (string)each["user"]!, each => each);

    private static ProblemException NoSuchPermission() => ManagementPaths.NotFound("no such permission");

    private static string? InPath(HttpContext context, string name) =>
        context.Request.RouteValues.ContainsKey(name) ? context.RouteText(name) : null;

    /// <summary>The accounts, and the user and the virtual hosts that the path selects. A null user selects all users.</summary>
    private static async Task<(Accounts Accounts, string? User, Dictionary<uint, string> Hosts)> SelectAsync(HttpContext context)
    {
        var hosts = (await context.HostsAsync()).ToDictionary(host => host.Id, host => $"{host.Name}");
        Accounts accounts = await context.Session().Users.GetAccountsAsync();
        string? user = InPath(context, "user");
        return user is null || accounts.FindUser(user) is not null
            || (user == User.Guest && context.Session().Users.HasBuiltInGuest(accounts))
            ? (accounts, user, hosts)
            : throw new ProblemException(Outcomes.NoSuchUser(user));
    }

    private static async Task<IEnumerable<JsonObject>> FindAsync(HttpContext context)
    {
        (Accounts accounts, string? user, Dictionary<uint, string> hosts) = await SelectAsync(context);
        IEnumerable<Permission> ofGuest = hosts.Keys.Where(_ => context.Session().Users.HasBuiltInGuest(accounts))
            .Select(host => UserRules.Everything(User.Guest, host));
        return accounts.Permissions.Concat(ofGuest)
            .Where(each => hosts.ContainsKey(each.VirtualHost) && each.User == (user ?? each.User))
            .Select(each => PermissionJson.Describe(each, hosts[each.VirtualHost]));
    }

    private static async Task<IEnumerable<JsonObject>> FindTopicsAsync(HttpContext context)
    {
        (Accounts accounts, string? user, Dictionary<uint, string> hosts) = await SelectAsync(context);
        string? exchange = InPath(context, PermissionJson.Exchange);
        return accounts.TopicPermissions
            .Where(each => hosts.ContainsKey(each.VirtualHost) && each.User == (user ?? each.User))
            .Where(each => each.Exchange == (exchange ?? each.Exchange))
            .Select(PermissionJson.Describe);
    }

    private static async Task<JsonObject[]> RequireTopicsAsync(HttpContext context) =>
        (await FindTopicsAsync(context)).ToArray() is [_, ..] found ? found : throw NoSuchPermission();

    private static async Task PutAsync(HttpContext context)
    {
        (uint host, string user) = ((await context.HostAsync()).Id, RoutePaths.UserName(context.RouteText("user")));
        Permission permission = PermissionJson.Read(user, host, await ManagementBody.ReadAsync(context));
        ManagementResponse.Done(context, isNew: await context.Session().Users.SetPermissionAsync(permission));
    }

    private static async Task DeleteAsync(HttpContext context)
    {
        string name = RoutePaths.UserName(context.RouteText("user"));
        await context.Session().Users.DeletePermissionAsync(name, (await context.HostAsync()).Id);
        ManagementResponse.Done(context);
    }

    private static async Task PutTopicAsync(HttpContext context)
    {
        (uint host, string user) = ((await context.HostAsync()).Id, RoutePaths.UserName(context.RouteText("user")));
        ManagementFields fields = await ManagementBody.ReadAsync(context);
        TopicPermission permission = PermissionJson.ReadTopic(user, host, fields, InPath(context, PermissionJson.Exchange));
        ManagementResponse.Done(context, isNew: await context.Session().Users.SetTopicPermissionAsync(permission));
    }

    private static async Task DeleteTopicsAsync(HttpContext context)
    {
        await RequireTopicsAsync(context);
        await context.Session().Users.DeleteTopicPermissionAsync(
            context.RouteText("user"), (await context.HostAsync()).Id, InPath(context, PermissionJson.Exchange));
        ManagementResponse.Done(context);
    }
}
