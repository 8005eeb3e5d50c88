using System.Collections.Immutable;
using RaftMQ.Amqp.Connections;
using RaftMQ.Amqp.Wire;
using RaftMQ.Broker;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Replica.Consumers;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Amqp.Channels;

/// <summary>
/// A channel: its methods are carried out one after the other. An error closes the channel, and the
/// other channels go on.
/// </summary>
internal sealed class AmqpChannel
{
    private readonly MessageAssembler _assembler;
    private readonly Publisher _publisher;
    private readonly Confirms _confirms;
    private readonly QueueMethods _queues;
    private readonly ExchangeMethods _exchanges;
    private readonly ConsumerMethods _consumers;
    private readonly ChannelTransaction _transaction;
    private ImmutableQueue<AmqpConsumer> _withoutCredit = [];
    private volatile bool _hasEnded;
    private volatile bool _isClosing;

    public AmqpChannel(ushort number, ClientSession session)
    {
        (Number, Session) = (number, session);
        Memory = new ChannelMemory(session);
        Unsettled = new UnsettledMessages(Memory);
        _confirms = new Confirms(this);
        Replies = new DirectReplies(this);
        Cancels = new CancelNotices(this);
        _transaction = new ChannelTransaction(this);
        _publisher = new Publisher(this, _confirms);
        _assembler = new MessageAssembler(this, _publisher, _transaction);
        _queues = new QueueMethods(this);
        _exchanges = new ExchangeMethods(this);
        _consumers = new ConsumerMethods(this, _queues);
        Settlements = new Settlements(session);
        _ = _confirms.RunAsync();
    }

    public ushort Number { get; }

    public ClientSession Session { get; }

    public ChannelMemory Memory { get; }

    public UnsettledMessages Unsettled { get; }

    public Settlements Settlements { get; }

    public DirectReplies Replies { get; }

    public CancelNotices Cancels { get; }

    /// <summary>The limit of all consumers together; null if the client never set one.</summary>
    public SharedPrefetch? Prefetch { get; set; }

    /// <summary>Whether the client gets no more messages.</summary>
    public bool HasEnded => _hasEnded || _isClosing || Session.HasEnded || Session.Outbox.IsBroken || Session.IsCutOff
        || Session.Memory.IsEvicted;

    /// <summary>Whether we have told the client that the channel is closed.</summary>
    public bool IsClosing => _isClosing;

    /// <inheritdoc cref="Confirms.ArePending"/>
    public bool HasPendingConfirms => _confirms.ArePending;

    private bool HoldsTooMuch => Memory.IsScarce && Unsettled.Count >= AmqpConsumer.Window;

    /// <inheritdoc cref="MessageAssembler.CountTick"/>
    public int CountPublishTick() => _hasEnded ? 0 : _assembler.CountTick();

    /// <summary>Sends a method.</summary>
    public void Reply(AmqpMethod method, Action<FrameWriter>? arguments = null) =>
        Session.Outbox.Send(FrameWriter.Method(Number, method, arguments));

    /// <summary>Sends what was published and settled since the last call.</summary>
    public ValueTask SendCollectedAsync()
    {
        ValueTask published = _publisher.SendAsync();
        SendSettlements();
        return published;
    }

    /// <summary>Sends what was settled, and the messages that have waited for that.</summary>
    public void SendSettlements()
    {
        Settlements.Send();
        Prefetch?.Resume();
        GrantWithheldCredit();
    }

    /// <summary>Withholds the credit of a consumer without a prefetch count if its delivery tags take too much memory.</summary>
    public bool TryWithholdCredit(AmqpConsumer consumer)
    {
        bool isTooMuch = HoldsTooMuch;
        if (isTooMuch)
        {
            ImmutableInterlocked.Enqueue(ref _withoutCredit, consumer);
        }

        return isTooMuch;
    }

    /// <summary>Any thread may call it.</summary>
    public void GrantWithheldCredit()
    {
        while (!_withoutCredit.IsEmpty && !HoldsTooMuch
            && ImmutableInterlocked.TryDequeue(ref _withoutCredit, out AmqpConsumer? consumer))
        {
            consumer.GrantCredit();
        }
    }

