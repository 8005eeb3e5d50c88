using System.Buffers.Binary;

namespace RaftMQ.Mqtt.Wire;

/// <summary>Reads the data types of MQTT 5 §1.5. Each method takes the name of its field, for the error message.</summary>
internal ref struct FieldReader(ReadOnlySpan<byte> bytes)
{
    private ReadOnlySpan<byte> _rest = bytes;

    public readonly int Remaining => _rest.Length;

    public readonly bool IsAtEnd => _rest.IsEmpty;

    public byte Byte(string field) => Take(1, field)[0];

    public ushort UInt16(string field) => BinaryPrimitives.ReadUInt16BigEndian(Take(sizeof(ushort), field));

    public uint UInt32(string field) => BinaryPrimitives.ReadUInt32BigEndian(Take(sizeof(uint), field));

    public int Variable(string field)
    {
        if (!VariableInteger.TryRead(_rest, out int value, out int size))
        {
            throw EndsEarly(field);
        }

        _rest = _rest[size..];
        return value;
    }

    public ushort PacketId()
    {
        ushort id = UInt16("packet identifier");
        return id != 0 ? id : throw MqttException.ProtocolError("the packet identifier is 0; use 1 to 65,535");
    }

    public ReadOnlySpan<byte> Binary(string field) => Take(UInt16(field), field);

    public ReadOnlySpan<byte> Utf8(string field)
    {
        ReadOnlySpan<byte> text = Binary(field);
        return MqttText.IsAllowed(text) ? text
            : throw MqttException.Malformed($"the {field} must be valid UTF-8 without control characters and non-characters");
    }

    /// <summary>A byte order mark stays in the text [MQTT-1.5.4-3].</summary>
    public string Text(string field) => Encoding.UTF8.GetString(Utf8(field));

    /// <summary>Reads a topic name that no alias can replace, so the name must not be empty [MQTT-4.7.3-1].</summary>
    public string TopicName(string field, ReasonCode codeIfInvalid)
    {
        ReadOnlySpan<byte> topic = Utf8(field);
        return !topic.IsEmpty && !TopicFilter.HasWildcard(topic) ? Encoding.UTF8.GetString(topic)
            : throw new MqttException(codeIfInvalid, $"the {field} must not be empty, and must not contain + or #");
    }

    public ReadOnlySpan<byte> Take(int count, string field)
    {
        if (count > _rest.Length)
        {
            throw EndsEarly(field);
        }

        ReadOnlySpan<byte> taken = _rest[..count];
        _rest = _rest[count..];
        return taken;
    }

    public readonly void RequireEnd(PacketType type)
    {
        if (!IsAtEnd)
        {
            throw MqttException.Malformed($"{FixedHeader.NameOf(type)} has bytes after its last field; check its length");
        }
    }

    public static MqttException EndsEarly(string field) =>
        MqttException.Malformed($"the {field} is missing or cut off; check the lengths in the packet");
}
