using System.Text;
using System.Text.Json.Nodes;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Contracts;
using RaftMQ.Queues.Users;

namespace RaftMQ.Http.Management;

/// <summary>
/// <c>/api/users</c>. RabbitMQ gives a user tags, and RaftMQ gives a user one role. This class maps between them.
/// </summary>
internal sealed class UserRoutes(HttpService service)
{
    /// <summary>The tag of each role, indexed by the role's enum value.</summary>
    private static readonly string[] _tags = ["management", "monitoring", "operator", "administrator"];

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/whoami", context =>
        {
            Caller caller = context.Caller();
            ManagementResponse.Write(context, Describe(caller.Login.User, caller.Role ?? UserRole.None, caller.Tags));
            return Task.CompletedTask;
        }).Requires(Requirement.User);
        routes.MapRead("/users", async context =>
            await ManagementResponse.SendAsync(context, await AllAsync(context), user => user.Name, Describe))
            .Requires(Requirement.Admin);
        routes.MapRead("/users/{user}", GetAsync).Requires(Requirement.Admin);
        routes.MapPut("/users/{user}", PutAsync).Requires(Requirement.Admin);
        routes.MapDelete("/users/{user}", DeleteAsync).Requires(Requirement.Admin);
    }

    private static async Task<IEnumerable<User>> AllAsync(HttpContext context)
    {
        Accounts accounts = await context.Session().GetAccountsAsync();
        return context.Session().IsGuestEnabled
            ? accounts.Users.Append(new User(Login.Guest.User, UserRole.Admin, ""))
            : accounts.Users;
    }

    private async Task GetAsync(HttpContext context)
    {
        string name = context.RouteText("user");
        User? user = (await AllAsync(context)).FirstOrDefault(each => each.Name == name);
        ManagementResponse.Write(context, Describe(user ?? throw new ProblemException(Outcomes.NoSuchUser(name))));
    }

    private async Task PutAsync(HttpContext context)
    {
        string name = RoutePaths.UserName(context.RouteText("user"));
        ManagementFields fields = await ManagementFields.ReadAsync(service, context);
        string? hash = fields.Text("password_hash");
        string? password = fields.Text("password") ?? (hash is null or "" ? hash : throw new ProblemException(Problem.Of(
            Reason.BadValue, "the password hashes of RabbitMQ are too weak to be accepted", "send the field password")));
        string[]? tags = fields.Words("tags");
        var changes = new UserChanges
        {
            Role = tags?.Select(RoleOf).DefaultIfEmpty().Max(),
            Tags = tags is null ? null : Join(tags),
            Password = password,
            AllowsShortPassword = true,
        };
        ManagementResponse.Done(context, isNew: await context.Session().SetUserAsync(name, changes));
        if (password?.Length is > 0 and < UserRules.MinPasswordLength)
        {
            ManagementResponse.Warn(context, $"the password has fewer than {UserRules.MinPasswordLength} characters");
        }

        if (tags?.Except([.. _tags, UserRules.Impersonator]).ToArray() is [_, ..] idle)
        {
            ManagementResponse.Warn(context, $"these tags have no effect: {string.Join(", ", idle)}");
        }
    }

    private static string Join(string[] tags) =>
        string.Join(',', tags) is var text && Encoding.UTF8.GetByteCount(text) <= byte.MaxValue
            && !tags.Any(tag => tag.Contains(','))
            ? text
            : throw new ProblemException(
                Problem.Of(Reason.BadValue, "the tags are not allowed", "use 255 bytes in all, and no comma within a tag"));

    private async Task DeleteAsync(HttpContext context)
    {
        string name = RoutePaths.UserName(context.RouteText("user"));
        await context.Session().DeleteUserAsync(name);
        ManagementResponse.Done(context);
    }

    /// <summary>Returns the role for a tag. Tags without a matching role, such as policymaker, give no role.</summary>
    private static UserRole RoleOf(string tag) => (UserRole)Math.Max(0, Array.IndexOf(_tags, tag));

    /// <summary>
    /// Describes a user. The field <c>password_hash</c> is present because some clients need it, but it is always empty.
    /// </summary>
    private static JsonObject Describe(User user)
    {
        JsonObject described = Describe(user.Name, user.Role, user.Tags);
        described["password_hash"] = "";
        described["limits"] = LimitRoutes.Describe(user.Limits);
        return described;
    }

    /// <summary>
    /// Describes a user with the tags that a client has stored. If the role was changed through <c>/v1</c> after the tags were
    /// stored, the tag of the new role replaces the tags of the old role.
    /// </summary>
    private static JsonObject Describe(string name, UserRole role, string? written)
    {
        string[] tags = written?.Split(',', StringSplitOptions.RemoveEmptyEntries) ?? [];
        bool isCurrent = written is not null && tags.Select(RoleOf).DefaultIfEmpty().Max() == role;
        tags = isCurrent ? tags : [_tags[(int)role], .. tags.Except(_tags)];
        return new() { ["name"] = name, ["tags"] = new JsonArray([.. tags.Select(tag => (JsonNode)tag)]) };
    }
}
