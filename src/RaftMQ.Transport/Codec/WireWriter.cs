namespace RaftMQ.Transport.Codec;

/// <summary>Writes fields in sequence, little-endian. The caller calculates the size; a wrong size causes an exception.</summary>
internal ref struct WireWriter(Span<byte> bytes)
{
    public const int ServerBytes = sizeof(uint) + sizeof(ulong);
    public const int ClusterBytes = 16;
    public const int PositionBytes = sizeof(ulong) + sizeof(ulong);

    private Span<byte> _rest = bytes;

    public readonly int Remaining => _rest.Length;

    public void Byte(byte value)
    {
        _rest[0] = value;
        _rest = _rest[1..];
    }

    public void Bool(bool value) => Byte(value ? (byte)1 : (byte)0);

    public void UInt16(ushort value)
    {
        BinaryPrimitives.WriteUInt16LittleEndian(_rest, value);
        _rest = _rest[sizeof(ushort)..];
    }

    public void UInt32(uint value)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(_rest, value);
        _rest = _rest[sizeof(uint)..];
    }

    public void UInt64(ulong value)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(_rest, value);
        _rest = _rest[sizeof(ulong)..];
    }

    public void Cluster(ClusterId cluster)
    {
        BinaryPrimitives.WriteUInt128LittleEndian(_rest, cluster.Value);
        _rest = _rest[ClusterBytes..];
    }

    public void Server(ServerId server)
    {
        UInt32(server.Node.Value);
        UInt64(server.Incarnation);
    }

    public void Position(LogPosition position)
    {
        UInt64(position.Index.Value);
        UInt64(position.Term.Value);
    }

    public void Bytes(ReadOnlySpan<byte> value)
    {
        value.CopyTo(_rest);
        _rest = _rest[value.Length..];
    }
}
