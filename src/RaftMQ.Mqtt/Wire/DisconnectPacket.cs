namespace RaftMQ.Mqtt.Wire;

/// <summary>DISCONNECT from a client (§3.14).</summary>
internal readonly record struct DisconnectPacket(ReasonCode Code, uint? SessionExpirySeconds)
{
    public static DisconnectPacket Read(ReadOnlySpan<byte> body, MqttVersion version)
    {
        var reader = new FieldReader(body);
        ReasonCode code = version == MqttVersion.V5 && !reader.IsAtEnd ? (ReasonCode)reader.Byte("reason code") : default;
        PropertySet properties = reader.IsAtEnd ? default : PropertySet.Read(ref reader, PropertyOwner.Disconnect, version);
        reader.RequireEnd(PacketType.Disconnect);
        return IsAllowed(code) ? new DisconnectPacket(code, properties.SessionExpirySeconds)
            : throw MqttException.ProtocolError($"0x{(byte)code:X2} is not a reason code of DISCONNECT");
    }

    /// <summary>The table of §3.14.2.1. We also accept the codes for servers: the client leaves in any case.</summary>
    private static bool IsAllowed(ReasonCode code) => code is ReasonCode.Success or ReasonCode.DisconnectWithWill
        or (>= ReasonCode.UnspecifiedError and <= ReasonCode.ImplementationSpecificError)
        or ReasonCode.NotAuthorized or ReasonCode.ServerBusy
        or (>= ReasonCode.ServerShuttingDown and <= ReasonCode.TopicNameInvalid)
        or (>= ReasonCode.ReceiveMaximumExceeded and <= ReasonCode.WildcardSubscriptionsNotSupported);
}
