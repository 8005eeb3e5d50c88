using RaftMQ.Connections.Channels;

namespace RaftMQ.Mqtt.Subscriptions;

/// <summary>
/// The messages on their way to the client, from the engine's delivery to the client's last acknowledgement. A message enters the
/// outbox when it has a free packet id, and the client's Receive Maximum allows one more (§4.9). Its QoS is known only when the
/// outbox has its payload, so a message with QoS 0 takes an id, too, until it is written.
/// </summary>
internal sealed class Deliveries : IConsumer, IDisposable
{
    /// <summary>The most messages that the engine gives to a session before the client acknowledges them.</summary>
    public const int Prefetch = 256;

    /// <summary>
    /// The window of a lasting session with QoS 2, unless the client names one; as in Mosquitto. Paho keeps a message in memory
    /// from its PUBREC to the PUBREL, so a restart of the client loses what is in flight.
    /// </summary>
    private const int Qos2Window = 20;

    /// <summary>The memory of a message in one of the tables, which grow by doubling.</summary>
    private const int ItemBytes = 256;

    private readonly MqttConnection _connection;
    private readonly Reservation _memory;
    private readonly Queue<OutgoingPublish> _waiting = new();
    private readonly Dictionary<ushort, InFlight> _inFlight = [];
    private readonly ushort? _receiveMaximum;

    private ConsumerClocks? _clocks;
    private ulong _admitted;

    /// <summary>The <see cref="ConnectedSession.ClientTimeMs"/> at which a message was last acknowledged or written.</summary>
    private long _settledMs;
    private bool _isResumed;

    /// <summary>The number of CONNACKs and SUBACKs for which new messages wait.</summary>
    private int _holds = 1;

    private Task _timeoutCheck = Task.CompletedTask;

    /// <param name="receiveMaximum">How many messages with QoS 1 or 2 the client takes before it has acknowledged one.</param>
    public Deliveries(MqttConnection connection, Settlements settlements, ushort? receiveMaximum)
    {
        _connection = connection;
        _memory = connection.Memory.Reserve(MemoryUse.Buffered);
        _receiveMaximum = receiveMaximum;
        Settlements = settlements;
        Subscription = connection.Session.Consumers.CreateSubscription(this, settlements);
    }

    private enum Stage
    {
        InOutbox,
        AwaitsPubAck,
        AwaitsPubRec,
        CommitsPubRec,
        AwaitsPubComp,
        CommitsPubComp,
    }

    /// <summary>The subscription to the queue of the session.</summary>
    public Subscription Subscription { get; }

    public Settlements Settlements { get; }

    public int Unacknowledged =>
        _inFlight.Values.Count(each => each.Stage is Stage.AwaitsPubAck or Stage.AwaitsPubRec or Stage.CommitsPubRec);

    public EarlyDeliveries EarlyDeliveries => EarlyDeliveries.Transient;

    /// <summary>Messages with a lower sequence number have reached the session before this connection.</summary>
    public ulong FirstOwnSequence { get; private set; }

    /// <summary>
    /// The prefetch of a shared subscription. It is at most the Receive Maximum, so that no message waits here while another
    /// member could take it.
    /// </summary>
    public int SharedPrefetch => Math.Min(Prefetch, MaxInFlight);

    /// <summary>Acknowledgements linger only while half of the prefetch is free. Otherwise they could delay a delivery.</summary>
    public int MaxLingering =>
        ((_connection.Filters.HasShared ? SharedPrefetch : Prefetch) / 2) - _inFlight.Count - _waiting.Count;

    private int MaxInFlight =>
        _receiveMaximum ?? (_connection.Filters.HasQos2 && _connection.WantsLastingSession ? Qos2Window : int.MaxValue);

    /// <summary>Starts to send, after the CONNACK. First repeats the PUBRELs of earlier connections [MQTT-4.4.0-1].</summary>
    /// <param name="uncompletedIds">See <see cref="SessionInfo.UncompletedIds"/>.</param>
    public void Begin(Claimed claimed, ushort[] uncompletedIds)
    {
        FirstOwnSequence = claimed.NextSequence;
        _isResumed = claimed.IsResumed;
        ArrayBufferWriter<byte> releases = MqttConnection.Scratch;

        // Sort the ids from the oldest to the newest. The ids wrap around, so those above the id of the next message are
        // older.
        ulong next = (claimed.NextSequence - 1) % MqttSession.MaxDeliveryId;
        foreach (ushort id in uncompletedIds.OrderBy(id => id <= next))
        {
            _inFlight[id] = new InFlight(default, Stage.AwaitsPubComp);
            _connection.WriteAck(releases, PacketType.PubRel, id);
        }

        _connection.Send(releases);
        Hold(false);
    }

