using System.Text.Json;
using System.Text.RegularExpressions;

namespace RaftMQ.Client;

/// <summary>The errors of a node (RFC 9457) as one line for the terminal.</summary>
internal static partial class ErrorText
{
    private const int MaxOfAnAnswer = 1_000;

    /// <summary>
    /// The advice in an error names HTTP requests. A terminal shows the matching commands instead.
    /// </summary>
    private static readonly (string Request, string Command)[] Commands =
    [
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

    /// <summary>The code of the error, for example <c>queue-full</c>; null for none.</summary>
    public static string? CodeOf(JsonElement problem) => Find(problem, "code");

    /// <summary>
    /// What happened and what to do, without control characters; null if the answer does not say
    /// it.
    /// </summary>
    public static string? Of(JsonElement problem)
    {
        string[] parts = [.. new[] { Find(problem, "title"), Find(problem, "detail") }.OfType<string>().Select(PartOf)];
        string text = string.Join("; ", parts);
        if (Find(problem, "queue") is { } queue)
        {
            text = text.Replace($"/{Uri.EscapeDataString(queue)}", $"/{queue}", StringComparison.Ordinal);
        }

        foreach ((string request, string command) in Commands)
        {
            text = text.Replace(request, command, StringComparison.Ordinal);
        }

        text = VirtualHost().Replace(text, match => $" --vhost {Uri.UnescapeDataString(match.Groups[1].Value)}");
        return text.Length == 0 ? null
            : new string([.. text.Take(MaxOfAnAnswer).Where(character => !char.IsControl(character))]);
    }

    private static string PartOf(string text)
    {
        string part = text.TrimEnd('.');

        // Not the G of "GET /v1/cluster".
        return part.Length > 1 && !char.IsUpper(part[1]) ? $"{char.ToLowerInvariant(part[0])}{part.AsSpan(1)}" : part;
    }

    private static string? Find(JsonElement problem, string member) =>
        problem.ValueKind == JsonValueKind.Object && problem.TryGetProperty(member, out JsonElement value)
            && value.ValueKind == JsonValueKind.String ? value.GetString() : null;

    [GeneratedRegex(@"\?vhost=(\S+)")]
    private static partial Regex VirtualHost();
}
