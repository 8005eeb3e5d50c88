using System.Runtime.InteropServices;

namespace RaftMQ.Mqtt.Wire;

/// <summary>CONNACK (§3.2). A property that is null is left out.</summary>
internal readonly record struct ConnAckPacket
{
    public ReasonCode Code { get; init; }

    public bool SessionPresent { get; init; }

    public uint? SessionExpirySeconds { get; init; }

    public string? AssignedClientId { get; init; }

    public ushort? ReceiveMaximum { get; init; }

    public uint? MaximumPacketSize { get; init; }

    public ushort? TopicAliasMaximum { get; init; }

    public string? ReasonString { get; init; }
}

/// <summary>
/// Writes the packets of a server, except for PUBLISH (<see cref="PublishHead"/>). A reason string is left out if the packet
/// would be larger than <c>maxPacketSize</c> [MQTT-3.2.2-19].
/// </summary>
internal static class PacketWriter
{
    /// <summary>False if MQTT 3 has no return code for the refusal. Then the server only closes [MQTT-3.2.2-6].</summary>
    public static bool HasConnAck(MqttVersion version, ReasonCode code) =>
        version == MqttVersion.V5 || ReturnCodeOf(code) is not null;

    public static void ConnAck(
        IBufferWriter<byte> output, MqttVersion version, in ConnAckPacket packet, int maxPacketSize = int.MaxValue)
    {
        // MQTT 3.1 has no such flag, and a refusal never sets it.
        byte flags = packet.SessionPresent && packet.Code == ReasonCode.Success && version != MqttVersion.V31 ? (byte)1 : (byte)0;
        if (version != MqttVersion.V5)
        {
            byte returnCode = ReturnCodeOf(packet.Code)
                ?? throw new ArgumentException($"MQTT 3 has no return code for {packet.Code}.", nameof(packet));
            WritePlain(output, PacketType.ConnAck, [flags, returnCode]);
            return;
        }

        FieldWriter counter = default;
        WriteProperties(ref counter, packet);
        byte[] properties = new byte[counter.Size];
        var writer = new FieldWriter(properties);
        WriteProperties(ref writer, packet);
        new Layout(PacketType.ConnAck, [flags, (byte)packet.Code]) { Properties = properties }
            .WriteTo(output, packet.ReasonString, maxPacketSize);
    }

    /// <summary>Writes PUBACK, PUBREC, PUBREL or PUBCOMP in its shortest form. MQTT 3 has no code and no reason.</summary>
    public static void Ack(
        IBufferWriter<byte> output,
        MqttVersion version,
        PacketType type,
        ushort packetId,
        ReasonCode code = ReasonCode.Success,
        string? reason = null,
        int maxPacketSize = int.MaxValue)
    {
        ReadOnlySpan<byte> fields = [(byte)(packetId >> 8), (byte)packetId, (byte)code];
        if (version != MqttVersion.V5 || !new Layout(type, fields).TryWriteWithReason(output, reason, maxPacketSize))
        {
            WritePlain(output, type, version == MqttVersion.V5 && code != ReasonCode.Success ? fields : fields[..2]);
        }
    }

    public static void SubAck(
        IBufferWriter<byte> output,
        MqttVersion version,
        ushort packetId,
        ReadOnlySpan<ReasonCode> codes,
        string? reason = null,
        int maxPacketSize = int.MaxValue)
    {
        ReadOnlySpan<byte> id = [(byte)(packetId >> 8), (byte)packetId];
        byte[] payload = new byte[codes.Length];
        for (int i = 0; i < codes.Length; i++)
        {
            // MQTT 3 has one code for all failures [MQTT-3.9.3-2].
            payload[i] = (byte)(version == MqttVersion.V5 || codes[i] <= ReasonCode.GrantedQos2
                ? codes[i]
                : ReasonCode.UnspecifiedError);
        }

        if (version == MqttVersion.V5)
        {
            new Layout(PacketType.SubAck, id) { Payload = payload }.WriteTo(output, reason, maxPacketSize);
        }
        else
        {
            WritePlain(output, PacketType.SubAck, [.. id, .. payload]);
        }
    }

    public static void UnsubAck(
        IBufferWriter<byte> output,
        MqttVersion version,
        ushort packetId,
        ReadOnlySpan<ReasonCode> codes,
        string? reason = null,
        int maxPacketSize = int.MaxValue)
    {
        ReadOnlySpan<byte> id = [(byte)(packetId >> 8), (byte)packetId];
        if (version == MqttVersion.V5)
        {
            new Layout(PacketType.UnsubAck, id) { Payload = MemoryMarshal.AsBytes(codes) }.WriteTo(output, reason, maxPacketSize);
        }
        else
        {
            WritePlain(output, PacketType.UnsubAck, id);
        }
    }

