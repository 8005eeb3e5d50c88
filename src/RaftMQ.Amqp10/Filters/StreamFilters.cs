using RaftMQ.Broker.Streams;

namespace RaftMQ.Amqp10.Filters;

/// <summary>
/// Reads the filters of a link that consumes from a stream (AMQP 1.0, section 3.5.8). A message must pass all of them. RabbitMQ
/// omits a filter that it cannot execute, and then delivers messages that the client does not want. We refuse the link.
/// </summary>
internal static class StreamFilters
{
    private const string Offset = "rabbitmq:stream-offset-spec";
    private const string Values = "rabbitmq:stream-filter";
    private const string MatchUnfiltered = "rabbitmq:stream-match-unfiltered";
    private const string Properties = "amqp:properties-filter";
    private const string ApplicationProperties = "amqp:application-properties-filter";
    private const string Sql = "amqp:sql-filter";
    private const string Selector = "apache.org:selector-filter:string";

    /// <summary>The result does not refer to the bytes of <paramref name="filterSet"/>.</summary>
    /// <param name="what">How an error names the stream.</param>
    /// <exception cref="Amqp10Exception">A filter is invalid or unknown.</exception>
    public static StreamArguments Read(in Value filterSet, string what)
    {
        Dictionary<string, Value> filters = ByKind(filterSet, what);
        var condition = new MessageCondition();
        (StreamStart start, List<Utf8Text>? values, bool matchesUnfiltered) = (default, null, false);
        foreach ((string kind, Value filter) in filters)
        {
            try
            {
                switch (kind)
                {
                    case Offset:
                        start = StartOf(filter);
                        break;
                    case Values:
                        values = ValuesOf(filter);
                        break;
                    case MatchUnfiltered:
                        matchesUnfiltered = filter.ToBoolean() == true;
                        break;
                    case Sql or Selector:
                        SqlParser.AddTo(condition, filter.ToBytes().Span, isSelector: kind == Selector);
                        break;
                    default:
                        AddFields(condition, filter, ofApplication: kind == ApplicationProperties);
                        break;
                }
            }
            catch (Exception error) when (error is FormatException or Amqp10Exception)
            {
                throw new Amqp10Exception(Conditions.InvalidField, $"invalid {kind} for {what}: {error.Message}");
            }
        }

        return StreamArguments.Of(start, values, matchesUnfiltered, condition.IsEmpty ? null : condition);
    }

    /// <summary>
    /// The descriptor says what a filter is, and its key is only a label. Some clients omit the descriptor, and then the key
    /// counts. An entry with a null value is no filter.
    /// </summary>
    private static Dictionary<string, Value> ByKind(in Value filterSet, string what)
    {
        Dictionary<string, Value> filters = [];
        for (ValueReader entries = filterSet.Entries(); entries.HasNext;)
        {
            (Value key, Value filter) = (entries.Next(), entries.Next());
            if (filter.IsNull)
            {
                continue;
            }

            string kind = KindOf(filter.Descriptor == Descriptor.None ? key : filter.DescriptorValue)
                ?? throw new Amqp10Exception(
                    Conditions.NotImplemented,
                    $"the filter '{Quote(key)}' is not supported for {what}; use {Sql}, {Properties}, {ApplicationProperties}, "
                    + $"{Offset} or {Values}");
            if (filter.Type != AmqpType.Null && !filters.TryAdd(kind, filter))
            {
                throw new Amqp10Exception(Conditions.InvalidField, $"there are two filters {kind} for {what}; join them");
            }
        }

        return filters;
    }

    private static string? KindOf(in Value name) => (name.IsInteger ? name.ToLong() : null, Quote(name)) switch
    {
        (0x120, _) => Sql,
        (0x468C_0000_0004, _) or (_, Selector or "jms-selector") => Selector,
        (0x173, _) => Properties,
        (0x174, _) => ApplicationProperties,
        (_, (Offset or Values or MatchUnfiltered or Properties or ApplicationProperties or Sql) and var symbol) => symbol,
        _ => null,
    };

    private static string Quote(in Value name) => name.IsText ? Amqp10Exception.Quote(name.Data.Span) : "";

