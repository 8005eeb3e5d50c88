using System.Runtime.InteropServices;
using System.Text.Unicode;

namespace RaftMQ.Broker.Input;

/// <summary>
/// Parses the JSON of a request. A body of tiny values needs many times its size in memory, so the JSON tokens are counted before
/// parsing.
/// </summary>
public static class BoundedJson
{
    /// <summary>An export of definitions has up to four levels around a table, and must be accepted as an import.</summary>
    public const int MaxDepth = FieldJson.MaxLevels + 4;

    /// <summary>
    /// The maximum size of a JSON property name in bytes. No valid name is this long. The limit is needed because error messages
    /// repeat names, and the parser decodes names into pooled buffers.
    /// </summary>
    private const int MaxNameBytes = 4 * 1024;

    /// <summary>The largest headers of a message fit, even if each byte is escaped.</summary>
    private const int MaxDecodedBytes = 6 * MessageContent.MaxPropertyBytes;

    private static readonly JsonDocumentOptions Strict = new() { MaxDepth = MaxDepth };

    /// <summary>Bounds the JSON of a text or a table before it is decoded, because decoding makes several copies.</summary>
    /// <exception cref="ProblemException">The value is too long.</exception>
    public static JsonElement RequireSmall(JsonElement value, string field) =>
        JsonMarshal.GetRawUtf8Value(value).Length <= MaxDecodedBytes ? value : throw FieldRule.Refused(
            field, Reason.BadValue, $"the field \"{field}\" is too long", $"it may have {MaxDecodedBytes} bytes of JSON");

    /// <summary>
    /// Parses a body. The body must be small, or the caller must have checked it with <see cref="CountTokens"/>.
    /// </summary>
    /// <exception cref="ProblemException">The body is not JSON.</exception>
    public static JsonElement Parse(ReadOnlySpan<byte> body, string example)
    {
        try
        {
            return JsonElement.Parse(body, Strict);
        }
        catch (JsonException wrong)
        {
            throw JsonErrors.Refused(wrong, example);
        }
    }

    /// <summary>Checks that all names and strings are valid Unicode. The parser does not check this.</summary>
    /// <exception cref="ProblemException">A name or string is not valid Unicode.</exception>
    public static void RequireUnicode(ReadOnlySpan<byte> body, string example)
    {
        bool isValid = Utf8.IsValid(body);
        var reader = new Utf8JsonReader(body, new JsonReaderOptions { MaxDepth = MaxDepth });
        try
        {
            while (isValid && reader.Read())
            {
                _ = reader.ValueIsEscaped ? reader.CopyString(new byte[reader.ValueSpan.Length]) : 0;
            }
        }
        catch (InvalidOperationException)
        {
            isValid = false;
        }

        if (!isValid)
        {
            throw NotUnicode(example);
        }
    }

    public static ProblemException NotUnicode(string example) =>
        new(Problem.Of(Reason.BadJson, "a string is not valid Unicode", $"send {example}"));

    /// <summary>
    /// Returns a JSON string as UTF-8 bytes. Unlike <see cref="JsonElement.GetString"/>, this leaves no large buffer in a pool.
    /// </summary>
    /// <exception cref="InvalidOperationException">The string is not valid Unicode.</exception>
    public static byte[] Utf8Of(JsonElement text)
    {
        var reader = new Utf8JsonReader(JsonMarshal.GetRawUtf8Value(text));
        reader.Read();
        return Utf8String.Read(ref reader).Bytes;
    }

    /// <summary>Counts the names, values and brackets of a body.</summary>
    /// <exception cref="ProblemException">The body is not JSON, or has too many tokens.</exception>
    public static int CountTokens(ReadOnlySpan<byte> body, string example, int maxTokens)
    {
        var reader = new Utf8JsonReader(body, new JsonReaderOptions { MaxDepth = MaxDepth });
        int tokens = 0;
        try
        {
            while (reader.Read())
            {
                if (++tokens > maxTokens)
                {
                    Problem problem = Problem.Of(
                        Reason.BodyTooLarge, $"the body has more than {maxTokens} JSON tokens (names, values and brackets)",
                        "split it into several requests");
                    throw new ProblemException(problem with { Limit = maxTokens });
                }

                if (reader.TokenType == JsonTokenType.PropertyName && reader.ValueSpan.Length > MaxNameBytes)
                {
                    throw new ProblemException(
                        Problem.Of(Reason.BadJson, $"a name has more than {MaxNameBytes} bytes", $"send {example}"));
                }
            }
        }
        catch (JsonException wrong)
        {
            throw JsonErrors.Refused(wrong, example);
        }

        return tokens;
    }
}
