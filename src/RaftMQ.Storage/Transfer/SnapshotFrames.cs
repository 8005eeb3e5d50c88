namespace RaftMQ.Storage.Transfer;

/// <summary>Lazily creates the frames of a snapshot and its bodies, for transfers and backups (FORMAT.md).</summary>
public static class SnapshotFrames
{
    /// <summary>How many bytes of bodies are read from the disk at a time.</summary>
    private const int BytesPerRead = 1024 * 1024;

    /// <summary>Returns the frames in order: header, state, bodies, end.</summary>
    /// <param name="chunks">The chunks of the serialised state.</param>
    /// <param name="live">The bodies that the snapshot needs. They must exist until the last frame has been requested.</param>
    /// <param name="keptUpTo">
    /// Returns the entry up to which the receiver needs no bodies. The value may rise between two frames. Null to send all.
    /// </param>
    public static IEnumerable<byte[]> Of(
        SnapshotMetadata metadata, IEnumerable<ReadOnlyMemory<byte>> chunks, LiveBodies live, PartReader read,
        Func<LogIndex>? keptUpTo = null)
    {
        uint crc = 0;
        yield return TransferFrame.Of(FrameType.Header, SnapshotHeader.Write(metadata, out _), ref crc);
        foreach (ReadOnlyMemory<byte> chunk in chunks)
        {
            yield return TransferFrame.Of(FrameType.State, chunk.Span, ref crc);
        }

        long count = 0;
        foreach ((EntryPart part, ReadOnlyMemory<byte> bytes)
            in Bodies(live, metadata.Last.Index, read, keptUpTo ?? (() => LogIndex.Zero)))
        {
            yield return TransferFrame.Of(part, bytes.Span, ref crc);
            count++;
        }

        byte[] total = new byte[8];
        BinaryPrimitives.WriteInt64LittleEndian(total, count);
        yield return TransferFrame.Of(FrameType.End, total, ref crc);
    }

    private static IEnumerable<(EntryPart Part, ReadOnlyMemory<byte> Bytes)> Bodies(
        LiveBodies live, LogIndex last, PartReader read, Func<LogIndex> keptUpTo)
    {
        bool skips = true;
        while (skips)
        {
            skips = false;
            foreach ((EntryPart part, ReadOnlyMemory<byte> bytes)
                in live.Read(keptUpTo().Next, last, BytesPerRead, read).SelectMany(step => step))
            {
                // Begin a new read after the kept bodies, so that these bodies are not even read from the disk.
                skips = part.Entry <= keptUpTo();
                if (skips)
                {
                    break;
                }

                yield return (part, bytes);
            }
        }
    }
}
