namespace RaftMQ.Storage.Bodies;

/// <summary>
/// The bytes of the log that a snapshot needs, and no others. <see cref="LiveBodies"/> also covers small gaps, in which erased
/// messages may lie. This list exists only during an erasure, and takes about 4 bytes for each message.
/// </summary>
/// <param name="upTo">The last entry of the snapshot.</param>
public sealed class ExactBodies(LogIndex upTo)
{
    private const int EntriesPerPage = 1_024;

    private static readonly Comparer<EntryPart> Order = Comparer<EntryPart>.Create(static (one, other) =>
        (one.Entry.Value, one.Offset, one.Length).CompareTo((other.Entry.Value, other.Offset, other.Length)));

    private readonly Dictionary<ulong, PartList> _pages = [];
    private (ulong Number, EntryPart[] Parts)? _decoded;

    public LogIndex UpTo => upTo;

    /// <summary>Adds a message. Messages may be added in any order, and more than once.</summary>
    public void Add(in EntryPart part)
    {
        ref PartList? page = ref CollectionsMarshal.GetValueRefOrAddDefault(_pages, part.Entry.Value / EntriesPerPage, out _);
        page ??= new PartList();
        page.Add(part);
    }

    /// <summary>Returns the bytes of a part with zeros outside the messages. Call this in the order of the entries.</summary>
    public ReadOnlyMemory<byte> Clean(in EntryPart part, ReadOnlyMemory<byte> bytes)
    {
        if (part.Entry > upTo)
        {
            return bytes;
        }

        byte[] clean = new byte[bytes.Length];
        EntryPart[] messages = PartsOfPage(part.Entry.Value / EntriesPerPage);
        int found = Array.BinarySearch(messages, part with { Length = 0 }, Order);

        // A message that begins before the part belongs to another part, so its end may be cleared here.
        foreach (EntryPart message in messages.AsSpan(found < 0 ? ~found : found))
        {
            if (message.Entry != part.Entry || message.Offset >= part.End)
            {
                break;
            }

            int start = message.Offset - part.Offset;
            bytes.Span[start..Math.Min(bytes.Length, start + message.Length)].CopyTo(clean.AsSpan(start));
        }

        return clean;
    }

    private EntryPart[] PartsOfPage(ulong number)
    {
        if (_decoded?.Number != number)
        {
            EntryPart[] parts = [.. _pages.GetValueOrDefault(number)?.Parts(number * EntriesPerPage).Distinct() ?? []];
            Array.Sort(parts, Order);
            _decoded = (number, parts);
        }

        return _decoded.Value.Parts;
    }

    /// <summary>Each part is three numbers of variable length. If possible, the offset counts from the previous end.</summary>
    private sealed class PartList
    {
        private readonly List<byte> _bytes = [];
        private EntryPart _last;

        public void Add(in EntryPart part)
        {
            bool continues = part.Entry == _last.Entry && part.Offset >= _last.End;
            Write(continues ? 0 : 1 + (int)(part.Entry.Value % EntriesPerPage));
            Write(continues ? part.Offset - _last.End : part.Offset);
            Write(part.Length);
            _last = part;
        }

        public IEnumerable<EntryPart> Parts(ulong firstEntry)
        {
            using var reader = new BinaryReader(new MemoryStream([.. _bytes]));
            EntryPart part = default;
            while (reader.BaseStream.Position < _bytes.Count)
            {
                int entry = reader.Read7BitEncodedInt();
                int offset = reader.Read7BitEncodedInt();
                int length = reader.Read7BitEncodedInt();
                part = entry == 0
                    ? new EntryPart(part.Entry, part.End + offset, length)
                    : new EntryPart(new LogIndex(firstEntry + (ulong)entry - 1), offset, length);
                yield return part;
            }
        }

        private void Write(int number)
        {
            for (; number > 0x7F; number >>= 7)
            {
                _bytes.Add((byte)(number | 0x80));
            }

            _bytes.Add((byte)number);
        }
    }
}
