using RaftMQ.Memory;

namespace RaftMQ.Queues.Entries;

/// <summary>
/// Writes the fields of entries and snapshots in sequence. Numbers are varints: 7 bits per byte, the lowest bits first.
/// </summary>
internal sealed class PayloadWriter(int capacity = 64, int largestKeptBytes = 2 * 1024 * 1024)
{
    /// <summary>
    /// The size from which a buffer grows to exactly the needed size, and is handed over instead of copied. The body of a message
    /// is the last field of its request. So a message needs only one buffer.
    /// </summary>
    private const int LargeBytes = 32 * 1024;

    /// <summary>
    /// The bytes that <see cref="BeginSized"/> reserves for a length prefix. Three bytes hold lengths from 16 KiB to 2 MiB.
    /// </summary>
    private const int UsualPrefixBytes = 3;

    private const int LargestUsualLength = (1 << (7 * UsualPrefixBytes)) - 1;

    private byte[] _bytes = new byte[capacity];

    /// <summary>Where the fields after <see cref="BeginSized"/> begin; null outside of such fields.</summary>
    private int? _sizedStart;

    public int Count { get; private set; }

    public ReadOnlyMemory<byte> Written => _bytes.AsMemory(0, Count);

    /// <summary>Empties the writer. A buffer that grew for a large message is released.</summary>
    public void Clear()
    {
        Count = 0;
        _bytes = _bytes.Length > largestKeptBytes ? new byte[capacity] : _bytes;
    }

    /// <summary>
    /// Returns the written bytes and empties the writer. If the buffer is large and completely filled, the method returns the
    /// buffer itself instead of a copy.
    /// </summary>
    public byte[] Complete()
    {
        byte[] written = _bytes;
        if (Count == written.Length && Count >= LargeBytes)
        {
            _bytes = new byte[capacity];
        }
        else
        {
            written = LargeArray.Allocate(Count);
            Written.CopyTo(written);
        }

        Clear();
        return written;
    }

    public void Truncate(int count) => Count = count;

    /// <summary>Begins fields whose total length will precede them as a <see cref="Number"/>.</summary>
    /// <returns>The argument for <see cref="EndSized"/>.</returns>
    public int BeginSized()
    {
        Reserve(UsualPrefixBytes);
        _sizedStart = Count;
        return Count;
    }

    /// <summary>Writes the length before the fields, and moves the fields if the length has another size than expected.</summary>
    public void EndSized(int start)
    {
        int length = Count - start;
        _sizedStart = null;
        int shift = (BitOperations.Log2((uint)length) / 7) + 1 - UsualPrefixBytes;
        if (Count + shift > _bytes.Length)
        {
            Grow(Count + shift);
        }

        _bytes.AsSpan(start, length).CopyTo(_bytes.AsSpan(start + shift));
        Count = start - UsualPrefixBytes;
        Number(length);
        Count += length;
    }

    public void Byte(byte value) => Reserve(1)[0] = value;

    public void Flag(bool value) => Byte(value ? (byte)1 : (byte)0);

    public void Flags(bool first, bool second, bool third = false) =>
        Byte((byte)((first ? 1 : 0) | (second ? 2 : 0) | (third ? 4 : 0)));

    /// <summary>Writes a number that is not negative.</summary>
    public void Number(long value)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(value);
        Unsigned((ulong)value);
    }

    /// <summary>Writes a signed number in zigzag encoding, which is short for values near 0.</summary>
    public void SignedNumber(long value) => Unsigned((ulong)((value << 1) ^ (value >> 63)));

    public void UInt32(uint value) => BinaryPrimitives.WriteUInt32LittleEndian(Reserve(sizeof(uint)), value);

    public void UInt64(ulong value) => BinaryPrimitives.WriteUInt64LittleEndian(Reserve(sizeof(ulong)), value);

    public void Bytes(ReadOnlySpan<byte> value) => value.CopyTo(Reserve(value.Length));

    /// <summary>Writes at most 255 bytes, with a length prefix.</summary>
    public void ShortBytes(ReadOnlySpan<byte> value)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(value.Length, byte.MaxValue);
        Byte((byte)value.Length);
        Bytes(value);
    }

    public void Text(Utf8Text text) => ShortBytes(text.Bytes.Span);

    /// <summary>Writes a field table, with a length prefix.</summary>
    public void Table(FieldTable table)
    {
        Number(table.Encoded.Length);
        Bytes(table.Encoded.Span);
    }

    /// <summary>Writes a text in UTF-8, with a length prefix.</summary>
    public void String(string text)
    {
        int bytes = Encoding.UTF8.GetByteCount(text);
        Number(bytes);
        Encoding.UTF8.GetBytes(text, Reserve(bytes));
    }

    /// <summary>Writes a flag that says whether there is a text, and then the text if there is one.</summary>
    public void OptionalString(string? text)
    {
        Flag(text is not null);
        if (text is not null)
        {
            String(text);
        }
    }

    public void Name(QueueName name)
    {
        Number(name.VirtualHost);
        ShortBytes(name.Utf8.Span);
    }

    private void Unsigned(ulong value)
    {
        // Fast path for one byte: nearly all numbers in a snapshot are small.
        if (value < 0x80 && Count < _bytes.Length)
        {
            _bytes[Count++] = (byte)value;
            return;
        }

        for (; value >= 0x80; value >>= 7)
        {
            Byte((byte)(value | 0x80));
        }

        Byte((byte)value);
    }

    private Span<byte> Reserve(int bytes)
    {
        if (bytes > _bytes.Length - Count)
        {
            // Leave space for a longer prefix, or EndSized would need a second large buffer for one byte.
            int exact = Count + bytes + (Count + bytes - _sizedStart > LargestUsualLength ? 1 : 0);
            Grow(bytes >= Math.Max(LargeBytes, Count) ? exact : Math.Max(_bytes.Length * 2, Count + bytes));
        }

        Count += bytes;
        return _bytes.AsSpan(Count - bytes, bytes);
    }

    private void Grow(int bytes)
    {
        byte[] larger = LargeArray.Allocate(bytes);
        Written.CopyTo(larger);
        _bytes = larger;
    }
}
