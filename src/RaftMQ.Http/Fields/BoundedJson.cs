using System.Text.Json;
using System.Text.Unicode;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Connections;

namespace RaftMQ.Http.Fields;

/// <summary>
/// Parses the JSON of a request. A body of tiny values needs many times its size in memory, so the
/// tokens are counted first.
/// </summary>
internal static class BoundedJson
{
    private static readonly JsonDocumentOptions _strict = new() { MaxDepth = HttpLimits.MaxJsonDepth };

    /// <summary>Parses a body.</summary>
    /// <param name="body">The body.</param>
    /// <param name="example">A correct body.</param>
    /// <param name="maxTokens">The most names, values and brackets.</param>
    /// <exception cref="ProblemException">It is not JSON, or has too many tokens.</exception>
    public static JsonElement Parse(ReadOnlySpan<byte> body, string example, int maxTokens)
    {
        try
        {
            // A token has at least one byte.
            if (body.Length > maxTokens)
            {
                RequireFewTokens(body, maxTokens);
            }

            return JsonElement.Parse(body, _strict);
        }
        catch (JsonException wrong)
        {
            throw JsonErrors.Refused(wrong, example);
        }
    }

    /// <summary>Checks all names and strings of a parsed body. The parser does not.</summary>
    /// <exception cref="ProblemException">One of them is not valid Unicode.</exception>
    public static void RequireUnicode(ReadOnlySpan<byte> body, string example)
    {
        bool isValid = Utf8.IsValid(body);
        var reader = new Utf8JsonReader(body, new JsonReaderOptions { MaxDepth = HttpLimits.MaxJsonDepth });
        try
        {
            while (isValid && reader.Read())
            {
                _ = reader.ValueIsEscaped ? reader.GetString() : null;
            }
        }
        catch (InvalidOperationException)
        {
            isValid = false;
        }

        if (!isValid)
        {
            throw new ProblemException(Problem.Of(Reason.BadJson, "a string is not valid Unicode", $"send {example}"));
        }
    }

    private static void RequireFewTokens(ReadOnlySpan<byte> body, int maxTokens)
    {
        var reader = new Utf8JsonReader(body, new JsonReaderOptions { MaxDepth = HttpLimits.MaxJsonDepth });
        for (int tokens = 1; reader.Read(); tokens++)
        {
            if (tokens > maxTokens)
            {
                Problem problem = Problem.Of(
                    Reason.BodyTooLarge, $"the body has more than {maxTokens} JSON tokens (names, values and brackets)",
                    "split it into several requests");
                throw new ProblemException(problem with { Limit = maxTokens });
            }
        }
    }
}
