namespace RaftMQ.Cli.Messages;

/// <summary>
/// Interprets the reply to a request that publishes lines: which lines are stored, and at which line the user can continue.
/// </summary>
/// <param name="first">The number of the first line in the request. All earlier lines are stored.</param>
internal sealed class PublishedLines(ApiReply<PublishResponse> reply, long first, int count)
{
    /// <summary>The error message, with advice on how to continue; null if all lines are stored.</summary>
    public string? Problem
    {
        get
        {
            (long Line, ProblemResponse Error)[] errors = [.. Errors()];
            if (errors.Length == 0)
            {
                return reply.Kind == ReplyKind.Done ? null
                    : $"{reply.Problem}; {Progress(first, reply.Kind == ReplyKind.Unknown ? first + count - 1 : null)}";
            }

            (long line, ProblemResponse error) = errors[0];
            string why = $"line {line}: {ErrorText.Of(error)}";
            bool isRestMissing = errors.Length == first + count - line;
            return isRestMissing
                ? $"{why}; {Progress(line, errors.LastOrDefault(IsUnknown).Line is > 0 and var unknown ? unknown : null)}"
                : $"{why}; {Progress(first + count, null)}, except {RangesOf(errors.Select(each => each.Line))}"
                    + (errors.Any(IsUnknown) ? ", which may be stored or not" : "");
        }
    }

    /// <summary>Returns a text that tells the user which lines of the input are stored.</summary>
    /// <param name="next">The number of the first line that is not known to be stored.</param>
    /// <param name="lastUnknown">The number of the last line whose outcome is unknown; null if there is no such line.</param>
    public static string Progress(long next, long? lastUnknown)
    {
        string stored = next == 1 ? "no line is stored"
            : $"the first {(next == 2 ? "line is" : $"{next - 1} lines are")} stored (continue with tail -n +{next})";
        string unknown = lastUnknown is { } last ? $"{RangeOf(next, last)} may be stored or not" : "";
        return lastUnknown is null ? stored : next == 1 ? unknown : $"{stored}, and {unknown}";
    }

    private static bool IsUnknown((long Line, ProblemResponse Error) line) => line.Error.Code == Reason.OutcomeUnknown.Token;

    private IEnumerable<(long Line, ProblemResponse Error)> Errors()
    {
        long line = first;
        IReadOnlyList<PublishedMessageResponse>? results =
            reply.Kind == ReplyKind.Done ? reply.Value.Messages : reply.Error?.Messages;
        foreach (PublishedMessageResponse message in results ?? [])
        {
            if (message.Error is { } error)
            {
                yield return (line, error);
            }

            line++;
        }
    }

    private static string RangeOf(long first, long last) => first == last ? $"line {first}" : $"lines {first} to {last}";

    /// <summary>Describes ascending line numbers, for example <c>line 4, lines 7 to 9</c>.</summary>
    private static string RangesOf(IEnumerable<long> lines) => string.Join(
        ", ", lines.Index().GroupBy(line => line.Item - line.Index, line => line.Item)
            .Select(range => RangeOf(range.First(), range.Last())));
}
