namespace RaftMQ.Storage.Bodies;

/// <summary>A live part of an entry, packed into 7 bytes because there may be millions of parts.</summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal readonly struct LivePart
{
    /// <summary>
    /// The alignment of a part's offset in bytes. Two parts are merged if the gap between them is smaller than this size, because
    /// keeping the gap costs less memory and disk space than a second part.
    /// </summary>
    private const int UnitBytes = 256;

    /// <summary>The number of bits for an offset in an entry. An entry may have up to 32 MiB.</summary>
    private const int EndBits = 25;

    private const int UnitBits = EndBits - 8;
    private const int EntryBits = 14;

    /// <summary>
    /// Three bit fields: the highest bit of <see cref="End"/>, <see cref="Entry"/>, and the offset divided by
    /// <see cref="UnitBytes"/>.
    /// </summary>
    private readonly uint _place;
    private readonly ushort _lowEnd;
    private readonly byte _middleEnd;

    public LivePart(int entry, int offset, int end)
    {
        uint highEnd = (uint)(end >> (EndBits - 1)) << (EntryBits + UnitBits);
        _place = highEnd | ((uint)entry << UnitBits) | (uint)(offset / UnitBytes);
        (_lowEnd, _middleEnd) = ((ushort)end, (byte)(end >> 16));
    }

    /// <summary>The number of consecutive entries that one page can span.</summary>
    public static int MaxEntries => 1 << EntryBits;

    /// <summary>The index of the entry, relative to the first index of the page.</summary>
    public int Entry => (int)(_place >> UnitBits) & (MaxEntries - 1);

    /// <summary>Where the part begins in the payload of the entry.</summary>
    public int Offset => (int)(_place & ((1 << UnitBits) - 1)) * UnitBytes;

    public int End => ((int)(_place >> (EntryBits + UnitBits)) << (EndBits - 1)) | (_middleEnd << 16) | _lowEnd;

    public bool IsCloseTo(in LivePart other) =>
        Entry == other.Entry && Math.Max(Offset, other.Offset) - Math.Min(End, other.End) < UnitBytes;

    public LivePart With(in LivePart other) => new(Entry, Math.Min(Offset, other.Offset), Math.Max(End, other.End));
}
