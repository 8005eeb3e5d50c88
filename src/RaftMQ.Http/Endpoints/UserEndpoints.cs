using System.Text;
using System.Text.Json;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Http.Answers;
using RaftMQ.Http.Fields;
using RaftMQ.Http.Requests;
using RaftMQ.Http.Routing;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Users;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Endpoints;

/// <summary>Users and their permissions (<c>docs/reference/users.md</c>).</summary>
/// <param name="service">The node.</param>
internal sealed class UserEndpoints(HttpService service)
{
    private const string UserExample = """{"password": "…", "role": "monitor"}""";
    private const string PermissionExample = """{"configure": "^orders", "write": "^orders", "read": ".*"}""";

    private readonly ClusterState _cluster = new(service);

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/v1/whoami", WhoAmI);
        routes.MapRead("/v1/users", ListAsync);
        RouteGroupBuilder user = routes.MapGroup("/v1/users/{user}");
        user.MapRead("", context => AnswerAsync(context, NameOf(context), StatusCodes.Status200OK));
        user.MapPut("", context => SetAsync(context, UserCondition.IfNew));
        user.MapPatch("", context => SetAsync(context, UserCondition.IfExists));
        user.MapDelete("", DeleteAsync);
        user.MapPut("/permissions/{vhost}", PutPermissionAsync);
        user.MapDelete("/permissions/{vhost}", DeletePermissionAsync);
    }

    private static Task WhoAmI(HttpContext context)
    {
        QueryFields.Read(context.Request);
        Caller caller = context.Caller();
        return JsonAnswer.SendAsync(context, 0, writer =>
        {
            writer.WriteString("user", caller.Login.User);
            writer.WriteString("role", UserRules.NameOf(caller.Role ?? UserRole.None));
        });
    }

    private async Task ListAsync(HttpContext context)
    {
        QueryFields.Read(context.Request);
        (Accounts accounts, Dictionary<uint, string> hosts) = await _cluster.AccountsAsync(context);
        ILookup<string, Permission> permissions = accounts.Permissions.ToLookup(permission => permission.User);
        await JsonAnswer.SendAsync(context, 0, writer =>
        {
            writer.WriteStartArray("users");
            foreach (User user in accounts.Users)
            {
                writer.WriteStartObject();
                Write(writer, user, permissions[user.Name], hosts);
                writer.WriteEndObject();
            }

            writer.WriteEndArray();
        });
    }

    private async Task SetAsync(HttpContext context, UserCondition condition)
    {
        string name = NameOf(context);
        JsonFields fields = await service.ReadJsonAsync(context.Request, UserExample, ["password", "role"]);
        var set = new SetUser(name, condition)
        {
            Role = fields.Word("role", UserRules.RoleNames) is { } role ? Enum.Parse<UserRole>(role, ignoreCase: true) : null,
            PasswordHash = fields.Text("password") is { } password
                ? await service.Access.HashAsync(Encoding.UTF8.GetString(password), context.RequestAborted)
                : null,
        };
        OperationResult result = await _cluster.ChangeUserAsync(context, set, name);
        await AnswerAsync(context, name, result.Reply.Count > 0 ? StatusCodes.Status201Created : StatusCodes.Status200OK);
    }

    private async Task DeleteAsync(HttpContext context)
    {
        string name = NameOf(context);
        OperationResult result = await _cluster.ChangeUserAsync(context, new DeleteUser(name), name);
        await JsonAnswer.SendAsync(context, result.Index, _ => { });
    }

    private async Task PutPermissionAsync(HttpContext context)
    {
        string name = NameOf(context);
        JsonFields fields = await service.ReadJsonAsync(context.Request, PermissionExample, ["configure", "write", "read"]);
        var permission = new Permission(name, await HostAsync(context), Pattern("configure"), Pattern("write"), Pattern("read"));
        UserRules.RequirePatterns(permission);
        await _cluster.ChangeUserAsync(context, new SetPermission(permission), name);
        await AnswerAsync(context, name, StatusCodes.Status200OK);

        string Pattern(string field) => Encoding.UTF8.GetString(fields.Text(field) ?? []);
    }

    private async Task DeletePermissionAsync(HttpContext context)
    {
        string name = NameOf(context);
        await _cluster.ChangeUserAsync(context, new DeletePermission(name, await HostAsync(context)), name);
        await AnswerAsync(context, name, StatusCodes.Status200OK);
    }

    private async Task<uint> HostAsync(HttpContext context)
    {
        string name = ExactPaths.TextOf(context, VirtualHost.Parameter);
        VirtualHostInfo? host = await _cluster.ReadAsync(context, state => state.FindVirtualHost(Utf8Text.Of(name)));
        return host?.Number ?? throw new ProblemException(Outcomes.NoSuchVirtualHost(name));
    }

    private async Task AnswerAsync(HttpContext context, string name, int status)
    {
        (Accounts accounts, Dictionary<uint, string> hosts) = await _cluster.AccountsAsync(context);
        User user = accounts.FindUser(name) ?? throw new ProblemException(Outcomes.NoSuchUser(name));
        JsonAnswer.Write(context.Response, status, 0, writer =>
            Write(writer, user, accounts.Permissions.Where(permission => permission.User == name), hosts));
    }

    private static void Write(Utf8JsonWriter writer, User user, IEnumerable<Permission> all, Dictionary<uint, string> hosts)
    {
        writer.WriteString("user", user.Name);
        writer.WriteString("role", UserRules.NameOf(user.Role));
        writer.WriteBoolean("hasPassword", user.PasswordHash.Length > 0);
        writer.WriteStartArray("permissions");
        foreach (Permission permission in all)
        {
            writer.WriteStartObject();
            writer.WriteString("vhost", hosts[permission.VirtualHost]);
            writer.WriteString("configure", permission.Configure);
            writer.WriteString("write", permission.Write);
            writer.WriteString("read", permission.Read);
            writer.WriteEndObject();
        }

        writer.WriteEndArray();
    }

    private static string NameOf(HttpContext context)
    {
        QueryFields.Read(context.Request);
        return ExactPaths.UserOf(context);
    }
}
