namespace RaftMQ.Amqp.Channels;

/// <summary>
/// <c>basic.publish</c> and its confirms. Assembles the method, header and body frames of a message for the
/// <see cref="Publisher"/>, and turns the results into <c>basic.ack</c>, <c>basic.nack</c> and <c>basic.return</c>.
/// </summary>
internal sealed class PublishMethods : IPublishListener, IDisposable
{
    private const int SizeAt = 4;
    private const int PropertiesAt = 12;

    /// <summary>The size of <see cref="_head"/>. Exchange and routing key always fit.</summary>
    private const int HeadBytes = 1_024;

    private readonly AmqpChannel _channel;
    private readonly ChannelTransaction _transaction;

    /// <summary>
    /// The buffer for the exchange, the routing key and small properties of a message. The next message reuses it.
    /// </summary>
    private readonly byte[] _head = new byte[HeadBytes];

    /// <summary>Properties that do not fit into <see cref="_head"/>.</summary>
    private readonly MessageBuffer _largeProperties;

    /// <summary>A body in several frames, or a body that must wait after its frame is gone.</summary>
    private readonly MessageBuffer _body;
    private int _headBytes;
    private ReadOnlyMemory<byte> _exchange;
    private ReadOnlyMemory<byte> _routingKey;
    private ReadOnlyMemory<byte> _properties;
    private int _size;
    private bool _isMandatory;
    private FrameType _next = FrameType.Method;

    /// <summary>The confirm tag of the last message whose result is known; 0 while the client wants no confirms.</summary>
    private ulong _lastTag;

    /// <summary>How many messages up to <see cref="_lastTag"/> the next <c>basic.ack</c> will confirm.</summary>
    private int _dueConfirms;

    /// <summary>
    /// Whether a message got neither an ack nor a nack. If so, a later ack for multiple messages would wrongly confirm that
    /// message too.
    /// </summary>
    private bool _hasGap;

    public PublishMethods(AmqpChannel channel, ChannelTransaction transaction)
    {
        _channel = channel;
        _transaction = transaction;
        _largeProperties = new MessageBuffer(channel.Connection.Memory);
        _body = new MessageBuffer(channel.Connection.Memory);
        Publisher = channel.Session.CreatePublisher(this, channel.Settlements);
    }

    public Publisher Publisher { get; }

    /// <summary>Whether the client has sent <c>confirm.select</c>.</summary>
    public bool HasConfirms { get; private set; }

    public bool HasPublished { get; private set; }

    /// <summary>Whether the client still waits for a confirm.</summary>
    public bool HasPendingConfirms => HasConfirms && !Publisher.IsIdle;

    public bool IsClosing => _channel.IsClosing;

    /// <summary>Whether a message has begun, and more of its frames must follow.</summary>
    public bool IsInProgress => _next != FrameType.Method;

    /// <summary>Handles the method frame. The task completes when the publisher has space for the message.</summary>
    public ValueTask BeginAsync(ref ArgumentReader arguments)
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

