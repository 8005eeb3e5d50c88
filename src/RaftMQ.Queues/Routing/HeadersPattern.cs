namespace RaftMQ.Queues.Routing;

/// <summary>The conditions that the arguments of a binding put on the headers of a message.</summary>
public sealed class HeadersPattern
{
    /// <summary>Bounds the time to add a binding to an index. A pattern with more alternatives is always a candidate.</summary>
    private const int MaxTerms = 8;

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
    public static bool IsMet(Field condition, Field header, ClusterFeatures features) => condition.Type == 'V'
        || AreEqual(condition, header) || (features.MatchesHeadersByContent && HaveSameContent(condition, header));

    /// <summary>
    /// A hash of the name and the value. A header and a condition that it meets have the same hash, unless the condition has the
    /// type V. The hash is the same on all nodes, and reads only the beginning of a long value.
    /// </summary>
    /// <param name="hashesBytes">Whether a byte array is hashed like a string. Otherwise its content is not read.</param>
    internal static ulong HashOf(Field field, bool hashesBytes)
    {
        long seed = (long)RecordHash.OfBytes(0, field.Name.Span);
        if (field.Type == 'S' || (field.Type == 'x' && hashesBytes))
        {
            return RecordHash.OfBytes(seed, field.Value.Span[..Math.Min(field.Value.Length, Work.BytesPerStep)]);
        }

        return RecordHash.Of(seed, NumberOf(field) is long number ? (ulong)number : 0);
    }

    /// <summary>
    /// Groups of conditions: a message can match only if it meets all conditions of one group. Conditions without a value are
    /// left out, so a group may be empty.
    /// </summary>
    internal IEnumerable<Field[]> Terms()
    {
        if (_all)
        {
            return [[.. _fields.Where(field => field.Type != 'V')]];
        }

        if (_fields.Count > MaxTerms || _fields.Exists(field => field.Type == 'V'))
        {
            return [[]];
        }

        return _fields.Select(field => new[] { field });
    }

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

    private static bool AreEqual(Field condition, Field header) => (NumberOf(condition), NumberOf(header)) switch
    {
        (long a, long b) => condition.Type == 'T' == (header.Type == 'T') && a == b,
        (double a, double b) when condition.Type != 'D' && header.Type != 'D' => a.Equals(b),
        _ => condition.Type == header.Type && condition.Value.Span.SequenceEqual(header.Value.Span),
    };

    /// <summary>
    /// RabbitMQ compares values without their type tags. It keeps the tags inside an array or a table, so these must be empty, or
    /// equal in every byte.
    /// </summary>
    private static bool HaveSameContent(Field condition, Field header) => (condition.Type, header.Type) switch
    {
        ('S', 'x') or ('x', 'S') => condition.Value.Span.SequenceEqual(header.Value.Span),
        ('A', 'F') or ('F', 'A') => condition.Value.IsEmpty && header.Value.IsEmpty,
        ('t', 't') or ('T', _) => Equals(NumberOf(condition), NumberOf(header)),
        _ => false,
    };

    /// <summary>
    /// Decodes a value of fixed size, such as a number. Returns null for a value of variable length, because decoding such a
    /// value again for each binding would be slow.
    /// </summary>
    private static object? NumberOf(Field field) => field.Type is 'S' or 'x' or 'A' or 'F' ? null : field.ToObject();
}