    /// <summary>Keeps new messages out of the outbox, until there has been a call with false for each call with true.</summary>
    public void Hold(bool isHolding)
    {
        _holds += isHolding ? 1 : -1;
        ConnectionInvariant.Require(_holds >= 0, "each hold ends once");
        AdmitWaiting();
    }

    public void OnSubscribed()
    {
    }

    public void Deliver(in Delivery delivery, ReadOnlyMemory<byte> payload) =>
        Add(new OutgoingPublish(_connection, delivery, shared: null), payload);

    public void OnEnded() => _connection.OnSessionEnded();

    /// <summary>A session needs no read permission. <see cref="MqttSession.AccessTo"/> checks each of its messages.</summary>
    public void OnRevoked(Problem problem) => throw new System.Diagnostics.UnreachableException();

    /// <summary>
    /// Closes the connection if a message stays unacknowledged beyond the consumer timeout of its queue. Otherwise a hung member
    /// of a shared subscription that still pings would keep its messages. Call this once a second.
    /// </summary>
    public void CheckTimeouts()
    {
        if (_inFlight.Count > 0 && _timeoutCheck.IsCompleted && FindOldest() is [_, ..] oldest)
        {
            _timeoutCheck = CloseIfLateAsync(oldest);
        }
    }

    /// <param name="payload">Dropped if the message must wait. The outbox then loads the payload from the log later.</param>
    public void Add(OutgoingPublish message, ReadOnlyMemory<byte> payload)
    {
        if (_waiting.Count > 0 || !TryAdmit(message, payload))
        {
            message.HasWaited = true;
            _waiting.Enqueue(message);
        }

        CountMemory();
    }

    /// <summary>Called before the first byte of a message is written.</summary>
    /// <returns>False if the connection is ending. The message must not be sent, because it may be returned already.</returns>
    public bool TryBeginSending(OutgoingPublish message, int qos)
    {
        if (_connection.HasEnded || _connection.Session.IsCutOff)
        {
            return false;
        }

        ConnectionInvariant.Require(IsAt(message.PacketId, Stage.InOutbox), "a message in the outbox owns its packet id");
        if (qos == 0)
        {
            Free(message.PacketId);
        }
        else
        {
            _inFlight[message.PacketId] =
                _inFlight[message.PacketId] with { Stage = qos == 1 ? Stage.AwaitsPubAck : Stage.AwaitsPubRec };
        }

        return true;
    }

    /// <summary>Frees the id of a message that is not sent, and settles the message.</summary>
    public void Skip(OutgoingPublish message, SettleOutcome outcome)
    {
        if (TryBeginSending(message, qos: 0))
        {
            Settlements.Add(message.Receipt, outcome);
        }
    }

    /// <summary>Executes a PUBACK, PUBREC or PUBCOMP.</summary>
    /// <exception cref="MqttException">The packet does not match the QoS of its message.</exception>
    public void OnAck(PacketType type, AckPacket ack)
    {
        bool isRefusal = ack.Code >= ReasonCode.UnspecifiedError;
        bool isKnown = _inFlight.TryGetValue(ack.PacketId, out InFlight sent);
        switch (type, isKnown ? sent.Stage : (Stage?)null)
        {
            case (PacketType.PubAck, Stage.AwaitsPubAck):
            case (PacketType.PubRec, Stage.AwaitsPubRec) when isRefusal:
                _connection.Publishes.Publisher.Settle(
                    sent.Receipt, isRefusal ? SettleOutcome.Discard : SettleOutcome.Accept);
                Free(ack.PacketId);
                break;
            case (PacketType.PubRec, Stage.AwaitsPubRec):
                _inFlight[ack.PacketId] = sent with { Stage = Stage.CommitsPubRec };
                _settledMs = _connection.Session.ClientTimeMs;
                _connection.Qos2.AddReceipt(ack.PacketId, sent.Receipt.Receipt);
                break;
            case (PacketType.PubComp, Stage.AwaitsPubComp):
                _inFlight[ack.PacketId] = sent with { Stage = Stage.CommitsPubComp };
                _connection.Qos2.AddCompletion(ack.PacketId);
                break;

            // In a resumed session, an unknown id may belong to a message that is not resent yet. After a PUBREL, the client
            // would take the resent message for a new one.
            case (PacketType.PubRec, Stage.AwaitsPubComp or null) when !isRefusal && (isKnown || !_isResumed):
                SendRelease(ack.PacketId, isKnown ? ReasonCode.Success : ReasonCode.PacketIdentifierNotFound);
                break;
            case (PacketType.PubAck, Stage.AwaitsPubRec) or (not PacketType.PubAck, Stage.AwaitsPubAck):
                throw MqttException.ProtocolError($"{FixedHeader.NameOf(type)} does not match the QoS of its message");

                // Any other packet is a repetition, or belongs to an earlier connection. It changes nothing.
        }
    }

