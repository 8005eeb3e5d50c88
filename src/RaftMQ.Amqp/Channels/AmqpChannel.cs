namespace RaftMQ.Amqp.Channels;

/// <summary>
/// Executes the methods of a channel in order. A channel error closes only this channel, and nothing after it takes effect. The
/// <see cref="AmqpDispatcher"/> awaits each call before it makes the next one.
/// </summary>
internal sealed class AmqpChannel : ClientChannel
{
    /// <summary>Asks for the channel's turn, in which it completes the close that <see cref="CloseForPublish"/> began.</summary>
    private static readonly ChannelCloseReason AfterPublish = new("a publish was refused");

    private readonly PublishMethods _publishes;
    private readonly QueueMethods _queues;
    private readonly ExchangeMethods _exchanges;
    private readonly ConsumerMethods _consumers;
    private readonly ChannelTransaction _transaction;
    private Queue<AmqpConsumer>? _withoutPrefetch;

    /// <summary>The <c>channel.close</c> that waits until the channel's messages have returned; otherwise null.</summary>
    private byte[]? _unsentClose;

    public AmqpChannel(ushort number, AmqpConnection connection)
        : base(number, connection)
    {
        Connection = connection;
        Replies = new DirectReplies(this);
        Cancels = new CancelNotices(this);
        _transaction = new ChannelTransaction(connection.Memory, Session, Unsettled, Settlements);
        _publishes = new PublishMethods(this, _transaction);
        _exchanges = new ExchangeMethods(this);
        _queues = new QueueMethods(this, _exchanges);
        _consumers = new ConsumerMethods(this, _queues);
    }

    public AmqpConnection Connection { get; }

    public DirectReplies Replies { get; }

    public CancelNotices Cancels { get; }

    /// <summary>Whether the client gets no more messages, except for the reply to an earlier <c>basic.get</c>.</summary>
    public bool DropsMessages => IsClosing || HasStopped;

    public override Publisher Publisher => _publishes.Publisher;

    public override IEnumerable<UnsettledMessage> Uncommitted => _transaction.Messages;

    /// <summary>Whether the node has sent <c>channel.close</c>, or is about to.</summary>
    public bool IsClosing { get; private set; }

    public override bool HasPendingConfirms => _publishes.HasPendingConfirms;

    /// <summary>The latest <c>basic.get</c> that has found a message. A close waits until its reply is written.</summary>
    public GetReply? LastGet { get; set; }

    /// <summary>Acknowledgements linger only while half of the prefetch is free. Otherwise they could delay a delivery.</summary>
    public override int MaxLingering => ((_consumers.LowestPrefetch ?? Window) / 2) - Unsettled.Count;

    protected override long ConsumerBytes => _consumers.Bytes;

    public override ChannelDetails Describe() => new(
        Number, _publishes.HasConfirms, _transaction.IsOn, _consumers.Prefetch, _consumers.GlobalPrefetch, Unsettled.Count,
        _consumers.Subscribed().Length, [])
    {
        HasPublished = _publishes.HasPublished,
        UncommittedPublishes = _transaction.UncommittedPublishes,
        UncommittedSettlements = _transaction.UncommittedSettlements,
    };

    public override IEnumerable<ConsumerDetails> DescribeConsumers(uint fromId) => _consumers.Describe(fromId);

    public void Reply(AmqpMethod method, Action<FrameWriter>? arguments = null) =>
        Connection.Outbox.Send(FrameWriter.Method(Number, method, arguments));

    /// <summary>
    /// Pauses a consumer that has no prefetch count, if the channel's unsettled messages use too much memory. Returns whether the
    /// consumer was paused.
    /// </summary>
    public bool TryWithholdPrefetch(AmqpConsumer consumer)
    {
        bool mustPause = MustPauseDeliveries;
        if (mustPause)
        {
            (_withoutPrefetch ??= new()).Enqueue(consumer);
        }

        return mustPause;
    }

