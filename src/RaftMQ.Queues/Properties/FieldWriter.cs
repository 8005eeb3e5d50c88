namespace RaftMQ.Queues.Properties;

internal sealed class FieldWriter
{
    private readonly MemoryStream _bytes = new();

    public byte[] Written => _bytes.ToArray();

    public void Byte(byte value) => _bytes.WriteByte(value);

    public void Int64(long value)
    {
        Span<byte> bytes = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(bytes, value);
        _bytes.Write(bytes);
    }

    /// <exception cref="ArgumentException">The text has more than 255 bytes.</exception>
    public void ShortText(string text)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(text);
        if (bytes.Length > byte.MaxValue)
        {
            throw new ArgumentException($"the text has {bytes.Length} bytes; {byte.MaxValue} are allowed", nameof(text));
        }

        _bytes.WriteByte((byte)bytes.Length);
        _bytes.Write(bytes);
    }

    public void LongText(ReadOnlySpan<byte> text)
    {
        Span<byte> length = stackalloc byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32BigEndian(length, (uint)text.Length);
        _bytes.Write(length);
        _bytes.Write(text);
    }

    /// <summary>Writes a field as it was read.</summary>
    public void Copy(in Field field)
    {
        Byte((byte)field.Name.Length);
        _bytes.Write(field.Name.Span);
        Byte((byte)field.Type);
        if (field.Type is 'S' or 'x' or 'A' or 'F')
        {
            LongText(field.Value.Span);
        }
        else
        {
            _bytes.Write(field.Value.Span);
        }
    }

    /// <summary>Writes a type and a value.</summary>
    /// <exception cref="ArgumentException">The value is neither of a type that <see cref="Field.ToObject"/> returns nor a
    /// <see cref="Timestamp"/>.</exception>
    public void Value(object? value)
    {
        switch (value)
        {
            case null:
                Byte((byte)'V');
                break;
            case bool flag:
                Byte((byte)'t');
                Byte(flag ? (byte)1 : (byte)0);
                break;
            case long number:
                Byte((byte)'l');
                Int64(number);
                break;
            case double number:
                Byte((byte)'d');
                Int64(BitConverter.DoubleToInt64Bits(number));
                break;
            case Timestamp time:
                Byte((byte)'T');
                Int64(time.Seconds);
                break;
            case string text:
                Byte((byte)'S');
                LongText(Encoding.UTF8.GetBytes(text));
                break;
            case byte[] bytes:
                Byte((byte)'x');
                LongText(bytes);
                break;
            case FieldTable table:
                Byte((byte)'F');
                LongText(table.Encoded.Span);
                break;
            case IReadOnlyList<object?> list:
                var values = new FieldWriter();
                foreach (object? item in list)
                {
                    values.Value(item);
                }

                Byte((byte)'A');
                LongText(values.Written);
                break;
            default:
                throw new ArgumentException($"a field cannot be a {value.GetType().Name}", nameof(value));
        }
    }
}
