using System.Globalization;
using System.Text.Unicode;
using RaftMQ.Queues.Mqtt;

namespace RaftMQ.Amqp10.Messages;

/// <summary>
/// Converts a published message into the form that the broker stores for all protocols, as RabbitMQ converts it for AMQP 0-9-1.
/// An object converts one message at a time, and reuses its buffers for the next message.
/// </summary>
/// <remarks>
/// Between clients of AMQP 1.0, the bare message must keep its bytes. If <see cref="ConvertedSections"/> would give other bytes,
/// the header <see cref="Amqp10Content.SectionsHeader"/> keeps the original. It holds a binary with the heads of all <c>data</c>
/// sections, and then the sections of the annotations, properties, application properties and footer that the message has.
/// </remarks>
internal sealed class InboundMessage
{
    /// <summary>
    /// The converted headers may be so many times larger than the received sections, plus <see cref="FreeHeaderBytes"/>. A byte
    /// of an array becomes at most nine bytes, so only arrays of elements without bytes can grow more.
    /// </summary>
    private const int MaxGrowth = 16;
    private const int FreeHeaderBytes = 4_096;

    private static readonly byte[] Persistent = [2];
    private static readonly byte[] EncodedType = [.. Amqp10Content.EncodedType];
    private static readonly byte[] EmptyData =
        [(byte)FormatCode.Described, (byte)FormatCode.SmallULong, (byte)Descriptor.Data, (byte)FormatCode.Binary8, 0];

    private readonly ValueWriter _headers = new();

    /// <summary>Formatted values, the original sections, the encoded properties, and a joined body.</summary>
    private readonly ValueWriter _buffer = new();
    private readonly NameSet _names = new();
    private readonly ConvertedSections _converted = new();
    private Sections _sections;
    private PropertySlices _stored;
    private ReadOnlyMemory<byte> _properties;

    public Value To { get; private set; }

    public Value Subject { get; private set; }

    public Value MessageId { get; private set; }

    public Value ReplyTo { get; private set; }

    /// <summary>The section <c>amqp-value</c>; null for another body.</summary>
    public Value BodyValue => _sections.FirstBody.Descriptor == Descriptor.AmqpValue ? _sections.FirstBody : default;

    /// <summary>The map of the message annotations.</summary>
    public Value Annotations => _sections.Annotations;

    /// <summary>The size of the stored body.</summary>
    public int BodyBytes => _sections.IsData ? _sections.DataBytes : _sections.Body.Length;

    /// <summary>The memory of this object with its buffers, which it may have kept from an earlier message.</summary>
    public int MemoryBytes => 4_096 + _headers.Capacity + _buffer.Capacity + _converted.MemoryBytes;

    private bool HasOneBodySection => _sections.Body.Length == _sections.FirstBody.Encoded.Length;

    /// <summary>Checks and converts a whole message. The body is never decoded.</summary>
    /// <exception cref="Amqp10Exception">The message is malformed, has no body, or has too large properties.</exception>
    public void Read(ReadOnlyMemory<byte> encoded)
    {
        Clear();
        Sections.Read(encoded, out _sections);
        if (_sections.Body.IsEmpty)
        {
            // The standard demands a body, but Qpid JMS sends none for a plain JMS Message.
            _sections.Body = Annotations.Find("x-opt-jms-msg-type"u8).IsInteger ? EmptyData
                : throw Amqp10Exception.Decode("the message has no body; add a data section, which may be empty");
            _sections.FirstBody = Value.Read(EmptyData);
        }

        ConvertHeader();
        Value group = ConvertProperties();
        ConvertAnnotations();
        ConvertApplicationProperties();
        if (group is { IsText: true, Data.IsEmpty: false })
        {
            AddHeader(Names.Group, group);
        }

        if (!_sections.IsData)
        {
            _stored[Property.Type] = EncodedType;
        }

        SetHeaders();
        RequireBoundedGrowth(encoded.Length - _sections.Body.Length);
        FieldTables.RequireSize(_stored.EncodedBytes);
        if (!ConvertsBack())
        {
            KeepSections();
        }

        int start = _buffer.Length;
        _stored.CopyTo(_buffer.Reserve(_stored.EncodedBytes));
        _properties = _buffer.Written[start..];
    }