    /// <summary>Resumes the consumers that <see cref="TryWithholdPrefetch"/> has stopped, if memory allows.</summary>
    public override void GrantWithheldPrefetch()
    {
        while (_withoutPrefetch is { Count: > 0 } && !MustPauseDeliveries)
        {
            _withoutPrefetch.Dequeue().GrantPrefetch();
        }
    }

    public override Dictionary<QueueName, StatedTimeout> StatedTimeouts() => _consumers.Subscribed()
        .GroupBy(consumer => consumer.Queue, consumer => consumer.TimeoutMs)
        .Where(timeouts => timeouts.Max() is not null)
        .ToDictionary(timeouts => timeouts.Key, timeouts => new StatedTimeout(timeouts.Max()!.Value, !timeouts.Contains(null)));

    /// <summary>Executes any frame except <c>channel.close</c> and <c>channel.close-ok</c>.</summary>
    /// <exception cref="AmqpException">An error closes the connection.</exception>
    public ValueTask HandleAsync(in Frame frame)
    {
        if (IsClosing)
        {
            return ValueTask.CompletedTask;
        }

        bool isContent = frame.Type != FrameType.Method || _publishes.IsInProgress;
        AmqpMethod method = isContent ? AmqpMethod.BasicPublish : ArgumentReader.MethodOf(frame);
        try
        {
            ValueTask handled = isContent ? _publishes.AddAsync(frame) : HandleAsync(method, frame.Payload[sizeof(uint)..]);
            return handled.IsCompletedSuccessfully ? handled : CloseIfRefusedAsync(handled, method);
        }
        catch (Exception refused) when (IsRefusal(refused))
        {
            return CloseIfRefusedAsync(ValueTask.FromException(refused), method);
        }
    }

    /// <summary>The code is not connection-forced (320): clients would assume that the whole connection is closed.</summary>
    public override ValueTask CloseAsync(ChannelCloseReason reason)
    {
        // A request after a publish may reach the next channel with the same number.
        if (ReferenceEquals(reason, AfterPublish) && !IsClosing)
        {
            return ValueTask.CompletedTask;
        }

        ReplyCode code = reason.Denial is not null ? ReplyCode.AccessRefused : ReplyCode.PreconditionFailed;
        var error = new AmqpException(code, reason.Text) { IsRoutine = reason.IsRoutine, Cause = reason.Denial };
        return CloseAsync(error, AmqpMethod.None);
    }

    /// <summary>Ends the channel, and then sends <c>channel.close</c>.</summary>
    public async ValueTask CloseAsync(AmqpException reason, AmqpMethod method)
    {
        await EndAsync();
        BeginClose(reason, method);
        SendClose();
    }

    /// <summary>
    /// Closes the channel for a publish that the engine has refused. No later method takes effect. A consuming channel first
    /// returns its messages and ends its consumers, so that the client finds these messages in their queues, as in RabbitMQ.
    /// </summary>
    public void CloseForPublish(AmqpException reason)
    {
        BeginClose(reason, AmqpMethod.BasicPublish);
        if (Unsettled.Count > 0 || _consumers.HasAny)
        {
            Connection.Channels.RequestClose(Number, AfterPublish);
        }
        else
        {
            SendClose();
        }
    }

    /// <summary>Ends the channel after the client's <c>channel.close</c> or <c>channel.close-ok</c>.</summary>
    public async Task EndForClientAsync()
    {
        await WhenGetWrittenAsync();
        await EndAsync();
        if (LastGet is not null)
        {
            // The reply may have begun while the node was closing the channel.
            ReturnAll();
            Settlements.Send();
        }

        SendClose();
    }

    public override async Task EndWithConnectionAsync(bool isRead)
    {
        await base.EndWithConnectionAsync(isRead);
        SendClose();
    }

    public override Task StopDeliveriesAsync() => _consumers.StopDeliveriesAsync();

