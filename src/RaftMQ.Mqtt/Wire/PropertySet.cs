namespace RaftMQ.Mqtt.Wire;

/// <summary>The properties that this server reads or writes (MQTT 5 §2.2.2.2).</summary>
internal enum PropertyId
{
    PayloadFormatIndicator = 0x01,
    MessageExpiryInterval = 0x02,
    ContentType = 0x03,
    ResponseTopic = 0x08,
    CorrelationData = 0x09,
    SubscriptionIdentifier = 0x0B,
    SessionExpiryInterval = 0x11,
    AssignedClientIdentifier = 0x12,
    AuthenticationMethod = 0x15,
    AuthenticationData = 0x16,
    RequestProblemInformation = 0x17,
    WillDelayInterval = 0x18,
    RequestResponseInformation = 0x19,
    ServerReference = 0x1C,
    ReasonString = 0x1F,
    ReceiveMaximum = 0x21,
    TopicAliasMaximum = 0x22,
    TopicAlias = 0x23,
    UserProperty = 0x26,
    MaximumPacketSize = 0x27,
}

/// <summary>The part of a packet that has properties. Each part allows other properties.</summary>
internal enum PropertyOwner
{
    Connect,
    Will,
    Publish,
    Acknowledgement,
    Subscribe,
    Unsubscribe,
    Disconnect,
}

/// <summary>The checked properties of a packet from a client. An absent property is null or 0.</summary>
internal struct PropertySet
{
    /// <summary>Has the bit <c>1 &lt;&lt; id</c> for each property that was read.</summary>
    private ulong _seen;
    private PublishProperties _message;
    private List<KeyValuePair<string, string>>? _userProperties;

    public readonly PublishProperties Message => _message with { UserProperties = _userProperties };

    public readonly IReadOnlyList<KeyValuePair<string, string>>? UserProperties => _userProperties;

    public int SubscriptionIdentifier { get; private set; }

    public uint? SessionExpirySeconds { get; private set; }

    public string? AuthenticationMethod { get; private set; }

    public bool? RequestProblemInformation { get; private set; }

    public uint WillDelaySeconds { get; private set; }

    public ushort? ReceiveMaximum { get; private set; }

    public ushort TopicAliasMaximum { get; private set; }

    public ushort TopicAlias { get; private set; }

    public uint? MaximumPacketSize { get; private set; }

    /// <summary>Reads the property length and the properties. MQTT 3 has neither.</summary>
    public static PropertySet Read(ref FieldReader packet, PropertyOwner owner, MqttVersion version)
    {
        PropertySet set = default;
        if (version != MqttVersion.V5)
        {
            return set;
        }

        var reader = new FieldReader(packet.Take(packet.Variable("property length"), "list of properties"));
        while (!reader.IsAtEnd)
        {
            var id = (PropertyId)reader.Variable("property identifier");
            if (!IsAllowed(id, owner))
            {
                throw MqttException.Malformed($"the {owner} properties must not contain the identifier 0x{(int)id:X2}");
            }

            if (id != PropertyId.UserProperty && set.Has(id))
            {
                throw MqttException.ProtocolError($"the property {id} appears twice; only user properties may repeat");
            }

            set._seen |= 1UL << (int)id;
            set.ReadValue(ref reader, id);
        }

        return set;
    }

    public readonly bool Has(PropertyId id) => (_seen & (1UL << (int)id)) != 0;

    private static bool IsAllowed(PropertyId id, PropertyOwner owner) => id switch
    {
        PropertyId.UserProperty => true,
        PropertyId.PayloadFormatIndicator or PropertyId.MessageExpiryInterval or PropertyId.ContentType
            or PropertyId.ResponseTopic or PropertyId.CorrelationData => owner is PropertyOwner.Publish or PropertyOwner.Will,
        PropertyId.AuthenticationMethod or PropertyId.AuthenticationData or PropertyId.RequestProblemInformation
            or PropertyId.RequestResponseInformation or PropertyId.ReceiveMaximum or PropertyId.TopicAliasMaximum
            or PropertyId.MaximumPacketSize => owner is PropertyOwner.Connect,
        PropertyId.SubscriptionIdentifier => owner is PropertyOwner.Publish or PropertyOwner.Subscribe,
        PropertyId.SessionExpiryInterval => owner is PropertyOwner.Connect or PropertyOwner.Disconnect,
        PropertyId.ReasonString => owner is PropertyOwner.Acknowledgement or PropertyOwner.Disconnect,
        PropertyId.WillDelayInterval => owner is PropertyOwner.Will,
        PropertyId.TopicAlias => owner is PropertyOwner.Publish,
        PropertyId.ServerReference => owner is PropertyOwner.Disconnect,
        _ => false,
    };

