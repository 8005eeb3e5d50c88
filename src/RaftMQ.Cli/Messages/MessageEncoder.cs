using System.Buffers;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Unicode;
using RaftMQ.Client;

namespace RaftMQ.Cli.Messages;

/// <summary>Encodes messages with the same properties as a request to publish them.</summary>
/// <param name="properties">Everything but the body.</param>
internal sealed class MessageEncoder(JsonObject properties)
{
    private const int MaxEscapedBytes = 1024;

    private readonly ArrayBufferWriter<byte> _json = new();

    /// <summary>Encodes one message. Its refusal is the answer to the request.</summary>
    public ReadOnlyMemory<byte> Encode(ReadOnlyMemory<byte> body) => Encode(writer => WriteMessage(writer, body));

    /// <summary>Encodes a list. Each message has a result of its own.</summary>
    public ReadOnlyMemory<byte> Encode(IReadOnlyList<ReadOnlyMemory<byte>> bodies) => Encode(writer =>
    {
        writer.WriteStartObject();
        writer.WriteStartArray("messages");
        foreach (ReadOnlyMemory<byte> body in bodies)
        {
            WriteMessage(writer, body);
        }

        writer.WriteEndArray();
        writer.WriteEndObject();
    });

    /// <summary>
    /// JSON writes a control character as six bytes. Base64 needs four bytes for three, so it is
    /// used for every long text that has something to escape. The node stores the same bytes.
    /// </summary>
    private static bool FitsAsText(ReadOnlySpan<byte> body) =>
        Utf8.IsValid(body)
        && (body.Length <= MaxEscapedBytes || ApiJson.Writing.Encoder!.FindFirstCharacterToEncodeUtf8(body) < 0);

    private ReadOnlyMemory<byte> Encode(Action<Utf8JsonWriter> write)
    {
        _json.ResetWrittenCount();
        using var writer = new Utf8JsonWriter(_json, ApiJson.Writing);
        write(writer);
        writer.Flush();
        return _json.WrittenMemory;
    }

    private void WriteMessage(Utf8JsonWriter writer, ReadOnlyMemory<byte> body)
    {
        writer.WriteStartObject();
        foreach ((string name, JsonNode? value) in properties)
        {
            writer.WritePropertyName(name);
            value!.WriteTo(writer);
        }

        if (FitsAsText(body.Span))
        {
            writer.WriteString("body", body.Span);
        }
        else
        {
            writer.WriteBase64String("bodyBase64", body.Span);
        }

        writer.WriteEndObject();
    }
}