    /// <summary>Sends <c>basic.return</c> for a message that matched no queue.</summary>
    public void Return(in MessageContent content)
    {
        if (IsClosing)
        {
            return;
        }

        var frames = new FrameWriter();
        frames.BeginMethod(Number, AmqpMethod.BasicReturn);
        frames.Short((ushort)ReplyCode.NoRoute);
        frames.ShortText("NO_ROUTE");
        frames.ShortBytes(content.Exchange.Span);
        frames.ShortBytes(content.RoutingKey.Span);
        frames.EndFrame();
        ReadOnlyMemory<byte> properties = DeliveredProperties.OutsideQueue(content.Properties);
        frames.Content(Number, properties.Span, content.Body.Span, Connection.MaxFrameBytes);
        Connection.Outbox.Send(frames.Written);
    }

    protected override void DisposeParts()
    {
        _consumers.Dispose();
        _publishes.Dispose();
        _transaction.Dispose();
    }

    protected override void DropUnfinished()
    {
        _publishes.DropMessage();
        _transaction.Rollback();
        Replies.End();
    }

    protected override Task EndConsumersAsync() => _consumers.EndAsync();

    /// <summary>Only the first reason counts.</summary>
    private void BeginClose(AmqpException reason, AmqpMethod method)
    {
        if (!IsClosing)
        {
            _unsentClose = reason.ToCloseFrame(Number, method).ToArray();
            IsClosing = true;
            bool isOfConsumer =
                method is AmqpMethod.BasicConsume or AmqpMethod.BasicAck or AmqpMethod.BasicNack or AmqpMethod.BasicReject;
            Connection.RecordError(ClientErrorReport.ChannelClosed, reason, isOfConsumer ? _consumers.LastQueue : null);
        }
    }

    private void SendClose()
    {
        if (_unsentClose is { } frame)
        {
            _unsentClose = null;
            Connection.Outbox.Send(frame);
        }
    }

    /// <summary>
    /// Waits until the reply to the last <c>basic.get</c> is written. The wait lasts until the client reads, so the collected
    /// publishes and settlements are submitted first.
    /// </summary>
    private async ValueTask WhenGetWrittenAsync()
    {
        if (LastGet is { Written.IsCompleted: false } reply)
        {
            await SendCollectedAsync();
            await Connection.WhenWrittenAsync(reply);
        }
    }

    private async ValueTask CloseIfRefusedAsync(ValueTask handled, AmqpMethod method)
    {
        try
        {
            await handled;
        }
        catch (Exception refused) when (IsRefusal(refused))
        {
            // Most methods translate their own problems, because only the method knows which queue or exchange is concerned. A
            // problem that arrives here concerns an exchange, or no object at all.
            AmqpException wrong = refused switch
            {
                ProblemException { Problem: var problem } => Connection.RefusalOf(problem, $"exchange '{problem.Exchange}'"),
                TransactionException => new AmqpException(ReplyCode.PreconditionFailed, refused.Message),
                _ => (AmqpException)refused,
            };
            if (wrong.ClosesConnection)
            {
                wrong.Method = method;
                throw wrong;
            }

            await WhenGetWrittenAsync();
            await CloseAsync(wrong, method);
        }
    }

    private ValueTask HandleAsync(AmqpMethod method, ReadOnlyMemory<byte> payload)
    {
        var arguments = new ArgumentReader(payload);
        switch (method)
        {
            case AmqpMethod.BasicPublish:
                return _publishes.BeginAsync(ref arguments);
            case AmqpMethod.AccessRequest:
                // Some clients still ask for an access ticket of AMQP 0-8. Reply with a dummy ticket.
                Reply(AmqpMethod.AccessRequestOk, writer => writer.Short(1));
                return ValueTask.CompletedTask;
            case AmqpMethod.BasicAck or AmqpMethod.BasicNack or AmqpMethod.BasicReject:
                return SettleAsync(method, tag: arguments.LongLong(), flags: arguments.Octet());
            case AmqpMethod.ChannelOpen:
                throw new AmqpException(ReplyCode.ChannelError, $"second 'channel.open' seen; channel {Number} is open");
            case AmqpMethod.ChannelFlow when arguments.Octet() != 0:
                Reply(AmqpMethod.ChannelFlowOk, writer => writer.Flag(true));
                return ValueTask.CompletedTask;
            case AmqpMethod.ChannelFlow:
                throw new AmqpException(ReplyCode.NotImplemented, "active=false");
        }

        return HandleInOrderAsync(method, payload);
    }

