namespace RaftMQ.Amqp.Channels;

/// <summary>
/// <c>basic.publish</c> and its confirms. Assembles the method, header and body frames of a message for the
/// <see cref="Publisher"/>, and turns the results into <c>basic.ack</c>, <c>basic.nack</c> and <c>basic.return</c>.
/// </summary>
internal sealed class PublishMethods : IPublishListener
{
    private const int SizeAt = 4;
    private const int PropertiesAt = 12;

    /// <summary>The size of <see cref="_head"/>. Exchange and routing key always fit.</summary>
    private const int HeadBytes = 1_024;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>The refusals of a publish that are the client's fault, and close its channel.</summary>
    private static readonly Reason[] ChannelErrors =
        [Reason.NoSuchExchange, Reason.InternalExchange, Reason.MessageTooLarge, Reason.TooMuchWork, Reason.BadValue];

    private readonly AmqpChannel _channel;
    private readonly ChannelTransaction _transaction;

    /// <summary>
    /// The buffer for the exchange, the routing key and small properties of a message. The next message reuses it.
    /// </summary>
    private readonly byte[] _head = new byte[HeadBytes];

    /// <summary>The size of properties that are not in <see cref="_head"/>.</summary>
    private int _largePropertyBytes;
    private int _headBytes;
    private ReadOnlyMemory<byte> _exchange;
    private ReadOnlyMemory<byte> _routingKey;
    private ReadOnlyMemory<byte> _properties;
    private ReadOnlyMemory<byte> _body;

    /// <summary>The rented buffer for a body in several frames.</summary>
    private byte[] _parts = [];

    /// <summary>A large body waits for its memory in advance. Any other body in several frames reserves its buffer.</summary>
    private Upload? _upload;
    private int _reservedBytes;
    private int _size;
    private int _received;
    private bool _isMandatory;
    private volatile FrameType _next = FrameType.Method;
    private int _ticks;

    // Only the publisher's background loop uses the three fields below.

    /// <summary>The confirm tag of the last message whose result is known; 0 while the client wants no confirms.</summary>
    private ulong _lastTag;

    /// <summary>The highest tag that the next <c>basic.ack</c> will confirm; 0 if there is nothing to confirm.</summary>
    private ulong _dueTag;

    /// <summary>
    /// Whether a message got neither an ack nor a nack. If so, a later ack for multiple messages would wrongly confirm that
    /// message too.
    /// </summary>
    private bool _hasGap;

    public PublishMethods(AmqpChannel channel, ChannelTransaction transaction)
    {
        (_channel, _transaction) = (channel, transaction);
        Publisher = channel.Session.CreatePublisher(this);
    }

    public Publisher Publisher { get; }

    /// <summary>Whether the client has sent <c>confirm.select</c>.</summary>
    public bool HasConfirms { get; private set; }

    public bool HasPublished { get; private set; }

    /// <summary>Whether the client still waits for a confirm. Thread-safe.</summary>
    public bool HasPendingConfirms => HasConfirms && !Publisher.IsIdle;

    public bool IsClosing => _channel.IsClosing;

    /// <summary>Whether a message has begun, and more of its frames must follow.</summary>
    public bool IsInProgress => _next != FrameType.Method;

    /// <summary>Counts a tick of the timer that detects slow publishes. Thread-safe.</summary>
    /// <returns>How many ticks the current message has been in progress; 0 if there is no current message.</returns>
    public int CountTick() => IsInProgress ? Interlocked.Increment(ref _ticks) : 0;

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

