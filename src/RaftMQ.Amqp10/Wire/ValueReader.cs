namespace RaftMQ.Amqp10.Wire;

/// <summary>Reads values in turn: the fields of a list, the elements of an array, or the sections of a message.</summary>
/// <param name="bytes">Values without a count. They end with the bytes.</param>
internal struct ValueReader(ReadOnlyMemory<byte> bytes)
{
    private ReadOnlyMemory<byte> _rest = bytes;

    /// <summary>The values that are left; null if only the bytes bound them.</summary>
    private uint? _count;

    /// <summary>The format code that the elements of an array share; null outside of an array.</summary>
    private FormatCode? _elementCode;
    private Descriptor _elementDescriptor;

    public readonly ReadOnlyMemory<byte> Rest => _rest;

    public readonly bool HasNext => _count is { } count ? count > 0 : !_rest.IsEmpty;

    /// <summary>Whether this is an array whose elements have no bytes, such as four billion times null.</summary>
    public readonly bool HasEmptyElements => _elementCode < FormatCode.UByte;

    /// <summary>Whether <see cref="Next"/> refuses to read this array, because a loop over it could take too long.</summary>
    public readonly bool HasTooManyElements => HasEmptyElements && _count > Value.MaxDepth;

    public static ValueReader ItemsOf(in Value compound)
    {
        ReadOnlySpan<byte> bytes = compound.Data.Span;
        int at = 0;
        uint count = compound.Code == FormatCode.List0 ? 0 : ReadSize(bytes, ref at, compound.Code);
        if (compound.Type == AmqpType.Map && count % 2 != 0)
        {
            throw Amqp10Exception.Decode("a map has a key without a value");
        }

        var items = new ValueReader(compound.Data) { _count = count };
        if (compound.Type == AmqpType.Array && (count > 0 || at < bytes.Length))
        {
            items._elementCode = items.ReadConstructor(bytes, ref at, out items._elementDescriptor);
            Value.TypeOf(items._elementCode.Value);
        }

        items._rest = compound.Data[at..];
        return items;
    }

    /// <summary>The next value. After the last value it is null, because a sender may leave out the last fields.</summary>
    /// <exception cref="Amqp10Exception">The bytes are no legal encoding.</exception>
    public Value Next() => HasNext ? ReadNext() : default;

    public void Skip(int values)
    {
        for (int i = 0; i < values; i++)
        {
            Next();
        }
    }

    /// <summary>Returns the size of a value's data, and moves to that data. All of it is within the bytes.</summary>
    private static int ReadLength(ReadOnlySpan<byte> bytes, ref int at, FormatCode code)
    {
        uint length = ((int)code >> 4) switch
        {
            <= 0x4 => 0,
            <= 0x9 and var width => 1u << (width - 0x5),
            _ => ReadSize(bytes, ref at, code),
        };
        return length <= (uint)(bytes.Length - at) ? (int)length : throw EndsEarly();
    }

    /// <summary>A size or a count. It has one byte for the codes 0xA_, 0xC_ and 0xE_, and otherwise four.</summary>
    private static uint ReadSize(ReadOnlySpan<byte> bytes, ref int at, FormatCode code)
    {
        if (((int)code & 0x10) == 0)
        {
            return ReadByte(bytes, ref at);
        }

        uint size = BinaryPrimitives.TryReadUInt32BigEndian(bytes[at..], out uint read) ? read : throw EndsEarly();
        at += sizeof(uint);
        return size;
    }

    private static byte ReadByte(ReadOnlySpan<byte> bytes, ref int at) => at < bytes.Length ? bytes[at++] : throw EndsEarly();

    private static Amqp10Exception EndsEarly() => Amqp10Exception.Decode("a value ends too early");

    /// <summary>A message has dozens of values. So this method gets the span only once, and slices the memory last.</summary>
    private Value ReadNext()
    {
        // This check ensures that the time of a loop over the elements grows only with the received bytes.
        if (HasTooManyElements)
        {
            throw Amqp10Exception.Decode($"an array has more than {Value.MaxDepth} elements without bytes");
        }

        _count--;
        ReadOnlyMemory<byte> start = _rest;
        ReadOnlySpan<byte> bytes = start.Span;
        int at = 0;
        Descriptor descriptor = _elementDescriptor;
        FormatCode code = _elementCode ?? ReadConstructor(bytes, ref at, out descriptor);
        int length = ReadLength(bytes, ref at, code);
        _rest = start[(at + length)..];
        return new Value(code, start.Slice(at, length))
        {
            Descriptor = descriptor,
            Encoded = _elementCode is null ? start[..(at + length)] : default,
        };
    }

    /// <summary>A described value may be described again. The first descriptor says what the value is.</summary>
    /// <param name="bytes">The span of <see cref="Rest"/>.</param>
    private readonly FormatCode ReadConstructor(ReadOnlySpan<byte> bytes, ref int at, out Descriptor descriptor)
    {
        descriptor = Descriptor.None;
        FormatCode code;
        for (int depth = 0; (code = (FormatCode)ReadByte(bytes, ref at)) == FormatCode.Described; depth++)
        {
            if (depth == Value.MaxDepth)
            {
                throw new Amqp10Exception(Conditions.DecodeError, $"a value has more than {Value.MaxDepth} descriptors");
            }

            var own = (FormatCode)ReadByte(bytes, ref at);
            int length = ReadLength(bytes, ref at, own);
            Descriptor named = own == FormatCode.SmallULong ? Descriptors.Of(bytes[at])
                : Descriptors.Of(new Value(own, _rest.Slice(at, length)));
            descriptor = descriptor == Descriptor.None ? named : descriptor;
            at += length;
        }

        return code;
    }
}
