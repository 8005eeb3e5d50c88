namespace RaftMQ.Mqtt.Wire;

/// <summary>The properties that a server forwards with a message (MQTT 5 §3.3.2.3). Null means absent.</summary>
internal readonly struct PublishProperties
{
    /// <summary>The Payload Format Indicator. The server does not check the payload against the indicator.</summary>
    public bool? PayloadIsUtf8 { get; init; }

    public uint? ExpirySeconds { get; init; }

    public string? ContentType { get; init; }

    public string? ResponseTopic { get; init; }

    public byte[]? CorrelationData { get; init; }

    /// <summary>In the order of the packet, with repeated names [MQTT-3.3.2-18].</summary>
    public IReadOnlyList<KeyValuePair<string, string>>? UserProperties { get; init; }

    public bool IsEmpty =>
        PayloadIsUtf8 is null && ExpirySeconds is null && ContentType is null && ResponseTopic is null
        && CorrelationData is null && UserProperties is null or { Count: 0 };
}

/// <summary>The head of a PUBLISH from a client (§3.3): everything before the payload.</summary>
internal readonly ref struct PublishPacket
{
    /// <summary>Valid UTF-8 without wildcards. Empty only with a <see cref="TopicAlias"/>.</summary>
    public ReadOnlySpan<byte> Topic { get; private init; }

    /// <summary>0 with QoS 0.</summary>
    public ushort PacketId { get; private init; }

    public int Qos { get; private init; }

    public bool Retain { get; private init; }

    public bool Dup { get; private init; }

    /// <summary>0 if absent.</summary>
    public ushort TopicAlias { get; private init; }

    public PublishProperties Properties { get; private init; }

    /// <summary>Where the payload begins in the body.</summary>
    public int PayloadOffset { get; private init; }

    /// <param name="body">The bytes after the fixed header.</param>
    public static PublishPacket Read(FixedHeader header, ReadOnlySpan<byte> body, MqttVersion version)
    {
        var reader = new FieldReader(body);
        ReadOnlySpan<byte> topic = reader.Utf8("topic name");
        ushort packetId = header.Qos > 0 ? reader.PacketId() : (ushort)0;
        var properties = PropertySet.Read(ref reader, PropertyOwner.Publish, version);
        if (TopicFilter.HasWildcard(topic))
        {
            throw new MqttException(ReasonCode.TopicNameInvalid, "the topic name contains + or #; only filters have wildcards");
        }

        if (topic.IsEmpty && properties.TopicAlias == 0)
        {
            throw MqttException.ProtocolError("the topic name is empty; send a name, or a topic alias in MQTT 5");
        }

        if (properties.SubscriptionIdentifier != 0)
        {
            throw MqttException.ProtocolError("PUBLISH has a subscription identifier, which only a server may send");
        }

        return new PublishPacket
        {
            Topic = topic,
            PacketId = packetId,
            Qos = header.Qos,
            Retain = header.Retain,
            Dup = header.Dup,
            TopicAlias = properties.TopicAlias,
            Properties = properties.Message,
            PayloadOffset = body.Length - reader.Remaining,
        };
    }
}
