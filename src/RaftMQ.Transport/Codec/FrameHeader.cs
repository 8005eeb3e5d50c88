using RaftMQ.Storage.Checksums;

namespace RaftMQ.Transport.Codec;

/// <summary>The first 32 bytes of every frame.</summary>
/// <param name="Cluster">The sender's cluster at the time of sending, or none.</param>
internal readonly record struct FrameHeader(int BodyBytes, FrameType Type, ClusterId Cluster)
{
    public const int Size = 32;

    private const int ChecksumBytes = sizeof(uint);
    private const int LengthAt = 4;
    private const int TypeAt = 8;
    private const int ReservedAt = 9;
    private const int GroupAt = 12;
    private const int ClusterAt = 16;

    public int FrameBytes => Size + BodyBytes;

    /// <summary>Writes the header without the checksum. <see cref="Seal"/> adds the checksum when the body is complete.</summary>
    public void Write(Span<byte> frame)
    {
        frame[..ClusterAt].Clear();
        BinaryPrimitives.WriteInt32LittleEndian(frame[LengthAt..], BodyBytes);
        frame[TypeAt] = (byte)Type;
        BinaryPrimitives.WriteUInt128LittleEndian(frame[ClusterAt..], Cluster.Value);
    }

    /// <summary>Writes the checksum of a complete frame.</summary>
    public static void Seal(Span<byte> frame) =>
        BinaryPrimitives.WriteUInt32LittleEndian(frame, Crc32C.Compute(0, frame[ChecksumBytes..]));

    /// <summary>Writes the checksums of consecutive frames.</summary>
    public static void SealAll(Span<byte> frames)
    {
        while (!frames.IsEmpty)
        {
            int length = Size + BinaryPrimitives.ReadInt32LittleEndian(frames[LengthAt..]);
            Seal(frames[..length]);
            frames = frames[length..];
        }
    }

    /// <summary>
    /// Reads a header and checks the length against the limit. Any field, including the length, may be wrong until
    /// <see cref="Verify"/> has succeeded.
    /// </summary>
    /// <exception cref="PeerProtocolException">The frame would be larger than <paramref name="maxFrameBytes"/>.</exception>
    public static FrameHeader Read(ReadOnlySpan<byte> frame, int maxFrameBytes)
    {
        uint bodyBytes = BinaryPrimitives.ReadUInt32LittleEndian(frame[LengthAt..]);
        if (bodyBytes > (uint)Math.Max(0, maxFrameBytes - Size))
        {
            throw new PeerProtocolException($"a frame with a body of {bodyBytes} bytes; a frame may have {maxFrameBytes} bytes");
        }

        var cluster = new ClusterId(BinaryPrimitives.ReadUInt128LittleEndian(frame[ClusterAt..]));
        return new FrameHeader((int)bodyBytes, (FrameType)frame[TypeAt], cluster);
    }

    /// <summary>Checks the checksum of a complete frame, and that reserved bytes are zero.</summary>
    /// <exception cref="PeerProtocolException">The checksum is wrong, or a reserved byte is not zero.</exception>
    public static void Verify(ReadOnlySpan<byte> frame)
    {
        uint stored = BinaryPrimitives.ReadUInt32LittleEndian(frame);
        uint actual = Crc32C.Compute(0, frame[ChecksumBytes..]);
        if (stored != actual)
        {
            throw new PeerProtocolException($"a frame with the checksum {stored:x8} instead of {actual:x8}");
        }

        if (frame[ReservedAt..GroupAt].ContainsAnyExcept((byte)0) || frame[GroupAt..ClusterAt].ContainsAnyExcept((byte)0))
        {
            throw new PeerProtocolException("a frame of another group, or with reserved bytes that are not zero");
        }
    }
}
