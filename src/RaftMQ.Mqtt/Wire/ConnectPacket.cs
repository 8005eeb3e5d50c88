namespace RaftMQ.Mqtt.Wire;

internal sealed record WillMessage(
    string Topic, byte[] Payload, int Qos, bool Retain, uint DelaySeconds, PublishProperties Properties);

/// <summary>CONNECT (§3.1). An absent property has the default value of the standard.</summary>
internal sealed record ConnectPacket
{
    private const int ReservedFlag = 0x01;
    private const int CleanStartFlag = 0x02;
    private const int WillFlag = 0x04;
    private const int WillQosBits = 0x18;
    private const int WillRetainFlag = 0x20;
    private const int PasswordFlag = 0x40;
    private const int UserNameFlag = 0x80;

    /// <summary>A bridge of Mosquitto sets this bit of the protocol level. It is a convention, and in no standard.</summary>
    private const int BridgeFlag = 0x80;

    /// <summary>Two empty strings, and their place in a list that may be half empty.</summary>
    private const int UserPropertyBytes = 96;

    public MqttVersion Version { get; init; }

    /// <summary>
    /// Whether the client is another broker. Its subscriptions then have No Local and Retain As Published, for which MQTT 3 has
    /// no options.
    /// </summary>
    public bool IsBridge { get; init; }

    /// <summary>Clean Session in MQTT 3.</summary>
    public bool CleanStart { get; init; }

    public ushort KeepAliveSeconds { get; init; }

    /// <summary>Empty if the server must assign the id.</summary>
    public string ClientId { get; init; } = "";

    public string? UserName { get; init; }

    public byte[]? Password { get; init; }

    public WillMessage? Will { get; init; }

    public uint SessionExpirySeconds { get; init; }

    public ushort? ReceiveMaximum { get; init; }

    public uint? MaximumPacketSize { get; init; }

    public ushort TopicAliasMaximum { get; init; }

    public bool RequestProblemInformation { get; init; } = true;

    public string? AuthenticationMethod { get; init; }

    public IReadOnlyList<KeyValuePair<string, string>> UserProperties { get; init; } = [];

    /// <summary>
    /// The version in which to send a refusal. An unknown level gets the CONNACK of MQTT 3.1.1 [MQTT-3.1.2-2]. Never throws.
    /// </summary>
    /// <returns>Null if the body does not begin with a protocol name of MQTT and a level.</returns>
    public static MqttVersion? PeekVersion(ReadOnlySpan<byte> body)
    {
        if (body.StartsWith("\0\u0004MQTT"u8) && body.Length > 6)
        {
            return (body[6] & ~BridgeFlag) == (byte)MqttVersion.V5 ? MqttVersion.V5 : MqttVersion.V311;
        }

        return body.StartsWith("\0\u0006MQIsdp"u8) && body.Length > 8 ? MqttVersion.V31 : null;
    }

    public static ConnectPacket Read(ReadOnlySpan<byte> body)
    {
        var reader = new FieldReader(body);
        MqttVersion version = ReadVersion(ref reader, PeekVersion(body), out bool isBridge);
        int flags = reader.Byte("byte of connect flags");
        RequireValidFlags(flags, version);
        ushort keepAliveSeconds = reader.UInt16("keep alive");
        var properties = PropertySet.Read(ref reader, PropertyOwner.Connect, version);

        // The initializers run in this order, which is the order of the payload [MQTT-3.1.3-1].
        var packet = new ConnectPacket
        {
            ClientId = reader.Text("client identifier"),
            Will = (flags & WillFlag) != 0 ? ReadWill(ref reader, flags, version) : null,
            UserName = HasCredential(reader, flags & UserNameFlag, version) ? reader.Text("user name") : null,
            Password = HasCredential(reader, flags & PasswordFlag, version) ? reader.Binary("password").ToArray() : null,
            Version = version,
            IsBridge = isBridge,
            CleanStart = (flags & CleanStartFlag) != 0,
            KeepAliveSeconds = keepAliveSeconds,
            SessionExpirySeconds = properties.SessionExpirySeconds ?? 0,
            ReceiveMaximum = properties.ReceiveMaximum,
            MaximumPacketSize = properties.MaximumPacketSize,
            TopicAliasMaximum = properties.TopicAliasMaximum,
            RequestProblemInformation = properties.RequestProblemInformation ?? true,
            AuthenticationMethod = properties.AuthenticationMethod,
            UserProperties = properties.UserProperties ?? [],
        };
        reader.RequireEnd(PacketType.Connect);
        if (properties.Has(PropertyId.AuthenticationData) && properties.AuthenticationMethod is null)
        {
            throw MqttException.ProtocolError("CONNECT has authentication data, which needs an authentication method");
        }

        packet.RequireClientId();
        return packet;
    }

