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
}
