using RaftMQ.Queues.Properties;
using RaftMQ.Queues.State;

namespace RaftMQ.Queues.Routing;

/// <summary>
/// The way of one message through the exchanges, and the work that the search has taken. The sum of the work does not depend on
/// the order of the bindings, so all nodes agree on whether the search is too long.
/// </summary>
/// <param name="routingKey">The routing key of the message.</param>
/// <param name="properties">The properties of the message, in AMQP's encoding. They are decoded only if a binding asks.</param>
/// <param name="maxSteps">The work after which the search is given up.</param>
internal sealed class RouteSearch(Utf8Text routingKey, ReadOnlyMemory<byte> properties, long maxSteps)
{
    private Dictionary<Utf8Text, Field>? _headers;

    public Utf8Text RoutingKey => routingKey;

    /// <summary>The matching bindings of the current exchange.</summary>
    public List<Binding> Found { get; } = [];

    public long Steps { get; private set; }

    /// <summary>Whether the result depends on the headers.</summary>
    public bool HasReadHeaders => _headers is not null;

    /// <summary>Counts work.</summary>
    /// <returns>False if the search must be given up.</returns>
    public bool TrySpend(long steps) => (Steps += steps) <= maxSteps;

    /// <summary>Whether there is a header of this name with an equal value, or any value if the field is of type V.</summary>
    public bool HasHeader(Field field)
    {
        _headers ??= Read();
        TrySpend(Work.Comparison + ((field.Name.Length + field.Value.Length) / Work.BytesPerStep));
        return _headers.TryGetValue(new Utf8Text(field.Name), out Field header)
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
                TrySpend(Work.Comparison);
                fields.TryAdd(new Utf8Text(field.Name), field);
            }
        }

        return fields;
    }
}
