namespace RaftMQ.Amqp10.Messages;

/// <summary>The sections of a message (AMQP 1.0, section 3.2). A missing section is the null value.</summary>
internal struct Sections
{
    /// <summary>Each delivery walks over the sections of the body, so their number is bounded.</summary>
    public const int MaxBodySections = 10_000;

    public Value Header;
    public Value Annotations;
    public Value Properties;
    public Value ApplicationProperties;
    public Value Footer;

    /// <summary>The first section of the body.</summary>
    public Value FirstBody;

    /// <summary>All sections of the body, encoded.</summary>
    public ReadOnlyMemory<byte> Body;

    /// <summary>The bytes in all <c>data</c> sections.</summary>
    public int DataBytes;

    public readonly bool IsData => FirstBody.Descriptor == Descriptor.Data;

    /// <summary>Checks the order and the types of the sections, and the encoding of all but the body.</summary>
    /// <exception cref="Amqp10Exception">The bytes are no sections, or the sections beside the body are too large.</exception>
    public static void Read(ReadOnlyMemory<byte> encoded, out Sections sections)
    {
        sections = default;
        (Descriptor previous, int bodyAt, int bodySections) = (Descriptor.None, 0, 0);
        for (var reader = new ValueReader(encoded); reader.HasNext;)
        {
            int at = encoded.Length - reader.Rest.Length;
            Value section = reader.Next();
            RequireOrder(previous, section.Descriptor);
            RequireType(section);
            previous = section.Descriptor;
            if (!IsBody(previous))
            {
                sections.Add(section);
                continue;
            }

            if (++bodySections > MaxBodySections)
            {
                throw new Amqp10Exception(
                    Conditions.MessageSizeExceeded, $"the body has more than {MaxBodySections} sections; use larger sections");
            }

            if (bodySections == 1)
            {
                sections.FirstBody = section;
                bodyAt = at;
            }

            sections.Body = encoded[bodyAt..^reader.Rest.Length];
            sections.DataBytes += section.Data.Length;
        }
    }

    /// <summary>
    /// The encoded sections of the body in a stored body with the type <see cref="Amqp10Content.EncodedType"/>. Any publisher can
    /// set that type. So the body may be anything, or may try to add properties with the id of another user.
    /// </summary>
    /// <returns>False unless the bytes are a body, and possibly a footer.</returns>
    public static bool TryReadBody(ReadOnlyMemory<byte> stored, out Sections sections)
    {
        sections = default;
        try
        {
            Read(stored.Span.StartsWith((byte)FormatCode.Described) ? stored : default, out sections);
            return !sections.Body.IsEmpty && sections.Body.Length + sections.Footer.Encoded.Length == stored.Length;
        }
        catch (Amqp10Exception)
        {
            return false;
        }
    }

    /// <summary>The bytes of a <c>data</c> section before its data: the descriptor, the format code and the size.</summary>
    public static ReadOnlySpan<byte> HeadOf(in Value data) => data.Encoded.Span[..^data.Data.Length];

    /// <summary>Writes the <see cref="HeadOf"/> a <c>data</c> section in its shortest encoding.</summary>
    public static void WriteHead(ValueWriter writer, int dataBytes)
    {
        writer.Describe(Descriptor.Data);
        if (dataBytes <= byte.MaxValue)
        {
            writer.Raw([(byte)FormatCode.Binary8, (byte)dataBytes]);
        }
        else
        {
            writer.Raw([(byte)FormatCode.Binary32]);
            BinaryPrimitives.WriteInt32BigEndian(writer.Reserve(sizeof(int)), dataBytes);
        }
    }

    /// <summary>Reads the first of several results of <see cref="HeadOf"/>.</summary>
    /// <exception cref="Amqp10Exception">The bytes are no such head.</exception>
    public static (int HeadBytes, uint DataBytes) ReadHead(ReadOnlyMemory<byte> heads)
    {
        Value descriptor = heads.Span.StartsWith((byte)FormatCode.Described) ? Value.Read(heads[1..]) : default;
        int codeAt = 1 + descriptor.Encoded.Length;
        bool isData = descriptor.Descriptor == Descriptor.None && Descriptors.Of(descriptor) == Descriptor.Data;
        return (isData ? heads.Span[codeAt..] : default) switch
        {
            [(byte)FormatCode.Null, ..] => (codeAt + 1, 0),
            [(byte)FormatCode.Binary8, var size, ..] => (codeAt + 2, size),
            [(byte)FormatCode.Binary32, _, _, _, _, ..] rest => (codeAt + 5, BinaryPrimitives.ReadUInt32BigEndian(rest[1..])),
            _ => throw Amqp10Exception.Decode("a data section must be a binary"),
        };
    }