    public static void PingResp(IBufferWriter<byte> output) => WritePlain(output, PacketType.PingResp, []);

    /// <summary>Only for MQTT 5, and only after a CONNACK with success [MQTT-3.14.0-1].</summary>
    public static void Disconnect(
        IBufferWriter<byte> output, ReasonCode code, string? reason = null, int maxPacketSize = int.MaxValue)
    {
        ReadOnlySpan<byte> fields = [(byte)code];
        if (!new Layout(PacketType.Disconnect, fields).TryWriteWithReason(output, reason, maxPacketSize))
        {
            WritePlain(output, PacketType.Disconnect, fields);
        }
    }

    /// <summary>The return codes of MQTT 3.1.1 §3.2.2.3.</summary>
    private static byte? ReturnCodeOf(ReasonCode code) => code switch
    {
        ReasonCode.Success => 0,
        ReasonCode.UnsupportedProtocolVersion => 1,
        ReasonCode.ClientIdentifierNotValid => 2,
        ReasonCode.ServerUnavailable or ReasonCode.ServerBusy or ReasonCode.ServerShuttingDown or ReasonCode.QuotaExceeded
            or ReasonCode.UseAnotherServer or ReasonCode.ServerMoved or ReasonCode.ConnectionRateExceeded => 3,
        ReasonCode.BadUserNameOrPassword => 4,
        ReasonCode.NotAuthorized or ReasonCode.Banned => 5,
        _ => null,
    };

    private static void WriteProperties(ref FieldWriter writer, in ConnAckPacket packet)
    {
        writer.Property(PropertyId.SessionExpiryInterval, packet.SessionExpirySeconds);
        writer.Property(PropertyId.AssignedClientIdentifier, packet.AssignedClientId);
        writer.Property(PropertyId.ReceiveMaximum, packet.ReceiveMaximum);
        writer.Property(PropertyId.TopicAliasMaximum, packet.TopicAliasMaximum);
        writer.Property(PropertyId.MaximumPacketSize, packet.MaximumPacketSize);
    }

    private static int PacketSize(int remainingLength) => 1 + VariableInteger.SizeOf(remainingLength) + remainingLength;

    /// <summary>Writes a packet that has no property length.</summary>
    private static void WritePlain(IBufferWriter<byte> output, PacketType type, ReadOnlySpan<byte> body)
    {
        var writer = new FieldWriter(output.GetSpan(PacketSize(body.Length)));
        writer.Header(type, FixedHeader.ReservedFlagsOf(type), body.Length);
        writer.Bytes(body);
        output.Advance(writer.Size);
    }

    /// <summary>A packet of MQTT 5: fields, properties that may end with a reason string, and a payload.</summary>
    private readonly ref struct Layout(PacketType type, ReadOnlySpan<byte> fields)
    {
        private readonly ReadOnlySpan<byte> _fields = fields;

        public ReadOnlySpan<byte> Properties { get; init; }

        public ReadOnlySpan<byte> Payload { get; init; }

        public void WriteTo(IBufferWriter<byte> output, string? reason, int maxPacketSize)
        {
            if (!TryWriteWithReason(output, reason, maxPacketSize))
            {
                TryWrite(output, reason: null, int.MaxValue);
            }
        }

        /// <returns>False, with nothing written, if there is no reason or the packet would be too large.</returns>
        public bool TryWriteWithReason(IBufferWriter<byte> output, string? reason, int maxPacketSize) =>
            reason is not null && TryWrite(output, MqttText.Sanitize(reason), maxPacketSize);

        private bool TryWrite(IBufferWriter<byte> output, string? reason, int maxPacketSize)
        {
            FieldWriter counter = default;
            counter.Property(PropertyId.ReasonString, reason);
            int propertyLength = Properties.Length + counter.Size;
            int remaining = _fields.Length + VariableInteger.SizeOf(propertyLength) + propertyLength + Payload.Length;
            if (PacketSize(remaining) > maxPacketSize)
            {
                return false;
            }

            var writer = new FieldWriter(output.GetSpan(PacketSize(remaining)));
            writer.Header(type, FixedHeader.ReservedFlagsOf(type), remaining);
            writer.Bytes(_fields);
            writer.Variable(propertyLength);
            writer.Bytes(Properties);
            writer.Property(PropertyId.ReasonString, reason);
            writer.Bytes(Payload);
            output.Advance(writer.Size);
            return true;
        }
    }
}
