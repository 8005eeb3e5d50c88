namespace RaftMQ.Amqp.Wire;

/// <summary>A frame: type (1 byte), channel (2), length (4), payload, end (1).</summary>
/// <param name="Channel">The channel; 0 for the connection itself.</param>
/// <param name="Payload">Valid until the receive buffer is released.</param>
internal readonly record struct Frame(FrameType Type, ushort Channel, ReadOnlyMemory<byte> Payload)
{
    /// <summary>The bytes of a frame besides its payload.</summary>
    public const int OverheadBytes = HeaderBytes + 1;

    public const byte End = 0xCE;
    public const int HeaderBytes = 7;

    private const int ChannelAt = 1;
    private const int LengthAt = 3;

    /// <summary>Reads the next frame, if it is complete.</summary>
    /// <param name="buffer">The received bytes. The frame is removed from them.</param>
    /// <param name="maxBytes">The negotiated maximum size of a frame.</param>
    /// <param name="join">Copies a frame that is in several pieces into one. By default, such a frame gets a new array.</param>
    /// <exception cref="AmqpException">The bytes are not a valid frame.</exception>
    public static bool TryRead(
        ref ReadOnlySequence<byte> buffer, int maxBytes, out Frame frame,
        Func<ReadOnlySequence<byte>, ReadOnlyMemory<byte>>? join = null)
    {
        frame = default;
        if (buffer.Length < HeaderBytes)
        {
            return false;
        }

        ReadOnlyMemory<byte> first = buffer.First;
        ReadOnlySpan<byte> header = first.Length >= HeaderBytes ? first.Span : buffer.Slice(0, HeaderBytes).ToArray();
        uint length = BinaryPrimitives.ReadUInt32BigEndian(header[LengthAt..]);

        // Only the payload is compared with the limit. Some clients, such as AMQPStorm, forget to count the frame's overhead, and
        // RabbitMQ tolerates that.
        if (length > maxBytes)
        {
            throw new AmqpException(
                ReplyCode.FrameError, $"a frame has {length} bytes; {maxBytes - OverheadBytes} were agreed on");
        }

        if ((FrameType)header[0] is not (FrameType.Method or FrameType.Header or FrameType.Body or FrameType.Heartbeat))
        {
            throw new AmqpException(ReplyCode.FrameError, $"a frame has the unknown type {header[0]}");
        }

        if (buffer.Length < length + OverheadBytes)
        {
            return false;
        }

        int frameBytes = (int)length + OverheadBytes;
        if (first.Length < frameBytes)
        {
            ReadOnlySequence<byte> pieces = buffer.Slice(0, frameBytes);
            first = join?.Invoke(pieces) ?? pieces.ToArray();
        }

        if (first.Span[frameBytes - 1] != End)
        {
            throw new AmqpException(ReplyCode.FrameError, "a frame has no frame-end byte at the position that its size gives");
        }

        ushort channel = BinaryPrimitives.ReadUInt16BigEndian(header[ChannelAt..]);
        frame = new Frame((FrameType)header[0], channel, first.Slice(HeaderBytes, (int)length));
        buffer = buffer.Slice(frameBytes);
        return true;
    }
}

/// <summary>The kinds of frames (AMQP 0-9-1, section 4.2.3).</summary>
internal enum FrameType : byte
{
    Method = 1,
    Header = 2,
    Body = 3,
    Heartbeat = 8,
}