        _next = FrameType.Header;
        return Publisher.WaitForBufferAsync();
    }

    /// <summary>Handles a header frame or a body frame. The frame's payload is not used after this method has returned.</summary>
    public ValueTask AddAsync(in Frame frame)
    {
        if (frame.Type != _next)
        {
            throw new AmqpException(ReplyCode.UnexpectedFrame, _next switch
            {
                FrameType.Header => "expected content header for class 60, got non content header frame instead",
                FrameType.Body => "expected content body, got non content body frame instead",
                _ => "expected method frame, got non method frame instead",
            });
        }

        if (frame.Type == FrameType.Header)
        {
            BeginBody(frame.Payload);
            if (_size == 0)
            {
                return PublishAsync(body: default);
            }

            return _largeProperties.Length == 0 ? ValueTask.CompletedTask : CheckPermissionAsync();
        }

        if (frame.Payload.Length > _size - _body.Length)
        {
            throw new AmqpException(ReplyCode.FrameError,
                $"a message body is longer than the {_size} bytes that its content header announced");
        }

        if (frame.Payload.Length == _size)
        {
            return PublishAsync(frame.Payload);
        }

        _body.Append(frame.Payload.Span);
        return _body.Length < _size ? CheckPermissionAsync() : PublishAsync(_body.Join());
    }

    /// <summary>Frees the memory of the current message.</summary>
    public void DropMessage()
    {
        _channel.Connection.Input.OnMessageEnded(_size);
        _size = 0;
        _properties = default;
        _largeProperties.Clear();
        _body.Clear();
    }

    public void Dispose()
    {
        _largeProperties.Dispose();
        _body.Dispose();
        Publisher.Complete();
    }

    public ValueTask SelectConfirmsAsync(ReadOnlyMemory<byte> payload)
    {
        HasConfirms = true;
        bool noWait = new ArgumentReader(payload).Octet() != 0;
        if (!noWait)
        {
            _channel.Reply(AmqpMethod.ConfirmSelectOk);
        }

        return ValueTask.CompletedTask;
    }

    public void OnStored(int count)
    {
        int confirms = HasConfirms ? count : 0;
        _lastTag += (ulong)confirms;
        _dueConfirms += confirms;
        _channel.Connection.Counters.Add(ClientEvent.Confirm, confirms);
    }

    public void OnUnroutable(in MessageContent message)
    {
        _channel.Return(message);
        OnStored(1);
    }

    public bool OnInvalid(in MessageContent message, Problem problem)
    {
        CountRefusal(problem);
        string what = $"exchange '{Encoding.UTF8.GetString(message.Exchange.Span)}'";
        _channel.CloseForPublish(_channel.Connection.RefusalOf(problem, what));
        return false;
    }

    public bool OnRefused(Problem problem)
    {
        CountRefusal(problem);
        bool mustClose = CloseReasons.ClosesPublisher(problem, HasConfirms);
        if (CloseReasons.MayBeStored(problem))
        {
            // Close the connection instead of sending a nack, because a nack would claim that the message is not stored.
            _hasGap = true;
        }
        else if (HasConfirms && IsClosing)
        {
            mustClose = false;
        }
        else if (HasConfirms)
        {
            SendResult(AmqpMethod.BasicNack, isMultiple: false);
        }
        else if (!mustClose)
        {
            _channel.Connection.Errors.RecordLostPublish(problem);
        }

        if (mustClose)
        {
            _channel.Connection.Close(Refusals.OfLostMessage(problem));
        }

        return !mustClose;
    }

    public void OnDropped() => _hasGap = true;

    /// <summary>
    /// Confirms all stored messages with one <c>basic.ack</c>. The nacks of refused messages were sent earlier.
    /// </summary>
    public void Flush()
    {
        ConnectionInvariant.Require((ulong)_dueConfirms <= _lastTag, "only messages with a tag are confirmed");
        if (_dueConfirms > 0 && !IsClosing && !_hasGap)
        {
            SendResult(AmqpMethod.BasicAck, isMultiple: _dueConfirms > 1);
        }

        _dueConfirms = 0;
    }

    /// <summary>Confirms the earlier messages, and gives the refused message its tag.</summary>
    private void CountRefusal(Problem problem)
    {
        Flush();
        _lastTag += HasConfirms ? 1UL : 0;
        _channel.Connection.Counters.Add(ClientEvent.Confirm, HasConfirms ? 1 : 0);
        RefusalCounters.RecordPublish(_channel.Connection.Protocol, problem.Reason);
    }

    private void CountPublish()
    {
        HasPublished = true;
        _channel.Connection.OnPublished(_size);
        if (HasConfirms)
        {
            _channel.Connection.Counters.Add(ClientEvent.PublishWithConfirm);
        }
    }

    private void SendResult(AmqpMethod method, bool isMultiple) => _channel.Reply(method, writer =>
    {
        writer.LongLong(_lastTag);
        writer.Flag(isMultiple);
    });

    /// <param name="body">The content of <see cref="_body"/>, or the payload of the only body frame.</param>
    private ValueTask PublishAsync(ReadOnlyMemory<byte> body)
    {
        ConnectionInvariant.Require(body.Length == _size, "a body has the size that its header announced");
        _next = FrameType.Method;
        CountPublish();
        NewMessage message = ToMessage(body);
        ValueTask check = _transaction.IsOn ? _transaction.CheckAsync(message) : Publisher.CheckAsync(message);
        if (check.IsCompletedSuccessfully)
        {
            return CollectAsync(message);
        }

        if (_body.Length == 0)
        {
            _body.Append(body.Span);
        }

        return CollectAfterAsync(check);
    }

    private async ValueTask CollectAfterAsync(ValueTask check)
    {
        await check;
        await CollectAsync(ToMessage(_body.Join()));
    }

    /// <summary>Copies a checked message into the transaction or the publisher, which then pays for it.</summary>
    private ValueTask CollectAsync(in NewMessage message)
    {
        ConnectionInvariant.Require(!(HasConfirms && _transaction.IsOn), "a channel has transactions or confirms, not both");
        if (_transaction.IsOn)
        {
            _transaction.Add(message);
            DropMessage();
            return ValueTask.CompletedTask;
        }

        // No warning for direct reply-to: a client that waits for a reply notices if its request or the reply is lost.
        if (!HasConfirms && !_channel.Replies.IsOn)
        {
            _channel.Connection.RecordUnconfirmedPublish(message);
        }

        ValueTask added = Publisher.AddAsync(message);
        DropMessage();
        return added;
    }

    /// <summary>An early check, so that a client without permission cannot use memory with an incomplete message.</summary>
    private ValueTask CheckPermissionAsync() => Publisher.CheckTargetAsync(
        NewMessage.From(_channel.Session.VirtualHost.Id, new(_exchange, _routingKey, default), _channel.Session.Caller));

    private void BeginBody(ReadOnlyMemory<byte> header)
    {
        if (header.Length < PropertiesAt + sizeof(ushort))
        {
            throw new AmqpException(ReplyCode.SyntaxError, "a content header ends too early");
        }

        if (BinaryPrimitives.ReadUInt16BigEndian(header.Span) is not AmqpClass.Basic and var sent)
        {
            throw new AmqpException(
                ReplyCode.UnexpectedFrame, $"expected content header for class 60, got one for class {sent} instead");
        }

        ulong size = BinaryPrimitives.ReadUInt64BigEndian(header.Span[SizeAt..]);
        int max = _channel.Session.Limits.MaxMessageBytes;
        if (size > (ulong)max)
        {
            throw new AmqpException(
                ReplyCode.PreconditionFailed,
                $"message size {size} is larger than configured max size {max} (limits.maxMessageBytes)");
        }

        ReadOnlySpan<byte> properties = header.Span[PropertiesAt..];
        _properties = properties.Length <= HeadBytes - _headBytes ? Keep(properties) : KeepLarge(properties);
        _size = (int)size;
        _channel.Connection.Input.OnMessageBegun(_size);
        _next = FrameType.Body;
    }

    private ReadOnlyMemory<byte> Keep(ReadOnlySpan<byte> part)
    {
        part.CopyTo(_head.AsSpan(_headBytes));
        _headBytes += part.Length;
        return _head.AsMemory(_headBytes - part.Length, part.Length);
    }

    private ReadOnlyMemory<byte> KeepLarge(ReadOnlySpan<byte> properties)
    {
        _largeProperties.Append(properties);
        return _largeProperties.Join();
    }

    private NewMessage ToMessage(ReadOnlyMemory<byte> body)
    {
        var content = new MessageContent(_exchange, _routingKey, body) { Properties = _channel.Replies.Address(_properties) };
        ConnectedSession session = _channel.Session;
        try
        {
            NewMessage message =
                NewMessage.From(session.VirtualHost.Id, content, session.Caller, _channel.Connection.WantsToImpersonate);
            return message with { MustRoute = _isMandatory, MayBePartial = true };
        }
        catch (FormatException invalid)
        {
            throw new AmqpException(ReplyCode.SyntaxError, invalid.Message);
        }
    }
}
