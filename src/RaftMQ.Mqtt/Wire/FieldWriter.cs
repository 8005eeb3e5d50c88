using System.Buffers.Binary;

namespace RaftMQ.Mqtt.Wire;

/// <summary>
/// Writes the data types of MQTT 5 §1.5. A <c>default</c> writer only counts the bytes. So the same code measures a packet and
/// writes it, and the two cannot disagree.
/// </summary>
internal ref struct FieldWriter(Span<byte> destination)
{
    private readonly Span<byte> _destination = destination;

    public int Size { get; private set; }

    private readonly bool IsWriting => !_destination.IsEmpty;

    private readonly Span<byte> Free => _destination[Size..];

    public void Header(PacketType type, int flags, int remainingLength)
    {
        Byte((byte)(((int)type << 4) | flags));
        Variable(remainingLength);
    }

    public void Byte(byte value) => Bytes([value]);

    public void UInt16(ushort value) => Bytes([(byte)(value >> 8), (byte)value]);

    public void Variable(int value) => Size += IsWriting ? VariableInteger.Write(Free, value) : VariableInteger.SizeOf(value);

    public void Binary(scoped ReadOnlySpan<byte> value)
    {
        Length(value.Length);
        Bytes(value);
    }

    public void Text(string value)
    {
        int length = Encoding.UTF8.GetByteCount(value);
        Length(length);
        Size += IsWriting ? Encoding.UTF8.GetBytes(value, Free) : length;
    }

    public void Bytes(scoped ReadOnlySpan<byte> value)
    {
        if (IsWriting)
        {
            value.CopyTo(Free);
        }

        Size += value.Length;
    }

    /// <summary>Like its overloads, writes nothing for null.</summary>
    public void Property(PropertyId id, bool? value)
    {
        if (value is { } present)
        {
            Bytes([(byte)id, present ? (byte)1 : (byte)0]);
        }
    }

    public void Property(PropertyId id, ushort? value)
    {
        if (value is { } present)
        {
            Byte((byte)id);
            UInt16(present);
        }
    }

    public void Property(PropertyId id, uint? value)
    {
        if (value is { } present)
        {
            Span<byte> bytes = [(byte)id, 0, 0, 0, 0];
            BinaryPrimitives.WriteUInt32BigEndian(bytes[1..], present);
            Bytes(bytes);
        }
    }

    public void Property(PropertyId id, string? value)
    {
        if (value is not null)
        {
            Byte((byte)id);
            Text(value);
        }
    }

    public void Property(PropertyId id, byte[]? value)
    {
        if (value is not null)
        {
            Byte((byte)id);
            Binary(value);
        }
    }

    private void Length(int length)
    {
        if (IsWriting)
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThan(length, MqttText.MaxBytes);
        }

        UInt16((ushort)length);
    }
}
