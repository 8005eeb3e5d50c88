using RaftMQ.Broker.VirtualHosts;

namespace RaftMQ.Broker.Users;

/// <summary>The users, their permissions and their tokens, as one client may use them.</summary>
public sealed class UserSession(BrokerSession session)
{
    private AdminGuard Guard => session.Broker.Options.Policy switch
    {
        { Guest: Reach.Nowhere } => AdminGuard.StoredExceptGuest,
        { HasBuiltInGuest: true } => AdminGuard.StoredOrGuest,
        _ => AdminGuard.Stored,
    };

    /// <summary>Whether this node has the built-in guest, and lets it log in from at least one address.</summary>
    public bool HasBuiltInGuest(Accounts accounts) => Guard == AdminGuard.StoredOrGuest && !accounts.HasHadGuest;

    /// <summary>Whether the settings of this node keep a user from logging in, whatever its password is.</summary>
    public bool IsTurnedOff(string user) => user == User.Guest && Guard == AdminGuard.StoredExceptGuest;

    /// <inheritdoc cref="Accounts.AreLastAdmins"/>
    public bool AreLastAdmins(Accounts accounts, IReadOnlyCollection<string> users) => accounts.AreLastAdmins(users, Guard);

    /// <summary>Refuses a change before its first step. The engine checks each step again, against concurrent changes.</summary>
    /// <param name="losing">The users that are deleted, or get a lower role than admin.</param>
    /// <exception cref="ProblemException">No administrator would be left.</exception>
    public void RequireAdminLeft(Accounts accounts, IReadOnlyCollection<string> losing)
    {
        if (AreLastAdmins(accounts, losing))
        {
            throw new ProblemException(Outcomes.LastAdmin);
        }
    }

    /// <summary>The client's own user, as this node knows it now. Needs no role and no leader.</summary>
    public WhoAmIResponse DescribeCaller()
    {
        Login login = session.Caller.Login;
        Rights? rights = session.Caller.Current;
        IEnumerable<PermissionResponse> permissions =
            from permission in rights?.Accounts.PermissionsOf(login.User) ?? []
            let host = session.Node.Status.VirtualHosts.Find(permission.VirtualHost)
            where host is not null
            select new PermissionResponse($"{host.Value.Name}", permission.Configure, permission.Write, permission.Read);
        return new WhoAmIResponse(login.User, UserRules.NameOf(rights?.Role ?? UserRole.None), login.Person)
        {
            Permissions = rights?.NeedsNoPermissions == true ? null : [.. permissions],
            Policymaker = UserRules.HasTag(rights?.Stored?.Tags, UserRules.Policymaker) ? true : null,
        };
    }

    /// <summary>All users, permissions and tokens. Needs the role admin.</summary>
    public async Task<Accounts> GetAccountsAsync()
    {
        await session.Caller.RequireAsync(UserRole.Admin, session.Aborted);
        return session.IsPreview
            ? await session.ReadAsync(state => state.Accounts)
            : await session.Broker.Accounts.ReadAsync(session.Aborted);
    }

    /// <summary>
    /// Like <see cref="GetAccountsAsync"/>, but also returns the names of the virtual hosts by id. Both are read at the same log
    /// index.
    /// </summary>
    /// <param name="change">Runs before the read. The read succeeds even if the change ends the client's own login.</param>
    public async Task<(Accounts Accounts, Dictionary<uint, string> Hosts)> GetAccountsWithHostsAsync(Func<Task>? change = null)
    {
        await session.Caller.RequireAsync(UserRole.Admin, session.Aborted);
        await (change?.Invoke() ?? Task.CompletedTask);
        await session.Broker.Accounts.ReadAsync(session.Aborted);
        return await session.ScanAsync(
            state => (state.Accounts, state.VirtualHosts().ToDictionary(host => host.Id, host => $"{host.Name}")),
            isLarge: false);
    }

