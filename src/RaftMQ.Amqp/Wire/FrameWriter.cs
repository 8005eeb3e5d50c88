namespace RaftMQ.Amqp.Wire;

internal sealed class FrameWriter
{
    private const int InitialBytes = 256;
    private const int LargestKeptBytes = 256 * 1024;
    private const int LengthAt = 3;

    private byte[] _bytes = new byte[InitialBytes];
    private int _frame;

    public int Count { get; private set; }

    public ReadOnlyMemory<byte> Written => _bytes.AsMemory(0, Count);

    /// <summary>Discards the written bytes. The memory of a large message is released.</summary>
    public void Clear()
    {
        Count = 0;
        _bytes = _bytes.Length > LargestKeptBytes ? new byte[InitialBytes] : _bytes;
    }

    /// <summary>Returns a frame with one method, in an array of exactly the frame's size.</summary>
    /// <param name="channel">The channel; 0 for the connection itself.</param>
    public static ReadOnlyMemory<byte> Method(ushort channel, AmqpMethod method, Action<FrameWriter>? arguments = null)
    {
        var writer = new FrameWriter();
        writer.BeginMethod(channel, method);
        arguments?.Invoke(writer);
        writer.EndFrame();
        return writer.Written.ToArray();
    }

    public void BeginMethod(ushort channel, AmqpMethod method)
    {
        BeginFrame(FrameType.Method, channel);
        Long((uint)method);
    }

    /// <summary>Writes the content frames of a message: the header, and the body in as many frames as needed.</summary>
    /// <param name="properties">The properties in AMQP's encoding; empty for none.</param>
    /// <param name="maxFrameBytes">The negotiated maximum size of a frame.</param>
    public void Content(ushort channel, ReadOnlySpan<byte> properties, ReadOnlySpan<byte> body, int maxFrameBytes)
    {
        ContentHeader(channel, properties, body.Length);
        Body(channel, body, 0, body.Length, maxFrameBytes);
    }

    /// <summary>Writes the content header of a message. An empty span means that the message has no properties.</summary>
    public void ContentHeader(ushort channel, ReadOnlySpan<byte> properties, int bodyBytes)
    {
        BeginFrame(FrameType.Header, channel);
        Short(AmqpClass.Basic);
        Short(0);
        LongLong((ulong)bodyBytes);
        Bytes(properties.IsEmpty ? [0, 0] : properties);
        EndFrame();
    }

    /// <summary>Writes a range of the body, with its framing. The range may begin and end within a frame.</summary>
    public void Body(ushort channel, ReadOnlySpan<byte> body, int from, int to, int maxFrameBytes)
    {
        // Grow the buffer once, so that a large body gets an array of its size, not of the next power of two.
        int max = maxFrameBytes - Frame.OverheadBytes;
        Grow(to - from + ((((to - from) / max) + 2) * Frame.OverheadBytes));
        while (from < to)
        {
            int frameEnd = Math.Min(from - (from % max) + max, body.Length);
            if (from % max == 0)
            {
                Octet((byte)FrameType.Body);
                Short(channel);
                Long((uint)(frameEnd - from));
            }

            int end = Math.Min(frameEnd, to);
            Bytes(body[from..end]);
            from = end;
            if (end == frameEnd)
            {
                Octet(Frame.End);
            }
        }
    }

    public void BeginFrame(FrameType type, ushort channel)
    {
        _frame = Count;
        Octet((byte)type);
        Short(channel);
        Long(0);
    }

    public void EndFrame()
    {
        BinaryPrimitives.WriteInt32BigEndian(_bytes.AsSpan(_frame + LengthAt), Count - _frame - Frame.HeaderBytes);
        Octet(Frame.End);
    }

    public void Octet(byte value) => Reserve(1)[0] = value;

    public void Flag(bool value) => Octet(value ? (byte)1 : (byte)0);

    public void Short(ushort value) => BinaryPrimitives.WriteUInt16BigEndian(Reserve(sizeof(ushort)), value);

    public void Long(uint value) => BinaryPrimitives.WriteUInt32BigEndian(Reserve(sizeof(uint)), value);

    public void LongLong(ulong value) => BinaryPrimitives.WriteUInt64BigEndian(Reserve(sizeof(ulong)), value);

    public void SetLongLong(int at, ulong value) => BinaryPrimitives.WriteUInt64BigEndian(_bytes.AsSpan(at), value);

    public void Bytes(ReadOnlySpan<byte> value) => value.CopyTo(Reserve(value.Length));

    /// <summary>Writes at most 255 bytes, with a length prefix of 1 byte.</summary>
    public void ShortBytes(ReadOnlySpan<byte> value)
    {
        Octet((byte)value.Length);
        Bytes(value);
    }

    /// <summary>Writes a text, truncated to 255 bytes.</summary>
    public void ShortText(string value) => ShortBytes(Encode(value).Span);

    /// <summary>Encodes a text for <see cref="ShortBytes"/>, truncated to 255 bytes.</summary>
    public static ReadOnlyMemory<byte> Encode(string value)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(value);
        return bytes.AsMemory(0, Math.Min(bytes.Length, byte.MaxValue));
    }

    /// <summary>Writes bytes with a length prefix of 4 bytes.</summary>
    public void LongBytes(ReadOnlySpan<byte> value)
    {
        Long((uint)value.Length);
        Bytes(value);
    }

    private void Grow(int bytes)
    {
        if (bytes > _bytes.Length - Count)
        {
            Array.Resize(ref _bytes, Math.Max(_bytes.Length * 2, Count + bytes));
        }
    }

    private Span<byte> Reserve(int bytes)
    {
        Grow(bytes);
        Count += bytes;
        return _bytes.AsSpan(Count - bytes, bytes);
    }
}