    private static bool IsBody(Descriptor section) => section is >= Descriptor.Data and <= Descriptor.AmqpValue;

    private static void RequireOrder(Descriptor previous, Descriptor next)
    {
        if (next is < Descriptor.Header or > Descriptor.Footer)
        {
            throw Amqp10Exception.Decode("the message has a value that is no section; put the body into a data section");
        }

        bool isInOrder = IsBody(previous) && IsBody(next) ? next == previous && next != Descriptor.AmqpValue : next > previous;
        if (!isInOrder)
        {
            throw Amqp10Exception.Decode(
                $"the section {Descriptors.NameOf(next)} must not follow the section {Descriptors.NameOf(previous)}");
        }
    }

    /// <summary>Some clients send an empty section as the null value.</summary>
    private static void RequireType(in Value section)
    {
        AmqpType expected = section.Descriptor switch
        {
            Descriptor.Header or Descriptor.Properties or Descriptor.AmqpSequence => AmqpType.List,
            Descriptor.Data => AmqpType.Binary,
            Descriptor.AmqpValue => section.Type,
            _ => AmqpType.Map,
        };
        if (section.Type != expected && section.Type != AmqpType.Null)
        {
            throw Amqp10Exception.Decode(
                $"the section {Descriptors.NameOf(section.Descriptor)} must be a {expected.ToString().ToLowerInvariant()}");
        }

        if (section.Descriptor == Descriptor.Data)
        {
            ReadHead(section.Encoded);
        }
    }

    private void Add(in Value section)
    {
        FieldTables.RequireSize(section.Encoded.Length);
        section.Validate();
        switch (section.Descriptor)
        {
            case Descriptor.Header:
                Header = section;
                break;
            case Descriptor.MessageAnnotations:
                Annotations = section;
                break;
            case Descriptor.Properties:
                Properties = section;
                break;
            case Descriptor.ApplicationProperties:
                ApplicationProperties = section;
                break;
            case Descriptor.Footer:
                Footer = section;
                break;
            default:
                // Delivery annotations are for one hop.
                break;
        }
    }
}

/// <summary>The names in one map or table, which must not repeat. The set is reused, so it allocates nothing.</summary>
internal sealed class NameSet : IEqualityComparer<ReadOnlyMemory<byte>>
{
    private const int LargestKeptCount = 256;

    private readonly HashSet<ReadOnlyMemory<byte>> _names;

    public NameSet() => _names = new HashSet<ReadOnlyMemory<byte>>(this);

    /// <returns>False if the set has the name already.</returns>
    public bool Add(ReadOnlyMemory<byte> name) => _names.Add(name);

    public void Clear()
    {
        bool isLarge = _names.Count > LargestKeptCount;
        _names.Clear();
        if (isLarge)
        {
            _names.TrimExcess();
        }
    }

    public bool Equals(ReadOnlyMemory<byte> x, ReadOnlyMemory<byte> y) => x.Span.SequenceEqual(y.Span);

    /// <summary>The hash has a random seed, because clients choose the names.</summary>
    public int GetHashCode(ReadOnlyMemory<byte> obj)
    {
        var hash = default(HashCode);
        hash.AddBytes(obj.Span);
        return hash.ToHashCode();
    }
}

/// <summary>The annotations and headers that have a meaning in the conversion.</summary>
internal static class Names
{
    public static readonly byte[] Exchange = [.. "x-exchange"u8];
    public static readonly byte[] RoutingKey = [.. "x-routing-key"u8];
    public static readonly byte[] StreamOffset = [.. "x-stream-offset"u8];
    public static readonly byte[] Deaths = [.. "x-opt-deaths"u8];
    public static readonly byte[] Cc = [.. "x-cc"u8];
    public static readonly byte[] Type = [.. "x-basic-type"u8];
    public static readonly byte[] MessageId = [.. "x-message-id"u8];
    public static readonly byte[] CorrelationId = Encoding.ASCII.GetBytes(NodeHeaders.CorrelationId);
    public static readonly byte[] ResponseTopic = Encoding.ASCII.GetBytes(NodeHeaders.ResponseTopic);
    public static readonly byte[] Group = Encoding.ASCII.GetBytes(Queues.Groups.MessageGroup.Header);

    public static ReadOnlySpan<byte> UuidPrefix => "urn:uuid:"u8;
}
