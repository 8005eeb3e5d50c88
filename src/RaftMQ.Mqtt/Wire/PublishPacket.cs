using System.Buffers.Binary;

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

    /// <param name="body">The bytes after the fixed header. The payload may be missing.</param>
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

    /// <summary>Finds the size of the head from its length fields, before the whole packet has arrived.</summary>
    /// <param name="start">The bytes received after the fixed header. They may reach into the next packet.</param>
    /// <param name="headSize">May be larger than <paramref name="start"/>.</param>
    /// <returns>False if more bytes are needed to know the size.</returns>
    public static bool TryMeasureHead(FixedHeader header, ReadOnlySpan<byte> start, MqttVersion version, out int headSize)
    {
        start = start[..Math.Min(start.Length, header.RemainingLength)];
        bool isKnown = start.Length >= sizeof(ushort);
        int size = sizeof(ushort);
        if (isKnown)
        {
            size += BinaryPrimitives.ReadUInt16BigEndian(start) + (header.Qos > 0 ? sizeof(ushort) : 0);
            if (version == MqttVersion.V5)
            {
                // An incomplete property length needs at least one more byte.
                isKnown = VariableInteger.TryRead(start[Math.Min(size, start.Length)..], out int length, out int lengthSize);
                size += lengthSize + (isKnown ? length : 1);
            }
        }

        if (size > header.RemainingLength)
        {
            throw FieldReader.EndsEarly("variable header of PUBLISH");
        }

        headSize = isKnown ? size : 0;
        return isKnown;
    }
}