    /// <summary>The stored form. It refers to the encoded message, and to this object until its next use.</summary>
    public MessageContent ToContent(ReadOnlyMemory<byte> exchange, ReadOnlyMemory<byte> routingKey) =>
        new(exchange, routingKey, _sections.IsData ? JoinData() : _sections.Body) { Properties = _properties };

    /// <summary>Drops the references to the message, and large buffers.</summary>
    public void Clear()
    {
        _headers.Clear();
        _buffer.Clear();
        _names.Clear();
        _converted.Clear();
        _sections = default;
        _stored = default;
        _properties = default;
        (To, Subject, MessageId, ReplyTo) = (default, default, default, default);
    }

    private static bool HaveSameBytes(in Value left, in Value right) => left.Encoded.Span.SequenceEqual(right.Encoded.Span);

    /// <summary>The keys must be checked here, because routing would ignore a key that is no text.</summary>
    private static void RequireRoutingKeys(in Value keys)
    {
        bool isValid = keys.Type is AmqpType.List or AmqpType.Array;
        for (ValueReader items = isValid ? keys.Items() : default; isValid && items.HasNext;)
        {
            isValid = items.Next().IsText;
        }

        if (!isValid)
        {
            throw new Amqp10Exception(
                Conditions.InvalidField, "bad value for 'x-cc' message-annotation; use a list of routing keys as strings");
        }
    }

    private void RequireBoundedGrowth(int receivedBytes)
    {
        if (_headers.Length > (MaxGrowth * receivedBytes) + FreeHeaderBytes)
        {
            throw new Amqp10Exception(
                Conditions.MessageSizeExceeded,
                $"the annotations and properties would be stored in more than {MaxGrowth} times their size; "
                + "send fewer arrays whose elements have no bytes");
        }
    }

    private ReadOnlyMemory<byte> JoinData()
    {
        if (HasOneBodySection)
        {
            return _sections.FirstBody.Data;
        }

        int start = _buffer.Length;
        Span<byte> rest = _buffer.Reserve(_sections.DataBytes);
        for (var reader = new ValueReader(_sections.Body); reader.HasNext;)
        {
            ReadOnlySpan<byte> data = reader.Next().Data.Span;
            data.CopyTo(rest);
            rest = rest[data.Length..];
        }

        return _buffer.Written[start..];
    }

    /// <summary>Old releases of RabbitMQ gave these values to readers as annotations. RabbitMQ still obeys them.</summary>
    private void ConvertHeader()
    {
        if (_sections.Header.IsNull && Annotations.IsNull)
        {
            return;
        }

        ValueReader fields = _sections.Header.Items();
        if (fields.Next().ToBoolean() ?? IntegerAnnotation("x-basic-delivery-mode"u8) == 2)
        {
            _stored[Property.DeliveryMode] = Persistent;
        }

        if ((fields.Next().ToLong() ?? IntegerAnnotation("x-basic-priority"u8)) is { } priority)
        {
            _buffer.Raw([priority is >= 0 and <= byte.MaxValue ? (byte)priority : throw new Amqp10Exception(
                Conditions.InvalidField, $"the priority {priority} is not valid; use a number from 0 to 255")]);
            _stored[Property.Priority] = _buffer.Written[^1..];
        }

        if (fields.Next() is { Type: not AmqpType.Null } timeToLive)
        {
            _stored[Property.Expiration] = Format(timeToLive.ToLong()!.Value);
        }
        else if (!Annotations.IsNull)
        {
            SetText(Property.Expiration, Annotations.Find("x-basic-expiration"u8));
        }
    }

    private long? IntegerAnnotation(ReadOnlySpan<byte> name) =>
        !Annotations.IsNull && Annotations.Find(name) is { IsInteger: true } value ? value.ToLong() : null;

