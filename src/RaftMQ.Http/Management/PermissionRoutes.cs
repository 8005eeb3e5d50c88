using System.Text.Json.Nodes;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Queues.Users;

namespace RaftMQ.Http.Management;

/// <summary><c>/api/permissions</c>: what users may do in virtual hosts.</summary>
internal sealed class PermissionRoutes(HttpService service)
{
    private const string OfOneUser = "/permissions/{vhost}/{user}";
    private const string AllNames = ".*";

    public void Map(IEndpointRouteBuilder routes)
    {
        foreach (string path in new[] { "/permissions", "/users/{user}/permissions", "/vhosts/{vhost}/permissions" })
        {
            routes.MapRead(path, async context =>
                await ManagementResponse.SendAsync(
                    context, await FindAsync(context), each => (string)each["user"]!, each => each))
                .Requires(Requirement.Admin);
        }

        routes.MapRead(OfOneUser, async context => ManagementResponse.Write(
            context, (await FindAsync(context)).FirstOrDefault() ?? throw ManagementPaths.NotFound("no such permission")))
            .Requires(Requirement.Admin);
        routes.MapPut(OfOneUser, PutAsync).Requires(Requirement.Admin);
        routes.MapDelete(OfOneUser, DeleteAsync).Requires(Requirement.Admin);
    }

    /// <summary>The permissions, filtered by the user and the virtual host if the path names them.</summary>
    private static async Task<IEnumerable<JsonObject>> FindAsync(HttpContext context)
    {
        HashSet<uint> wanted = [.. (await context.HostsAsync()).Select(host => host.Id)];
        (Accounts accounts, Dictionary<uint, string> hosts) = await context.Session().GetAccountsWithHostsAsync();
        string? user = context.Request.RouteValues.ContainsKey("user") ? context.RouteText("user") : null;
        if (user is not null && accounts.FindUser(user) is null && !IsGuest(context, user))
        {
            throw new ProblemException(Outcomes.NoSuchUser(user));
        }

        IEnumerable<Permission> ofGuest = hosts.Keys.Where(_ => context.Session().IsGuestEnabled)
            .Select(host => new Permission(Login.Guest.User, host, AllNames, AllNames, AllNames));
        return accounts.Permissions.Concat(ofGuest)
            .Where(permission => wanted.Contains(permission.VirtualHost) && (user is null || permission.User == user))
            .Select(permission => new JsonObject
            {
                ["user"] = permission.User,
                ["vhost"] = hosts[permission.VirtualHost],
                ["configure"] = permission.Configure,
                ["write"] = permission.Write,
                ["read"] = permission.Read,
            });
    }

    private async Task PutAsync(HttpContext context)
    {
        uint host = (await context.HostAsync()).Id;
        ManagementFields fields = await ManagementFields.ReadAsync(service, context);
        var permission = new Permission(
            context.RouteText("user"), host, fields.Required("configure"), fields.Required("write"),
            fields.Required("read"));
        if (IsGuest(context, permission.User) && permission is { Configure: AllNames, Write: AllNames, Read: AllNames })
        {
            // Nothing to store: the guest has all permissions already.
            ManagementResponse.Done(context);
            return;
        }

        UserRules.RequireName(permission.User);
        ManagementResponse.Done(context, isNew: await context.Session().SetPermissionAsync(permission));
    }

    private async Task DeleteAsync(HttpContext context)
    {
        string name = RoutePaths.UserName(context.RouteText("user"));
        await context.Session().DeletePermissionAsync(name, (await context.HostAsync()).Id);
        ManagementResponse.Done(context);
    }

    private static bool IsGuest(HttpContext context, string user) => context.Session().IsGuestEnabled && user == Login.Guest.User;
}
