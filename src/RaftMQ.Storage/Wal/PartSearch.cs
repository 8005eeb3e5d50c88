using RaftMQ.Consensus;

namespace RaftMQ.Storage.Wal;

/// <summary>
/// Extracts the wanted parts from the records that a reader finds. Each record is read only once, even if it contains many parts.
/// </summary>
/// <param name="wanted">The parts, ascending by entry and offset.</param>
/// <param name="into">
/// Receives the bytes of the parts, in the same order. If the limit is reached, the remaining parts are not read.
/// </param>
/// <param name="maxBytes">The search stops after about this many bytes, but never before the first part is found.</param>
internal sealed class PartSearch(IReadOnlyList<EntryPart> wanted, List<ReadOnlyMemory<byte>> into, int maxBytes)
{
    private int _found;
    private long _bytesRead;

    /// <summary>The next part to find. Null when the search ends.</summary>
    public EntryPart? Next { get; private set; } = wanted is [var first, ..] ? first : null;

    /// <summary>Counts the bytes of a record that was read but has no wanted part.</summary>
    public void Skip(in RecordHeader record) => _bytesRead += record.RecordBytes;

    /// <summary>Extracts all wanted parts from a record.</summary>
    /// <returns>False if the next wanted part is missing: it should have been in this record or in an earlier record.</returns>
    public bool Take(in RecordHeader record, ReadOnlySpan<byte> payload)
    {
        _bytesRead += record.RecordBytes;
        var entry = new LogIndex(record.Index);
        int start = record.PartOffset;
        int end = start + payload.Length;
        while (_found < wanted.Count && wanted[_found] is var part
            && part.Entry == entry && part.Offset >= start && part.End <= end)
        {
            into.Add(payload.Slice(part.Offset - start, part.Length).ToArray());
            _found++;
        }

        bool goesOn = _found < wanted.Count && (_found == 0 || _bytesRead < maxBytes);
        Next = goesOn ? wanted[_found] : null;
        bool isInLaterPart = record.Type == RecordType.Part && Next?.Entry == entry && Next?.Offset >= end;
        return Next is null || Next?.Entry > entry || isInLaterPart;
    }
}
