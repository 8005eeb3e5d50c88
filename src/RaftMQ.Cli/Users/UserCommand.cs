namespace RaftMQ.Cli.Users;

internal static class UserCommand
{
    private static readonly string[] Roles = [.. UserRules.RoleNames];

    public static Command Build() => new CommandWithExample(
        "user", "Add, list, change and remove users, with their roles and permissions.",
        "raftmq user add shop --all\nraftmq user set shop --write '^orders$'")
    {
        Add(), List(), Set(), TopicsCommand.Build(), Remove(), Mosquitto.ImportCommand.Build(),
        LimitOption.CommandFor<UserLimitChanges>(
            "user", "raftmq user limits shop\nraftmq user limits shop --set maxConnections=20",
            new Argument<string>("USER") { Description = "Name of the user." },
            async (call, user, changes) => await call.Api.UserLimitsAsync(user, changes, call.Cancellation)),
    };

    private static Command Add()
    {
        var command = new CommandWithExample(
            "add", "Add a user. Without other options, a password is generated and printed once.",
            "raftmq user add shop --all\nraftmq user add mailer --vhost test --read '^mails$' --no-password\n"
            + "raftmq user add anna --role admin --password-stdin < password.txt");
        Argument<string> name = AddName(command, "NAME");
        Option<string> role = AddRole(command, "Role of the user. [default: none]");
        var permissions = new PermissionOptions(command);
        var passwords = new PasswordOptions(command, generatesByDefault: true);
        return command.RunsOnCluster(async call =>
        {
            string user = call.Get(name);
            JsonObject? patterns = permissions.Read(call);
            (string? password, string? generated) = passwords.Read(call);
            if (await call.Api.GetUserAsync(user, call.Cancellation) is { IsMissing: false } existing)
            {
                existing.Required();
                throw new CommandFailedException(
                    ExitCode.ClusterRefused,
                    $"the user {user} exists, so nothing was changed; change it with raftmq user set {user}");
            }

            await permissions.RequireHostAsync(call);
            ApiReply<UserResponse> reply = await call.Api.CreateUserAsync(
                user, new SetUserRequest(password is "" ? null : password, call.Get(role)), call.Cancellation);
            string again = $"run raftmq user remove {user}, and repeat the command";
            reply.Required($"the user may exist; {again}");
            if (patterns is not null)
            {
                reply = await call.Api.SetPermissionsAsync(
                    user, permissions.HostOf(call), permissions.RequestOf(call, patterns, user: null), call.Cancellation);
                (reply with { Problem = $"{user} was added, but setting the permissions failed: {reply.Problem}; {again}" })
                    .Required();
            }

            UserText.Print(call, reply, "added", generated);
        });
    }

    private static Command List() =>
        new CommandWithExample("list", "List the users and their permissions.", "raftmq user list").RunsOnCluster(async call =>
        {
            ApiReply<UserListResponse> reply = await call.Api.ListUsersAsync(call.Cancellation);
            call.Print(reply, UserText.TableOf(reply.Value.Users), "no users");
        });

    private static Command Set()
    {
        var command = new CommandWithExample(
            "set", "Change the role, the password or the permissions of a user. Everything else stays as it is.",
            "raftmq user set shop --new-password\nraftmq user set shop --write '^orders$' --configure none\n"
            + "raftmq user set shop --vhost test --revoke");
        Argument<string> name = AddName(command);
        Option<string> role = AddRole(command, "New role of the user.");
        var permissions = new PermissionOptions(command);
        var revoke = new Option<bool>("--revoke") { Description = "Remove all permissions in the virtual host." };
        command.Add(revoke);
        var passwords = new PasswordOptions(command, generatesByDefault: false);
        command.Add(ChangePreview.Option());
        return command.RunsOnCluster(async call =>
        {
            string user = call.Get(name);
            JsonObject? patterns = permissions.Read(call, call.Get(revoke));
            (string? password, string? generated) = passwords.Read(call);
            var fields = new SetUserRequest(password, call.Get(role));
            if (ChangePreview.IsDryRun(call))
            {
                await PreviewAsync(call, permissions, user, fields, patterns, call.Get(revoke));
                return;
            }

            // Set the permissions first, because a new role or password may invalidate the login that this command uses.
            ApiReply<UserResponse>? reply = patterns is null && !call.Get(revoke) ? null
                : await SetPermissionsAsync(call, permissions, user, patterns);
            if (fields is not { Password: null, Role: null })
            {
                reply = await ChangeAsync(call, user, fields, generated, hasNewPermissions: reply is not null);
            }

            ApiReply<UserResponse> changed = reply ?? throw new CommandFailedException(
                ExitCode.Configuration, "no change is given, for example --all or --new-password; see `raftmq user set --help`");
            UserText.Print(call, changed, "changed", generated);
        });
    }

