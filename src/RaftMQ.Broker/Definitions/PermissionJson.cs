using System.Text.Json.Nodes;

namespace RaftMQ.Broker.Definitions;

/// <summary>Permissions and topic permissions in RabbitMQ's JSON format.</summary>
public static class PermissionJson
{
    public const string Exchange = "exchange";

    /// <summary>Reads and validates a permission of a request or a definitions file. Changes nothing.</summary>
    /// <exception cref="ProblemException">A pattern is missing or not valid.</exception>
    public static Permission Read(string user, uint virtualHost, ManagementFields fields)
    {
        var permission = new Permission(
            user, virtualHost, fields.Required("configure"), fields.Required("write"), fields.Required("read"));
        UserRules.RequirePatterns(permission);
        return permission;
    }

    /// <summary>Reads and validates a topic permission of a request or a definitions file. Changes nothing.</summary>
    /// <param name="exchange">The exchange, if the path of the request names it.</param>
    /// <exception cref="ProblemException">A field is missing or not valid.</exception>
    public static TopicPermission ReadTopic(string user, uint virtualHost, ManagementFields fields, string? exchange = null)
    {
        var permission = new TopicPermission(
            user, virtualHost, exchange ?? fields.Required(Exchange), fields.Required("write"), fields.Required("read"));
        UserRules.RequirePatterns(permission);
        return permission;
    }

    /// <summary>
    /// The permissions for a definitions file. An administrator of <c>/v1</c> needs none here, but needs them in RabbitMQ, and so
    /// gets all permissions in each virtual host.
    /// </summary>
    public static IEnumerable<Permission> ToExport(Accounts accounts, IEnumerable<uint> hosts) => accounts.Permissions.Concat(
        from user in accounts.Users.Where(UserRules.NeedsNoPermissions)
        from host in hosts
        where accounts.FindPermission(user.Name, host) is null
        select UserRules.Everything(user.Name, host));

    public static JsonObject Describe(Permission permission, string hostName) => new()
    {
        ["user"] = permission.User,
        ["vhost"] = hostName,
        ["configure"] = permission.Configure,
        ["write"] = permission.Write,
        ["read"] = permission.Read,
    };

    public static JsonObject Describe(TopicPermission permission) => new()
    {
        ["user"] = permission.User,
        ["vhost"] = permission.VirtualHostName,
        [Exchange] = permission.Exchange,
        ["write"] = permission.Write,
        ["read"] = permission.Read,
    };
}
