using RaftMQ.Memory;

namespace RaftMQ.Transport.Codec;

/// <summary>
/// Reads the fields that <see cref="WireWriter"/> wrote. Each length is checked against the remaining bytes before memory is
/// allocated.
/// </summary>
internal ref struct WireReader(ReadOnlySpan<byte> bytes)
{
    private ReadOnlySpan<byte> _rest = bytes;

    public readonly int Remaining => _rest.Length;

    public byte Byte() => Take(1)[0];

    public bool Bool()
    {
        byte value = Byte();
        return value switch
        {
            0 => false,
            1 => true,
            _ => throw new PeerProtocolException($"a boolean with the value {value}"),
        };
    }

    /// <summary>Reads a last field that is written only if it is true.</summary>
    public bool OptionalFlag() => _rest is [1] && Bool();

    public ushort UInt16() => BinaryPrimitives.ReadUInt16LittleEndian(Take(sizeof(ushort)));

    public uint UInt32() => BinaryPrimitives.ReadUInt32LittleEndian(Take(sizeof(uint)));

    public ulong UInt64() => BinaryPrimitives.ReadUInt64LittleEndian(Take(sizeof(ulong)));

    public ClusterId Cluster() => new(BinaryPrimitives.ReadUInt128LittleEndian(Take(WireWriter.ClusterBytes)));

    public ServerId Server() => new(new NodeId(UInt32()), UInt64());

    public Term Term() => new(UInt64());

    public LogIndex Index() => new(UInt64());

    public LogPosition Position() => new(Index(), Term());

    public byte[] Bytes(uint count)
    {
        if (count > (uint)_rest.Length)
        {
            throw new PeerProtocolException($"a length of {count} with {_rest.Length} bytes left");
        }

        return LargeArray.CopyOf(Take((int)count));
    }

    public byte[] Rest() => Bytes((uint)_rest.Length);

    /// <summary>Requires that no bytes remain.</summary>
    public readonly void End()
    {
        if (!_rest.IsEmpty)
        {
            throw new PeerProtocolException($"{_rest.Length} bytes after the end of a message");
        }
    }

    private ReadOnlySpan<byte> Take(int count)
    {
        if (count > _rest.Length)
        {
            throw new PeerProtocolException($"a message that is {count - _rest.Length} bytes too short");
        }

        ReadOnlySpan<byte> taken = _rest[..count];
        _rest = _rest[count..];
        return taken;
    }
}
