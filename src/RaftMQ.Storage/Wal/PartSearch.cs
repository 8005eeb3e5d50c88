using RaftMQ.Memory;

namespace RaftMQ.Storage.Wal;

/// <summary>
/// Reads parts of entries from segments and body files, without reading the rest of these entries
/// (src/RaftMQ.Storage/README.md#block-checksums). In each file, the search first follows the record headers to locate the parts.
/// Then it reads and verifies only their blocks.
/// </summary>
/// <param name="wanted">The parts, ascending by entry and offset.</param>
/// <param name="into">
/// Receives the bytes of the parts, in the same order. If the limit is reached, the remaining parts are not read.
/// </param>
/// <param name="maxBytes">The search stops after about this many bytes, but never before the first part is found.</param>
internal sealed class PartSearch(IReadOnlyList<EntryPart> wanted, List<ReadOnlyMemory<byte>> into, int maxBytes)
{
    private const int BlockBytes = BlockChecksums.BlockBytes;

    /// <summary>The maximum size of a read for several parts. Its buffer stays out of the large object heap.</summary>
    private const int MaxJoinedBytes = 64 * 1024;

    /// <summary>Parts that are at most 16 KiB apart share one read of their checksums, which halves the system calls.</summary>
    private const int MaxSkippedChecksumBytes = 256;

    private readonly List<BlockRange> _ranges = [];
    private int _located;
    private long _bytesRead;

    /// <summary>The next part to find. Null when the search ends.</summary>
    public EntryPart? Next { get; private set; } = wanted is [var first, ..] ? first : null;

    /// <summary>Reads the next wanted parts, up to the first part that belongs to another file.</summary>
    /// <param name="pointOf">Where the search for an entry begins; null if the entry belongs to another file.</param>
    /// <param name="isCurrent">False for the record of an entry that was truncated.</param>
    /// <returns>The first part that is missing or damaged, or null.</returns>
    public EntryPart? ReadFrom(
        IFile file, in SegmentHeader header, Func<LogIndex, IndexPoint?> pointOf, Func<RecordHeader, bool> isCurrent)
    {
        _ranges.Clear();
        AnnounceHeaders(file, pointOf);
        if (!Locate(new SegmentReader(file, header, RecordHeader.Size), pointOf, isCurrent))
        {
            return Next;
        }

        List<RangeGroup> groups = GroupRanges();
        if (_ranges.Count > 1)
        {
            _ranges.ForEach(range => file.Prefetch(range.DataOffset, range.Length));
            groups.ForEach(group => file.Prefetch(group.ChecksumOffset, group.ChecksumBytes));
        }

        foreach (RangeGroup group in groups)
        {
            byte[] checksums = new byte[group.ChecksumBytes];
            bool hasChecksums = file.Read(group.ChecksumOffset, checksums) == checksums.Length;
            foreach (BlockRange range in CollectionsMarshal.AsSpan(_ranges)[group.FirstRange..group.EndRange])
            {
                if (!hasChecksums || !TryRead(file, range, checksums.AsSpan(range.ChecksumOffset - group.ChecksumOffset)))
                {
                    return wanted[range.FirstPart];
                }
            }
        }

        return null;
    }

    /// <summary>
    /// Prefetches the record headers, so that the disk reads them in parallel. <see cref="Locate"/> alone would read them one by
    /// one.
    /// </summary>
    private void AnnounceHeaders(IFile file, Func<LogIndex, IndexPoint?> pointOf)
    {
        (int lastOffset, long bytes) = (0, _bytesRead);
        for (int i = _located; i < wanted.Count && bytes < maxBytes && pointOf(wanted[i].Entry) is { } point; i++)
        {
            bytes += wanted[i].Length;
            if (point.Offset != lastOffset)
            {
                file.Prefetch(lastOffset = point.Offset, RecordHeader.Size);
            }
        }
    }

    /// <returns>False if the part <see cref="Next"/> is missing.</returns>
    private bool Locate(SegmentReader reader, Func<LogIndex, IndexPoint?> pointOf, Func<RecordHeader, bool> isCurrent)
    {
        while (Next is { } next && pointOf(next.Entry) is { } point)
        {
            if (point.Offset >= reader.End)
            {
                reader.Seek(point.Offset, point.PreviousCrc, point.UnitStart);
            }

            if (!reader.TryNextHeader(out RecordHeader record))
            {
                return false;
            }

            // A header is small, but the disk reads its whole page.
            _bytesRead += Math.Min(record.RecordBytes, Page.Bytes);
            if (record.HasEntry && record.Index == next.Entry.Value && isCurrent(record))
            {
                LocateIn(record, reader.RecordOffset);
            }
        }

        return true;
    }

