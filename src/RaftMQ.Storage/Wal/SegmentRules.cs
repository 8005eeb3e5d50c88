namespace RaftMQ.Storage.Wal;

/// <summary>A damaged or unexpected place in a file.</summary>
/// <param name="What">The description of the problem, as a sentence fragment.</param>
internal readonly record struct Flaw(long Offset, string What);

/// <summary>The rules for a valid segment file (FORMAT.md), shared by the log walker and by scrubbing.</summary>
internal static class SegmentRules
{
    /// <summary>Reads and checks the header of a segment file.</summary>
    /// <param name="header">Null if the header is damaged.</param>
    /// <returns>The error in the file, or null.</returns>
    /// <exception cref="StorageRefusedException">The segment has a newer format.</exception>
    public static Flaw? ReadHeader(IFile file, string name, string folder, out SegmentHeader? header)
    {
        header = HeaderOf(file, name, folder);
        if (header is not { } whole)
        {
            return new Flaw(0, "the header of the segment is damaged");
        }

        ulong expected = SegmentName.SequenceOf(name)!.Value;
        if (whole.Sequence != expected)
        {
            return new Flaw(0, $"the header says segment {whole.Sequence}, so segment {expected} of the log is missing");
        }

        return file.Length == whole.SegmentBytes
            ? null
            : new Flaw(
                Math.Min(file.Length, whole.SegmentBytes),
                $"the file has {file.Length} bytes and should have {whole.SegmentBytes}");
    }

    /// <summary>Reads the header of a segment or body file. Returns null if the header is damaged.</summary>
    /// <exception cref="StorageRefusedException">The file has a newer format.</exception>
    public static SegmentHeader? HeaderOf(IFile file, string name, string folder)
    {
        Span<byte> bytes = stackalloc byte[SegmentHeader.Size];
        bytes.Clear();
        file.Read(0, bytes);
        if (SegmentHeader.TryRead(bytes, out SegmentHeader header, out uint newerVersion))
        {
            return header;
        }

        return newerVersion == 0
            ? null
            : throw new StorageRefusedException(
                $"{name} in {folder} has format {newerVersion}, and this program supports format {SegmentHeader.Version}: "
                + "use the newer program");
    }

    /// <summary>Checks that the segment really ends after the last valid record.</summary>
    /// <param name="reader">The reader that found no more records.</param>
    /// <param name="stated">
    /// The end of this segment according to the next segment's header. Null for the last segment, which may end with an
    /// incomplete write.
    /// </param>
    /// <returns>The error, or null if the end is valid. An incomplete write at the end of the log is valid.</returns>
    public static Flaw? ValidateEnd(SegmentReader reader, in SegmentHeader header, SegmentEnd? stated)
    {
        if (reader.End == Page.Bytes)
        {
            return new Flaw(Page.Bytes, "the first record of the segment is damaged");
        }

        if (stated is { } end)
        {
            var found = new SegmentEnd(header.Id, reader.End, reader.LastCrc);
            return found == end
                ? null
                : new Flaw(reader.End, $"according to the next segment, this one ends at offset {end.Offset}");
        }

        if (reader.ProvesThatDataIsMissing(out int proof))
        {
            return new Flaw(reader.End, $"a durable record is damaged: a later write at offset {proof} proves it was synced");
        }

        return null;
    }
}