    /// <summary>An upper bound for the memory of this object. A string has two bytes for each character.</summary>
    /// <param name="bodyBytes">The size of the packet from which it was read.</param>
    public long HeapBytesOf(int bodyBytes) =>
        (2L * bodyBytes) + (UserPropertyBytes * (UserProperties.Count + (Will?.Properties.UserProperties?.Count ?? 0)));

    private static MqttVersion ReadVersion(ref FieldReader reader, MqttVersion? expected, out bool isBridge)
    {
        reader.Binary("protocol name");
        byte level = reader.Byte("protocol level");
        isBridge = (level & BridgeFlag) != 0;
        if (expected is not { } version)
        {
            throw MqttException.ProtocolError("the protocol name is unknown; use MQTT, or MQIsdp for version 3.1");
        }

        return (level & ~BridgeFlag) == (byte)version ? version
            : throw new MqttException(
                ReasonCode.UnsupportedProtocolVersion,
                $"the protocol level {level} is not supported; use 4 or 5 with the name MQTT, or 3 with the name MQIsdp");
    }

    private static void RequireValidFlags(int flags, MqttVersion version)
    {
        if ((flags & ReservedFlag) != 0)
        {
            throw MqttException.Malformed("the reserved flag of CONNECT is set; it must be 0");
        }

        if ((flags & WillQosBits) == WillQosBits)
        {
            throw MqttException.Malformed("the will has QoS 3; use 0, 1 or 2");
        }

        // MQTT 3.1 ignores the QoS and the retain flag of an absent will.
        if (version != MqttVersion.V31 && (flags & WillFlag) == 0 && (flags & (WillQosBits | WillRetainFlag)) != 0)
        {
            throw MqttException.ProtocolError("CONNECT has no will, so its will QoS and will retain flag must be 0");
        }

        if (version != MqttVersion.V5 && (flags & (UserNameFlag | PasswordFlag)) == PasswordFlag)
        {
            throw MqttException.ProtocolError("CONNECT has a password without a user name, which only MQTT 5 allows");
        }
    }

    /// <summary>MQTT 3.1 (§3.1) lets the packet end before the user name or the password, although the flag is set.</summary>
    private static bool HasCredential(FieldReader reader, int flag, MqttVersion version) =>
        flag != 0 && !(version == MqttVersion.V31 && reader.IsAtEnd);

    private static WillMessage ReadWill(ref FieldReader reader, int flags, MqttVersion version)
    {
        var properties = PropertySet.Read(ref reader, PropertyOwner.Will, version);
        return new WillMessage(
            reader.TopicName("will topic", ReasonCode.TopicNameInvalid),
            reader.Binary("will payload").ToArray(),
            Qos: (flags & WillQosBits) >> 3,
            Retain: (flags & WillRetainFlag) != 0,
            properties.WillDelaySeconds,
            properties.Message);
    }

    /// <summary>MQTT 3 cannot tell a client its assigned id, so that client could never resume [MQTT-3.1.3-8].</summary>
    private void RequireClientId()
    {
        if (ClientId.Length == 0 && (Version == MqttVersion.V31 || (Version == MqttVersion.V311 && !CleanStart)))
        {
            throw new MqttException(
                ReasonCode.ClientIdentifierNotValid,
                "the client identifier is empty, which needs MQTT 5, or MQTT 3.1.1 with a clean session");
        }
    }
}