        _ticks = 0;
        _next = FrameType.Header;
        return Publisher.MustWait ? Publisher.WaitAsync() : ValueTask.CompletedTask;
    }

    /// <summary>Handles a header frame or a body frame.</summary>
    public ValueTask AddAsync(Frame frame)
    {
        if (frame.Type != _next)
        {
            throw new AmqpException(ReplyCode.UnexpectedFrame, $"expected a {_next} frame, but received a {frame.Type} frame");
        }

        if (frame.Type == FrameType.Header)
        {
            BeginBody(frame.Payload);
        }
        else
        {
            AddToBody(frame.Payload);
            _upload?.OnBodyFrame(frame.Payload.Length);
        }

        if (_received < _size)
        {
            if (frame.Type == FrameType.Header && _channel.Connection.Memory is { UploadBytes: 0 } memory
                && _size > memory.FixedBytes)
            {
                return BeginLargeBodyAsync();
            }

            return _received == 0 && _properties.Length <= HeadBytes ? ValueTask.CompletedTask : CheckPermissionAsync();
        }

        _next = FrameType.Method;
        CountPublish();
        NewMessage message = ToMessage();
        ReleaseProperties();
        (_exchange, _routingKey, _body) = (default, default, default);
        return _upload is null && _parts.Length == 0 ? PublishAsync(message) : SendPartsAsync(PublishAsync(message));
    }

    /// <summary>Releases the memory of large properties, and of a body in several frames.</summary>
    public void Release()
    {
        ReleaseProperties();
        EndUpload();
        _channel.Memory.Release(_reservedBytes);
        (_body, _parts, _reservedBytes) = (default, [], 0);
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
        _dueTag = _lastTag;
        _channel.Connection.Counters.Add(ClientEvent.Confirm, confirms);
    }

    public void OnUnroutable(in MessageContent message)
    {
        _channel.Return(message);
        OnStored(1);
    }

    public void OnRefused(in MessageContent message, Problem problem)
    {
        Flush();
        ulong tag = HasConfirms ? ++_lastTag : 0;
        AmqpConnection connection = _channel.Connection;
        connection.Counters.Add(ClientEvent.Confirm, HasConfirms ? 1 : 0);
        RefusalCounters.RecordAmqpPublish(problem.Reason);
        if (ChannelErrors.Contains(problem.Reason))
        {
            string what = $"exchange '{Encoding.UTF8.GetString(message.Exchange.Span)}'";
            _channel.Close(connection.RefusalOf(problem, what), AmqpMethod.BasicPublish);
        }
        else if (problem.Reason == Reason.NoSuchVirtualHost || problem.Reason == Reason.OutcomeUnknown)
        {
            // Close the connection instead of sending a nack, because a nack would claim that the message is not stored.
            _hasGap = true;
            connection.Close(Refusals.OfLostMessage(problem));
        }
        else if (tag != 0 && !IsClosing)
        {
            SendResult(AmqpMethod.BasicNack, tag, isMultiple: false);
            if (Refusals.IsNoLeader(problem))
            {
                // Close the connection, so that the client tries another node, which may be able to store the message.
                connection.Close(Refusals.OfLostMessage(problem));
            }
        }
        else if (tag == 0 && problem.Reason != Reason.QueueFull)
        {
            // Without confirms, only a close can tell the client that a message is lost.
            connection.Close(Refusals.OfLostMessage(problem));
        }
    }

    public void OnDropped() => _hasGap = true;

    /// <summary>
    /// Confirms all stored messages with one <c>basic.ack</c>. The nacks of refused messages were sent earlier.
    /// </summary>
    public void Flush()
    {
        if (_dueTag != 0 && !IsClosing && !_hasGap)
        {
            SendResult(AmqpMethod.BasicAck, _dueTag, isMultiple: true);
        }

        _dueTag = 0;
    }

    private void CountPublish()
    {
        HasPublished = true;
        _channel.Connection.Traffic.OnPublished();
        _channel.Connection.Counters.OnPublished(_size);
        if (HasConfirms)
        {
            _channel.Connection.Counters.Add(ClientEvent.PublishWithConfirm);
        }
    }

    private void SendResult(AmqpMethod method, ulong tag, bool isMultiple) => _channel.Reply(method, writer =>
    {
        writer.LongLong(tag);
        writer.Flag(isMultiple);
    });

    private void ReleaseProperties()
    {
        _properties = default;
        if (_largePropertyBytes > ByteBudget.SmallBytes)
        {
            _channel.Memory.Release(_largePropertyBytes);
        }
        else if (_largePropertyBytes > 0)
        {
            _channel.Memory.Add(-_largePropertyBytes);
        }

        _largePropertyBytes = 0;
    }

    private ValueTask PublishAsync(in NewMessage message)
    {
        if (_transaction.IsOn)
        {
            return _transaction.AddAsync(message);
        }

        // No warning for direct reply-to: a client that waits for a reply notices if its request or the reply is lost.
        bool mustWarn = !HasConfirms && !_channel.Connection.PublishesWithoutConfirms && !_channel.Replies.IsOn
            && !DirectReply.HasPrefix(message.Content.RoutingKey.Span);
        return mustWarn ? WarnAfterAsync(Publisher.PublishAsync(message)) : Publisher.PublishAsync(message);
    }

    private async ValueTask WarnAfterAsync(ValueTask published)
    {
        await published;
        _channel.Connection.RecordUnconfirmedPublish();
    }

    /// <summary>
    /// Submits a message whose body is large, or came in several frames. The body counts as an upload until the message
    /// enters the broker's window of publishes in flight.
    /// </summary>
    private async ValueTask SendPartsAsync(ValueTask collected)
    {
        await collected;

        // The request has its own copy of the body. Drop this buffer, so that only one copy stays in memory while the request
        // waits to be submitted.
        ByteBuffers.Return(_parts);
        _parts = [];
        await _channel.SendCollectedAsync();
        Release();
    }

    /// <summary>An early check, so that a client without permission cannot use memory with an incomplete message.</summary>
    private ValueTask CheckPermissionAsync() => _channel.Session.CheckPublishAsync(
        NewMessage.From(_channel.Session.VirtualHost.Id, new(_exchange, _routingKey, default), _channel.Session.Caller));

    private async ValueTask BeginLargeBodyAsync()
    {
        await CheckPermissionAsync();
        AmqpConnection connection = _channel.Connection;
        long bytes = _size + (FrameReader.FrameCopies * Math.Min(_size, connection.MaxFrameBytes));
        _upload = await connection.BeginUploadAsync(bytes);
        while (Publisher.MustWait && !((IConnectedClient)connection).IsDisconnected)
        {
            // The pause has begun during the wait. The body stays in the socket, and needs no memory yet.
            EndUpload();
            await Publisher.WaitAsync();

            // The grant itself may be what stops the tenant, so the next attempt must not follow at once.
            await connection.Session.WaitUnreadAsync(Task.Delay(RetryInterval, connection.Clock));
            _upload = await connection.BeginUploadAsync(bytes);
        }
    }

    private void EndUpload()
    {
        _upload?.End();
        _upload = null;
    }

    private void BeginBody(ReadOnlyMemory<byte> header)
    {
        if (header.Length < PropertiesAt + sizeof(ushort))
        {
            throw new AmqpException(ReplyCode.SyntaxError, "a content header ends too early");
        }

        if (BinaryPrimitives.ReadUInt16BigEndian(header.Span) != AmqpClass.Basic)
        {
            throw new AmqpException(ReplyCode.UnexpectedFrame, "the content header of basic.publish must have the class 60");
        }

        ulong size = BinaryPrimitives.ReadUInt64BigEndian(header.Span[SizeAt..]);
        int max = _channel.Session.Limits.MaxMessageBytes;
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
        // Reserve memory only for large properties, because a reservation can fail. Properties of a usual size are never refused.
        if (properties.Length > ByteBudget.SmallBytes)
        {
            _channel.Memory.Reserve(properties.Length);
        }
        else
        {
            _channel.Memory.Add(properties.Length);
        }

        _largePropertyBytes = properties.Length;
        return properties.ToArray();
    }

    private void AddToBody(ReadOnlyMemory<byte> part)
    {
        if (part.Length > _size - _received)
        {
            throw new AmqpException(ReplyCode.FrameError,
                $"a message body is longer than the {_size} bytes that its content header announced");
        }

        if (part.Length == _size)
        {
            (_body, _received) = (part, _size);
            return;
        }

        if (part.Length > _parts.Length - _received)
        {
            // Allocate in proportion to the bytes that have arrived. Otherwise a few bytes could cause megabytes of garbage.
            byte[] larger = ByteBuffers.Rent((int)Math.Min(_size, 8L * (_received + part.Length)));
            if (_upload is null)
            {
                _channel.Memory.Reserve(larger.Length - _reservedBytes);
                _reservedBytes = larger.Length;
            }

            _parts.AsSpan(0, _received).CopyTo(larger);
            ByteBuffers.Return(_parts);
            _parts = larger;
        }

        part.Span.CopyTo(_parts.AsSpan(_received));
        _received += part.Length;
        _body = _parts.AsMemory(0, _received);
    }

    private NewMessage ToMessage()
    {
        var content = new MessageContent(_exchange, _routingKey, _body) { Properties = _channel.Replies.Address(_properties) };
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
