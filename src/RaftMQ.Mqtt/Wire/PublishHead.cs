namespace RaftMQ.Mqtt.Wire;

/// <summary>
/// A PUBLISH to a client, without its payload (§3.3). The caller checks texts from other protocols with <see cref="MqttText"/>.
/// </summary>
internal readonly ref struct PublishHead
{
    public ReadOnlySpan<byte> Topic { get; init; }

    public ushort PacketId { get; init; }

    public int Qos { get; init; }

    public bool Retain { get; init; }

    /// <summary>Ignored with QoS 0 [MQTT-3.3.1-2].</summary>
    public bool Dup { get; init; }

    public PublishProperties Properties { get; init; }

    public ReadOnlySpan<int> SubscriptionIdentifiers { get; init; }

    public int PayloadLength { get; init; }

    /// <summary>The bytes of the whole packet, with the fixed header and the payload.</summary>
    public long PacketSize(MqttVersion version)
    {
        long remaining = (long)VariableHeaderSize(version, out _) + PayloadLength;
        return 1 + VariableInteger.SizeOf(remaining) + remaining;
    }

    /// <summary>Writes everything before the payload.</summary>
    /// <exception cref="ArgumentOutOfRangeException">A field or the packet is too long. Nothing was written.</exception>
    public void WriteTo(IBufferWriter<byte> output, MqttVersion version)
    {
        int size = VariableHeaderSize(version, out int propertyLength);
        int remaining = size + PayloadLength;
        int flags = (Dup && Qos > 0 ? FixedHeader.DupFlag : 0) | (Qos << 1) | (Retain ? FixedHeader.RetainFlag : 0);
        var writer = new FieldWriter(output.GetSpan(1 + VariableInteger.SizeOf(remaining) + size));
        writer.Header(PacketType.Publish, flags, remaining);
        writer.Binary(Topic);
        if (Qos > 0)
        {
            writer.UInt16(PacketId);
        }

        if (version == MqttVersion.V5)
        {
            writer.Variable(propertyLength);
            WriteProperties(ref writer);
        }

        output.Advance(writer.Size);
    }

    private int VariableHeaderSize(MqttVersion version, out int propertyLength)
    {
        int size = sizeof(ushort) + Topic.Length + (Qos > 0 ? sizeof(ushort) : 0);
        propertyLength = 0;
        if (version != MqttVersion.V5)
        {
            return size;
        }

        FieldWriter counter = default;
        WriteProperties(ref counter);
        propertyLength = counter.Size;
        return size + VariableInteger.SizeOf(propertyLength) + propertyLength;
    }

    private void WriteProperties(ref FieldWriter writer)
    {
        PublishProperties properties = Properties;
        writer.Property(PropertyId.PayloadFormatIndicator, properties.PayloadIsUtf8);
        writer.Property(PropertyId.MessageExpiryInterval, properties.ExpirySeconds);
        writer.Property(PropertyId.ContentType, properties.ContentType);
        writer.Property(PropertyId.ResponseTopic, properties.ResponseTopic);
        writer.Property(PropertyId.CorrelationData, properties.CorrelationData);
        foreach (int identifier in SubscriptionIdentifiers)
        {
            writer.Byte((byte)PropertyId.SubscriptionIdentifier);
            writer.Variable(identifier);
        }

        // A foreach over the interface would allocate an enumerator.
        for (int i = 0; i < properties.UserProperties?.Count; i++)
        {
            (string name, string value) = properties.UserProperties[i];
            writer.Property(PropertyId.UserProperty, name);
            writer.Text(value);
        }
    }
}
