namespace RaftMQ.Broker.Input;

/// <summary>Error messages of the JSON parser, without the parts that are for programmers.</summary>
public static class JsonErrors
{
    /// <summary>The position of the error. Lines and columns start at 1, as in editors.</summary>
    public static string Place(JsonException error) => $"line {error.LineNumber + 1}, byte {error.BytePositionInLine + 1}";

    /// <summary>The reason, as one sentence without a full stop.</summary>
    public static string Reason(JsonException error)
    {
        string message = error.Message;
        int place = message.IndexOf(" LineNumber:", StringComparison.Ordinal);
        message = place < 0 ? message : message[..place];
        return message.Replace(" Change the reader options.", "", StringComparison.Ordinal).TrimEnd('.', ' ')
            .ReplaceLineEndings(" ");
    }

    public static ProblemException Refused(JsonException error, string example) => new(Problem.Of(
        Contracts.Reason.BadJson, $"the body is not JSON: {Reason(error)} ({Place(error)})", $"send {example}"));
}
