namespace RaftMQ.Queues.Properties;

/// <summary>Reads AMQP's fields one after the other. Every length is checked against the remaining bytes.</summary>
internal struct FieldReader(ReadOnlyMemory<byte> encoded)
{
    private const int LengthBytes = 4;
    private const int DecimalBytes = 5;

    private ReadOnlyMemory<byte> _rest = encoded;

    public readonly bool IsAtEnd => _rest.IsEmpty;

    public readonly ReadOnlyMemory<byte> Rest => _rest;

    /// <summary>Reads the next name, type and value.</summary>
    /// <returns>False at the end, or if the next field is invalid.</returns>
    public bool TryRead(out Field field)
    {
        field = default;
        if (!TryReadShortText(out ReadOnlyMemory<byte> name) || !TryReadValue(out char type, out ReadOnlyMemory<byte> value))
        {
            return false;
        }

        field = new Field(name, type, value);
        return true;
    }

    public bool TryReadValue(out char type, out ReadOnlyMemory<byte> value)
    {
        (type, value) = (default, default);
        if (!TryTake(1, out ReadOnlyMemory<byte> letter))
        {
            return false;
        }

        type = (char)letter.Span[0];
        return type switch
        {
            'V' => true,
            't' or 'b' or 'B' => TryTake(sizeof(byte), out value),
            's' or 'u' => TryTake(sizeof(short), out value),
            'I' or 'i' or 'f' => TryTake(sizeof(int), out value),
            'D' => TryTake(DecimalBytes, out value),
            'l' or 'L' or 'd' or 'T' => TryTake(sizeof(long), out value),
            'S' or 'x' or 'A' or 'F' => TryReadLongText(out value),
            _ => false,
        };
    }

    /// <summary>Reads up to 255 bytes with a 1-byte length prefix.</summary>
    public bool TryReadShortText(out ReadOnlyMemory<byte> text)
    {
        text = default;
        return TryTake(1, out ReadOnlyMemory<byte> length) && TryTake(length.Span[0], out text);
    }

    /// <summary>Reads bytes with a 4-byte length prefix.</summary>
    public bool TryReadLongText(out ReadOnlyMemory<byte> text)
    {
        text = default;
        return TryTake(LengthBytes, out ReadOnlyMemory<byte> length)
            && TryTake(BinaryPrimitives.ReadUInt32BigEndian(length.Span), out text);
    }

    public bool TryTake(uint count, out ReadOnlyMemory<byte> taken)
    {
        taken = default;
        if (count > (uint)_rest.Length)
        {
            return false;
        }

        taken = _rest[..(int)count];
        _rest = _rest[(int)count..];
        return true;
    }
}