    /// <summary>Handles a frame.</summary>
    /// <returns>False when the channel has ended.</returns>
    public async ValueTask<bool> HandleAsync(Frame frame)
    {
        AmqpMethod method = ArgumentReader.MethodOf(frame);
        if (method is AmqpMethod.ChannelClose or AmqpMethod.ChannelCloseOk)
        {
            await EndAsync();
            if (method == AmqpMethod.ChannelClose)
            {
                Reply(AmqpMethod.ChannelCloseOk);
            }

            return false;
        }

        if (_isClosing)
        {
            return true;
        }

        try
        {
            if (frame.Type != FrameType.Method || _assembler.IsUnderWay)
            {
                method = AmqpMethod.BasicPublish;
                await _assembler.AddAsync(frame);
            }
            else
            {
                await HandleAsync(method, frame.Payload[sizeof(uint)..]);
            }
        }
        catch (AmqpException wrong) when (!wrong.ClosesConnection)
        {
            await EndAsync();
            Close(wrong, method);
        }
        catch (AmqpException wrong)
        {
            wrong.Method = method;
            throw;
        }
        catch (ProblemException wrong)
        {
            await EndAsync();
            Close(new AmqpException(ReplyCode.PreconditionFailed, wrong.Message), method);
        }

        return true;
    }

    /// <summary>Tells the client that the channel is closed, and why.</summary>
    public void Close(AmqpException reason, AmqpMethod method)
    {
        if (_isClosing)
        {
            return;
        }

        _isClosing = true;
        RefusalCounters.RecordAmqpError((int)reason.Code);
        Reply(AmqpMethod.ChannelClose, writer =>
        {
            writer.Short((ushort)reason.Code);
            writer.ShortText(reason.ReplyText);
            writer.Long((uint)method);
        });
    }

    /// <summary>Returns the messages that the client has not settled, and ends the
    /// consumers.</summary>
    public async Task EndAsync()
    {
        if (_hasEnded)
        {
            return;
        }

        await EndWithConnectionAsync();
        if (Unsettled.Count > 0)
        {
            // The messages of all consumers return together, so that they keep their order. No consumer of ours may get them.
            await _consumers.StopDeliveriesAsync();
            ReturnAll(SettleOutcome.Close);
            Settlements.Send();
        }

        await _consumers.EndAsync();
        ReturnAll();
        Settlements.Send();
        await Settlements.Returned;
    }

    /// <summary>
    /// Completes what the client has sent, and releases the memory. The end of the session returns
    /// the messages.
    /// </summary>
    public async Task EndWithConnectionAsync()
    {
        _hasEnded = true;
        _assembler.Release();
        _transaction.Rollback();
        Replies.End();
        await _publisher.FlushAsync();
        _confirms.Complete();
        Settlements.Send();
        await Session.DeadLetters.WaitAsync();
    }

    /// <summary>Ends when all messages that were not sent are in the outbox.</summary>
    public async Task StopDeliveriesAsync()
    {
        await _consumers.StopDeliveriesAsync();
        Prefetch?.Limit = 0;
        Prefetch?.Resume();
    }

    /// <summary>Returns all messages that the client has not settled.</summary>
    public void ReturnAll(SettleOutcome outcome = SettleOutcome.Release)
    {
        foreach (UnsettledMessage message in Unsettled.TakeUpTo(0))
        {
            Settlements.Add(message.Queue, outcome, message.Receipt);
        }
    }

    /// <summary>Returns a message that no queue got to the client.</summary>
    public void Return(in MessageContent content)
    {
        if (_isClosing)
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
        frames.Content(Number, PropertyBytes.WithoutBcc(content.Properties).Span, content.Body.Span, Session.MaxFrameBytes);
        Session.Outbox.Send(frames.Written);
    }

    /// <summary>A consumer has ended, and the client has not asked for it.</summary>
    public void OnConsumerEnded(AmqpConsumer consumer, SubscriptionEnd end)
    {
        if (end == SubscriptionEnd.Lost)
        {
            Session.Close(Refusals.Of(RequestOutcome.NoLeader));
        }
        else if (Session.WantsCancels && !HasEnded)
        {
            Cancels.Add(consumer.Tag);
        }
    }

