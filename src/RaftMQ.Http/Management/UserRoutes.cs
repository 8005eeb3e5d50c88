using System.Text.Json.Nodes;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Contracts;
using RaftMQ.Http.Requests;
using RaftMQ.Http.Routing;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Users;

namespace RaftMQ.Http.Management;

/// <summary><c>/api/users</c>. RabbitMQ has tags where we have a role.</summary>
/// <param name="cluster">The replicated state.</param>
internal sealed class UserRoutes(ClusterState cluster)
{
    /// <summary>The tag of each role, in the order of their numbers.</summary>
    private static readonly string[] _tags = ["management", "monitoring", "operator", "administrator"];

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/whoami", context =>
        {
            Caller caller = context.Caller();
            ManagementAnswer.Write(context, Describe(caller.Login.User, caller.Role ?? UserRole.None));
            return Task.CompletedTask;
        });
        routes.MapRead("/users", async context =>
            await ManagementAnswer.SendAsync(context, await AllAsync(context), user => user.Name, Describe));
        routes.MapRead("/users/{user}", GetAsync);
        routes.MapPut("/users/{user}", PutAsync);
        routes.MapDelete("/users/{user}", DeleteAsync);
    }

    private async Task<IEnumerable<User>> AllAsync(HttpContext context)
    {
        Accounts accounts = await cluster.Service.Access.ReadAccountsAsync(context.RequestAborted);
        return cluster.HasGuest ? accounts.Users.Append(new User(Login.Guest.User, UserRole.Admin, "")) : accounts.Users;
    }

    private async Task GetAsync(HttpContext context)
    {
        string name = ExactPaths.TextOf(context, "user");
        User? user = (await AllAsync(context)).FirstOrDefault(each => each.Name == name);
        ManagementAnswer.Write(context, Describe(user ?? throw new ProblemException(Outcomes.NoSuchUser(name))));
    }

    private async Task PutAsync(HttpContext context)
    {
        string name = ExactPaths.UserOf(context);
        ManagementFields fields = await ManagementFields.ReadAsync(cluster.Service, context);
        string? hash = fields.Text("password_hash");
        string? password = fields.Text("password") ?? (hash is null or "" ? hash : throw new ProblemException(Problem.Of(
            Reason.BadValue, "the password hashes of RabbitMQ are too weak to be accepted", "send the field password")));
        var set = new SetUser(name)
        {
            Role = fields.Words("tags")?.Select(RoleOf).DefaultIfEmpty().Max(),
            PasswordHash = password is null ? null : await cluster.Service.Access.HashAsync(password, context.RequestAborted),
        };
        ManagementAnswer.Done(context, isNew: (await cluster.ChangeUserAsync(context, set, name)).Reply.Count > 0);
    }

    private async Task DeleteAsync(HttpContext context)
    {
        string name = ExactPaths.UserOf(context);
        await cluster.ChangeUserAsync(context, new DeleteUser(name), name);
        ManagementAnswer.Done(context);
    }

    /// <summary>Other tags, such as policymaker, give no role.</summary>
    private static UserRole RoleOf(string tag) => (UserRole)Math.Max(0, Array.IndexOf(_tags, tag));

    /// <summary>Some clients need the field of the hash. The real one is never shown.</summary>
    private static JsonObject Describe(User user)
    {
        JsonObject described = Describe(user.Name, user.Role);
        described["password_hash"] = "";
        described["limits"] = LimitRoutes.Describe(user.Limits);
        return described;
    }

    private static JsonObject Describe(string name, UserRole role) =>
        new() { ["name"] = name, ["tags"] = new JsonArray(_tags[(int)role]) };
}
