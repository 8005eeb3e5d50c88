namespace RaftMQ.Queues.Users;

/// <summary>A person or a program that may log in.</summary>
/// <param name="Name">At most 255 bytes.</param>
/// <param name="PasswordHash">At most 255 bytes; empty if the user has no password.</param>
public sealed record User(string Name, UserRole Role, string PasswordHash) : IAccountRecord
{
    /// <summary>The name of the first administrator.</summary>
    public const string FirstAdmin = "admin";

    /// <summary>The name of the user that needs no setup.</summary>
    public const string Guest = "guest";

    /// <summary>
    /// Changes whenever the user gets a new password, which ends the logins with the old password. The value stays if only the
    /// hash is replaced by a stronger hash.
    /// </summary>
    public long PasswordVersion { get; init; }

    /// <summary>The limits on the user's connections and channels in the whole cluster.</summary>
    public ResourceLimits Limits { get; init; } = ResourceLimits.None;

    /// <summary>
    /// The tags as the management API received them, separated by commas; at most 255 bytes. Null for a user of <c>/v1</c>.
    /// </summary>
    public string? Tags { get; init; }

    /// <summary>
    /// The id of the last entry of the trash when the user was created; 0 for none. Where such an entry or an older one has this
    /// name, it means an earlier user.
    /// </summary>
    public uint CreatedAfterTrash { get; init; }

    /// <summary>The key under which the engine counts the consumers of a user: a hash of the name, never 0.</summary>
    public static ulong TagOf(string name) => KeyHash.Of(Utf8Text.Of(name).Bytes.Span).Place | 1;

    /// <summary>Shows only the name, so that the password hash is never logged.</summary>
    public override string ToString() => Name;

    void IAccountRecord.Write(PayloadWriter writer)
    {
        writer.String(Name);
        writer.Number((byte)Role);
        writer.String(PasswordHash);
        Limits.Write(writer);
        writer.Flags(Tags is not null, CreatedAfterTrash != 0);
        if (Tags is not null)
        {
            writer.String(Tags);
        }

        writer.Number(PasswordVersion);
        if (CreatedAfterTrash != 0)
        {
            writer.Number(CreatedAfterTrash);
        }
    }

    internal static User Read(ref PayloadReader reader)
    {
        var user = new User(reader.String(), (UserRole)reader.Number((byte)UserRole.Admin), reader.String())
        {
            Limits = ResourceLimits.Read(ref reader),
        };
        (bool hasTags, bool isDated) = reader.Flags();
        return user with
        {
            Tags = hasTags ? reader.String() : null,
            PasswordVersion = reader.Number(long.MaxValue),
            CreatedAfterTrash = isDated ? reader.SmallNumber() : 0,
        };
    }
}
