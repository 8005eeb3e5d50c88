using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Cli.Queues;
using RaftMQ.Cli.Terminal;
using RaftMQ.Client;
using RaftMQ.Contracts;

namespace RaftMQ.Cli.Users;

/// <summary><c>raftmq user</c>: adds, lists, changes and removes users.</summary>
internal static class UserCommand
{
    private static readonly string[] Roles = [.. UserRules.RoleNames];

    public static Command Build() => new CommandWithExample(
        "user", "Add, list, change and remove users, with their roles and permissions.",
        "raftmq user add shop --all\nraftmq user set shop --write '^orders$'")
    {
        Add(), List(), Set(), Remove(),
        VirtualHostCommand.Limits(
            "user", "raftmq user limits shop\nraftmq user limits shop --set maxConnections=20",
            new Argument<string>("NAME") { Description = "Name of the user." }, AccountClient.PathOf),
    };

    private static Command Add()
    {
        var command = new CommandWithExample(
            "add", "Add a user. Without other options, a password is generated and printed once.",
            "raftmq user add shop --all\nraftmq user add mailer --vhost test --read '^mails$' --no-password\n"
            + "raftmq user add anna --role admin --password-stdin < password.txt");
        Argument<string> name = AddName(command);
        Option<string> role = AddRole(command, "Role of the user. [default: none]");
        var permissions = new PermissionOptions(command);
        var passwords = new PasswordOptions(command, generatesByDefault: true);
        return Runs(command, async (call, accounts) =>
        {
            string user = call.Get(name);
            JsonObject? patterns = permissions.Read(call);
            (string? password, string? generated) = passwords.Read(call);
            if (await call.FindAsync(AccountClient.PathOf(user)) is not null)
            {
                throw new CommandFailedException(
                    ExitCode.ClusterRefused,
                    $"the user {user} exists, so nothing was changed; change it with raftmq user set {user}");
            }

            await permissions.RequireHostAsync(call);
            ApiReply created = await accounts.CreateUserAsync(user, FieldsOf(call.Get(role), password is "" ? null : password));
            string again = $"run raftmq user remove {user}, and repeat the command";
            JsonElement answer = AccountClient.Required(created, $"the user may exist; {again}");
            ApiReply? permitted = patterns is null ? null : await accounts.PermitAsync(user, permissions.HostOf(call), patterns);
            if (permitted is { Kind: not ReplyKind.Done })
            {
                throw new CommandFailedException(
                    permitted.ExitCode, $"{user} was added, but setting the permissions failed: {permitted.Problem}; {again}");
            }

            UserText.Print(call, permitted?.Json ?? answer, "added", generated);
        });
    }

    private static Command List() => Runs(
        new CommandWithExample("list", "List the users and their permissions.", "raftmq user list"),
        async (call, _) =>
        {
            JsonElement answer = await call.SendAsync(HttpMethod.Get, "users");
            call.Print(answer, UserText.TableOf(answer.GetProperty("users")), "no users");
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
        return Runs(command, async (call, accounts) =>
        {
            string user = call.Get(name);
            JsonObject? patterns = permissions.Read(call, call.Get(revoke));
            (string? password, string? generated) = passwords.Read(call);
            JsonObject fields = FieldsOf(call.Get(role), password);

            // The permissions come first. A new role or password may end the login of this command.
            JsonElement? answer = patterns is null && !call.Get(revoke) ? null
                : await PermitAsync(call, accounts, permissions, user, patterns);
            if (fields.Count > 0)
            {
                answer = Changed(call, await accounts.ChangeUserAsync(user, fields), generated, answer is not null);
            }

            JsonElement changed = answer ?? throw new CommandFailedException(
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
        return Runs(command, async (call, accounts) =>
        {
            if (!call.Get(yes))
            {
                Confirmation.OfProcess().Require($"the user {call.Get(name)} will be removed with all permissions and tokens");
            }

            call.Print(await accounts.DeleteAsync(AccountClient.PathOf(call.Get(name))), "removed");
        });
    }

    private static async Task<JsonElement> PermitAsync(
        ApiCall call, AccountClient accounts, PermissionOptions permissions, string user, JsonObject? patterns)
    {
        if (patterns is not null)
        {
            permissions.KeepOthers(call, await call.SendAsync(HttpMethod.Get, AccountClient.PathOf(user)), patterns);
        }

        return AccountClient.Required(
            await accounts.PermitAsync(user, permissions.HostOf(call), patterns),
            "the permissions may have changed; repeat the command");
    }

    private static JsonElement Changed(ApiCall call, ApiReply reply, string? generated, bool hasNewPermissions)
    {
        if (reply.IsUncertain)
        {
            UserText.PrintAfterFailure(call, generated);
        }

        string before = hasNewPermissions ? "the permissions were changed, but the rest failed: " : "";
        return AccountClient.Required(
            reply with { Problem = before + reply.Problem }, "the role or the password may have changed; repeat the command");
    }

    private static Command Runs(Command command, Func<ApiCall, AccountClient, Task> act) =>
        command.Runs(call => act(call, new AccountClient(call.Api, call.Cancellation)), inVirtualHost: false);

    private static JsonObject FieldsOf(string? role, string? password)
    {
        var fields = new Dictionary<string, JsonNode?> { ["role"] = role, ["password"] = password };
        return new JsonObject(fields.Where(field => field.Value is not null));
    }

    private static Argument<string> AddName(Command command)
    {
        var name = new Argument<string>("NAME") { Description = "Name of the user." };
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
                result.AddError($"--role is {Plural.List(Roles, "or")}, not \"{text}\"");
            }
        });
        command.Add(role);
        return role;
    }
}