    /// <summary>
    /// Creates or changes a user. If nothing would change, nothing is written, and the logins of the user stay valid. If a short
    /// password is accepted, the audit log records that.
    /// </summary>
    /// <returns>Whether the user is new.</returns>
    public async Task<bool> SetAsync(
        string name, UserChanges changes, UserCondition condition = UserCondition.Always, Action? onPasswordReplaced = null)
    {
        // Hashing is expensive, so check the permission first.
        await session.Caller.RequireAsync(UserRole.Admin, session.Aborted);
        UserRules.RequirePassword(changes);
        bool mayDemote = changes.Role < UserRole.Admin;
        if (mayDemote && name == User.Guest)
        {
            // Otherwise a refused change would still store the built-in guest.
            RequireAdminLeft(await GetAccountsAsync(), losing: [name]);
        }

        // A client cannot see that the built-in guest is stored first, so "creating" the guest must not fail.
        bool replacesGuest = name == User.Guest && HasBuiltInGuest(await GetAccountsAsync());
        condition = replacesGuest ? UserCondition.Always : condition;
        Accounts accounts = await GetAccountsToChangeAsync(name);
        RequireAdminLeft(accounts, losing: mayDemote && condition != UserCondition.IfNew ? [name] : []);
        User? former = accounts.FindUser(name);
        var set = new SetUser(name, condition)
        {
            Role = changes.Role,
            Guard = mayDemote ? Guard : AdminGuard.None,
            Tags = changes.Tags,
            RemovesTags = changes.RemovesTags && former?.Tags is not null,
            Limits = changes.Limits,
            PasswordHash = await NewHashAsync(former, changes),
        };
        if (condition is UserCondition.Always or UserCondition.IfExists && set.ApplyTo(former) == former)
        {
            return false;
        }

        bool isNew = (await session.ExecuteAsync(set, name)).Reply.Declared.IsNew;
        if (set.PasswordHash is not null && changes.Password?.Length is > 0 and < UserRules.MinPasswordLength
            && !session.IsPreview)
        {
            session.Broker.Audit.RecordShortPassword(name);
        }

        if (set.PasswordHash is not null && former is not null && !replacesGuest && !session.IsPreview)
        {
            onPasswordReplaced?.Invoke();
            await session.Broker.LoginTokens.DeleteEndedAsync(session.Caller, accounts.TokensOf(name));
        }

        return isNew;
    }

    /// <summary>Deletes a user with its permissions and tokens. The built-in guest does not come back.</summary>
    public async Task DeleteAsync(string name)
    {
        RequireAdminLeft(await GetAccountsAsync(), losing: [name]);
        await GetAccountsToChangeAsync(name);
        await session.ExecuteAsync(new DeleteUser(name) { Guard = Guard }, name);
    }

    /// <summary>Sets what a user may do in a virtual host. A pattern that is not a valid regular expression is refused.</summary>
    /// <returns>Whether the user had no permission in this virtual host before.</returns>
    /// <param name="usesDeviceDefaults">See <see cref="UserRules.DeviceDefaults"/>.</param>
    public async Task<bool> SetPermissionAsync(Permission permission, bool usesDeviceDefaults = true)
    {
        UserRules.RequirePatterns(permission);
        (string user, uint host) = (permission.User, permission.VirtualHost);
        if (permission == UserRules.Everything(User.Guest, host) && HasBuiltInGuest(await GetAccountsAsync()))
        {
            return false;
        }

        Accounts accounts = await GetAccountsToChangeAsync(user);
        Permission? former = accounts.FindPermission(user, host);
        string topics = $"{MqttTopics.Exchange}";
        if (usesDeviceDefaults && UserRules.IsOfDevice(permission) && !UserRules.IsOfDevice(former)
            && accounts.FindTopicPermission(user, host, topics) is null
            && accounts.FindTopicPermission(UserRules.DeviceDefaults, host, topics) is { } defaults)
        {
            // The limit comes first, so that the device never has all topics.
            await StoreAsync(defaults with { User = user }, accounts);
        }

        return former != permission
            && (await session.ExecuteAsync(new SetPermission(permission), user)).Reply.Declared.IsNew;
    }

    public async Task DeletePermissionAsync(string user, uint virtualHost)
    {
        await GetAccountsToChangeAsync(user);
        await session.ExecuteAsync(new DeletePermission(user, virtualHost), user);
    }

    /// <summary>Sets the routing keys that a user may use with a topic exchange.</summary>
    /// <returns>Whether the user had no topic permission for this exchange before.</returns>
    public async Task<bool> SetTopicPermissionAsync(TopicPermission permission)
    {
        UserRules.RequirePatterns(permission);
        (string user, uint host, string exchange, string write, string read) = permission;
        Accounts accounts = await GetAccountsToChangeAsync(user);
        TopicPermission? former = accounts.FindTopicPermission(user, host, exchange);
        return (former?.Write, former?.Read) != (write, read) && await StoreAsync(permission, accounts);
    }

    /// <summary>Requires that a user would get no topic through its own bindings that a new topic permission forbids.</summary>
    /// <param name="accounts">The accounts without that permission.</param>
    public async Task RequireNoForbiddenBindingAsync(TopicPermission topic, Accounts accounts)
    {
        if (topic.Read == Rights.AllNames || accounts.FindUser(topic.User) is not { Role: < UserRole.Admin } user
            || !await session.ReadAsync(state => state.HasBindingsMadeBy(user.Name)))
        {
            return;
        }

        string host = $"{session.Node.Status.VirtualHosts.Find(topic.VirtualHost)?.Name}";
        var rights = new Rights(user.Name, user.Role, accounts.Assuming(topic with { VirtualHostName = host }), user);
        BindingInfo[] forbidden = await session.ListAsync(
            topic.VirtualHost, state => state.BindingsMadeBy(user.Name), binding => binding.VirtualHost, isLarge: false,
            binding => $"{binding.Exchange}" == topic.Exchange
                && rights.MissingToBind(binding.VirtualHost, binding.Exchange, binding.RoutingKey) is not null);
        if (forbidden.Length > 0)
        {
            throw new ProblemException(ForbiddenBindings(user.Name, forbidden));
        }
    }

