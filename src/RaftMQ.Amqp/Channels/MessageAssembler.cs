using System.Buffers.Binary;
using RaftMQ.Amqp.Wire;
using RaftMQ.Broker;
using RaftMQ.Node;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Amqp.Channels;

/// <summary>Puts the frames of a publish together: method, header and body.</summary>
/// <param name="channel">The channel.</param>
/// <param name="publisher">Gets the whole message.</param>
/// <param name="transaction">Gets it instead, if the channel has transactions.</param>
internal sealed class MessageAssembler(AmqpChannel channel, Publisher publisher, ChannelTransaction transaction)
{
    private const int SizeAt = 4;
    private const int PropertiesAt = 12;

    /// <summary>The flags of the properties that the node has to read.</summary>
    private const int ReadProperties = PropertyBytes.Priority | PropertyBytes.Expiration | PropertyBytes.UserId;

    /// <summary>Each channel has this memory. Exchange and routing key always fit.</summary>
    private const int HeadBytes = 1_024;

    /// <summary>Exchange, routing key and small properties. The next message uses the same
    /// memory.</summary>
    private readonly byte[] _head = new byte[HeadBytes];

    /// <summary>The size of properties that are not in <see cref="_head"/>.</summary>
    private int _largePropertyBytes;
    private int _headBytes;
    private ReadOnlyMemory<byte> _exchange;
    private ReadOnlyMemory<byte> _routingKey;
    private ReadOnlyMemory<byte> _properties;
    private ReadOnlyMemory<byte> _body;
    private byte[] _parts = [];
    private int _size;
    private int _received;
    private bool _isMandatory;
    private volatile FrameType _next = FrameType.Method;
    private int _ticks;

    /// <summary>Whether the rest of a message must follow.</summary>
    public bool IsUnderWay => _next != FrameType.Method;

    /// <summary>Counts a tick of a timer. Any thread may call it.</summary>
    /// <returns>How many ticks the current message has been under way; 0 if none is.</returns>
    public int CountTick() => IsUnderWay ? Interlocked.Increment(ref _ticks) : 0;

    /// <summary>basic.publish</summary>
    public void Begin(ref ArgumentReader arguments)
    {
        arguments.Short();
        _headBytes = 0;
        _exchange = Keep(arguments.ShortBytes().Span);
        _routingKey = Keep(arguments.ShortBytes().Span);
        byte flags = arguments.Octet();
        _isMandatory = (flags & 1) != 0;
        if ((flags & 2) != 0)
        {
            throw new AmqpException(ReplyCode.NotImplemented, "immediate=true");
        }

        _ticks = 0;
        _next = FrameType.Header;
    }

    /// <summary>A header or a part of a body.</summary>
    public ValueTask AddAsync(Frame frame)
    {
        if (frame.Type != _next)
        {
            throw new AmqpException(ReplyCode.UnexpectedFrame, $"a {frame.Type} frame came, and the next one must be {_next}");
        }

        if (frame.Type == FrameType.Header)
        {
            BeginBody(frame.Payload);
        }
        else
        {
            AddToBody(frame.Payload);
        }

        if (_received < _size)
        {
            // Only a client that may publish this message may keep memory for its parts.
            var target = new MessageContent(_exchange, _routingKey, default);
            return _received == 0 && _properties.Length <= HeadBytes ? ValueTask.CompletedTask
                : channel.Session.RequirePermissionAsync(
                    new Publish(target) { VirtualHost = channel.Session.VirtualHost.Number });
        }

        _next = FrameType.Method;
        Publish operation = ToOperation();
        ReleaseProperties();
        (_exchange, _routingKey, _body) = (default, default, default);
        return _parts.Length == 0 ? PublishAsync(operation) : SendPartsAsync(PublishAsync(operation));
    }

    /// <summary>Releases the memory of large properties, and of a body in several frames.</summary>
    public void Release()
    {
        ReleaseProperties();
        channel.Memory.Release(_parts.Length);
        (_body, _parts) = (default, []);
    }

    private void ReleaseProperties()
    {
        _properties = default;
        if (_largePropertyBytes > BodyBudget.SmallBytes)
        {
            channel.Memory.Release(_largePropertyBytes);
        }
        else if (_largePropertyBytes > 0)
        {
            channel.Memory.Add(-_largePropertyBytes);
        }

        _largePropertyBytes = 0;
    }

    private ValueTask PublishAsync(Publish operation)
    {
        ValueTask check = channel.Session.RequirePermissionAsync(operation);
        return check.IsCompletedSuccessfully ? PublishPermittedAsync(operation) : PublishAfterAsync(check, operation);
    }

    private async ValueTask PublishAfterAsync(ValueTask check, Publish operation)
    {
        await check;
        await PublishPermittedAsync(operation);
    }

    private ValueTask PublishPermittedAsync(Publish operation)
    {
        if (transaction.IsOn)
        {
            transaction.Add(operation);
            return ValueTask.CompletedTask;
        }

        // Other channels may have filled the buffer since this message began.
        return channel.Session.Pause.IsBufferFull ? PublishAfterPauseAsync(operation) : publisher.PublishAsync(operation);
    }

