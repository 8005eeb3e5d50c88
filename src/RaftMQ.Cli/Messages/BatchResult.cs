using System.Text.Json;
using RaftMQ.Client;
using RaftMQ.Contracts;

namespace RaftMQ.Cli.Messages;

/// <summary>Says which lines of a request are stored, and where to continue.</summary>
/// <param name="reply">The answer.</param>
/// <param name="first">The number of the first line in the request. All lines before it are
/// stored.</param>
/// <param name="count">The number of lines in the request.</param>
internal sealed class BatchResult(ApiReply reply, long first, int count)
{
    /// <summary>What happened and how to continue; null if all lines are stored.</summary>
    public string? Problem
    {
        get
        {
            (long Line, JsonElement Error)[] errors = [.. Errors()];
            if (errors.Length == 0)
            {
                return reply.Kind == ReplyKind.Done ? null
                    : $"{reply.Problem}; {Progress(first, reply.Kind == ReplyKind.Unknown ? first + count - 1 : null)}";
            }

            (long line, JsonElement error) = errors[0];
            string why = $"line {line}: {ErrorText.Of(error)}";
            bool isRestMissing = errors.Length == first + count - line;
            return isRestMissing
                ? $"{why}; {Progress(line, errors.LastOrDefault(IsUnknown).Line is > 0 and var unknown ? unknown : null)}"
                : $"{why}; {Progress(first + count, null)}, except {LineRanges.Of(errors.Select(each => each.Line))}"
                    + (errors.Any(IsUnknown) ? ", which may be stored or not" : "");
        }
    }

    /// <summary>What is stored of a file.</summary>
    /// <param name="next">The first line that is not stored for certain.</param>
    /// <param name="lastUnknown">The last line that may be stored or not, if there is one.</param>
    public static string Progress(long next, long? lastUnknown)
    {
        string stored = next == 1 ? "no line is stored"
            : $"the first {(next == 2 ? "line is" : $"{next - 1} lines are")} stored (continue with tail -n +{next})";
        string unknown = lastUnknown is { } last ? $"{LineRanges.Of(next, last)} may be stored or not" : "";
        return lastUnknown is null ? stored : next == 1 ? unknown : $"{stored}, and {unknown}";
    }

    private static bool IsUnknown((long Line, JsonElement Error) line) =>
        ErrorText.CodeOf(line.Error) == Reason.OutcomeUnknown.Token;

    private IEnumerable<(long Line, JsonElement Error)> Errors()
    {
        long line = first;
        foreach (JsonElement message in reply.Items("messages"))
        {
            if (message.TryGetProperty("error", out JsonElement error))
            {
                yield return (line, error);
            }

            line++;
        }
    }
}