    /// <summary>Called when the log has the client's PUBRECs and PUBCOMPs with these ids.</summary>
    public void OnCommitted(IEnumerable<ushort> received, List<ushort> completed)
    {
        foreach (ushort id in received)
        {
            ConnectionInvariant.Require(IsAt(id, Stage.CommitsPubRec), "a packet id stays in use while its PUBREC commits");
            _inFlight[id] = new InFlight(default, Stage.AwaitsPubComp);
        }

        foreach (ushort id in completed)
        {
            ConnectionInvariant.Require(IsAt(id, Stage.CommitsPubComp), "a packet id stays in use while its PUBCOMP commits");
            Free(id);
        }
    }

    /// <summary>
    /// Returns the messages that the client has not got, so that they do not count as sent. The connection must have ended.
    /// </summary>
    public async Task EndAsync()
    {
        if (Unsent().Length > 0)
        {
            // Otherwise the engine would deliver the messages again at once.
            await Task.WhenAll(
                _connection.Filters.SharedSubscriptions.Append(Subscription).Select(each => each.StopDeliveriesAsync()));
            Array.ForEach(Unsent(), receipt => Settlements.Add(receipt, SettleOutcome.Unseen));
        }

        Settlements.Send();
    }

    public void Dispose() => _memory.Dispose();

    private bool IsAt(ushort id, Stage stage) => _inFlight.TryGetValue(id, out InFlight sent) && sent.Stage == stage;

    private DeliveryReceipt[] Unsent()
    {
        IEnumerable<InFlight> inOutbox = _inFlight.Values.Where(each => each.Stage == Stage.InOutbox);
        return [.. inOutbox.Select(each => each.Receipt), .. _waiting.Select(message => message.Receipt)];
    }

    private List<OldestMessage> FindOldest() => (_clocks ??= new()).Read(
        from each in _inFlight.Values
        where each.Stage < Stage.CommitsPubRec
        select ((ushort)0, new UnsettledMessage(each.Order, each.Receipt, each.SinceMs)),
        _settledMs,
        _connection.Session.ClientTimeMs);

    private async Task CloseIfLateAsync(List<OldestMessage> oldest)
    {
        try
        {
            uint[] queues = [.. oldest.Select(each => each.Message.Queue)];
            long?[] timeouts = await _connection.Session.Consumers.ReadTimeoutsMsAsync(queues, own: null, default);
            if (timeouts.Where((timeoutMs, place) => oldest[place].AgeMs > timeoutMs).Min() is { } exceededMs)
            {
                throw new MqttException(
                    ReasonCode.ImplementationSpecificError,
                    $"a message was not acknowledged within {exceededMs} ms; acknowledge earlier, or raise consumer-timeout");
            }
        }
        catch (Exception error)
        {
            _connection.OnError(error);
        }
    }

    private void SendRelease(ushort id, ReasonCode code)
    {
        ArrayBufferWriter<byte> release = MqttConnection.Scratch;
        _connection.WriteAck(release, PacketType.PubRel, id, code);
        _connection.Send(release);
    }

    private void Free(ushort id)
    {
        _inFlight.Remove(id);
        _settledMs = _connection.Session.ClientTimeMs;
        AdmitWaiting();
    }

    private void AdmitWaiting()
    {
        while (_waiting.TryPeek(out OutgoingPublish? next) && TryAdmit(next, payload: default))
        {
            _waiting.Dequeue();
        }
    }

    private bool TryAdmit(OutgoingPublish message, ReadOnlyMemory<byte> payload)
    {
        if (_holds > 0 || _connection.HasEnded || _inFlight.Count >= MaxInFlight)
        {
            return false;
        }

        ushort id = message.IsShared ? SharedIdOf(message.Delivery) : MqttSession.PacketIdOf(message.Delivery);
        if (!_inFlight.TryAdd(id, new InFlight(message.Receipt, Stage.InOutbox, _connection.Session.ClientTimeMs, ++_admitted)))
        {
            return false;
        }

        message.PacketId = id;
        _connection.Outbox.Send(message, payload);
        return true;
    }

    /// <summary>
    /// The packet id for a message of a shared subscription. These ids lie above those of the session's own queue. A resent
    /// message gets the same id again. Each shared queue begins at another id, so that two messages seldom need the same id.
    /// </summary>
    private static ushort SharedIdOf(in Delivery delivery) =>
        (ushort)(0x8000 | (Position.SequenceOf(delivery.Position) + (delivery.Queue * (ulong)Prefetch)));

    private void CountMemory()
    {
        long bytes = (long)ItemBytes * (_waiting.Capacity + (_inFlight.Capacity / 4));
        if (bytes != _memory.Bytes)
        {
            _memory.Resize(bytes);
        }
    }

    /// <param name="SinceMs">When the message has entered the outbox, as <see cref="ConnectedSession.ClientTimeMs"/>.</param>
    private readonly record struct InFlight(DeliveryReceipt Receipt, Stage Stage, long SinceMs = 0, ulong Order = 0);
}
