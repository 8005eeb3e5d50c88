using System.Text.RegularExpressions;

namespace RaftMQ.Client;

/// <summary>The errors of a node (RFC 9457) as one line for the terminal.</summary>
internal static partial class ErrorText
{
    private const int MaxCharacters = 1_000;

    /// <summary>
    /// Replacements for the advice in an error. The node's advice names HTTP requests. On a terminal, each request is replaced
    /// with the matching command.
    /// </summary>
    private static readonly (string Request, string Command)[] Commands =
    [
        ("POST /v1/queues/{queue}/read", "raftmq read {queue}"),
        (", raftmq read or basic.consume", ""),
        ("GET /v1/queues/{queue}/offsets", "raftmq queue offsets list {queue}"),
        ("PUT /v1/queues/", "raftmq queue create "),
        ("PATCH /v1/queues/", "raftmq queue set "),
        ("PUT /v1/exchanges/", "raftmq exchange create "),
        ("PUT /v1/vhosts/", "raftmq vhost create "),
        ("GET /v1/policies", "raftmq policy list"),
        ("GET /v1/connections", "raftmq connection list --json"),
        (", or send mustRoute false", ""),
        ("GET /v1/cluster/limits", "raftmq cluster limits"),
        ("GET /v1/cluster", "raftmq cluster status"),
    ];

    /// <summary>Formats an error as one line without control characters; null if the error has no text.</summary>
    public static string? Of(ProblemResponse? problem)
    {
        // Some details begin with only the name of an object. In one line, that name must come before the title.
        Match name = LeadingName().Match(problem?.Detail ?? "");
        string?[] parts = [problem?.Title, problem?.Detail?[name.Length..]];
        string text = (name.Success ? $"{name.Groups[1]}: " : "")
            + string.Join("; ", parts.OfType<string>().Where(part => part.Length > 0).Select(PartOf));
        if (problem?.Queue is { } queue)
        {
            text = text.Replace($"/{Uri.EscapeDataString(queue)}", $"/{queue}", StringComparison.Ordinal);
        }

        foreach ((string request, string command) in Commands)
        {
            text = text.Replace(WithQueue(request), WithQueue(command), StringComparison.Ordinal);
        }

        text = VirtualHost().Replace(text, match => $" --vhost {Uri.UnescapeDataString(match.Groups[1].Value)}");
        return text.Length == 0 ? null
            : new string([.. text.Take(MaxCharacters).Where(character => !char.IsControl(character))]);

        string WithQueue(string template) => template.Replace("{queue}", problem?.Queue, StringComparison.Ordinal);
    }

    private static string PartOf(string text)
    {
        string part = text.TrimEnd('.');

        // Make the first letter lower case, unless the word is in capitals, as in "GET /v1/cluster".
        return part.Length > 1 && !char.IsUpper(part[1]) ? $"{char.ToLowerInvariant(part[0])}{part.AsSpan(1)}" : part;
    }

    [GeneratedRegex(@"^(""[^""]*"")(\. |\.?$)")]
    private static partial Regex LeadingName();

    [GeneratedRegex(@"\?vhost=(\S+)")]
    private static partial Regex VirtualHost();
}
