namespace RaftMQ.Queues.Publishes;

/// <summary>An immutable set of <see cref="Entries.Request.Fence"/> ids, in the order in which they were added.</summary>
public readonly struct FenceSet : IEquatable<FenceSet>
{
    /// <summary>The ids of a full set take 1 KiB, which <see cref="Limits.Footprint.VirtualHost"/> includes.</summary>
    public const int MaxCount = 256;

    /// <summary>Each id has 4 bytes, little-endian. Null for the empty set.</summary>
    private readonly byte[]? _ids;

    private FenceSet(byte[] ids) => _ids = ids;

    public int Count => Encoded.Length / sizeof(uint);

    private ReadOnlySpan<byte> Encoded => _ids;

    public static bool operator ==(FenceSet left, FenceSet right) => left.Equals(right);

    public static bool operator !=(FenceSet left, FenceSet right) => !left.Equals(right);

    public bool Contains(uint id) => MemoryMarshal.Cast<byte, uint>(Encoded)
        .Contains(BitConverter.IsLittleEndian ? id : BinaryPrimitives.ReverseEndianness(id));

    public FenceSet With(uint id)
    {
        byte[] ids = [.. Encoded, 0, 0, 0, 0];
        BinaryPrimitives.WriteUInt32LittleEndian(ids.AsSpan(Encoded.Length), id);
        return new FenceSet(ids);
    }

    public bool Equals(FenceSet other) => Encoded.SequenceEqual(other.Encoded);

    public override bool Equals(object? obj) => obj is FenceSet other && Equals(other);

    public override int GetHashCode() => Count;

    public override string ToString() => Convert.ToHexString(Encoded);

    internal static FenceSet Read(ref Entries.PayloadReader reader)
    {
        int count = (int)reader.Number(MaxCount);
        reader.Require(count > 0);
        return new FenceSet(reader.Bytes(count * sizeof(uint)).ToArray());
    }

    internal void Write(Entries.PayloadWriter writer)
    {
        writer.Number(Count);
        writer.Bytes(Encoded);
    }
}
