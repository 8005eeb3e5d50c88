namespace RaftMQ.Queues.Properties;

/// <summary>
/// The headers CC and BCC: lists of further routing keys (RabbitMQ's "Sender-selected Distribution"). Consumers do not see BCC.
/// </summary>
public static class RoutingHeaders
{
    /// <summary>The name of the list that consumers see.</summary>
    public static ReadOnlySpan<byte> Cc => "CC"u8;

    /// <summary>The name of the list that consumers do not see.</summary>
    public static ReadOnlySpan<byte> Bcc => "BCC"u8;

    /// <summary>
    /// Whether a header is the list BCC, which is hidden from consumers. The HTTP API of release 0.1.0 also accepted a header
    /// named BCC whose value is a text. Such a header is not hidden.
    /// </summary>
    public static bool IsHidden(Field header) => header.Type == 'A' && header.Name.Span.SequenceEqual(Bcc);

    /// <summary>Whether a header is the list CC or the list BCC.</summary>
    public static bool IsKeyList(Field header) => IsHidden(header) || (header.Type == 'A' && header.Name.Span.SequenceEqual(Cc));

    /// <summary>The texts in the header list with the given name. Values of other types are not routing keys.</summary>
    public static List<Utf8Text> KeysIn(FieldTable headers, ReadOnlySpan<byte> name)
    {
        var keys = new List<Utf8Text>();
        foreach (Field header in headers)
        {
            var reader = new FieldReader(header.Type == 'A' && header.Name.Span.SequenceEqual(name) ? header.Value : default);
            while (reader.TryReadValue(out char type, out ReadOnlyMemory<byte> value))
            {
                if (type == 'S')
                {
                    keys.Add(new Utf8Text(value));
                }
            }
        }

        return keys;
    }
}
