using System.Text;
using RaftMQ.Contracts;
using RaftMQ.Queues;
using RaftMQ.Queues.Users;

namespace RaftMQ.Broker.Security;

/// <summary>The rules for names, passwords and patterns that administrators choose.</summary>
public static class UserRules
{
    /// <summary>The minimum length of a password, in characters (NIST SP 800-63B, section 3.1.1).</summary>
    public const int MinPasswordLength = 8;

    /// <summary>The maximum length of a password, in characters.</summary>
    public const int MaxPasswordLength = 256;

    /// <summary>RabbitMQ's tag that lets a user publish with the <c>user_id</c> of another user.</summary>
    public const string Impersonator = "impersonator";

    /// <summary>The names of the roles, indexed by their enum values.</summary>
    public static IReadOnlyList<string> RoleNames { get; } = ["none", "monitor", "operator", "admin"];

    /// <summary>The name of a role.</summary>
    public static string NameOf(UserRole role) => RoleNames[(int)role];

    /// <summary>Requires a name that a stored user may have.</summary>
    /// <exception cref="ProblemException">The name is not allowed.</exception>
    public static void RequireName(string name)
    {
        if (name == Login.Guest.User || name == CertificateLogin.NodeName)
        {
            throw Refused("user", $"the user \"{name}\" is built in and cannot be changed", "choose another name");
        }

        // HTTP's Basic scheme ends the name at a colon (RFC 7617, section 2).
        if (!QueueName.Of(name).IsValid || name.Contains(':') || name is "." or "..")
        {
            throw Refused(
                "user", "the name of the user is not allowed",
                $"use 1 to {QueueName.MaxBytes} bytes of UTF-8 without control characters and colons");
        }
    }

    /// <summary>Requires three valid patterns.</summary>
    /// <exception cref="ProblemException">A pattern is too long, or is not a valid regular expression.</exception>
    public static void RequirePatterns(Permission permission)
    {
        RequirePattern("configure", permission.Configure);
        RequirePattern("write", permission.Write);
        RequirePattern("read", permission.Read);
    }

    internal static void RequirePassword(string password, int minLength)
    {
        if ((password.Length > 0 && password.Length < minLength) || password.Length > MaxPasswordLength
            || password.Contains('\0') || TokenText.IsToken(password) || TokenText.IsJwt(password))
        {
            throw Refused(
                "password", "the password is not allowed",
                $"use {minLength} to {MaxPasswordLength} characters, without NUL and not in the form of a token");
        }
    }

    private static void RequirePattern(string field, string pattern)
    {
        if (Encoding.UTF8.GetByteCount(pattern) > Permission.MaxPatternBytes)
        {
            throw Refused(field, $"the pattern for {field} is too long", $"use at most {Permission.MaxPatternBytes} bytes");
        }

        try
        {
            Rights.Compile(pattern);
        }
        catch (ArgumentException wrong)
        {
            throw Refused(
                field, $"the pattern for {field} is not a regular expression: {wrong.Message.TrimEnd('.')}",
                "write for example .* for all names, or ^orders for those that begin with orders");
        }
    }

    private static ProblemException Refused(string field, string what, string advice) =>
        new(Problem.Of(Reason.BadValue, what, advice) with { Field = field });
}