    private ValueTask HandleAsync(AmqpMethod method, ReadOnlyMemory<byte> payload)
    {
        var arguments = new ArgumentReader(payload);
        switch (method)
        {
            case AmqpMethod.BasicPublish:
                _assembler.Begin(ref arguments);
                return _publisher.MustWait ? _publisher.WaitAsync() : ValueTask.CompletedTask;
            case AmqpMethod.AccessRequest:
                // AMQP 0-8 had tickets, and some clients still ask for one.
                Reply(AmqpMethod.AccessRequestOk, writer => writer.Short(1));
                return ValueTask.CompletedTask;
            case AmqpMethod.BasicAck or AmqpMethod.BasicNack or AmqpMethod.BasicReject:
                return SettleAsync(method, payload);
            case AmqpMethod.ChannelOpen:
                throw new AmqpException(ReplyCode.ChannelError, $"channel {Number} is open already");
            case AmqpMethod.ChannelFlow when arguments.Octet() != 0:
                Reply(AmqpMethod.ChannelFlowOk, writer => writer.Flag(true));
                return ValueTask.CompletedTask;
        }

        return HandleInOrderAsync(method, payload);
    }

    /// <summary>Carries out a method after all that was settled and published before.</summary>
    private async ValueTask HandleInOrderAsync(AmqpMethod method, ReadOnlyMemory<byte> payload)
    {
        Settlements.Send();
        if (!await _publisher.FlushAsync())
        {
            throw new OperationCanceledException("the client has gone during a pause");
        }

        await Settlements.Returned;
        if (method == AmqpMethod.BasicCancel)
        {
            await Session.DeadLetters.WaitAsync();
        }

        await Session.Outbox.WhenSpaceAsync();
        if (_isClosing)
        {
            return;
        }

        if ((uint)method >> 16 is 40 or 50)
        {
            Session.Exchanges.Forget();
        }

        await (((uint)method >> 16) switch
        {
            40 => _exchanges.HandleAsync(method, payload),
            50 => _queues.HandleAsync(method, payload),
            60 => _consumers.HandleAsync(method, payload),
            85 when !_transaction.IsOn => SelectConfirms(payload),
            90 when !_confirms.IsOn => _transaction.HandleAsync(method),
            85 or 90 => throw new AmqpException(ReplyCode.PreconditionFailed, "a channel has transactions or confirms, not both"),
            _ => throw new AmqpException(ReplyCode.NotImplemented, $"{method} is not supported"),
        });
    }

    /// <summary>
    /// A worker publishes its result, then acknowledges its input. A crash must not keep only the acknowledgement, so the
    /// publish goes to the node first. The acknowledgement overtakes only a paused publish, because it may free the space.
    /// </summary>
    private async ValueTask SettleAsync(AmqpMethod method, ReadOnlyMemory<byte> payload)
    {
        await _publisher.SendAsync();
        var arguments = new ArgumentReader(payload);
        ulong tag = arguments.LongLong();
        byte flags = arguments.Octet();
        bool isMultiple = method != AmqpMethod.BasicReject && (flags & 1) != 0;
        bool requeues = (flags & (method == AmqpMethod.BasicReject ? 1 : 2)) != 0;
        SettleOutcome outcome = method == AmqpMethod.BasicAck ? SettleOutcome.Accept
            : !requeues ? SettleOutcome.Discard
            : method == AmqpMethod.BasicReject ? SettleOutcome.Requeue
            : SettleOutcome.Release;
        if (!isMultiple && !_transaction.IsOn)
        {
            UnsettledMessage settled = Unsettled.Take(tag);
            Settlements.Add(settled.Queue, outcome, settled.Receipt);
            return;
        }

        if (_transaction.IsOn)
        {
            _transaction.Add(outcome, Unsettled.TakeForTransaction(tag, isMultiple));
            return;
        }

        foreach (UnsettledMessage message in Unsettled.TakeUpTo(tag))
        {
            Settlements.Add(message.Queue, outcome, message.Receipt);
        }
    }

    private ValueTask SelectConfirms(ReadOnlyMemory<byte> payload)
    {
        _confirms.IsOn = true;
        bool noWait = new ArgumentReader(payload).Octet() != 0;
        if (!noWait)
        {
            Reply(AmqpMethod.ConfirmSelectOk);
        }

        return ValueTask.CompletedTask;
    }
}
