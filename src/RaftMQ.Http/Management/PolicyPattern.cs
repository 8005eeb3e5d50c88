using System.Text.RegularExpressions;

namespace RaftMQ.Http.Management;

/// <summary>
/// Shows the pattern of a policy of <c>/v1</c>, where <c>*</c> stands for any characters, to RabbitMQ's clients.
/// </summary>
internal static partial class PolicyPattern
{
    /// <summary>The shortest regular expression that means the same.</summary>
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