    /// <summary>Adds the ranges for all wanted parts in a record. Neighbouring parts share a range.</summary>
    private void LocateIn(in RecordHeader record, int recordOffset)
    {
        int origin = record.PartOffset;
        for (; _located < wanted.Count && wanted[_located] is var part && part.Entry.Value == record.Index
            && part.Offset >= origin && part.End <= origin + record.Length; _located++)
        {
            int start = (part.Offset - origin) / BlockBytes * BlockBytes;
            int end = Math.Min(record.Length, (part.End - origin + BlockBytes - 1) / BlockBytes * BlockBytes);
            if (_ranges is [.., var last] && last.RecordOffset == recordOffset && start <= last.End
                && end - last.Start <= Math.Max(MaxJoinedBytes, last.Length))
            {
                _bytesRead += Math.Max(0, end - last.End);
                _ranges[^1] = last with { End = Math.Max(last.End, end), Parts = last.Parts + 1 };
            }
            else
            {
                _bytesRead += end - start;
                _ranges.Add(new BlockRange(record, recordOffset, start, end, _located, Parts: 1));
            }
        }

        Next = _located < wanted.Count && (_located == 0 || _bytesRead < maxBytes) ? wanted[_located] : null;
    }

    private List<RangeGroup> GroupRanges()
    {
        List<RangeGroup> groups = [];
        for (int i = 0; i < _ranges.Count; i++)
        {
            BlockRange range = _ranges[i];
            int end = range.ChecksumOffset + BlockChecksums.BytesFor(range.Length);
            if (groups is [.., var last] && _ranges[i - 1].RecordOffset == range.RecordOffset
                && range.ChecksumOffset - last.ChecksumEnd <= MaxSkippedChecksumBytes)
            {
                groups[^1] = last with { EndRange = i + 1, ChecksumEnd = Math.Max(last.ChecksumEnd, end) };
            }
            else
            {
                groups.Add(new RangeGroup(i, i + 1, range.ChecksumOffset, end));
            }
        }

        return groups;
    }

    /// <param name="checksums">They begin with the checksum of the range's first block.</param>
    private bool TryRead(IFile file, in BlockRange range, ReadOnlySpan<byte> checksums)
    {
        byte[] data = LargeArray.Allocate(range.Length);
        if (file.Read(range.DataOffset, data) < data.Length
            || !BlockChecksums.Match(range.Record.HeaderCrc + (uint)(range.Start / BlockBytes), data, checksums))
        {
            return false;
        }

        for (int i = range.FirstPart; i < range.FirstPart + range.Parts; i++)
        {
            // Copy a part that is much smaller than its range. Otherwise a slow client would keep the whole range in memory.
            Memory<byte> part = data.AsMemory(wanted[i].Offset - range.Record.PartOffset - range.Start, wanted[i].Length);
            into.Add(part.Length >= data.Length - (data.Length / 16) ? part : LargeArray.CopyOf(part.Span));
        }

        return true;
    }

    /// <summary>Consecutive blocks of one record that contain consecutive wanted parts.</summary>
    /// <param name="Start">Where the first block begins in the record's payload.</param>
    /// <param name="FirstPart">The position of the first part among the wanted parts.</param>
    private readonly record struct BlockRange(RecordHeader Record, int RecordOffset, int Start, int End, int FirstPart, int Parts)
    {
        public int Length => End - Start;

        public int DataOffset => RecordOffset + RecordHeader.Size + Start;

        public int ChecksumOffset => RecordOffset + RecordHeader.Size + Record.Length + BlockChecksums.BytesFor(Start);
    }

    /// <summary>Consecutive ranges of one record, whose checksums are read together.</summary>
    /// <param name="EndRange">The position after the last of the ranges.</param>
    private readonly record struct RangeGroup(int FirstRange, int EndRange, int ChecksumOffset, int ChecksumEnd)
    {
        public int ChecksumBytes => ChecksumEnd - ChecksumOffset;
    }
}