    /// <summary>A field that does not fit into its property reaches only readers of AMQP 1.0.</summary>
    /// <returns>The group id.</returns>
    private Value ConvertProperties()
    {
        if (_sections.Properties.IsNull)
        {
            return default;
        }

        ValueReader fields = _sections.Properties.Items();
        MessageId = fields.Next();
        SetId(Property.MessageId, Names.MessageId, MessageId);
        SetUser(fields.Next().ToBytes());
        To = fields.Next();
        Subject = fields.Next();
        ReplyTo = fields.Next();
        SetReplyTo();
        SetId(Property.CorrelationId, Names.CorrelationId, fields.Next());
        SetText(Property.ContentType, fields.Next());
        SetText(Property.ContentEncoding, fields.Next());

        // absolute-expiry-time: RabbitMQ does not obey it. Clients that set it also set the time to live.
        fields.Skip(1);
        if (fields.Next() is { Type: AmqpType.Timestamp } created)
        {
            BinaryPrimitives.WriteInt64BigEndian(_buffer.Reserve(sizeof(long)), created.ToLong()!.Value / 1_000);
            _stored[Property.Timestamp] = _buffer.Written[^sizeof(long)..];
        }

        Value group = fields.Next();
        SetText(Property.AppId, group);
        return group;
    }

    private void ConvertAnnotations()
    {
        for (ValueReader entries = Annotations.Entries(); entries.HasNext;)
        {
            (Value key, Value value) = (entries.Next(), entries.Next());
            ReadOnlySpan<byte> name = key.Data.Span;
            if (key.Is(Names.Cc))
            {
                RequireRoutingKeys(value);
                if (_names.Add(key.Data))
                {
                    FieldTables.WriteField(_headers, RoutingHeaders.Cc, value);
                }
            }
            else if (key.Is(Names.Type))
            {
                SetText(Property.Type, value);
            }
            else if (FieldTables.CanConvert(key, value) && name.StartsWith("x-"u8) && !name.StartsWith("x-basic-"u8)
                && !key.Is(Names.Exchange) && !key.Is(Names.RoutingKey) && !key.Is("x-death"u8))
            {
                AddHeader(key.Data, value);
            }
        }
    }

    /// <summary>As in RabbitMQ, application properties with the names CC and BCC are no routing keys.</summary>
    private void ConvertApplicationProperties()
    {
        for (ValueReader entries = _sections.ApplicationProperties.Entries(); entries.HasNext;)
        {
            (Value key, Value value) = (entries.Next(), entries.Next());
            if (FieldTables.CanConvert(key, value) && !key.Is(RoutingHeaders.Cc) && !key.Is(RoutingHeaders.Bcc))
            {
                AddHeader(key.Data, value);
            }
        }
    }

    private void AddHeader(ReadOnlyMemory<byte> name, in Value value)
    {
        if (!NodeHeaders.Contains(name.Span) && _names.Add(name))
        {
            FieldTables.WriteField(_headers, name.Span, value);
        }
    }

    private void SetHeaders()
    {
        if (_headers.Length > 0)
        {
            _stored[Property.Headers] = _headers.Written;
        }
    }

    private void SetText(Property property, in Value value)
    {
        if (value.IsText && value.Data.Length <= byte.MaxValue)
        {
            _stored[property] = value.Data;
        }
    }

    private void SetId(Property property, byte[] header, in Value id)
    {
        if (id.IsInteger)
        {
            _stored[property] = id.Type == AmqpType.ULong ? Format(id.ToULong()!.Value) : Format(id.ToLong()!.Value);
        }
        else if (id.Type == AmqpType.Uuid)
        {
            int start = _buffer.Length;
            _buffer.Raw(Names.UuidPrefix);
            FieldTables.FormatUuid(id, _buffer.Reserve(FieldTables.UuidTextBytes));
            _stored[property] = _buffer.Written[start..];
        }
        else if (id.Type == AmqpType.Binary || (id.IsText && id.Data.Length > byte.MaxValue))
        {
            _names.Add(header);
            FieldTables.WriteField(_headers, header, id.IsText ? 'S' : 'x', id.Data.Span);
        }
        else
        {
            SetText(property, id);
        }
    }

