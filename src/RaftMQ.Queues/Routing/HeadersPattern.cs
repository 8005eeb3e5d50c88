namespace RaftMQ.Queues.Routing;

/// <summary>The conditions that the arguments of a binding put on the headers of a message.</summary>
public sealed class HeadersPattern
{
    private readonly bool _all = true;
    private readonly List<Field> _fields = [];

    internal HeadersPattern(FieldTable arguments)
    {
        bool withX = false;
        foreach (Field field in arguments)
        {
            if (field.Name.Span.SequenceEqual("x-match"u8))
            {
                _all = !field.Value.Span.StartsWith("any"u8);
                withX = field.Value.Span.EndsWith("-with-x"u8);
            }
            else
            {
                _fields.Add(field);
            }
        }

        _fields.RemoveAll(field => !withX && field.Name.Span.StartsWith("x-"u8));
    }

    /// <summary>The arguments that the headers are compared with. Those with <c>x-</c> count only on request.</summary>
    public static List<Field> ConditionsOf(FieldTable arguments) => new HeadersPattern(arguments)._fields;

    /// <summary>Whether the value of a header meets a condition. A condition of the type V matches any value.</summary>
    public static bool IsMet(Field condition, Field header) =>
        condition.Type == 'V' || (NumberOf(condition), NumberOf(header)) switch
        {
            (long a, long b) => condition.Type == 'T' == (header.Type == 'T') && a == b,
            (double a, double b) when condition.Type != 'D' && header.Type != 'D' => a.Equals(b),
            _ => condition.Type == header.Type && condition.Value.Span.SequenceEqual(header.Value.Span),
        };

    internal bool Matches(RouteSearch search)
    {
        foreach (Field field in _fields)
        {
            if (search.HasHeader(field) != _all)
            {
                return !_all;
            }
        }

        return _all;
    }

    /// <summary>
    /// Decodes a value of fixed size, such as a number. Returns null for a value of variable length, because decoding such a
    /// value again for each binding would be slow.
    /// </summary>
    private static object? NumberOf(Field field) => field.Type is 'S' or 'x' or 'A' or 'F' ? null : field.ToObject();
}
