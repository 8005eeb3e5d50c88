namespace RaftMQ.Broker.Definitions;

/// <summary>Plans the users, permissions and topic permissions of a definitions file.</summary>
/// <param name="rabbitVersion">The version that has exported the file, if the file names it.</param>
internal sealed class AccountReader(ImportPlan plan, string? rabbitVersion)
{
    /// <summary>
    /// How many clear passwords of a file get a strong hash during the import. Each takes 0.1 s or more. The others get
    /// RabbitMQ's hash, which the first login replaces.
    /// </summary>
    public const int MaxStrongHashes = 20;

    private static readonly string[] UserFields =
    [
        "name", "password", "password_hash", "hashing_algorithm", "tags", "administrator", "limits", "permissions",
        "raftmq_password_hash", UserJson.IsNative,
    ];

    private readonly Accounts _accounts = plan.State.Accounts;
    private readonly HashSet<string> _inFile = [];
    private readonly HashSet<string> _needNoPermissions = [];

    /// <summary>The users to whom the file gives a role, and whether that is admin.</summary>
    private readonly Dictionary<string, bool> _isAdmin = [];
    private int _clearPasswords;

    private BrokerSession Session => plan.Session;

    public void Read()
    {
        (int users, int permissions, int topics) =
            (_accounts.Users.Count(), _accounts.Permissions.Count(), _accounts.TopicPermissions.Count());
        plan.ForEach("users", "user", UserFields, (item, fields) => ReadUser(item, fields, users), isInHost: false);
        RequireAdminLeft();
        plan.ForEach(
            "permissions", "permission", ["user", "configure", "write", "read", DefinitionJson.Implied],
            (item, fields) => ReadPermission(item, fields, permissions), fields => fields.Required("user"));
        plan.ForEach(
            "topic_permissions", "topic permission", ["user", "exchange", "write", "read"],
            (item, fields) => ReadTopicPermission(item, fields, topics),
            fields => $"{fields.Required("user")}' for exchange '{fields.Required("exchange")}");
    }

    private void RequireAdminLeft()
    {
        bool namesAdmin = _isAdmin.Any(user => user.Value && !Session.Users.IsTurnedOff(user.Key));
        if (!namesAdmin && Session.Users.AreLastAdmins(_accounts, _isAdmin.Keys))
        {
            plan.Notes.RefuseForNow(
                ImportItem.File, "the cluster would lose its last administrator; give one user the tag administrator");
        }
    }

    private void ReadUser(ImportItem item, ManagementFields fields, int existing)
    {
        _inFile.Add(item.Name);
        User? former = _accounts.FindUser(item.Name);
        UserChanges changes = UserJson.Read(item.Name, fields, warning => plan.Notes.Warn(item, warning), rabbitVersion);
        if (former is not null && plan.Changes?.HasSamePassword == true)
        {
            changes = changes with { Password = null, PasswordHash = null };
        }

        changes = changes with { Limits = plan.Completed(changes.Limits, former?.Limits) };
        if (changes is { RemovesTags: true, Role: UserRole.Admin })
        {
            _needNoPermissions.Add(item.Name);
        }

        if (changes.Password is { Length: > 0 } password && ++_clearPasswords > MaxStrongHashes)
        {
            changes = changes with { Password = null, PasswordHash = RabbitMqHash.OfPassword(password, former).Stored };
            plan.Notes.Warn(
                item,
                $"the file has more than {MaxStrongHashes} clear-text passwords, so this password gets a fast hash now, "
                + "and a strong hash at the user's first login");
        }

        if (changes.Role is { } role)
        {
            _isAdmin[item.Name] = role == UserRole.Admin;
        }

        // An administrator loses its role only when the new administrators of the file exist.
        bool isOwn = item.Name == Session.Caller.Login.User && (former is not null || IsBuiltInGuest(item.Name));
        bool isDemoted = changes.Role < UserRole.Admin && (former?.Role == UserRole.Admin || IsBuiltInGuest(item.Name));

        // A login waits for all strong hashes that were requested before it, so the import requests one at a time.
        bool mayHash = changes.Password is not null || (former is not null && UserJson.HasOwnHash(former));

        // The guest comes after the other users, because the image opens a guest that is the first user of its cluster.
        bool isGuest = item.Name == User.Guest;
        var step = new ImportStep(
            isOwn || isDemoted ? ImportStage.OwnUser : ImportStage.Users, item,
            session => session.Users.SetAsync(item.Name, changes, onPasswordReplaced: WarnOfPassword),
            Priority: isGuest ? -1 : 0, IsAlone: mayHash || isGuest);
        if (plan.Set(step) && former is null)
        {
            plan.Limits.AddAccount(item, existing);
        }

        void WarnOfPassword() => plan.Notes.Warn(item, "the file has replaced the stored password");
    }

    private void ReadPermission(ImportItem item, ManagementFields fields, int existing)
    {
        PlannedHost host = plan.HostOf(item);
        Permission permission = PermissionJson.Read(UserOf(fields), host.Id, fields);

        // Stored, the permission would outlast the role admin.
        if (fields.Flag(DefinitionJson.Implied) && _needNoPermissions.Contains(permission.User))
        {
            bool isStored = _accounts.FindPermission(permission.User, host.Id) is not null;
            plan.Set(new ImportStep(
                ImportStage.ImpliedPermissions, item,
                session => isStored ? session.Users.DeletePermissionAsync(permission.User, host.Id) : Task.CompletedTask));
            return;
        }

        // The first change of the built-in guest stores its permissions, which must not overwrite those of the file.
        var step = new ImportStep(
            ImportStage.Permissions, item,
            session => session.Users.SetPermissionAsync(
                permission with { VirtualHost = host.Id }, usesDeviceDefaults: !_inFile.Contains(UserRules.DeviceDefaults)),
            IsAlone: IsBuiltInGuest(permission.User));
        if (plan.Set(step) && _accounts.FindPermission(permission.User, host.Id) is null)
        {
            plan.Limits.AddAccount(item, existing);
        }
    }

    private void ReadTopicPermission(ImportItem item, ManagementFields fields, int existing)
    {
        PlannedHost host = plan.HostOf(item);
        TopicPermission topic = PermissionJson.ReadTopic(UserOf(fields), host.Id, fields);
        var step = new ImportStep(
            ImportStage.TopicPermissions, item,
            session => session.Users.SetTopicPermissionAsync(topic with { VirtualHost = host.Id }),
            IsAlone: IsBuiltInGuest(topic.User));
        TopicPermission? former = _accounts.FindTopicPermission(topic.User, host.Id, topic.Exchange);
        if (plan.Set(step) && former is null)
        {
            plan.Limits.AddAccount(item, existing);
        }

        if (host.ExistingId is not null && former?.Read != topic.Read)
        {
            plan.Add(new ImportStep(
                ImportStage.Checks, item, session => session.Users.RequireNoForbiddenBindingAsync(topic, _accounts)));
        }
    }

    /// <exception cref="ProblemException">The user is neither in the file nor in the cluster.</exception>
    private string UserOf(ManagementFields permission) => permission.Required("user") is var user
        && (_inFile.Contains(user) || _accounts.FindUser(user) is not null || IsBuiltInGuest(user))
        ? user
        : throw ImportPlan.Invalid("the user does not exist", "add it to the list users, or create it first");

    private bool IsBuiltInGuest(string user) => user == User.Guest && Session.Users.HasBuiltInGuest(_accounts);
}
