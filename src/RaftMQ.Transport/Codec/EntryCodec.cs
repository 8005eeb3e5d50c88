namespace RaftMQ.Transport.Codec;

/// <summary>
/// Encodes a log entry inside a message. The index is not sent, because the entries are contiguous and the message states where
/// they start.
/// </summary>
internal static class EntryCodec
{
    /// <summary>The size of an entry without its payload.</summary>
    public const int FixedBytes = sizeof(ulong) + sizeof(byte) + sizeof(long) + sizeof(uint);

    public static int Size(in LogEntry entry) => FixedBytes + entry.Payload.Length;

    public static void Write(ref WireWriter writer, in LogEntry entry)
    {
        writer.UInt64(entry.Term.Value);
        writer.Byte((byte)entry.Kind);
        writer.UInt64((ulong)entry.Time.Milliseconds);
        writer.UInt32((uint)entry.Payload.Length);
        writer.Bytes(entry.Payload.Span);
    }

    /// <summary>
    /// Reads one entry, and copies its payload to a separate array. With one array for the whole frame, one long-lived entry
    /// would keep hundreds of other entries in memory. Also, a large array is freed only by a full garbage collection.
    /// </summary>
    public static LogEntry Read(ref WireReader reader, LogIndex index)
    {
        Term term = reader.Term();
        var kind = (EntryKind)reader.Byte();
        if (kind is < EntryKind.Bootstrap or > EntryKind.Membership)
        {
            throw new PeerProtocolException($"an entry of the unknown kind {(byte)kind}");
        }

        var time = new LogTime((long)reader.UInt64());
        return new LogEntry(index, term, kind, time, reader.Bytes(reader.UInt32()));
    }
}
