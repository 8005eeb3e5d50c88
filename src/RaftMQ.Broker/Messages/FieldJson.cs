using System.Text.Json.Nodes;

namespace RaftMQ.Broker.Messages;

/// <summary>Writes headers, which AMQP clients may nest, as JSON.</summary>
public static class FieldJson
{
    /// <summary>The maximum nesting depth. Values that are nested deeper become null.</summary>
    public const int MaxLevels = 16;

    /// <summary>Writes a value, as <see cref="Field.ToObject"/> returns it.</summary>
    public static void Write(Utf8JsonWriter writer, object? value) => Write(writer, value, MaxLevels);

    public static JsonObject ToNode(FieldTable table) => (JsonObject)JsonNode.Parse(Encode(table))!;

    public static JsonElement ToElement(FieldTable table) => JsonElement.Parse(Encode(table));

    /// <summary>Whether the JSON of a table lacks values, because they are below <see cref="MaxLevels"/>.</summary>
    public static bool IsTooDeep(FieldTable table) => !table.IsEmpty && IsTooDeep(table, MaxLevels);

    private static bool IsTooDeep(object? value, int levels) => value switch
    {
        FieldTable table => levels == 0 || ((List<Field>)[.. table]).Exists(field => IsTooDeep(field.ToObject(), levels - 1)),
        IReadOnlyList<object?> list => levels == 0 || list.Any(item => IsTooDeep(item, levels - 1)),
        _ => false,
    };

    private static ReadOnlySpan<byte> Encode(FieldTable table)
    {
        var json = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(json))
        {
            Write(writer, table);
        }

        return json.WrittenSpan;
    }

    /// <summary>
    /// Writes a table as a JSON object. If several fields have the same name, only the first is written. Names are compared after
    /// decoding, because different invalid bytes decode to the same character.
    /// </summary>
    private static void WriteTable(Utf8JsonWriter writer, FieldTable table, int levels)
    {
        HashSet<string> names = [];
        writer.WriteStartObject();
        foreach (Field field in table)
        {
            string name = Encoding.UTF8.GetString(field.Name.Span);
            if (names.Add(name))
            {
                writer.WritePropertyName(name);
                Write(writer, field.ToObject(), levels - 1);
            }
        }

        writer.WriteEndObject();
    }

    private static void Write(Utf8JsonWriter writer, object? value, int levels)
    {
        switch (value)
        {
            case bool flag:
                writer.WriteBooleanValue(flag);
                break;
            case long number:
                writer.WriteNumberValue(number);
                break;
            case double number when double.IsInteger(number) && Math.Abs(number) <= long.MaxValue:
                // Write 2.0, not 2. Otherwise the value would become an integer when a client sends it back.
                writer.WriteRawValue(number.ToString("F1", CultureInfo.InvariantCulture));
                break;
            case double number when double.IsFinite(number):
                writer.WriteNumberValue(number);
                break;
            case string text:
                writer.WriteStringValue(text);
                break;
            case byte[] bytes:
                writer.WriteBase64StringValue(bytes);
                break;
            case FieldTable table when levels > 0:
                WriteTable(writer, table, levels);
                break;
            case IReadOnlyList<object?> list when levels > 0:
                writer.WriteStartArray();
                foreach (object? item in list)
                {
                    Write(writer, item, levels - 1);
                }

                writer.WriteEndArray();
                break;
            default:
                writer.WriteNullValue();
                break;
        }
    }
}