    private static Command Remove()
    {
        var command = new CommandWithExample(
            "remove", "Remove a user with all permissions and tokens.", "raftmq user remove shop --yes");
        Argument<string> name = AddName(command);
        Option<bool> yes = Confirmation.Yes();
        command.Add(yes);
        command.Add(ChangePreview.Option());
        return command.RunsOnCluster(async call =>
        {
            if (await ChangePreview.ShowAsync(call, () => call.Api.DeleteUserAsync(call.Get(name), call.Cancellation)))
            {
                return;
            }

            if (!call.Get(yes))
            {
                call.Confirm($"the user {call.Get(name)} will be removed permanently, with all permissions and tokens");
            }

            UserText.PrintDeleted(call, await call.Api.DeleteUserAsync(call.Get(name), call.Cancellation), "removed");
        });
    }

    /// <summary>A preview shows one request, and the user and its permissions have a request each.</summary>
    private static async Task PreviewAsync(
        ApiCall call, PermissionOptions permissions, string user, SetUserRequest fields, JsonObject? patterns, bool revokes)
    {
        bool changesUser = fields is not { Password: null, Role: null };
        if (changesUser == (revokes || patterns is not null))
        {
            throw new CommandFailedException(
                ExitCode.Configuration, "with --dry-run, change either the permissions, or the role and the password");
        }

        SetPermissionRequest? request = patterns is null ? null
            : permissions.RequestOf(call, patterns, (await call.Api.GetUserAsync(user, call.Cancellation)).Value);
        await ChangePreview.ShowAsync(call, () => changesUser
            ? call.Api.ChangeUserAsync(user, fields, call.Cancellation)
            : call.Api.SetPermissionsAsync(user, permissions.HostOf(call), request, call.Cancellation));
    }

    /// <param name="patterns">The patterns to set; null to remove the permissions.</param>
    private static async Task<ApiReply<UserResponse>> SetPermissionsAsync(
        ApiCall call, PermissionOptions permissions, string user, JsonObject? patterns)
    {
        SetPermissionRequest? request = patterns is null ? null
            : permissions.RequestOf(call, patterns, (await call.Api.GetUserAsync(user, call.Cancellation)).Value);
        ApiReply<UserResponse> reply =
            await call.Api.SetPermissionsAsync(user, permissions.HostOf(call), request, call.Cancellation);
        reply.Required("the permissions may have changed; repeat the command");
        return reply;
    }

    private static async Task<ApiReply<UserResponse>> ChangeAsync(
        ApiCall call, string user, SetUserRequest fields, string? generated, bool hasNewPermissions)
    {
        ApiReply<UserResponse> reply = await call.Api.ChangeUserAsync(user, fields, call.Cancellation);
        if (reply.IsUncertain)
        {
            UserText.PrintAfterFailure(call, generated);
        }

        string before = hasNewPermissions ? "the permissions were changed, but the rest failed: " : "";
        (reply with { Problem = before + reply.Problem })
            .Required("the role or the password may have changed; repeat the command");
        return reply;
    }

    private static Argument<string> AddName(Command command, string placeholder = "USER")
    {
        var name = new Argument<string>(placeholder) { Description = "Name of the user." };
        command.Add(name);
        return name;
    }

    private static Option<string> AddRole(Command command, string description)
    {
        var role = new Option<string>("--role") { Description = description, HelpName = string.Join('|', Roles) };
        role.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: var text }] && !Roles.Contains(text))
            {
                result.AddError($"--role must be {Plural.List(Roles, "or")}, not \"{text}\"");
            }
        });
        command.Add(role);
        return role;
    }
}
