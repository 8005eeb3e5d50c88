namespace RaftMQ.Storage.Transfer;

/// <summary>The type of a frame. The values are part of the format.</summary>
internal enum FrameType : byte
{
    /// <summary>The header of the snapshot file.</summary>
    Header = 1,

    /// <summary>A chunk of the state.</summary>
    State = 2,

    /// <summary>A part of a log entry that the state needs.</summary>
    EntryPart = 3,

    /// <summary>The last frame, with the number of entry parts.</summary>
    End = 4,
}

/// <summary>
/// The transfer format of a snapshot (FORMAT.md). Each frame has: length (4 bytes), checksum (4), type (1), payload. The checksum
/// covers type and payload, and is seeded with the checksum of the previous frame. So frames of different snapshots cannot be
/// mixed.
/// </summary>
internal static class TransferFrame
{
    public const int HeaderBytes = 9;

    /// <summary>
    /// The maximum size of the payload of a frame in bytes: enough for an entry part that contains a whole log entry.
    /// </summary>
    public const int MaxPayloadBytes = LogEntry.MaxPayloadBytes + EntryPartHeaderBytes;

    /// <summary>The size of the index and offset fields that precede the bytes of an entry part.</summary>
    private const int EntryPartHeaderBytes = 12;

    /// <summary>The size of the frame that carries a part.</summary>
    public static long BytesOf(in EntryPart part) => HeaderBytes + EntryPartHeaderBytes + part.Length;

    /// <summary>Returns a frame as a new array.</summary>
    /// <param name="lastCrc">In: the checksum of the previous frame, or zero. Out: the checksum of this frame.</param>
    public static byte[] Of(FrameType type, ReadOnlySpan<byte> payload, ref uint lastCrc)
    {
        byte[] bytes = new byte[HeaderBytes + payload.Length];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, payload.Length);
        bytes[8] = (byte)type;
        payload.CopyTo(bytes.AsSpan(HeaderBytes));
        lastCrc = Crc32C.Compute(lastCrc, bytes.AsSpan(8));
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(4), lastCrc);
        return bytes;
    }

    public static byte[] Of(in EntryPart part, ReadOnlySpan<byte> content, ref uint lastCrc)
    {
        byte[] bytes = new byte[EntryPartHeaderBytes + content.Length];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, part.Entry.Value);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(8), part.Offset);
        content.CopyTo(bytes.AsSpan(EntryPartHeaderBytes));
        return Of(FrameType.EntryPart, bytes, ref lastCrc);
    }

    /// <summary>Returns the length of the frame that begins with these bytes. Null if there are not enough bytes.</summary>
    /// <exception cref="FormatException">The length is invalid.</exception>
    public static int? LengthOf(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < HeaderBytes)
        {
            return null;
        }

        int payload = BinaryPrimitives.ReadInt32LittleEndian(bytes);
        return payload is >= 0 and <= MaxPayloadBytes
            ? HeaderBytes + payload
            : throw new FormatException($"a part of the snapshot would have {payload} bytes");
    }

    /// <summary>Reads a complete frame.</summary>
    /// <exception cref="FormatException">The checksum of the frame is wrong.</exception>
    public static FrameType Read(ReadOnlySpan<byte> frame, ref uint lastCrc, out ReadOnlySpan<byte> payload)
    {
        lastCrc = Crc32C.Compute(lastCrc, frame[8..]);
        payload = frame[HeaderBytes..];
        return BinaryPrimitives.ReadUInt32LittleEndian(frame[4..]) == lastCrc
            ? (FrameType)frame[8]
            : throw new FormatException("a part of the snapshot is damaged");
    }

    /// <exception cref="FormatException">The payload is no header of a snapshot.</exception>
    public static SnapshotMetadata ReadHeader(ReadOnlySpan<byte> payload) =>
        ReadHeaderOfAnyFormat(payload) ?? throw new FormatException("the snapshot has the format of a later release");

    /// <returns>Null if the header is intact, but has a format that this program does not know.</returns>
    /// <exception cref="FormatException">The payload is no header of a snapshot.</exception>
    public static SnapshotMetadata? ReadHeaderOfAnyFormat(ReadOnlySpan<byte> payload)
    {
        uint otherVersion = 0;
        bool isWhole = payload.Length >= SnapshotHeader.FixedBytes && SnapshotHeader.LengthOf(payload) == payload.Length;
        SnapshotMetadata? metadata = isWhole ? SnapshotHeader.Read(payload, out _, out otherVersion) : null;
        return metadata is null && otherVersion == 0 ? throw new FormatException("the snapshot has no valid header") : metadata;
    }

    /// <summary>Reads a part of a log entry.</summary>
    /// <exception cref="FormatException">The data is too short.</exception>
    public static EntryPart ReadEntryPart(ReadOnlySpan<byte> payload, out ReadOnlySpan<byte> content)
    {
        if (payload.Length < EntryPartHeaderBytes)
        {
            throw new FormatException("a part of an entry in the snapshot is too short");
        }

        content = payload[EntryPartHeaderBytes..];
        var entry = new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(payload));
        return new EntryPart(entry, BinaryPrimitives.ReadInt32LittleEndian(payload[8..]), content.Length);
    }
}