    private static bool Boolean(ref FieldReader reader, string field) => reader.Byte(field) switch
    {
        0 => false,
        1 => true,
        byte other => throw MqttException.ProtocolError($"the {field} is {other}; use 0 or 1"),
    };

    private static MqttException IsZero(string field, ReasonCode code = ReasonCode.ProtocolError) =>
        new(code, $"the {field} is 0; use 1 or more, or leave the property out");

    private void ReadValue(ref FieldReader reader, PropertyId id)
    {
        switch (id)
        {
            case PropertyId.PayloadFormatIndicator:
                _message = _message with { PayloadIsUtf8 = Boolean(ref reader, "payload format indicator") };
                break;
            case PropertyId.MessageExpiryInterval:
                _message = _message with { ExpirySeconds = reader.UInt32("message expiry interval") };
                break;
            case PropertyId.ContentType:
                _message = _message with { ContentType = reader.Text("content type") };
                break;
            case PropertyId.ResponseTopic:
                _message = _message with { ResponseTopic = reader.TopicName("response topic", ReasonCode.ProtocolError) };
                break;
            case PropertyId.CorrelationData:
                _message = _message with { CorrelationData = reader.Binary("correlation data").ToArray() };
                break;
            case PropertyId.UserProperty:
                AddUserProperty(ref reader);
                break;
            case PropertyId.WillDelayInterval:
                WillDelaySeconds = reader.UInt32("will delay interval");
                break;
            case PropertyId.TopicAlias:
                ushort alias = reader.UInt16("topic alias");
                TopicAlias = alias != 0 ? alias : throw IsZero("topic alias", ReasonCode.TopicAliasInvalid);
                break;
            case PropertyId.SubscriptionIdentifier:
                int identifier = reader.Variable("subscription identifier");
                SubscriptionIdentifier = identifier != 0 ? identifier : throw IsZero("subscription identifier");
                break;
            default:
                ReadConnectionValue(ref reader, id);
                break;
        }
    }

    private void AddUserProperty(ref FieldReader reader)
    {
        // Each pair becomes two objects, which are many times as large as its bytes.
        const int MaxUserProperties = 1_000;
        if ((_userProperties ??= []).Count == MaxUserProperties)
        {
            throw new MqttException(ReasonCode.PacketTooLarge, $"a packet may have {MaxUserProperties} user properties");
        }

        _userProperties.Add(new(reader.Text("name of a user property"), reader.Text("value of a user property")));
    }

    private void ReadConnectionValue(ref FieldReader reader, PropertyId id)
    {
        switch (id)
        {
            case PropertyId.SessionExpiryInterval:
                SessionExpirySeconds = reader.UInt32("session expiry interval");
                break;
            case PropertyId.AuthenticationMethod:
                AuthenticationMethod = reader.Text("authentication method");
                break;
            case PropertyId.AuthenticationData:
                reader.Binary("authentication data");
                break;
            case PropertyId.RequestProblemInformation:
                RequestProblemInformation = Boolean(ref reader, "request for problem information");
                break;
            case PropertyId.RequestResponseInformation:
                Boolean(ref reader, "request for response information");
                break;
            case PropertyId.ReceiveMaximum:
                ushort maximum = reader.UInt16("receive maximum");
                ReceiveMaximum = maximum != 0 ? maximum : throw IsZero("receive maximum");
                break;
            case PropertyId.TopicAliasMaximum:
                TopicAliasMaximum = reader.UInt16("topic alias maximum");
                break;
            case PropertyId.MaximumPacketSize:
                uint size = reader.UInt32("maximum packet size");
                MaximumPacketSize = size != 0 ? size : throw IsZero("maximum packet size");
                break;
            case PropertyId.ReasonString or PropertyId.ServerReference:
                reader.Utf8("reason string or server reference");
                break;
            default:
                throw new InvalidOperationException($"The property {id} is allowed, but has no reader.");
        }
    }
}