    /// <summary>Executes a method after all earlier settlements and publishes.</summary>
    private async ValueTask HandleInOrderAsync(AmqpMethod method, ReadOnlyMemory<byte> payload)
    {
        bool mayTakeMessage = method is AmqpMethod.QueueDelete or AmqpMethod.BasicCancel or AmqpMethod.BasicRecover;
        if (mayTakeMessage || LastGet is { HasBegun: true })
        {
            await WhenGetWrittenAsync();
        }

        // An acknowledgement shares its log entry with the next get.
        if (!await Publisher.FlushAsync(method == AmqpMethod.BasicGet ? MaxLingering : 0))
        {
            throw Connection.IsEvicted ? Refusals.Of(Connection.Memory)
                : new OperationCanceledException("the client has disconnected while its publishes were paused");
        }

        if (method == AmqpMethod.BasicCancel)
        {
            await Session.Consumers.WaitForDeadLettersAsync();
        }

        await Connection.Outbox.WhenSpaceAsync();
        if (IsClosing || Connection.HasEnded)
        {
            return;
        }

        ushort methodClass = AmqpClass.Of(method);
        await (methodClass switch
        {
            AmqpClass.Exchange => _exchanges.HandleAsync(method, payload),
            AmqpClass.Queue => _queues.HandleAsync(method, payload),
            AmqpClass.Basic => _consumers.HandleAsync(method, payload),
            AmqpClass.Confirm when !_transaction.IsOn => _publishes.SelectConfirmsAsync(payload),
            AmqpClass.Tx when !_publishes.HasConfirms || method != AmqpMethod.TxSelect =>
                TransactionMethods.HandleAsync(this, _transaction, method),
            AmqpClass.Confirm => throw new AmqpException(ReplyCode.PreconditionFailed, "cannot switch from tx to confirm mode"),
            AmqpClass.Tx => throw new AmqpException(ReplyCode.PreconditionFailed, "cannot switch from confirm to tx mode"),
            _ => throw new AmqpException(ReplyCode.NotImplemented, $"{method} is not supported"),
        });
    }

    /// <summary>Handles <c>basic.ack</c>, <c>basic.nack</c> and <c>basic.reject</c>.</summary>
    private async ValueTask SettleAsync(AmqpMethod method, ulong tag, byte flags)
    {
        await WaitToSettleAsync();
        bool isMultiple = method != AmqpMethod.BasicReject && (flags & 1) != 0;
        bool requeues = (flags & (method == AmqpMethod.BasicReject ? 1 : 2)) != 0;
        SettleOutcome outcome = method switch
        {
            AmqpMethod.BasicAck => SettleOutcome.Accept,
            _ when !requeues => SettleOutcome.Discard,
            AmqpMethod.BasicReject => SettleOutcome.Fail,
            _ => SettleOutcome.Nack,
        };
        if (_transaction.IsOn)
        {
            if (!_transaction.TryAdd(outcome, isMultiple ? TakeUpTo(tag) : [Take(tag)]))
            {
                throw Refusals.Of(Connection.Memory);
            }
        }
        else if (isMultiple)
        {
            foreach (UnsettledMessage message in TakeUpTo(tag))
            {
                Publisher.Settle(message.Receipt, outcome);
            }
        }
        else
        {
            Publisher.Settle(Take(tag).Receipt, outcome);
        }
    }

    private UnsettledMessage Take(ulong tag) => Unsettled.Take(tag) ?? throw UnknownTag(tag);

    /// <param name="tag">The tag of the last message; 0 for all messages.</param>
    private List<UnsettledMessage> TakeUpTo(ulong tag) =>
        tag == 0 ? Unsettled.TakeAll() : Unsettled.TakeUpTo(tag) ?? throw UnknownTag(tag);

    private static AmqpException UnknownTag(ulong tag) => new(ReplyCode.PreconditionFailed, $"unknown delivery tag {tag}");

    private static bool IsRefusal(Exception error) => error is AmqpException or ProblemException or TransactionException;
}