    /// <summary>Removes the topic permission of a user for an exchange, or for all exchanges if the name is null.</summary>
    public Task DeleteTopicPermissionAsync(string user, uint virtualHost, string? exchange) =>
        ChangeAccountsAsync(new DeleteTopicPermission(user, virtualHost, exchange), user);

    /// <summary>Creates a token with which a program logs in as a user. The cluster stores only the hash of its text.</summary>
    public async Task<(Token Stored, string Text)> CreateTokenAsync(string user, string description, TimeSpan lifetime)
    {
        (Token token, string text) = TokenText.Create(user, session.Broker.Clock.GetUtcNow() + lifetime, description);
        await ChangeAccountsAsync(new AddToken(token), user);
        return (token, text);
    }

    /// <summary>The tokens that have not expired. The cluster keeps the others until it needs their space.</summary>
    public async Task<IEnumerable<Token>> ListTokensAsync() =>
        (await GetAccountsAsync()).Tokens.Where(token => token.ExpiresMs > session.Clock.GetUtcNow().ToUnixTimeMilliseconds());

    /// <summary>Revokes a token. Connections that have logged in with the token are closed within a second.</summary>
    public Task RevokeTokenAsync(string id) => ChangeAccountsAsync(new DeleteToken(id), "");

    /// <summary>
    /// Creates a token that is valid for 12 hours, so that a browser need not keep the password
    /// (src/RaftMQ.Http/WebConsole/README.md#design).
    /// </summary>
    /// <returns>Null unless the client has logged in with a password. So a token cannot renew itself.</returns>
    public async Task<string?> CreateLoginTokenAsync() =>
        (await session.Broker.LoginTokens.CreateAsync(session.Caller, session.Aborted))?.Text;

    /// <summary>Revokes the client's own token, if <see cref="CreateLoginTokenAsync"/> has created it.</summary>
    public Task RevokeLoginTokenAsync() => session.Broker.LoginTokens.RevokeAsync(session.Caller, session.Aborted);

    /// <summary>
    /// The limits of one user, or of all users if <paramref name="user"/> is null. A user without a role sees only its own
    /// limits.
    /// </summary>
    public async Task<(string User, ResourceLimits Limits)[]> ListLimitsAsync(string? user)
    {
        string? only = user ?? (session.Caller.Role >= UserRole.Monitor ? null : session.Caller.Login.User);
        if (only != session.Caller.Login.User)
        {
            await session.Caller.RequireAsync(UserRole.Monitor, session.Aborted);
        }

        Accounts accounts = await session.Broker.Accounts.ReadAsync(session.Aborted);
        return only is not null && only != Login.Guest.User && accounts.FindUser(only) is null
            ? throw new ProblemException(Outcomes.NoSuchUser(only))
            : [.. accounts.Users.Where(each => each.Name == (only ?? each.Name)).Select(each => (each.Name, each.Limits))];
    }

    /// <summary>Each limit of a user, with its usage in the whole cluster.</summary>
    public async Task<LimitUsage[]> GetLimitUsageAsync(string user)
    {
        ResourceLimits limits = await ListLimitsAsync(user) is [var found] ? found.Limits
            : throw new ProblemException(Outcomes.NoSuchUser(user));
        return await Task.WhenAll(ResourceRow.OfUser.Select(async row =>
        {
            ClientUse use = await session.Broker.Clients.Counts.InClusterAsync(new ClientKey(row.Resource, 0, user));
            return new LimitUsage(row.LimitName, use.OfUser, limits[row.Resource], null);
        }));
    }