    /// <summary>As in RabbitMQ, a timestamp is rounded down to a whole second.</summary>
    private static StreamStart StartOf(in Value filter) => filter switch
    {
        { Type: AmqpType.Timestamp } =>
            StreamStart.AtTime(Math.Clamp(filter.ToLong()!.Value, 0, Message.MaxTimeMs) / 1_000 * 1_000),
        { IsInteger: true } when filter.ToLong() is >= 0 and var offset => StreamStart.AtOffset(offset),
        { IsText: true } when StreamStart.Parse(filter.ToText()!) is { } start => start,
        _ => throw new FormatException("use first, last, next, an interval such as 1h, an offset from 0 on, or a timestamp"),
    };

    private static List<Utf8Text> ValuesOf(in Value filter)
    {
        List<Utf8Text> values = filter.IsText ? [new(filter.Data.ToArray())] : [];
        ValueReader items = filter.Type is AmqpType.List or AmqpType.Array ? filter.Items() : default;
        while (items.HasNext && values.Count <= StreamArguments.MaxFilterValues)
        {
            values.Add(items.Next() is { IsText: true } item ? new(item.Data.ToArray()) : throw Invalid());
        }

        return values.Count is > 0 and <= StreamArguments.MaxFilterValues ? values : throw Invalid();

        static FormatException Invalid() => new($"use a string, or a list of 1 to {StreamArguments.MaxFilterValues} strings");
    }

    /// <summary>Adds a filter that compares fields with reference values (AMQP Filter Expressions 1.0, section 4).</summary>
    private static void AddFields(MessageCondition condition, in Value filter, bool ofApplication)
    {
        ValueReader entries = filter.Entries();
        for (int count = 0; entries.HasNext; count++)
        {
            (Value name, Value reference) = (entries.Next(), entries.Next().Copy());
            if (count == StreamArguments.MaxFilterFields)
            {
                throw new FormatException($"it has more than {StreamArguments.MaxFilterFields} fields");
            }

            Expression field =
                ofApplication ? condition.ApplicationProperty(new(name.ToBytes().ToArray())) : Property(Quote(name), reference);
            condition.Require(Matches(field, TestOf(reference)), terms: 2, reference.Encoded.Length);
        }
    }

    /// <summary>A reference value of another type than the field is refused, because it could match no message.</summary>
    private static Expression Property(string name, in Value reference)
    {
        Expression field = MessageCondition.Property(name)
            ?? throw new FormatException($"'{name}' is no field of the properties, such as message-id or subject");
        bool isBytes = Operand.Of(reference).Bytes is not null;
        bool isComparable = name switch
        {
            "message-id" or "correlation-id" => isBytes || reference.IsInteger,
            "absolute-expiry-time" or "creation-time" => reference.Type == AmqpType.Timestamp,
            "group-sequence" => reference.IsInteger,
            _ => isBytes,
        };
        return isComparable ? field : throw new FormatException($"the value for {name} does not have the type of that field");
    }

    private static Expression Matches(Expression field, Func<Operand, bool> test) =>
        inputs => Operand.OfTruth(test(field(inputs)));

    /// <summary>Null matches if the field exists. A string may begin with a modifier for a prefix or a suffix (4.1.1).</summary>
    private static Func<Operand, bool> TestOf(in Value reference)
    {
        ReadOnlyMemory<byte> text = reference.Type == AmqpType.String ? reference.Data : default;
        var wanted = text.Span.StartsWith("&&"u8) ? Operand.OfBytes(text[1..]) : Operand.Of(reference);
        return text.Span switch
        {
            [(byte)'&', (byte)'p', (byte)':', ..] => value => value.Bytes?.Span.StartsWith(text.Span[3..]) == true,
            [(byte)'&', (byte)'s', (byte)':', ..] => value => value.Bytes?.Span.EndsWith(text.Span[3..]) == true,
            [(byte)'&'] or [(byte)'&', not (byte)'&', ..] =>
                throw new FormatException("a string may begin with &p: for a prefix, &s: for a suffix, or && for one &"),
            _ when reference.Type == AmqpType.Null => value => !value.IsMissing,
            _ when wanted.IsUnknown => throw new FormatException("a decimal, a list, a map, an array or NaN cannot be compared"),
            _ => value => value.IsEqualTo(wanted),
        };
    }
}
