namespace RaftMQ.Mqtt.Wire;

/// <summary>The Variable Byte Integer (MQTT 5 §1.5.5): seven bits in each byte, with the lowest bits first.</summary>
internal static class VariableInteger
{
    public const int MaxValue = 268_435_455;
    private const int MaxSize = 4;
    private const int MoreFollows = 0x80;

    /// <returns>False if more bytes are needed.</returns>
    /// <param name="mayBePadded">Only MQTT 5 demands the fewest bytes. Small devices reserve a fixed number of them.</param>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out int value, out int size, bool mayBePadded = false)
    {
        value = 0;
        size = 0;
        foreach (byte next in bytes)
        {
            value |= (next & ~MoreFollows) << (7 * size);
            size++;
            if (next == 0 && size > 1 && !mayBePadded)
            {
                throw MqttException.Malformed("a variable byte integer is padded; use the fewest bytes that hold the value");
            }

            if (next < MoreFollows)
            {
                return true;
            }

            if (size == MaxSize)
            {
                throw MqttException.Malformed("a variable byte integer is too long; at most 4 bytes are allowed");
            }
        }

        return false;
    }

    public static int SizeOf(long value) => value switch
    {
        < 1 << 7 => 1,
        < 1 << 14 => 2,
        < 1 << 21 => 3,
        _ => MaxSize,
    };

    /// <returns>The number of bytes written.</returns>
    public static int Write(Span<byte> destination, int value)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan((uint)value, (uint)MaxValue, nameof(value));
        int size = 0;
        for (; value >= MoreFollows; value >>= 7)
        {
            destination[size++] = (byte)(value | MoreFollows);
        }

        destination[size] = (byte)value;
        return size + 1;
    }
}