    /// <summary>
    /// Reads the accounts before a user is changed. The built-in guest cannot change, so it is first stored as it is: as an
    /// administrator with its password, and with all permissions in the virtual hosts that exist.
    /// </summary>
    private async Task<Accounts> GetAccountsToChangeAsync(string user)
    {
        Accounts accounts = await GetAccountsAsync();
        if (user != User.Guest || !HasBuiltInGuest(accounts))
        {
            return accounts;
        }

        // The tag comes last. Until then the guest needs no permissions, so its connections stay open.
        string hash = await session.Broker.Passwords.HashAsync(User.Guest, session.Aborted);
        var store = new SetUser(user, UserCondition.IfNew) { Role = UserRole.Admin, PasswordHash = hash };
        Explain unlessRaced = (in result) =>
            result.Reply.Refusal is Refusal.UserExists or Refusal.NoSuchVirtualHost ? null : session.Usual(user)(result);
        if ((await session.ExecuteAsync(store, unlessRaced)).Reply.Declared.IsNew)
        {
            foreach ((VirtualHostInfo host, _) in await session.VirtualHosts.ListAsync(isForResponse: false))
            {
                await session.ExecuteAsync(new SetPermission(UserRules.Everything(user, host.Id)), unlessRaced);
            }

            await session.ExecuteAsync(new SetUser(user, UserCondition.IfExists) { Tags = UserRules.Administrator }, user);
        }

        return await GetAccountsAsync();
    }

    /// <returns>Whether the permission is new.</returns>
    private async Task<bool> StoreAsync(TopicPermission topic, Accounts accounts)
    {
        await RequireNoForbiddenBindingAsync(topic, accounts);
        return (await session.ExecuteAsync(new SetTopicPermission(topic), topic.User)).Reply.Declared.IsNew;
    }

    private static Problem ForbiddenBindings(string user, BindingInfo[] bindings)
    {
        const int MaxNamed = 3;
        IEnumerable<string> named = bindings.Take(MaxNamed).Select(each =>
            $"\"{each.RoutingKey}\" to the {(each.ToExchange ? "exchange" : "queue")} \"{each.Target}\"");
        string more = bindings.Length > MaxNamed ? $", and {bindings.Length - MaxNamed:N0} more" : "";
        return Problem.Of(
            Reason.BadValue,
            $"the topic permission is not set, because \"{user}\" would still get forbidden topics through its bindings from "
            + $"\"{bindings[0].Exchange}\": {string.Join(", ", named)}{more}",
            "remove them first; if a queue is exclusive, or the user binds again, revoke the user's permission meanwhile");
    }

    /// <summary>The hash to store; null if the user keeps its password, or has the new password already.</summary>
    private async Task<string?> NewHashAsync(User? former, UserChanges changes)
    {
        string stored = former?.PasswordHash ?? "";
        if (changes.Password is { Length: > 0 } password)
        {
            return PasswordHash.IsValid(stored) && await session.Broker.Passwords.VerifyAsync(former, password) ? null
                : await session.Broker.Passwords.HashAsync(password, session.Aborted);
        }

        string? hash = changes.Password ?? changes.PasswordHash;
        bool isSame = hash is null || hash == former?.PasswordHash
            || (ImportedHash.ParseAny(hash) is { } weak && await Passwords.ReplacesAsync(stored, weak, session.Aborted));
        return isSame || await KeepsKnownPasswordAsync(former, hash!) ? null : hash;
    }

    /// <summary>
    /// Whether the guest gets another hash of the password guest. That must be no change, because only its first password is open
    /// to other machines (<see cref="AccessPolicy.ReachOf"/>).
    /// </summary>
    private async Task<bool> KeepsKnownPasswordAsync(User? former, string hash) => former is { Name: User.Guest }
        && await session.Broker.Passwords.HasGuestPasswordAsync(former)
        && await session.Broker.Passwords.HasGuestPasswordAsync(former with { PasswordHash = hash });

    private async Task<OperationResult> ChangeAccountsAsync<T>(T operation, string user)
        where T : IOperation
    {
        // This read creates the first administrator, if nobody has logged in with a password yet.
        await session.Broker.Accounts.ReadAsync(session.Aborted);
        return await session.ExecuteAsync(operation, user);
    }
}

/// <summary>Changes of a user. A null member keeps its value.</summary>
public sealed record UserChanges
{
    public UserRole? Role { get; init; }

    /// <summary>The password in plain text; empty to remove the password.</summary>
    public string? Password { get; init; }

    /// <summary>
    /// Instead of the password: a hash of <see cref="Security.PasswordHash"/>, or <see cref="ImportedHash.Stored"/>. Empty to
    /// remove the password.
    /// </summary>
    public string? PasswordHash { get; init; }

    /// <summary>Whether the password may be shorter than <see cref="UserRules.MinPasswordLength"/>, as in RabbitMQ.</summary>
    public bool AllowsShortPassword { get; init; }

    /// <summary>RabbitMQ's tags, joined by commas; at most 255 bytes.</summary>
    public string? Tags { get; init; }

    /// <summary>See <see cref="SetUser.RemovesTags"/>.</summary>
    public bool RemovesTags { get; init; }

    /// <summary>The limits to change. A null value removes a limit. Limits that are not named keep their values.</summary>
    public ResourceLimits Limits { get; init; } = ResourceLimits.None;

    /// <summary>Shows no member, so that the password is never logged.</summary>
    public override string ToString() => nameof(UserChanges);
}
