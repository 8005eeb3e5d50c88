namespace RaftMQ.Http.Course;

/// <summary>
/// Reads <c>{"topic": T}</c> or <c>{"topic": T, "message": M}</c> in one pass. Unlike <see cref="JsonBody"/>, it skips unknown
/// fields, as the assignment requires.
/// </summary>
internal static class CourseBody
{
    private static readonly JsonReaderOptions Strict = new() { MaxDepth = BoundedJson.MaxDepth };

    /// <returns>The topic, which is not validated yet, and the message in UTF-8. Without a message, the array is empty.</returns>
    /// <exception cref="ProblemException">The body is not an object with these fields.</exception>
    public static (string Topic, byte[] Message) Read(ReadOnlySpan<byte> body, bool hasMessage)
    {
        string example = hasMessage ? """{"topic": "…", "message": "…"}""" : """{"topic": "…"}""";
        if (body.IndexOfAnyExcept(" \t\r\n"u8) < 0)
        {
            throw Refused(Reason.BadJson, "the body is empty", $"send {example}");
        }

        if (body.StartsWith("\uFEFF"u8))
        {
            throw Refused(
                Reason.BadJson, "the body begins with a byte order mark, which JSON does not allow",
                $"send {example} without it");
        }

        try
        {
            return Utf8.IsValid(body) ? ReadObject(body, hasMessage, example)
                : throw Refused(Reason.BadJson, "the body is not UTF-8");
        }
        catch (JsonException wrong)
        {
            throw JsonErrors.Refused(wrong, example);
        }
        catch (InvalidOperationException)
        {
            // The JSON reader throws this exception for half of a surrogate pair, such as "\ud800", which UTF-8 cannot encode.
            throw Refused(
                Reason.BadJson, "a string contains an unpaired surrogate (\\ud800 to \\udfff), which is not valid Unicode");
        }
    }

    private static (string Topic, byte[] Message) ReadObject(ReadOnlySpan<byte> body, bool hasMessage, string example)
    {
        var reader = new Utf8JsonReader(body, Strict);
        reader.Read();
        if (reader.TokenType != JsonTokenType.StartObject)
        {
            throw Refused(
                Reason.WrongType, $"the body is {JsonKind.Describe(reader.TokenType)}", $"it must be an object: {example}");
        }

        (Utf8String? topic, Utf8String? message) = (null, null);
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            if (reader.ValueTextEquals("topic"u8))
            {
                topic = ReadString(ref reader, "topic", topic, example);
            }
            else if (hasMessage && reader.ValueTextEquals("message"u8))
            {
                message = ReadString(ref reader, "message", message, example);
            }
            else
            {
                reader.Skip();
            }
        }

        // Check for text after the object: this read throws unless only white space follows.
        reader.Read();
        string? missing = topic is null ? "topic" : hasMessage && message is null ? "message" : null;
        return missing is null ? ($"{topic}", message?.Bytes ?? [])
            : throw Refused(Reason.MissingField, $"the field \"{missing}\" is missing", $"send {example}");
    }

    private static Utf8String ReadString(ref Utf8JsonReader reader, string field, Utf8String? earlier, string example)
    {
        reader.Read();
        if (earlier is not null)
        {
            throw Refused(Reason.BadJson, $"the field \"{field}\" appears twice", $"send it once: {example}");
        }

        return reader.TokenType == JsonTokenType.String ? Utf8String.Read(ref reader) : throw Refused(
            Reason.WrongType, $"the field \"{field}\" is {JsonKind.Describe(reader.TokenType)}",
            $"it must be a string: {example}");
    }

    private static ProblemException Refused(Reason reason, string what, string? advice = null) =>
        new(Problem.Of(reason, what, advice));
}
