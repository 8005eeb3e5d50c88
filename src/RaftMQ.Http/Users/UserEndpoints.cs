namespace RaftMQ.Http.Users;

/// <summary>Users and their permissions (<c>docs/operations/users.md</c>).</summary>
internal static class UserEndpoints
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder api = routes.MapFeature("Users");
        api.MapGet("/v1/whoami", WhoAmI).AndHead().Requires(Requirement.User with { NeedsNoLeader = true });
        api.MapGet("/v1/users", ListUsersAsync).AndHead().Requires(Requirement.Admin);
        api.MapGet("/v1/users/{user}", GetUserAsync).AndHead().Requires(Requirement.Admin);
        api.MapPut("/v1/users/{user}", CreateUserAsync).Requires(Requirement.Admin);
        api.MapPatch("/v1/users/{user}", ChangeUserAsync).Requires(Requirement.Admin).AllowsDryRun();
        api.MapDelete("/v1/users/{user}", DeleteUserAsync).Requires(Requirement.Admin).AllowsDryRun();
        api.MapPut("/v1/users/{user}/permissions/{vhost}", SetPermissionAsync).Requires(Requirement.Admin).AllowsDryRun();
        api.MapDelete("/v1/users/{user}/permissions/{vhost}", DeletePermissionAsync).Requires(Requirement.Admin).AllowsDryRun();
    }

    /// <summary>Show the user of this request.</summary>
    internal static Ok<WhoAmIResponse> WhoAmI(BrokerSession session) => TypedResults.Ok(session.Users.DescribeCaller());

    /// <summary>List the users.</summary>
    internal static async Task<Ok<UserListResponse>> ListUsersAsync(BrokerSession session)
    {
        (Accounts accounts, Dictionary<uint, string> hosts) = await session.Users.GetAccountsWithHostsAsync();
        ILookup<string, Permission> permissions = accounts.Permissions.ToLookup(permission => permission.User);
        ILookup<string, TopicPermission> topics = accounts.TopicPermissions.ToLookup(permission => permission.User);
        return TypedResults.Ok(new UserListResponse(
            [.. accounts.Users.Select(user => ResponseOf(user, permissions[user.Name], topics[user.Name], hosts))]));
    }

    /// <summary>Show a user.</summary>
    internal static async Task<Ok<UserResponse>> GetUserAsync(BrokerSession session, string user) =>
        TypedResults.Ok(await ReadAsync(session, RoutePaths.UserName(user)));

    /// <summary>Create a user.</summary>
    internal static async Task<Created<UserResponse>> CreateUserAsync(
        BrokerSession session, string user, JsonBody<SetUserRequest> body)
    {
        // HTTP's Basic scheme ends the name at a colon (RFC 7617, section 2). The management API accepts colons, like RabbitMQ.
        if (user.Contains(':'))
        {
            throw new ProblemException(
                Problem.Of(Reason.BadValue, "the name of the user is not allowed", "use no colons") with { Field = "user" });
        }

        return TypedResults.Created((string?)null, await SetAsync(session, user, body.Value, UserCondition.IfNew));
    }

    /// <summary>Change the password or the role of a user.</summary>
    internal static async Task<Ok<UserResponse>> ChangeUserAsync(
        BrokerSession session, string user, JsonBody<SetUserRequest> body) =>
        TypedResults.Ok(await SetAsync(session, user, body.Value, UserCondition.IfExists));

    /// <summary>Delete a user with its permissions and tokens.</summary>
    internal static async Task<Ok<EmptyResponse>> DeleteUserAsync(BrokerSession session, string user)
    {
        await session.Users.DeleteAsync(RoutePaths.UserName(user));
        return TypedResults.Ok(new EmptyResponse());
    }

    /// <summary>Set what a user may do in a virtual host.</summary>
    internal static async Task<Ok<UserResponse>> SetPermissionAsync(
        BrokerSession session, string user, string vhost, JsonBody<SetPermissionRequest> body)
    {
        (string configure, string write, string read) = body.Value;
        await session.Users.SetPermissionAsync(
            new Permission(RoutePaths.UserName(user), (await session.VirtualHosts.GetAsync(vhost)).Id, configure, write, read));
        return TypedResults.Ok(await ReadAsync(session, user));
    }

    /// <summary>Remove the access of a user to a virtual host.</summary>
    internal static async Task<Ok<UserResponse>> DeletePermissionAsync(BrokerSession session, string user, string vhost)
    {
        await session.Users.DeletePermissionAsync(RoutePaths.UserName(user), (await session.VirtualHosts.GetAsync(vhost)).Id);
        return TypedResults.Ok(await ReadAsync(session, user));
    }

    private static UserChanges ChangesOf(SetUserRequest request) => new()
    {
        Password = request.Password,
        Role = request.Role is { } role ? Enum.Parse<UserRole>(role, ignoreCase: true) : null,
    };

    private static Task<UserResponse> SetAsync(BrokerSession session, string name, SetUserRequest request, UserCondition when) =>
        ReadAsync(session, name, () => session.Users.SetAsync(RoutePaths.UserName(name), ChangesOf(request), when));

    private static async Task<UserResponse> ReadAsync(BrokerSession session, string name, Func<Task>? change = null)
    {
        (Accounts accounts, Dictionary<uint, string> hosts) = await session.Users.GetAccountsWithHostsAsync(change);
        User user = accounts.FindUser(name) ?? throw new ProblemException(Outcomes.NoSuchUser(name));
        return ResponseOf(
            user, accounts.Permissions.Where(each => each.User == name),
            accounts.TopicPermissions.Where(each => each.User == name), hosts);
    }

    private static UserResponse ResponseOf(
        User user, IEnumerable<Permission> permissions, IEnumerable<TopicPermission> topics,
        Dictionary<uint, string> hosts) => new(
        user.Name, UserRules.NameOf(user.Role), user.PasswordHash.Length > 0,
        [.. permissions.Select(each => new PermissionResponse(hosts[each.VirtualHost], each.Configure, each.Write, each.Read))],
        [.. topics.Select(each => new TopicPermissionResponse(each.VirtualHostName, each.Exchange, each.Write, each.Read))]);
}
