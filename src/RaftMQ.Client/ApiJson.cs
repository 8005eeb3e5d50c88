using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace RaftMQ.Client;

/// <summary>JSON as the API has it.</summary>
internal static class ApiJson
{
    /// <summary>A message may be mostly text that is not English.</summary>
    public static readonly JsonWriterOptions Writing = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Writes an object.</summary>
    public static ReadOnlyMemory<byte> Utf8(JsonObject value)
    {
        using var text = new MemoryStream();
        using (var writer = new Utf8JsonWriter(text, Writing))
        {
            value.WriteTo(writer);
        }

        return text.ToArray();
    }

    /// <summary>The same object, read-only.</summary>
    public static JsonElement ElementOf(JsonObject value) => JsonElement.Parse(Utf8(value).Span);

    /// <summary>Reads an answer; undefined if it is not JSON.</summary>
    public static JsonElement Parse(string text) => Parse(Encoding.UTF8.GetBytes(text));

    /// <inheritdoc cref="Parse(string)"/>
    public static JsonElement Parse(ReadOnlyMemory<byte> text)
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
}
