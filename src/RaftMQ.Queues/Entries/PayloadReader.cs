using System.Text.Unicode;

namespace RaftMQ.Queues.Entries;

/// <summary>
/// Reads what <see cref="PayloadWriter"/> wrote, and checks every length. After a truncated or invalid field,
/// <see cref="IsValid"/> is false and all further fields read as empty.
/// </summary>
internal ref struct PayloadReader
{
    private readonly ReadOnlyMemory<byte> _memory;
    private readonly ReadOnlySpan<byte> _bytes;

    public PayloadReader(ReadOnlyMemory<byte> memory, int start = 0)
    {
        _memory = memory;
        _bytes = memory.Span;
        Offset = start;
    }

    public bool IsValid { get; private set; } = true;

    /// <summary>Where the next field begins.</summary>
    public int Offset { get; private set; }

    public readonly bool IsAtEnd => Offset == _bytes.Length;

    public readonly int Length => _bytes.Length;

    public void Require(bool condition) => IsValid &= condition;

    public byte Byte()
    {
        int offset = Offset;
        if (!IsValid || (uint)offset >= (uint)_bytes.Length)
        {
            IsValid = false;
            return 0;
        }

        Offset = offset + 1;
        return _bytes[offset];
    }

    public bool Flag()
    {
        byte value = Byte();
        Require(value <= 1);
        return value == 1;
    }

    /// <summary>Reads two flags from one byte.</summary>
    public (bool First, bool Second) Flags()
    {
        (bool first, bool second, bool third) = ThreeFlags();
        Require(!third);
        return (first, second);
    }

    public (bool First, bool Second, bool Third) ThreeFlags()
    {
        byte value = Byte();
        Require(value <= 7);
        return ((value & 1) != 0, (value & 2) != 0, (value & 4) != 0);
    }

    /// <summary>Reads a number from 0 to <paramref name="max"/>.</summary>
    public long Number(long max)
    {
        ulong value = Unsigned();
        Require(value <= (ulong)max);
        return IsValid ? (long)value : 0;
    }

    public long SignedNumber()
    {
        ulong value = Unsigned();
        return (long)(value >> 1) ^ -(long)(value & 1);
    }

    /// <summary>Reads a number of up to 32 bits that was written as a <see cref="PayloadWriter.Number"/>.</summary>
    public uint SmallNumber() => (uint)Number(uint.MaxValue);

    public uint UInt32() => Take(sizeof(uint)) is { Length: > 0 } taken ? BinaryPrimitives.ReadUInt32LittleEndian(taken) : 0;

    public ulong UInt64() => Take(sizeof(ulong)) is { Length: > 0 } taken ? BinaryPrimitives.ReadUInt64LittleEndian(taken) : 0;

    public ReadOnlyMemory<byte> Bytes(int count)
    {
        Take(count);
        return IsValid ? _memory.Slice(Offset - count, count) : default;
    }

    public ReadOnlyMemory<byte> ShortBytes() => Bytes(Byte());

    public Utf8Text Text() => new(ShortBytes());

    /// <summary>
    /// Reads a field table. The bytes are copied, so that the table does not keep the memory of the whole entry alive.
    /// </summary>
    public FieldTable Table(int maxBytes) => new(Bytes((int)Number(maxBytes)).ToArray());

    public string String(int maxBytes = byte.MaxValue)
    {
        ReadOnlySpan<byte> bytes = Take((int)Number(maxBytes));
        Require(Utf8.IsValid(bytes));
        return Encoding.UTF8.GetString(bytes);
    }

    public QueueName Name()
    {
        uint virtualHost = SmallNumber();
        return new QueueName(ShortBytes(), virtualHost);
    }

    /// <summary>All bytes from <paramref name="start"/> up to the current <see cref="Offset"/>.</summary>
    public readonly ReadOnlyMemory<byte> Since(int start) => _memory[start..Offset];

    private ulong Unsigned()
    {
        ulong value = Byte();
        return value < 0x80 ? value : UnsignedFrom(value & 0x7F);
    }

    /// <summary>Reads the remaining bytes of a multi-byte number.</summary>
    private ulong UnsignedFrom(ulong value)
    {
        for (int shift = 7; shift < 64; shift += 7)
        {
            byte next = Byte();
            value |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80)
            {
                // Nine bytes carry 63 bits, so the tenth byte of a 64-bit varint must be 0 or 1.
                Require(shift < 63 || next <= 1);
                return value;
            }
        }

        IsValid = false;
        return 0;
    }

    private ReadOnlySpan<byte> Take(int count)
    {
        Require(count >= 0 && count <= _bytes.Length - Offset);
        if (!IsValid)
        {
            return default;
        }

        Offset += count;
        return _bytes.Slice(Offset - count, count);
    }
}
