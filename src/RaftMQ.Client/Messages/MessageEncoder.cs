using System.Text.Unicode;

namespace RaftMQ.Client;

/// <summary>Encodes a request to publish. The properties are all fields of a message except for its body.</summary>
internal static class MessageEncoder
{
    private const int MaxEscapedBytes = 1024;

    /// <summary>Encodes one message. If the message is refused, the whole request is refused.</summary>
    public static ReadOnlyMemory<byte> Encode(JsonObject properties, ReadOnlyMemory<byte> body) =>
        ApiJson.Write(writer => WriteMessage(writer, properties, body));

    /// <summary>Encodes a list. Each message has a result of its own.</summary>
    public static ReadOnlyMemory<byte> Encode(JsonObject properties, IReadOnlyList<ReadOnlyMemory<byte>> bodies) =>
        ApiJson.Write(writer =>
        {
            writer.WriteStartObject();
            writer.WriteStartArray("messages");
            foreach (ReadOnlyMemory<byte> body in bodies)
            {
                WriteMessage(writer, properties, body);
            }

            writer.WriteEndArray();
            writer.WriteEndObject();
        });

    /// <summary>Encodes a transaction. The node refuses an empty list, so an empty list is left out.</summary>
    public static ReadOnlyMemory<byte> Encode(
        IReadOnlyList<MessageSettlement> settlements, IReadOnlyList<OutboundMessage> messages) =>
        ApiJson.Write(writer =>
        {
            writer.WriteStartObject();
            if (settlements.Count > 0)
            {
                writer.WriteStartArray("settle");
                foreach (TransactionSettleRequest settle in MessageSettlement.ToRequests(settlements))
                {
                    writer.WriteRawValue(ApiJson.Utf8(settle).Span);
                }

                writer.WriteEndArray();
            }

            if (messages.Count > 0)
            {
                writer.WriteStartArray("publish");
                foreach (OutboundMessage message in messages)
                {
                    WriteMessage(writer, message.ToTransactionJson(), message.Body);
                }

                writer.WriteEndArray();
            }

            writer.WriteEndObject();
        });

    /// <summary>
    /// Whether a body is sent as a JSON string instead of in Base64. A long text that needs any escaping is sent in Base64,
    /// because JSON needs six bytes for a control character, and Base64 only four bytes for three. The node stores the same bytes
    /// in both cases.
    /// </summary>
    private static bool IsSentAsText(ReadOnlySpan<byte> body) =>
        Utf8.IsValid(body)
        && (body.Length <= MaxEscapedBytes || ApiJson.Writing.Encoder!.FindFirstCharacterToEncodeUtf8(body) < 0);

    private static void WriteMessage(Utf8JsonWriter writer, JsonObject properties, ReadOnlyMemory<byte> body)
    {
        writer.WriteStartObject();
        foreach ((string name, JsonNode? value) in properties)
        {
            writer.WritePropertyName(name);
            value!.WriteTo(writer);
        }

        if (IsSentAsText(body.Span))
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
