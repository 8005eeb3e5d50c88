namespace RaftMQ.Mqtt.Wire;

/// <summary>PUBACK, PUBREC, PUBREL or PUBCOMP (§3.4 to §3.7).</summary>
internal readonly record struct AckPacket(ushort PacketId, ReasonCode Code)
{
    public static AckPacket Read(PacketType type, ReadOnlySpan<byte> body, MqttVersion version)
    {
        var reader = new FieldReader(body);
        ushort packetId = reader.PacketId();
        ReasonCode code = version == MqttVersion.V5 && !reader.IsAtEnd ? (ReasonCode)reader.Byte("reason code") : default;
        if (!reader.IsAtEnd)
        {
            PropertySet.Read(ref reader, PropertyOwner.Acknowledgement, version);
        }

        reader.RequireEnd(type);
        return IsAllowed(code, type) ? new AckPacket(packetId, code)
            : throw MqttException.ProtocolError($"0x{(byte)code:X2} is not a reason code of {FixedHeader.NameOf(type)}");
    }

    private static bool IsAllowed(ReasonCode code, PacketType type) => type is PacketType.PubRel or PacketType.PubComp
        ? code is ReasonCode.Success or ReasonCode.PacketIdentifierNotFound
        : code is ReasonCode.Success or ReasonCode.NoMatchingSubscribers or ReasonCode.UnspecifiedError
            or ReasonCode.ImplementationSpecificError or ReasonCode.NotAuthorized or ReasonCode.TopicNameInvalid
            or ReasonCode.PacketIdentifierInUse or ReasonCode.QuotaExceeded or ReasonCode.PayloadFormatInvalid;
}
