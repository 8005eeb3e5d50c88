namespace RaftMQ.Mqtt.Wire;

/// <summary>The values are the protocol levels in CONNECT.</summary>
internal enum MqttVersion : byte
{
    V31 = 3,
    V311 = 4,
    V5 = 5,
}

internal enum PacketType : byte
{
    Connect = 1,
    ConnAck,
    Publish,
    PubAck,
    PubRec,
    PubRel,
    PubComp,
    Subscribe,
    SubAck,
    Unsubscribe,
    UnsubAck,
    PingReq,
    PingResp,
    Disconnect,
    Auth,
}

/// <summary>The first two to five bytes of every packet (§2.1).</summary>
/// <param name="RemainingLength">The bytes of the packet after this header.</param>
/// <param name="Size">The bytes of this header.</param>
internal readonly record struct FixedHeader(PacketType Type, byte Flags, int RemainingLength, int Size)
{
    public const int RetainFlag = 0b0001;
    public const int DupFlag = 0b1000;

    public int Qos => (Flags >> 1) & 0b11;

    public bool Dup => (Flags & DupFlag) != 0;

    public bool Retain => (Flags & RetainFlag) != 0;

    /// <summary>Reads and checks the header of a packet from a client.</summary>
    /// <returns>False if more bytes are needed.</returns>
    public static bool TryRead(ReadOnlySpan<byte> bytes, MqttVersion version, out FixedHeader header)
    {
        header = default;
        if (bytes.IsEmpty)
        {
            return false;
        }

        var start = new FixedHeader((PacketType)(bytes[0] >> 4), (byte)(bytes[0] & 0x0F), RemainingLength: 0, Size: 1);
        start.RequireFromClient(version);
        start.RequireValidFlags(version);
        if (!VariableInteger.TryRead(bytes[1..], out int length, out int lengthSize, mayBePadded: version != MqttVersion.V5))
        {
            return false;
        }

        if (start.Type == PacketType.PingReq && length != 0)
        {
            throw MqttException.Malformed("PINGREQ has a body; its remaining length must be 0");
        }

        header = start with { RemainingLength = length, Size = 1 + lengthSize };
        return true;
    }

    /// <summary>The flags of every packet other than PUBLISH [MQTT-2.1.3-1].</summary>
    public static int ReservedFlagsOf(PacketType type) =>
        type is PacketType.PubRel or PacketType.Subscribe or PacketType.Unsubscribe ? 0b0010 : 0;

    /// <summary>The name of a packet as the standard writes it, for error messages.</summary>
    public static string NameOf(PacketType type) => type.ToString().ToUpperInvariant();

    private void RequireFromClient(MqttVersion version)
    {
        if (Type == 0 || (Type == PacketType.Auth && version != MqttVersion.V5))
        {
            throw MqttException.Malformed($"the packet type {(int)Type} is reserved in this version of MQTT");
        }

        if (Type is PacketType.ConnAck or PacketType.SubAck or PacketType.UnsubAck or PacketType.PingResp)
        {
            throw MqttException.ProtocolError($"the client sent {NameOf(Type)}, which only a server may send");
        }
    }

    private void RequireValidFlags(MqttVersion version)
    {
        if (Type != PacketType.Publish)
        {
            // MQTT 3.1 sets DUP when it repeats a PUBREL, SUBSCRIBE or UNSUBSCRIBE.
            int reserved = ReservedFlagsOf(Type);
            int flags = version == MqttVersion.V31 && reserved != 0 ? Flags & ~DupFlag : Flags;
            if (flags != reserved)
            {
                throw MqttException.Malformed($"{NameOf(Type)} has the flags {Flags:B4}; they must be {reserved:B4}");
            }
        }
        else if (Qos == 3)
        {
            throw MqttException.Malformed("PUBLISH has QoS 3; use 0, 1 or 2");
        }
        else if (Qos == 0 && Dup)
        {
            throw MqttException.Malformed("PUBLISH has the DUP flag with QoS 0; only QoS 1 and 2 may set the flag");
        }
    }
}
