using RaftMQ.Broker.Security;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Users;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Broker;

public sealed partial class BrokerSession
{
    /// <summary>Whether the guest may log in on this node from at least one address.</summary>
    public bool IsGuestEnabled => _broker.Options.Guest != GuestAccess.Off;

    /// <summary>All users, permissions and tokens. Needs the role admin.</summary>
    public async Task<Accounts> GetAccountsAsync()
    {
        await Caller.RequireAsync(UserRole.Admin, Aborted);
        return await _broker.Accounts.ReadAsync(Aborted);
    }

    /// <summary>
    /// Like <see cref="GetAccountsAsync"/>, but also returns the names of the virtual hosts by id. Both are read at the same log
    /// index.
    /// </summary>
    public async Task<(Accounts Accounts, Dictionary<uint, string> Hosts)> GetAccountsWithHostsAsync()
    {
        await GetAccountsAsync();
        return await ScanAsync(
            state => (state.Accounts, state.VirtualHosts().ToDictionary(host => host.Id, host => $"{host.Name}")),
            isLarge: false);
    }

    /// <summary>Creates or changes a user. If a short password is accepted, the audit log records that.</summary>
    /// <returns>Whether the user is new.</returns>
    public async Task<bool> SetUserAsync(string name, UserChanges changes, UserCondition condition = UserCondition.Always)
    {
        // Hashing is expensive, so check the permission first.
        await Caller.RequireAsync(UserRole.Admin, Aborted);
        string? hash = changes.Password;
        if (changes.Password is { } password)
        {
            UserRules.RequirePassword(password, changes.AllowsShortPassword ? 1 : UserRules.MinPasswordLength);
            hash = password.Length == 0 ? "" : await _broker.Passwords.HashAsync(password, Aborted);
        }

        var set = new SetUser(name, condition)
        {
            Role = changes.Role,
            Tags = changes.Tags,
            Limits = changes.Limits,
            PasswordHash = hash,
        };
        bool isNew = (await ChangeAccountsAsync(set, name)).Reply.Declared.IsNew;
        if (changes.Password?.Length is > 0 and < UserRules.MinPasswordLength)
        {
            _broker.Audit.RecordShortPassword(name);
        }

        return isNew;
    }

    /// <summary>Deletes a user with its permissions and tokens.</summary>
    public Task DeleteUserAsync(string name) => ChangeAccountsAsync(new DeleteUser(name), name);

    /// <summary>Sets what a user may do in a virtual host. A pattern that is not a valid regular expression is refused.</summary>
    /// <returns>Whether the user had no permission in this virtual host before.</returns>
    public async Task<bool> SetPermissionAsync(Permission permission)
    {
        UserRules.RequirePatterns(permission);
        return (await ChangeAccountsAsync(new SetPermission(permission), permission.User)).Reply.Declared.IsNew;
    }

    /// <summary>Removes a user's access to a virtual host.</summary>
    public Task DeletePermissionAsync(string user, uint virtualHost) =>
        ChangeAccountsAsync(new DeletePermission(user, virtualHost), user);

    /// <summary>Creates a token with which a program logs in as a user. The cluster stores only the hash of its text.</summary>
    public async Task<(Token Stored, string Text)> CreateTokenAsync(string user, string description, TimeSpan lifetime)
    {
        (Token token, string text) = TokenText.Create(user, _broker.Clock.GetUtcNow() + lifetime, description);
        await ChangeAccountsAsync(new AddToken(token), user);
        return (token, text);
    }

    /// <summary>Revokes a token. Connections that have logged in with the token are closed within a second.</summary>
    public Task RevokeTokenAsync(string id) => ChangeAccountsAsync(new DeleteToken(id), "");

    /// <summary>Creates a token that is valid for 12 hours, so that a browser need not keep the password (decision 25).</summary>
    /// <returns>Null unless the client has logged in with a password. So a token cannot renew itself.</returns>
    public async Task<string?> CreateLoginTokenAsync() => (await _broker.LoginTokens.CreateAsync(Caller, Aborted))?.Text;

    /// <summary>Revokes the client's own token, if <see cref="CreateLoginTokenAsync"/> has created it.</summary>
    public Task RevokeLoginTokenAsync() => _broker.LoginTokens.RevokeAsync(Caller, Aborted);

    /// <summary>
    /// The limits of one user, or of all users if <paramref name="user"/> is null. A user without a role sees only its own
    /// limits.
    /// </summary>
    public async Task<(string User, ResourceLimits Limits)[]> ListUserLimitsAsync(string? user)
    {
        string? only = user ?? (Caller.Role >= UserRole.Monitor ? null : Caller.Login.User);
        if (only != Caller.Login.User)
        {
            await Caller.RequireAsync(UserRole.Monitor, Aborted);
        }

        Accounts accounts = await _broker.Accounts.ReadAsync(Aborted);
        return only is not null && only != Login.Guest.User && accounts.FindUser(only) is null
            ? throw new ProblemException(Outcomes.NoSuchUser(only))
            : [.. accounts.Users.Where(each => each.Name == (only ?? each.Name)).Select(each => (each.Name, each.Limits))];
    }

    /// <summary>Each limit of a user, with its usage in the whole cluster.</summary>
    public async Task<LimitUsage[]> GetLimitUsageAsync(string user)
    {
        ResourceLimits limits = await ListUserLimitsAsync(user) is [var found] ? found.Limits
            : throw new ProblemException(Outcomes.NoSuchUser(user));
        return await Task.WhenAll(ResourceRow.OfUser.Select(async row =>
        {
            ClientUse use = await _broker.Clients.Counts.InClusterAsync(new ClientKey(row.Resource, 0, user));
            return new LimitUsage(row.LimitName, use.OfUser, limits[row.Resource], null);
        }));
    }

    private async Task<OperationResult> ChangeAccountsAsync<T>(T operation, string user)
        where T : IOperation
    {
        // This read creates the first administrator, if nobody has logged in with a password yet.
        await _broker.Accounts.ReadAsync(Aborted);
        return await ExecuteAsync(operation, user);
    }
}

/// <summary>Changes of a user. A null member keeps its value.</summary>
public sealed class UserChanges
{
    /// <summary>The role in the whole cluster.</summary>
    public UserRole? Role { get; init; }

    /// <summary>The password in plain text; empty to remove the password.</summary>
    public string? Password { get; init; }

    /// <summary>Whether the password may be shorter than <see cref="UserRules.MinPasswordLength"/>, as in RabbitMQ.</summary>
    public bool AllowsShortPassword { get; init; }

    /// <summary>RabbitMQ's tags, joined by commas; at most 255 bytes.</summary>
    public string? Tags { get; init; }

    /// <summary>The limits to change. A null value removes a limit. Limits that are not named keep their values.</summary>
    public ResourceLimits Limits { get; init; } = ResourceLimits.None;
}
