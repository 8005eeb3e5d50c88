using System.Runtime.InteropServices;
using System.Text;
using System.Text.Unicode;

namespace RaftMQ.Contracts;

/// <summary>The payload of a message in a request: the text of a JSON string, or the JSON of any other value.</summary>
[JsonConverter(typeof(MessageBodyConverter))]
public readonly record struct MessageBody(byte[] Bytes, bool IsJson)
{
    /// <summary>Encodes a text.</summary>
    public static implicit operator MessageBody(string text) => new(Encoding.UTF8.GetBytes(text), IsJson: false);
}

/// <summary>Reads and writes a <see cref="MessageBody"/>. JSON is kept byte for byte, so numbers lose no digits.</summary>
public sealed class MessageBodyConverter : JsonConverter<MessageBody>
{
    /// <inheritdoc/>
    public override MessageBody Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        if (reader.TokenType == JsonTokenType.String)
        {
            return new MessageBody(Utf8String.Read(ref reader).Bytes, IsJson: false);
        }

        ReadOnlySpan<byte> json = JsonMarshal.GetRawUtf8Value(JsonElement.ParseValue(ref reader));
        return Utf8.IsValid(json) ? new MessageBody(json.ToArray(), IsJson: true) : throw new JsonException("invalid UTF-8");
    }

    /// <inheritdoc/>
    public override void Write(Utf8JsonWriter writer, MessageBody value, JsonSerializerOptions options)
    {
        if (value.IsJson)
        {
            writer.WriteRawValue(value.Bytes);
        }
        else
        {
            writer.WriteStringValue(value.Bytes);
        }
    }
}
