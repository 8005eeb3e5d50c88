namespace RaftMQ.Http.Management;

/// <summary><c>/api/users</c>.</summary>
internal static class UserRoutes
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/whoami", context =>
        {
            Caller caller = context.Caller();
            ManagementResponse.Write(context, UserJson.Describe(caller.Login.User, caller.Role ?? UserRole.None, caller.Tags));
            return Task.CompletedTask;
        }).Requires(Requirement.User);
        routes.MapRead("/users", ListAsync).Requires(Requirement.Admin);
        routes.MapRead("/users/without-permissions", ListWithoutPermissionsAsync).Requires(Requirement.Admin);
        routes.MapPost("/users/bulk-delete", DeleteManyAsync).Requires(Requirement.Admin);
        routes.MapRead("/users/{user}", GetAsync).Requires(Requirement.Admin);
        routes.MapPut("/users/{user}", PutAsync).Requires(Requirement.Admin);
        routes.MapDelete("/users/{user}", DeleteAsync).Requires(Requirement.Admin);
    }

    private static IEnumerable<User> UsersOf(HttpContext context, Accounts accounts) =>
        context.Session().Users.HasBuiltInGuest(accounts) ? accounts.Users.Append(new User(User.Guest, UserRole.Admin, ""))
            : accounts.Users;

    private static async Task ListAsync(HttpContext context) => await ManagementResponse.SendAsync(
        context, UsersOf(context, await context.Session().Users.GetAccountsAsync()), user => user.Name, UserJson.Describe);

    private static async Task ListWithoutPermissionsAsync(HttpContext context)
    {
        Accounts accounts = await context.Session().Users.GetAccountsAsync();
        IEnumerable<User> users = accounts.Users.Where(user => !UserRules.NeedsNoPermissions(user))
            .ExceptBy(accounts.Permissions.Select(permission => permission.User), user => user.Name);
        await ManagementResponse.SendAsync(context, users, user => user.Name, UserJson.Describe);
    }

    private static async Task GetAsync(HttpContext context)
    {
        string name = context.RouteText("user");
        User? user = UsersOf(context, await context.Session().Users.GetAccountsAsync()).FirstOrDefault(each => each.Name == name);
        ManagementResponse.Write(context, UserJson.Describe(user ?? throw new ProblemException(Outcomes.NoSuchUser(name))));
    }

    private static async Task PutAsync(HttpContext context)
    {
        string name = context.RouteText("user");
        List<string> warnings = [];
        UserChanges changes = UserJson.Read(name, await ManagementBody.ReadAsync(context), warnings.Add);
        ManagementResponse.Done(context, isNew: await context.Session().Users.SetAsync(name, changes));
        warnings.ForEach(warning => ManagementResponse.Warn(context, warning));
    }

    private static async Task DeleteAsync(HttpContext context)
    {
        string name = RoutePaths.UserName(context.RouteText("user"));
        await context.Session().Users.DeleteAsync(name);
        ManagementResponse.Done(context);
    }

    /// <summary>Deletes the users of a list. As in RabbitMQ, a name without a user is skipped.</summary>
    private static async Task DeleteManyAsync(HttpContext context)
    {
        string[] names = (await ManagementBody.ReadAsync(context)).Words("users")
            ?? throw ManagementFields.Missing("users");
        BrokerSession session = context.Session();
        await session.KeepAdminRightsAsync();
        Accounts accounts = await session.Users.GetAccountsAsync();
        session.Users.RequireAdminLeft(accounts, losing: names);
        foreach (string[] together in names.Intersect(UsersOf(context, accounts).Select(user => user.Name)).Chunk(100))
        {
            await Task.WhenAll(together.Select(name => session.Users.DeleteAsync(name)));
        }

        ManagementResponse.Done(context);
    }
}
