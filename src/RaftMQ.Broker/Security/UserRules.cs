using System.Text.RegularExpressions;
using RaftMQ.Queues.Patterns;

namespace RaftMQ.Broker.Security;

/// <summary>The rules for names, passwords and patterns that administrators choose.</summary>
public static class UserRules
{
    /// <summary>The minimum length of a password, in characters (NIST SP 800-63B, section 3.1.1).</summary>
    public const int MinPasswordLength = 8;

    /// <summary>The maximum length of a password, in characters.</summary>
    public const int MaxPasswordLength = 256;

    /// <summary>RabbitMQ's tag for the role admin.</summary>
    public const string Administrator = "administrator";

    /// <summary>RabbitMQ's tag that opens the management API to a user without a role.</summary>
    public const string Management = "management";

    /// <summary>RabbitMQ's tag that lets a user publish with the <c>user_id</c> of another user.</summary>
    public const string Impersonator = "impersonator";

    /// <summary>RabbitMQ's tag that lets a user change the policies of the virtual hosts in which it has a permission.</summary>
    public const string Policymaker = "policymaker";

    /// <summary>
    /// A user without a password or a permission. A user that becomes a device gets a copy of this user's topic permission. The
    /// import of Mosquitto's access rules stores the <c>pattern</c> lines here.
    /// </summary>
    public const string DeviceDefaults = "mqtt-defaults";

    /// <summary>A part of a regular expression that matches only names of MQTT's queues. It may have groups.</summary>
    private const string MqttNames = @"\^?mqtt-([^|()]|\([^()]*\))*";

    /// <summary>The maximum length of a password that is set through the management API, in characters.</summary>
    private const int MaxImportedPasswordLength = 2_048;

    /// <summary>Created at the first use, so that a command which only checks a name starts quickly.</summary>
    private static Regex OnlyMqttNames => field ??=
        new($@"^({MqttNames}(\|{MqttNames})*|\^?\({MqttNames}(\|{MqttNames})*\)(\.\*)?\$?)$", RegexOptions.ExplicitCapture);

    /// <summary>The names of the roles, indexed by their enum values.</summary>
    public static IReadOnlyList<string> RoleNames { get; } = ["none", "monitor", "operator", "admin"];

    /// <summary>RabbitMQ's tags for the roles, indexed by their enum values.</summary>
    public static IReadOnlyList<string> RoleTags { get; } = [Management, "monitoring", "operator", Administrator];

    public static UserRole RoleOfTag(string tag) => (UserRole)RoleTags.Index().FirstOrDefault(each => each.Item == tag).Index;

    public static string NameOf(UserRole role) => RoleNames[(int)role];

    /// <summary>
    /// Whether a user may use all virtual hosts without permissions. That is true for an administrator of <c>/v1</c>. An
    /// administrator who has got tags through the management API needs permissions, as in RabbitMQ.
    /// </summary>
    public static bool NeedsNoPermissions(User user) => user is { Role: UserRole.Admin, Tags: null };

    /// <summary>
    /// Whether a permission is that of a device: its user may configure only queues of MQTT, as with <c>raftmq user add
    /// --mqtt</c>. The topic permission of a device has MQTT's meaning in all protocols.
    /// </summary>
    public static bool IsOfDevice(Permission? permission) =>
        permission is not null && OnlyMqttNames.IsMatch(permission.Configure);

    /// <summary>The permission for all names of a virtual host.</summary>
    public static Permission Everything(string user, uint virtualHost) =>
        new(user, virtualHost, Rights.AllNames, Rights.AllNames, Rights.AllNames);

    /// <exception cref="ProblemException">The name is not allowed.</exception>
    public static void RequireName(string name)
    {
        if (name == CertificateLogin.NodeName)
        {
            throw Refused("user", $"the user \"{name}\" is built in and cannot be changed", "choose another name");
        }

        if (!QueueName.Of(name).IsValid || name is "." or "..")
        {
            throw Refused(
                "user", "the name of the user is not allowed",
                $"use 1 to {QueueName.MaxBytes} bytes of UTF-8 without control characters");
        }
    }

    /// <exception cref="ProblemException">A pattern is too long, or is not a valid regular expression.</exception>
    public static void RequirePatterns(Permission permission)
    {
        RequirePattern("configure", permission.Configure, hasVariables: false);
        RequirePattern("write", permission.Write, hasVariables: false);
        RequirePattern("read", permission.Read, hasVariables: false);
    }

    /// <exception cref="ProblemException">The name or a pattern is not valid.</exception>
    public static void RequirePatterns(TopicPermission permission)
    {
        if (Encoding.UTF8.GetByteCount(permission.Exchange) > QueueName.MaxBytes)
        {
            throw Refused("exchange", "the name of the exchange is too long", $"use at most {QueueName.MaxBytes} bytes");
        }

        RequirePattern("write", permission.Write, hasVariables: true);
        RequirePattern("read", permission.Read, hasVariables: true);
    }

    /// <exception cref="ProblemException">The password or the hash is not allowed.</exception>
    public static void RequirePassword(UserChanges changes)
    {
        (int min, int max) = changes.AllowsShortPassword ? (1, MaxImportedPasswordLength)
            : (MinPasswordLength, MaxPasswordLength);
        if (changes.Password is { Length: > 0 } password && (password.Length < min || password.Length > max
            || password.Contains('\0') || TokenText.IsToken(password) || TokenText.IsJwt(password)))
        {
            throw Refused(
                "password", "the password is not allowed",
                $"use {min} to {max} characters, without NUL and not in the form of a token");
        }

        if (changes.PasswordHash is { Length: > 0 } hash && (Encoding.UTF8.GetByteCount(hash) > byte.MaxValue
            || !(PasswordHash.IsValid(hash) || ImportedHash.ParseAny(hash) is RabbitMqHash or { IsUsable: true })))
        {
            throw Refused("password_hash", "the hash of the password is too long or damaged", "send the field password instead");
        }
    }

    internal static bool HasTag(string? tags, string tag) => tags?.Split(',').Contains(tag) == true;

    /// <summary>Why the parser refuses a pattern; null if it accepts the pattern.</summary>
    /// <param name="hasVariables">Whether the pattern is that of a topic permission.</param>
    internal static string? FaultOfPattern(string pattern, bool hasVariables)
    {
        string? error;
        if (hasVariables)
        {
            TopicPattern.Compile(pattern, out error);
        }
        else
        {
            RegexParser.Compile(Utf8Text.Of(pattern), out error);
        }

        return error;
    }

    private static void RequirePattern(string field, string pattern, bool hasVariables)
    {
        if (Encoding.UTF8.GetByteCount(pattern) > Permission.MaxPatternBytes)
        {
            throw Refused(field, $"the pattern for {field} is too long", $"use at most {Permission.MaxPatternBytes} bytes");
        }

        if (FaultOfPattern(pattern, hasVariables) is { } fault)
        {
            throw Refused(
                field, $"the pattern for {field} is not a regular expression that RaftMQ supports: {fault}",
                "write for example .* for all names, or ^orders for those that begin with orders");
        }
    }

    private static ProblemException Refused(string field, string what, string advice) =>
        new(Problem.Of(Reason.BadValue, what, advice) with { Field = field });
}
