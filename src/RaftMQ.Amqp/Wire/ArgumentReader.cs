namespace RaftMQ.Amqp.Wire;

/// <param name="payload">The payload of the frame after the class id and the method id.</param>
internal ref struct ArgumentReader(ReadOnlyMemory<byte> payload)
{
    private ReadOnlyMemory<byte> _rest = payload;

    public readonly ReadOnlyMemory<byte> Rest => _rest;

    /// <summary>The method of a frame; <see cref="AmqpMethod.None"/> for other kinds of frames.</summary>
    public static AmqpMethod MethodOf(in Frame frame) =>
        frame.Type == FrameType.Method ? (AmqpMethod)new ArgumentReader(frame.Payload).Long() : AmqpMethod.None;

    public byte Octet() => Take(1).Span[0];

    public ushort Short() => BinaryPrimitives.ReadUInt16BigEndian(Take(sizeof(ushort)).Span);

    public uint Long() => BinaryPrimitives.ReadUInt32BigEndian(Take(sizeof(uint)).Span);

    public ulong LongLong() => BinaryPrimitives.ReadUInt64BigEndian(Take(sizeof(ulong)).Span);

    /// <summary>Reads at most 255 bytes, with a length prefix of 1 byte.</summary>
    public ReadOnlyMemory<byte> ShortBytes() => Take(Octet());

    /// <summary>
    /// Reads the name of a queue or an exchange in a declaration, a binding or a deletion. Line breaks are removed, as in
    /// RabbitMQ.
    /// </summary>
    public byte[] Name() => [.. ShortBytes().ToArray().Where(letter => letter is not ((byte)'\r' or (byte)'\n'))];

    public string ShortText() => Encoding.UTF8.GetString(ShortBytes().Span);

    public ReadOnlyMemory<byte> LongBytes() => Take(Long());

    public FieldTable Table()
    {
        var table = new FieldTable(LongBytes());
        return table.InvalidTail.IsEmpty ? table
            : throw new AmqpException(ReplyCode.SyntaxError, "a field of a table has an unknown type or ends too early");
    }

    private ReadOnlyMemory<byte> Take(uint bytes)
    {
        if (bytes > (uint)_rest.Length)
        {
            throw new AmqpException(ReplyCode.SyntaxError, "the arguments of the method end too early");
        }

        ReadOnlyMemory<byte> taken = _rest[..(int)bytes];
        _rest = _rest[(int)bytes..];
        return taken;
    }
}