    /// <summary>
    /// Stores the user id, which the broker checks later. An id that cannot be stored is refused, because readers of AMQP 1.0
    /// would otherwise get it unchecked in the original sections.
    /// </summary>
    private void SetUser(ReadOnlyMemory<byte> user)
    {
        if (user.Length > byte.MaxValue || !Utf8.IsValid(user.Span))
        {
            throw new Amqp10Exception(Conditions.InvalidField, "the user-id is not a user name; use the name of your login");
        }

        if (!user.IsEmpty)
        {
            _stored[Property.UserId] = user;
        }
    }

    private void SetReplyTo()
    {
        Address? address = ReplyTo.IsText ? Address.TryParse(ReplyTo.Data) : null;
        if (address is { IsQueue: true, Key: var queue })
        {
            _stored[Property.ReplyTo] = queue;
            return;
        }

        SetText(Property.ReplyTo, ReplyTo);
        if (address is { Key.IsEmpty: false } topic && new Utf8Text(topic.Exchange) == MqttTopics.Exchange)
        {
            _names.Add(Names.ResponseTopic);
            FieldTables.WriteField(_headers, Names.ResponseTopic, 'S', topic.Key.Span);
        }
    }

    private ReadOnlyMemory<byte> Format<T>(T number)
        where T : IUtf8SpanFormattable
    {
        Span<byte> digits = stackalloc byte[20];
        number.TryFormat(digits, out int length, default, CultureInfo.InvariantCulture);
        _buffer.Raw(digits[..length]);
        return _buffer.Written[^length..];
    }

    /// <summary>Whether <see cref="OutboundMessage"/> gets the published bytes from the stored properties alone.</summary>
    private bool ConvertsBack()
    {
        if (!_sections.Footer.IsNull)
        {
            return false;
        }

        if (_sections.IsData)
        {
            int start = _buffer.Length;
            Sections.WriteHead(_buffer, _sections.DataBytes);
            if (!HasOneBodySection || !Sections.HeadOf(_sections.FirstBody).SequenceEqual(_buffer.Written.Span[start..])
                || _stored[Property.Type].GetValueOrDefault().Span.SequenceEqual(EncodedType))
            {
                return false;
            }
        }

        if (Annotations.IsNull && _sections.Properties.IsNull && _sections.ApplicationProperties.IsNull)
        {
            return true;
        }

        Sections back = default;
        _converted.Convert(_stored, hasEncodedBody: !_sections.IsData, ref back);
        return HaveSameBytes(back.Annotations, Annotations) && HaveSameBytes(back.Properties, _sections.Properties)
            && HaveSameBytes(back.ApplicationProperties, _sections.ApplicationProperties);
    }

    private void KeepSections()
    {
        int start = _buffer.Length;
        _buffer.Raw([(byte)FormatCode.Binary32]);
        int heads = _buffer.BeginSized();
        for (var reader = new ValueReader(_sections.IsData ? _sections.Body : default); reader.HasNext;)
        {
            _buffer.Raw(Sections.HeadOf(reader.Next()));
        }

        _buffer.EndSized(heads);
        _buffer.Raw(Annotations.Encoded.Span);
        _buffer.Raw(_sections.Properties.Encoded.Span);
        _buffer.Raw(_sections.ApplicationProperties.Encoded.Span);
        _buffer.Raw(_sections.Footer.Encoded.Span);
        FieldTables.RequireSize(_buffer.Length - start);
        FieldTables.WriteField(_headers, Amqp10Content.SectionsHeader, 'x', _buffer.Written.Span[start..]);
        SetHeaders();
    }
}

/// <summary>A message to the broker itself. It refers only to the received bytes, so it may be kept during a wait.</summary>
internal readonly record struct RequestMessage(Value MessageId, Value To, Value Subject, Value ReplyTo, Value Body)
{
    /// <inheritdoc cref="InboundMessage.Read" path="/exception"/>
    public static RequestMessage Read(ReadOnlyMemory<byte> encoded)
    {
        var message = new InboundMessage();
        message.Read(encoded);
        return new RequestMessage(message.MessageId, message.To, message.Subject, message.ReplyTo, message.BodyValue);
    }
}