    private async ValueTask PublishAfterPauseAsync(Publish operation)
    {
        await publisher.WaitAsync();
        await publisher.PublishAsync(operation);
    }

    /// <summary>The body counts as unfinished until the publish window counts it.</summary>
    private async ValueTask SendPartsAsync(ValueTask collected)
    {
        await collected;

        // The request has a copy. Only that copy stays in memory while it waits for the window.
        int bytes = _parts.Length;
        _parts = [];
        await channel.SendCollectedAsync();
        channel.Memory.Release(bytes);
    }

    private void BeginBody(ReadOnlyMemory<byte> header)
    {
        if (header.Length < PropertiesAt + sizeof(ushort))
        {
            throw new AmqpException(ReplyCode.SyntaxError, "a content header ends too early");
        }

        if (BinaryPrimitives.ReadUInt16BigEndian(header.Span) != (uint)AmqpMethod.BasicPublish >> 16)
        {
            throw new AmqpException(ReplyCode.UnexpectedFrame, "the content header of basic.publish must have the class 60");
        }

        ulong size = BinaryPrimitives.ReadUInt64BigEndian(header.Span[SizeAt..]);
        int max = channel.Session.Queues.MaxMessageBytes;
        if (size > (ulong)max)
        {
            throw new AmqpException(
                ReplyCode.PreconditionFailed,
                $"message size {size} is larger than the maximum of {max} (limits.maxMessageBytes)");
        }

        ReadOnlySpan<byte> properties = header.Span[PropertiesAt..];
        _properties = properties.Length <= HeadBytes - _headBytes ? Keep(properties) : KeepLarge(properties);
        (_size, _received, _next) = ((int)size, 0, FrameType.Body);
    }

    private ReadOnlyMemory<byte> Keep(ReadOnlySpan<byte> part)
    {
        part.CopyTo(_head.AsSpan(_headBytes));
        _headBytes += part.Length;
        return _head.AsMemory(_headBytes - part.Length, part.Length);
    }

    private byte[] KeepLarge(ReadOnlySpan<byte> properties)
    {
        // Usual headers are never refused.
        if (properties.Length > BodyBudget.SmallBytes)
        {
            channel.Memory.Reserve(properties.Length);
        }
        else
        {
            channel.Memory.Add(properties.Length);
        }

        _largePropertyBytes = properties.Length;
        return properties.ToArray();
    }

    private void AddToBody(ReadOnlyMemory<byte> part)
    {
        if (part.Length > _size - _received)
        {
            throw new AmqpException(ReplyCode.FrameError, $"a body is longer than the {_size} bytes of its header");
        }

        if (part.Length == _size)
        {
            (_body, _received) = (part, _size);
            return;
        }

        if (part.Length > _parts.Length - _received)
        {
            // Memory is taken for what has come, not for what the header announces.
            int bytes = Math.Min(_size, Math.Max(_received + part.Length, _parts.Length * 2));
            channel.Memory.Reserve(bytes - _parts.Length);
            Array.Resize(ref _parts, bytes);
        }

        part.Span.CopyTo(_parts.AsSpan(_received));
        _received += part.Length;
        _body = _parts.AsMemory(0, _received);
    }

    private Publish ToOperation()
    {
        int flags = BinaryPrimitives.ReadUInt16BigEndian(_properties.Span);
        var operation = new Publish(new MessageContent(_exchange, _routingKey, _body)
        {
            Properties = channel.Replies.Address(_properties, flags),
        })
        {
            VirtualHost = channel.Session.VirtualHost.Number,
            MustRoute = _isMandatory,
            MayBePartial = true,
        };
        bool isSpecial = (flags & ReadProperties) != 0 || _properties.Span.IndexOf("x-delay"u8) >= 0
            || _properties.Span.IndexOf(RoutingHeaders.Cc) >= 0
            || _properties.Span.IndexOf(PropertyRules.DeduplicationHeader) >= 0;
        if (!isSpecial)
        {
            return operation;
        }

        if (!MessageProperties.TryRead(_properties, out MessageProperties properties))
        {
            throw new AmqpException(ReplyCode.SyntaxError, "the properties of a message are not valid");
        }

        // RabbitMQ's consumers get the number without a sign and leading zeros.
        if (properties.Expiration is ['+' or '-' or '0', _, ..] && long.TryParse(properties.Expiration, out long timeToLiveMs))
        {
            ReadOnlyMemory<byte> plain = PropertyBytes.With(
                operation.Content.Properties, PropertyBytes.Expiration, FrameWriter.Encode($"{timeToLiveMs}").Span);
            operation = operation with { Content = operation.Content with { Properties = plain } };
        }

        string user = channel.Session.Caller.Login.User;
        return properties.UserId is null || channel.Session.Caller.MayPublishAs(properties.UserId)
            ? PropertyRules.Apply(operation, properties)
            : throw new AmqpException(
                ReplyCode.PreconditionFailed,
                $"user_id property set to '{properties.UserId}' but authenticated user was '{user}'");
    }
}
