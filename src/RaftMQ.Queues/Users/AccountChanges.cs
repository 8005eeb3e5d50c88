namespace RaftMQ.Queues.Users;

internal sealed class AccountChanges(EngineState state, RequestScope scope)
{
    private Accounts Accounts => state.Accounts;

    public RequestResult Execute(in SetUser set)
    {
        User? former = Accounts.FindUser(set.Name);
        Refusal refusal = set.Condition switch
        {
            _ when !QueueName.Of(set.Name).IsValid => Refusal.InvalidName,
            UserCondition.IfNew when former is not null => Refusal.UserExists,
            UserCondition.IfExists when former is null => Refusal.NoSuchUser,
            UserCondition.IfFirstAdmin when Accounts.HasHadFirstAdmin => Refusal.UserExists,
            UserCondition.IfFirstUser when Accounts.Version > 0 => Refusal.UserExists,
            UserCondition.IfSamePassword when former?.PasswordVersion != set.PasswordVersion => Refusal.NoSuchUser,
            _ when set.Role < UserRole.Admin && Accounts.AreLastAdmins([set.Name], set.Guard) => Refusal.LastAdmin,
            _ => Refusal.None,
        };
        if (refusal != Refusal.None)
        {
            return Refused(refusal);
        }

        User user = set.ApplyTo(former);
        if (user.PasswordHash != former?.PasswordHash && set.Condition != UserCondition.IfSamePassword)
        {
            user = user with { PasswordVersion = Accounts.Version + 1 };
        }

        if (former is null && state.Features.DatesUsers)
        {
            user = user with { CreatedAfterTrash = state.Trash.NextId - 1 };
        }

        Accounts changed = Accounts.With(user) with
        {
            HasHadFirstAdmin = Accounts.HasHadFirstAdmin || set.Name == User.FirstAdmin,
            HasHadGuest = Accounts.HasHadGuest || set.Name == User.Guest,
        };
        return Declare(changed, isNew: former is null);
    }

    public RequestResult Execute(DeleteUser delete) => delete switch
    {
        _ when Accounts.FindUser(delete.Name) is null => Refused(Refusal.NoSuchUser),
        _ when Accounts.AreLastAdmins([delete.Name], delete.Guard) => Refused(Refusal.LastAdmin),
        _ => Change(Accounts.WithoutUser(delete.Name)),
    };

    public RequestResult Execute(in SetPermission set)
    {
        Permission permission = set.Permission;
        return Accounts.FindUser(permission.User) is null ? Refused(Refusal.NoSuchUser)
            : !state.VirtualHosts.Exists(permission.VirtualHost) ? Refused(Refusal.NoSuchVirtualHost)
            : Declare(Accounts.With(permission), isNew: Accounts.FindPermission(permission.User, permission.VirtualHost) is null);
    }

    public RequestResult Execute(DeletePermission delete) => Accounts.FindUser(delete.User) is null
        ? Refused(Refusal.NoSuchUser)
        : Change(Accounts.FindPermission(delete.User, delete.VirtualHost) is { } found ? Accounts.Without([found]) : Accounts);

    public RequestResult Execute(in SetTopicPermission set)
    {
        TopicPermission topic = set.Permission;
        return Accounts.FindUser(topic.User) is null ? Refused(Refusal.NoSuchUser)
            : state.VirtualHosts.Find(topic.VirtualHost)?.Info is not { IsDeleted: false } host
                ? Refused(Refusal.NoSuchVirtualHost)
            : Declare(
                Accounts.With(topic with { VirtualHostName = host.Name.ToString() }),
                isNew: Accounts.FindTopicPermission(topic.User, topic.VirtualHost, topic.Exchange) is null);
    }

    public RequestResult Execute(DeleteTopicPermission delete) => delete switch
    {
        _ when Accounts.FindUser(delete.User) is null => Refused(Refusal.NoSuchUser),
        { Exchange: null } => Change(Accounts.Without(Accounts.TopicPermissionsOf(delete.User, delete.VirtualHost))),
        _ => Change(Accounts.FindTopicPermission(delete.User, delete.VirtualHost, delete.Exchange) is { } found
            ? Accounts.Without([found]) : Accounts),
    };

    public RequestResult Execute(in AddToken add)
    {
        if (Accounts.FindUser(add.Token.User) is null)
        {
            return Refused(Refusal.NoSuchUser);
        }

        // Remove expired tokens only when their space is needed. The date may be wrong, and a removal cannot be undone.
        RequestResult result = Change(Accounts.With(add.Token));
        if (result.Refusal == Refusal.None)
        {
            return result;
        }

        long dateMs = state.Calendar.DateOf(state.NowMs);
        CountScan(Accounts.TokenSet.Count);
        return Change(Accounts.Without(Accounts.Tokens.Where(token => token.ExpiresMs < dateMs)).With(add.Token));
    }

    public RequestResult Execute(in DeleteToken delete) =>
        Accounts.FindToken(delete.Id) is { } token ? Change(Accounts.Without([token])) : Refused(Refusal.NoSuchToken);

    public void RemovePermissionsIn(uint virtualHost)
    {
        CountScan(Accounts.PermissionSet.Count + Accounts.TopicSet.Count);
        Accounts rest = Accounts.Without(Accounts.Permissions.Where(permission => permission.VirtualHost == virtualHost))
            .Without(Accounts.TopicPermissions.Where(topic => topic.VirtualHost == virtualHost));
        if (rest.EncodedBytes != Accounts.EncodedBytes)
        {
            Change(rest);
        }
    }

    private RequestResult Declare(Accounts changed, bool isNew) =>
        Change(changed) is { IsRefused: true } refused ? refused : new RequestResult { Declared = new(0, isNew) };

    private void CountScan(int records) => scope.Work += state.Features.CountsWorkForAllAccounts ? 0 : records;

    private RequestResult Change(Accounts changed)
    {
        scope.Work += state.Features.CountsWorkForAllAccounts
            ? Work.Definition + Accounts.Count - Accounts.UserSet.Count
            : Work.Definition * Math.Max(1, Accounts.Count - changed.Count);
        int[] counts = [changed.UserSet.Count, changed.PermissionSet.Count, changed.TopicSet.Count, changed.TokenSet.Count];
        if (counts.Max() > state.Features.MaxAccountsOfEach)
        {
            return new RequestResult { Refusal = Refusal.TooManyAccounts, Limit = state.Features.MaxAccountsOfEach };
        }

        if (state.CheckCluster(changed.MemoryBytes - Accounts.MemoryBytes, Accounts.MemoryBytes)
            is { IsRefused: true } refused)
        {
            return refused;
        }

        bool losesAdminPassword = state.Features.GuardsAdmins && Accounts.HasAdminWithPassword && !changed.HasAdminWithPassword;
        state.Accounts = changed with
        {
            Version = Accounts.Version + 1,
            HasLostAdminPassword = Accounts.HasLostAdminPassword || losesAdminPassword,
        };
        return default;
    }

    private static RequestResult Refused(Refusal refusal) => new() { Refusal = refusal };
}
