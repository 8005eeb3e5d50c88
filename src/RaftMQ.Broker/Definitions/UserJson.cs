using System.Buffers.Text;
using System.Text.Json.Nodes;

namespace RaftMQ.Broker.Definitions;

/// <summary>A user in RabbitMQ's JSON format. RabbitMQ gives a user tags, and RaftMQ gives a user one role.</summary>
public static class UserJson
{
    /// <summary>The field of an exported user for a hash that RabbitMQ cannot read.</summary>
    private const string OwnHash = "raftmq_password_hash";

    /// <summary>The field that marks an exported user who has a role but no tags, as a user of <c>/v1</c>.</summary>
    internal const string IsNative = "raftmq_native";

    private const string HashField = "password_hash";
    private const string AlgorithmField = "hashing_algorithm";

    /// <summary>Reads and validates a user of a request or a definitions file. Changes nothing.</summary>
    /// <param name="warn">Gets a text for each value that is accepted but will not work as its author expects.</param>
    /// <param name="rabbitVersion">The <c>rabbit_version</c> of the file, which decides the default hash algorithm.</param>
    /// <exception cref="ProblemException">The user cannot be stored.</exception>
    public static UserChanges Read(string name, ManagementFields fields, Action<string> warn, string? rabbitVersion = null)
    {
        UserRules.RequireName(name);
        string[]? tags = fields.Words("tags")
            ?? (fields.OptionalFlag(UserRules.Administrator) is { } isAdmin ? isAdmin ? [UserRules.Administrator] : [] : null);
        string? password = fields.Text("password");
        string? hash = ReadHash(fields, rabbitVersion);
        if (password is not (null or "") && hash is not (null or ""))
        {
            throw new ProblemException(Problem.Of(Reason.BadValue, "there are a password and a password_hash", "send only one"));
        }

        var changes = new UserChanges
        {
            Role = tags?.Select(UserRules.RoleOfTag).DefaultIfEmpty().Max(),
            Tags = tags is null || fields.Flag(IsNative) ? null : JoinTags(tags),
            RemovesTags = fields.Flag(IsNative),
            Password = hash is null or "" ? password : null,

            // As in RabbitMQ, a user that is sent without a password loses its password.
            PasswordHash = hash ?? (password is null ? "" : null),
            AllowsShortPassword = true,
            Limits = LimitJson.ReadOfUser(fields.Object("limits")),
        };
        UserRules.RequirePassword(changes);
        foreach (string warning in WarningsOf(name, changes, tags ?? [], fields))
        {
            warn(warning);
        }

        return changes;
    }

    /// <summary>Describes a user. Only a hash of RabbitMQ is shown; for other users, <c>password_hash</c> is empty.</summary>
    public static JsonObject Describe(User user)
    {
        JsonObject described = Describe(user.Name, user.Role, user.Tags);
        var hash = RabbitMqHash.Parse(user.PasswordHash);
        described[HashField] = hash?.Base64 ?? "";
        described[AlgorithmField] = hash?.Algorithm ?? RabbitMqHash.Sha256;
        described["limits"] = LimitJson.Describe(user.Limits);
        return described;
    }

    /// <summary>
    /// Describes a user with the tags that a client has stored. If the role was changed through <c>/v1</c> after the tags were
    /// stored, the tag of the new role replaces the tags of the old role.
    /// </summary>
    public static JsonObject Describe(string name, UserRole role, string? written)
    {
        string[] tags = written?.Split(',', StringSplitOptions.RemoveEmptyEntries) ?? [];
        bool isCurrent = written is not null && tags.Select(UserRules.RoleOfTag).DefaultIfEmpty().Max() == role;
        if (!isCurrent)
        {
            // No role does not mean the tag management, which a user has only if somebody has given it.
            tags = role == UserRole.None ? [.. tags.Except(UserRules.RoleTags.Skip(1))]
                : [UserRules.RoleTags[(int)role], .. tags.Except(UserRules.RoleTags)];
        }

        return new() { ["name"] = name, ["tags"] = new JsonArray([.. tags.Select(tag => (JsonNode)tag)]) };
    }

    /// <summary>Describes a stored user for a definitions file, with the fields that only RaftMQ reads.</summary>
    public static JsonObject Export(User user)
    {
        JsonObject described = Describe(user);
        if (HasOwnHash(user))
        {
            described[OwnHash] = user.PasswordHash;
        }

        if (user.Tags is null)
        {
            described[IsNative] = true;
        }

        return described;
    }

    /// <summary>Whether the user has a password that RabbitMQ cannot import.</summary>
    public static bool HasOwnHash(User user) =>
        PasswordHash.IsValid(user.PasswordHash) || MosquittoHash.Parse(user.PasswordHash) is not null;

    /// <summary>Joins the tags of a user or a virtual host, as they are stored.</summary>
    /// <exception cref="ProblemException">The tags cannot be stored.</exception>
    public static string JoinTags(string[] tags) =>
        string.Join(',', tags) is var text && Encoding.UTF8.GetByteCount(text) <= byte.MaxValue
            && !tags.Any(tag => tag.Contains(','))
            ? text
            : throw new ProblemException(
                Problem.Of(Reason.BadValue, "the tags are not allowed",
                    "use at most 255 bytes for all tags together, and no comma within a tag"));

    private static string? ReadHash(ManagementFields fields, string? rabbitVersion)
    {
        string? hash = fields.Text(HashField);
        if (string.IsNullOrWhiteSpace(hash))
        {
            return fields.Text(OwnHash) ?? hash?.Trim();
        }

        bool isBefore36 = rabbitVersion is ['3', '.', >= '0' and <= '5', '.', ..];
        string algorithm = fields.Text(AlgorithmField) ?? (isBefore36 ? RabbitMqHash.Md5 : RabbitMqHash.Sha256);
        return Base64.IsValid(hash) ? new RabbitMqHash(algorithm, Convert.ToBase64String(Convert.FromBase64String(hash))).Stored
            : throw new ProblemException(Problem.Of(
                Reason.BadValue, "the password_hash is not base64", "send a password in clear text as the field password"));
    }

    private static IEnumerable<string> WarningsOf(string name, UserChanges changes, string[] tags, ManagementFields fields)
    {
        if (changes.Password?.Length is > 0 and < UserRules.MinPasswordLength)
        {
            yield return $"the password has fewer than {UserRules.MinPasswordLength} characters";
        }

        if (RabbitMqHash.Parse(changes.PasswordHash ?? "") is { IsUsable: false })
        {
            yield return "the user cannot log in with a password (as in RabbitMQ): the password_hash has the wrong length, "
                + "or the hashing_algorithm is wrong";
        }

        if (tags.Except([.. UserRules.RoleTags, UserRules.Impersonator, UserRules.Policymaker]).ToArray() is [_, ..] idle)
        {
            yield return $"these tags have no effect: {string.Join(", ", idle)}";
        }

        if (name.Contains(':'))
        {
            yield return "a name with a colon cannot log in with a password over HTTP";
        }

        if (fields.Names().Contains("permissions"))
        {
            yield return "the field permissions of a user has no effect; set each permission by itself";
        }
    }
}
