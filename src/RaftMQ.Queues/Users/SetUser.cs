namespace RaftMQ.Queues.Users;

/// <summary>Creates or changes a user.</summary>
public readonly record struct SetUser(string Name, UserCondition Condition = UserCondition.Always)
    : IOperation<SetUser>, IAdminOperation
{
    /// <summary>The new role; null keeps the current role.</summary>
    public UserRole? Role { get; init; }

    /// <summary>The hash of the new password; empty for no password, null to keep the current password.</summary>
    public string? PasswordHash { get; init; }

    /// <summary>The <see cref="User.PasswordVersion"/> that <see cref="UserCondition.IfSamePassword"/> requires.</summary>
    public long PasswordVersion { get; init; }

    /// <summary>See <see cref="User.Tags"/>; null keeps the current tags.</summary>
    public string? Tags { get; init; }

    /// <summary>
    /// Whether the user becomes a user of <c>/v1</c>, who has no <see cref="User.Tags"/>. That differs from an empty list of
    /// tags. Excludes <see cref="Tags"/>.
    /// </summary>
    public bool RemovesTags { get; init; }

    /// <summary>Changes of the user's limits; a value of null removes a limit. Other limits stay.</summary>
    public ResourceLimits Limits { get; init; } = ResourceLimits.None;

    public AdminGuard Guard { get; init; }

    public OperationKind Kind => OperationKind.SetUser;

    /// <summary>Omits the password hash, so that the hash is never logged.</summary>
    public override string ToString() => $"SetUser {Name}";

    /// <summary>Returns the user after this change, with the former <see cref="User.PasswordVersion"/>.</summary>
    /// <param name="former">Null for a new user.</param>
    public User ApplyTo(User? former) => new(
        Name, Role ?? former?.Role ?? UserRole.None, PasswordHash ?? former?.PasswordHash ?? "")
    {
        Limits = (former?.Limits ?? ResourceLimits.None).After(Limits),
        Tags = RemovesTags ? null : Tags ?? former?.Tags,
        PasswordVersion = former?.PasswordVersion ?? 0,
        CreatedAfterTrash = former?.CreatedAfterTrash ?? 0,
    };

    static OperationTraits IOperation<SetUser>.Traits => new(Placement.InRun, KeyedResult: null, IsAudited: true);

    AuditedChange IOperation.ChangeOf(in RequestResult result)
    {
        string role = Role is { } newRole ? $", role {newRole.ToString().ToLowerInvariant()}" : "";
        string password = Condition == UserCondition.IfSamePassword ? ", stronger hash of the same password"
            : PasswordHash switch { null => "", "" => ", no password", _ => ", new password" };
        return new(Name + role + password + (Limits.Resources.Any() ? $", {Limits}" : ""), null);
    }

    RequestResult IOperation.Execute(RequestRules rules) => rules.Accounts.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.String(Name);
        writer.Number((byte)Condition);
        writer.Flag(Role is not null);
        if (Role is { } role)
        {
            writer.Number((byte)role);
        }

        writer.OptionalString(PasswordHash);
        Limits.Write(writer);
        writer.Flags(Tags is not null, RemovesTags);
        if (Tags is not null)
        {
            writer.String(Tags);
        }

        writer.Number(PasswordVersion);
        AdminGuardFormat.Write(writer, Guard);
    }

    static SetUser IOperation<SetUser>.Read(ref PayloadReader reader)
    {
        var set = new SetUser(reader.String(), (UserCondition)reader.Number((byte)UserCondition.IfFirstUser))
        {
            Role = reader.Flag() ? (UserRole)reader.Number((byte)UserRole.Admin) : null,
            PasswordHash = reader.Flag() ? reader.String() : null,
            Limits = ResourceLimits.Read(ref reader),
        };
        (bool hasTags, bool removesTags) = reader.Flags();
        reader.Require(!(hasTags && removesTags));
        return set with
        {
            Tags = hasTags ? reader.String() : null,
            RemovesTags = removesTags,
            PasswordVersion = reader.Number(long.MaxValue),
            Guard = AdminGuardFormat.Read(ref reader),
        };
    }
}
