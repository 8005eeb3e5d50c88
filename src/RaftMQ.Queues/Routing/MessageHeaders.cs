using RaftMQ.Queues.Properties;

namespace RaftMQ.Queues.Routing;

/// <summary>The headers of a message. They are read when they are asked for first.</summary>
/// <param name="properties">The properties of the message, in AMQP's encoding.</param>
internal sealed class MessageHeaders(ReadOnlyMemory<byte> properties)
{
    private Dictionary<Utf8Text, Field>? _fields;

    /// <summary>Whether somebody has asked for them.</summary>
    public bool WereRead => _fields is not null;

    /// <summary>
    /// Whether there is a header of this name with an equal value, or any value if the field is of
    /// type V.
    /// </summary>
    public bool Has(Field field)
    {
        _fields ??= Read();
        return _fields.TryGetValue(new Utf8Text(field.Name), out Field header)
            && (field.Type == 'V' || AreEqual(field, header));
    }

    private static bool AreEqual(Field one, Field other) => (NumberOf(one), NumberOf(other)) switch
    {
        (long a, long b) => one.Type == 'T' == (other.Type == 'T') && a == b,
        (double a, double b) when one.Type != 'D' && other.Type != 'D' => a.Equals(b),
        _ => one.Type == other.Type && one.Value.Span.SequenceEqual(other.Value.Span),
    };

    /// <summary>Long values are not decoded, because each binding would do that again.</summary>
    private static object? NumberOf(Field field) => field.Type is 'S' or 'x' or 'A' or 'F' ? null : field.ToObject();

    private Dictionary<Utf8Text, Field> Read()
    {
        var fields = new Dictionary<Utf8Text, Field>();
        if (MessageProperties.TryRead(properties, out MessageProperties read) && read.Headers is { } headers)
        {
            foreach (Field field in headers)
            {
                fields.TryAdd(new Utf8Text(field.Name), field);
            }
        }

        return fields;
    }
}
