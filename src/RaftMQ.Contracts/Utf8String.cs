using System.Text;

namespace RaftMQ.Contracts;

// A payload may have 16 MiB, so it is kept as UTF-8. As a .NET string the payload would need twice that memory, and would leave a
// large buffer in the shared pool.

/// <summary>A JSON string that stays in UTF-8.</summary>
[JsonConverter(typeof(Utf8StringConverter))]
public readonly record struct Utf8String(byte[] Bytes)
{
    /// <summary>Encodes a text.</summary>
    public static implicit operator Utf8String(string text) => new(Encoding.UTF8.GetBytes(text));

    /// <summary>Unescapes the string at the reader's current token.</summary>
    /// <exception cref="InvalidOperationException">The token is not a string, or is not valid Unicode.</exception>
    public static Utf8String Read(ref Utf8JsonReader reader)
    {
        byte[] utf8 = new byte[reader.HasValueSequence ? reader.ValueSequence.Length : reader.ValueSpan.Length];
        int length = reader.CopyString(utf8);
        return new Utf8String(length == utf8.Length ? utf8 : utf8[..length]);
    }

    /// <inheritdoc/>
    public override string ToString() => Encoding.UTF8.GetString(Bytes);
}

/// <summary>Reads and writes a <see cref="Utf8String"/> as a JSON string.</summary>
public sealed class Utf8StringConverter : JsonConverter<Utf8String>
{
    /// <inheritdoc/>
    public override Utf8String Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        Utf8String.Read(ref reader);

    /// <inheritdoc/>
    public override void Write(Utf8JsonWriter writer, Utf8String value, JsonSerializerOptions options) =>
        writer.WriteStringValue(value.Bytes);
}
