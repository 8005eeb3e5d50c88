using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json.Serialization.Metadata;

namespace RaftMQ.Client;

/// <summary>Writes and reads the JSON of the API.</summary>
internal static class ApiJson
{
    /// <summary>The writer options. They escape few characters, because a message may consist mostly of non-ASCII text.</summary>
    internal static readonly JsonWriterOptions Writing = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>
    /// The serializer options. They treat every field of a response as optional, because an older node may not send it.
    /// </summary>
    private static readonly JsonSerializerOptions Options = new(ContractJson.Default.Options)
    {
        Encoder = Writing.Encoder,
        TypeInfoResolver = ContractJson.Default.WithAddedModifier(type =>
        {
            foreach (JsonPropertyInfo property in type.Properties)
            {
                property.IsRequired = false;
            }
        }),
    };

    public static JsonElement ElementOf(JsonObject value) => JsonElement.Parse(Utf8(value).Span);

    /// <summary>Parses JSON. Returns an element of the kind <c>Undefined</c> if the text is not JSON.</summary>
    public static JsonElement Parse(string text) => Parse(Encoding.UTF8.GetBytes(text));

    internal static JsonElement Parse(ReadOnlyMemory<byte> text)
    {
        try
        {
            return JsonElement.Parse(text.Span);
        }
        catch (JsonException)
        {
            return default;
        }
    }

    internal static ReadOnlyMemory<byte> Write(Action<Utf8JsonWriter> write)
    {
        var json = new ArrayBufferWriter<byte>();
        using var writer = new Utf8JsonWriter(json, Writing);
        write(writer);
        writer.Flush();
        return json.WrittenMemory;
    }

    internal static ReadOnlyMemory<byte> Utf8(JsonObject value) => Write(writer => value.WriteTo(writer));

    internal static ReadOnlyMemory<byte> Utf8<T>(T request) => JsonSerializer.SerializeToUtf8Bytes(request, TypeOf<T>());

    /// <summary>Deserializes a JSON object. Returns null if the JSON does not match the type.</summary>
    /// <param name="type">Needed only for a record that <see cref="ContractJson"/> does not have.</param>
    internal static T? TryRead<T>(JsonElement json, JsonTypeInfo<T>? type = null)
        where T : class
    {
        try
        {
            return json.ValueKind == JsonValueKind.Object ? json.Deserialize(type ?? TypeOf<T>()) : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>
    /// Reads the error of a response; null if the body is no error. The management API has RabbitMQ's format: the text is in the
    /// field <c>reason</c>, and the error code is only in a header.
    /// </summary>
    internal static ProblemResponse? ErrorOf(HttpResponseMessage response, JsonElement json) =>
        json.ValueKind == JsonValueKind.Object && json.TryGetProperty("reason", out JsonElement reason)
            && response.Headers.TryGetValues(HeaderNames.Reason, out IEnumerable<string>? codes)
            ? new ProblemResponse("", $"{reason}", (int)response.StatusCode, codes.First(), Detail: null!)
            : TryRead<ProblemResponse>(json);

    private static JsonTypeInfo<T> TypeOf<T>() => Options.GetTypeInfo<T>();
}
