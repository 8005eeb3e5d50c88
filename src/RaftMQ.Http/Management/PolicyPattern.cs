using System.Text.RegularExpressions;

namespace RaftMQ.Http.Management;

/// <summary>
/// Translates the pattern of a <c>/v1</c> policy, where <c>*</c> stands for any characters, for RabbitMQ's clients.
/// </summary>
internal static partial class PolicyPattern
{
    /// <summary>Returns the shortest regular expression that matches the same names as the pattern.</summary>
    public static string ToRegex(string pattern)
    {
        if (pattern == "*")
        {
            return ".*";
        }

        string middle = string.Join(".*", pattern.Trim('*').Split('*').Select(part => Special().Replace(part, @"\$0")));
        return (pattern.StartsWith('*') ? "" : "^") + middle + (pattern.EndsWith('*') ? "" : "$");
    }

    [GeneratedRegex(@"[.+?|()\[\]{}^$\\]")]
    private static partial Regex Special();
}
