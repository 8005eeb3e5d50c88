namespace RaftMQ.Mqtt.Messages;

/// <summary>
/// PUBLISH and PUBREL from the client. Passes each message to the <see cref="Publisher"/>, and turns the results into PUBACK and
/// PUBREC, in the order of the messages [MQTT-4.6.0-2] [MQTT-4.6.0-3].
/// </summary>
internal sealed class Publishes : IPublishListener, IDisposable
{
    /// <summary>
    /// The Receive Maximum of MQTT 5. MQTT.js, and so Node-RED, ignores that limit. So it is nearly the number of all packet ids,
    /// and backpressure slows a burst down instead.
    /// </summary>
    public const ushort MaxUnfinished = 60_000;

    public const ushort MaxAliases = 16;

    /// <summary>The memory of an item in one of the tables, which grow by doubling.</summary>
    private const int ItemBytes = 48;

    /// <summary>The tables shrink after a burst of more messages.</summary>
    private const int KeptCapacity = 256;

    /// <summary>The memory of a refusal without its text: an exception with its stack trace.</summary>
    private const int RefusalBytes = 1_024;

    private readonly MqttConnection _connection;
    private readonly Reservation _memory;

    /// <summary>Pays for the refusals that wait for their turn. They count as paused messages, and so stop the reader.</summary>
    private readonly Reservation _refusals;

    /// <summary>The messages without a result, in their order. A message that this node has refused waits for its turn.</summary>
    private readonly Queue<Pending> _pending = new();

    /// <summary>The ids of the messages with QoS 2 whose PUBREL is missing. The value says whether PUBREC was sent.</summary>
    private readonly Dictionary<ushort, bool> _unreleased = [];

    /// <summary>The stored properties for each QoS and retain flag, for messages that have none of their own.</summary>
    private readonly byte[]?[] _plainProperties = new byte[6][];

    /// <summary>The ids that earlier connections have left open. They do not count for the Receive Maximum.</summary>
    private HashSet<ushort>? _inherited;

    private byte[]?[]? _aliases;
    private byte[]? _routingKey;

    /// <summary>The acknowledgements that the next <see cref="Flush"/> sends.</summary>
    private ArrayBufferWriter<byte>? _acks;

    private bool _isResumed;

    /// <summary>
    /// Whether a message got no acknowledgement. The later ones must not get one either, or they would overtake it.
    /// </summary>
    private bool _hasGap;

    public Publishes(MqttConnection connection, Settlements settlements)
    {
        _connection = connection;
        _memory = connection.Memory.Reserve(MemoryUse.Buffered);
        _refusals = connection.Memory.Reserve(MemoryUse.Paused);
        Publisher = connection.Session.CreatePublisher(this, settlements);
    }

    public Publisher Publisher { get; }

    /// <summary>Paused messages end with their connection, because the engine refuses them after the session has ended.</summary>
    public bool IsClosing { get; private set; }

    private ConnectedSession Session => _connection.Session;

    /// <param name="isResumed">Whether the session had an earlier connection.</param>
    /// <param name="unreleasedIds">See <see cref="SessionInfo.UnreleasedIds"/>.</param>
    public void Resume(bool isResumed, ushort[] unreleasedIds) =>
        (_isResumed, _inherited) = (isResumed, unreleasedIds.Length == 0 ? null : [.. unreleasedIds]);

    /// <summary>For a client that gets no CONNACK, and so must get no other packet.</summary>
    public void StopAcknowledging() => _hasGap = true;

    /// <summary>The task completes when the body is no longer needed, and there is space for the next message.</summary>
    /// <exception cref="MqttException">The packet closes the connection.</exception>
    public ValueTask PublishAsync(FixedHeader header, ReadOnlyMemory<byte> body)
    {
        var packet = PublishPacket.Read(header, body.Span, _connection.Version!.Value);
        var pending = new Pending(packet.PacketId, packet.Qos);
        RequireQuota(pending);
        _connection.OnPublished(header.RemainingLength - packet.PayloadOffset);
        try
        {
            bool isCut = body.Length < header.RemainingLength;
            return AddAsync(ToMessage(packet, body[packet.PayloadOffset..], isCut), pending);
        }
        catch (Exception error) when (Refusals.Of(error) is { } refusal)
        {
            bool isDropped = (refusal.Code == ReasonCode.TopicNameInvalid && _connection.IsBridge)
                || (refusal.Code == ReasonCode.PacketTooLarge && _connection.DropsTooLargeMessages);
            return RefuseAsync(pending, refusal, isDropped);
        }
    }

    /// <summary>Executes a PUBREL.</summary>
    public async ValueTask ReleaseAsync(ushort id)
    {
        _inherited?.Remove(id);
        bool isOpen = _unreleased.Remove(id, out bool isStored);
        if (_unreleased is { Count: 0, Capacity: > 2 * KeptCapacity })
        {
            _unreleased.TrimExcess();
            CountMemory();
        }

        if (isOpen && !isStored)
        {
            // The client has not waited for PUBREC. If its PUBREL overtook the message, the id would stay open.
            await Publisher.FlushAsync();
        }

        // An earlier connection may have released the id and lost its PUBCOMP. Clients report 0x92 as a failed publish.
        _connection.Qos2.AddRelease(id, isKnown: isOpen || _isResumed);
        if (_connection.Qos2.IsFull)
        {
            await _connection.Qos2.SendAsync();
        }
    }

    public void OnStored(int count)
    {
        ConnectionInvariant.Require(count <= _pending.Count, "each stored message is pending");
        for (int i = 0; i < count; i++)
        {
            Acknowledge(_pending.Dequeue());
            AcknowledgeRefused();
        }
    }

    /// <summary>Never called: a message without subscribers is not returned to its publisher.</summary>
    public void OnUnroutable(in MessageContent message) => OnStored(1);

    public bool OnInvalid(in MessageContent message, Problem problem)
    {
        OnRefused(Refusals.Of(problem), problem, mustClose: true);
        return false;
    }

    public bool OnRefused(Problem problem) => OnRefused(Refusals.Of(problem), problem, mustClose: false);

    public void OnDropped() => _hasGap = true;

    public void Flush()
    {
        if (_acks is not null)
        {
            _connection.Send(_acks);
            _acks.ResetWrittenCount();
            _acks = _acks.Capacity > 1_024 ? null : _acks;
        }

        // Free the capacity that a burst has left. Otherwise it would stay allocated until the connection ends.
        if (_pending is { Count: 0, Capacity: > KeptCapacity })
        {
            _pending.TrimExcess();
            CountMemory();
        }
    }

    public void Dispose()
    {
        IsClosing = true;
        Publisher.Complete();
        _memory.Dispose();
        _refusals.Dispose();
    }

    private static long BytesOf(MqttException refusal) => RefusalBytes + (sizeof(char) * refusal.Message.Length);

    private async ValueTask AddAsync(NewMessage message, Pending pending)
    {
        await Publisher.WaitForBufferAsync();
        if (_connection.FilterChanges.HasUnsubmitted)
        {
            // A client that subscribes and then publishes expects its own message.
            await _connection.FilterChanges.WhenIdleAsync();
        }

        if (pending.Qos == 2 && _connection.Qos2.IsReleasing(pending.Id))
        {
            // The client has not waited for PUBCOMP. If its message overtook the PUBREL, it would count as a duplicate.
            await _connection.Qos2.SendAsync();
        }

        try
        {
            await Publisher.CheckAsync(message);
        }
        catch (ProblemException refused)
        {
            bool isForbidden = refused.Problem.Reason == Reason.NotPermitted;
            bool isState = isForbidden
                && MessageMapping.IsStateOfBridge(MqttTopics.SwapSeparators(new(message.Content.RoutingKey)).Bytes.Span);
            MqttException refusal = isState ? Refusals.OfBridgeState(refused.Problem) : Refusals.Of(refused.Problem);
            await RefuseAsync(pending, refusal, isDropped: isState || (isForbidden && _connection.IsBridge));
            return;
        }

        Enqueue(pending);
        await Publisher.AddAsync(message, isResent: pending.Qos > 0 && _connection.WantsLastingSession);
    }

    /// <summary>The message refers to the packet and to a buffer of this object, until the publisher has copied it.</summary>
    /// <param name="isCut">Whether the reader has discarded the end of the payload, because the packet was too large.</param>
    private NewMessage ToMessage(in PublishPacket packet, ReadOnlyMemory<byte> payload, bool isCut)
    {
        ReadOnlySpan<byte> topic = TopicOf(packet);
        string? refusedTopic = null;
        if (MessageMapping.RefusalOf(topic) is { } refusal)
        {
            if (!GoesToTrash(packet, refusal))
            {
                throw refusal;
            }

            RefusalCounters.RecordPublish(_connection.Protocol, Reason.BadValue);
            _connection.Record(refusal);
            refusedTopic = Encoding.UTF8.GetString(topic);
            topic = topic[..Math.Min(topic.Length, byte.MaxValue)];
        }

        _routingKey = _routingKey?.Length >= topic.Length ? _routingKey : new byte[topic.Length];
        MqttTopics.SwapSeparators(topic, _routingKey);
        string clientId = Session.Caller.Login.ClientId!;
        var content = new MessageContent(MqttTopics.Exchange.Bytes, _routingKey.AsMemory(0, topic.Length), payload)
        {
            Properties = packet.Properties.IsEmpty && refusedTopic is null
                ? _plainProperties[(2 * packet.Qos) + (packet.Retain ? 1 : 0)]
                    ??= MessageMapping.Encode(clientId, packet.Qos, packet.Retain, default)
                : MessageMapping.Encode(clientId, packet.Qos, packet.Retain, packet.Properties, refusedTopic),
        };
        if (isCut || payload.Length > Session.Limits.MaxMessageBytes)
        {
            throw new ProblemException(Outcomes.MessageTooLarge(Session.Limits.MaxMessageBytes, default));
        }

        NewMessage message = refusedTopic is null
            ? NewMessage.From(Session.VirtualHost.Id, content, Session.Caller)
            : NewMessage.ForTrash(Session.VirtualHost.Id, content);
        if (message.Cancels && packet.Retain)
        {
            throw new MqttException(
                ReasonCode.ImplementationSpecificError, $"a message with {MessageKey.CancelHeader} cannot be retained");
        }

        if (message.HasDeliveryTime && packet.Retain)
        {
            throw new MqttException(
                ReasonCode.ImplementationSpecificError, $"a message with {NewMessage.DeliveryTimeHeader} cannot be retained");
        }

        // A client that has left before its CONNACK may never send the message again. Only QoS 2 forbids a second copy.
        bool isUnfenced = _connection.HasLeftEarly && !(packet.Qos == 2 && _connection.WantsLastingSession);
        return message with
        {
            Retains = packet.Retain && !message.GoesToTrash,
            Session = Session.Id,
            IsUnfenced = isUnfenced,
            PacketId = packet.Qos == 2 && !isUnfenced ? packet.PacketId : default,

            // After a refusal the client uses its packet id again. So with QoS 2, a refused message must be in no queue.
            MayBePartial = packet.Qos < 2,

            // A read that finds no subscriber would not see a SUBSCRIBE of this client that is still on its way.
            IsBestEffort = packet.Qos == 0 && _connection.FilterChanges.IsIdle,
        };
    }

    /// <summary>A bridge of MQTT 3 gets an acknowledgement even for a refused message. So the message must not vanish.</summary>
    private bool GoesToTrash(in PublishPacket packet, MqttException refusal) => _connection.IsBridge && packet.Qos > 0
        && !CanTell(new Pending(packet.PacketId, packet.Qos), refusal);

    /// <summary>Resolves a topic alias, or sets it (§3.3.2.3.4).</summary>
    private ReadOnlySpan<byte> TopicOf(in PublishPacket packet)
    {
        if (packet.TopicAlias == 0)
        {
            return packet.Topic;
        }

        if (packet.TopicAlias > MaxAliases)
        {
            throw new MqttException(
                ReasonCode.TopicAliasInvalid, $"the topic alias is {packet.TopicAlias}; use 1 to {MaxAliases}");
        }

        // Store at most one byte more than the limit. That is enough to refuse a topic that is too long at each use of its alias.
        ref byte[]? known = ref (_aliases ??= new byte[MaxAliases][])[packet.TopicAlias - 1];
        known = packet.Topic.IsEmpty ? known : packet.Topic[..Math.Min(packet.Topic.Length, byte.MaxValue + 1)].ToArray();
        return known
            ?? throw MqttException.ProtocolError($"the topic alias {packet.TopicAlias} has no topic on this connection yet");
    }

    /// <summary>Enforces the Receive Maximum (§3.3.4) for QoS 2. A message with QoS 1 is finished by the node alone.</summary>
    private void RequireQuota(Pending next)
    {
        if (next.Qos == 2 && _connection.Version == MqttVersion.V5 && _unreleased.Count >= MaxUnfinished
            && !_unreleased.ContainsKey(next.Id))
        {
            throw new MqttException(
                ReasonCode.ReceiveMaximumExceeded,
                $"more than {MaxUnfinished} publishes are unfinished; obey the Receive Maximum of CONNACK");
        }
    }

    /// <summary>Refuses a message before it reaches the publisher.</summary>
    /// <exception cref="MqttException">No acknowledgement can tell the client.</exception>
    /// <param name="isDropped">
    /// Whether the client goes on even if it cannot be told. A bridge that was closed would send the message again after each
    /// reconnect, and so cut off all clients behind it.
    /// </param>
    private async ValueTask RefuseAsync(Pending pending, MqttException refusal, bool isDropped = false)
    {
        RefusalCounters.RecordPublish(_connection.Protocol, refusal.Cause?.Reason ?? Reason.BadValue);
        if (!isDropped && !CanTell(pending, refusal))
        {
            throw refusal;
        }

        await Publisher.WaitForBufferAsync();
        _connection.Record(refusal);
        _refusals.Add(BytesOf(refusal));
        Enqueue(pending with { Refusal = refusal });
        AcknowledgeRefused();
        Flush();
    }

    private bool CanTell(Pending pending, MqttException refusal) =>
        pending.Qos > 0 && _connection.Version == MqttVersion.V5 && !Refusals.EndsConnection(refusal);

    /// <returns>False if the refusal closes the connection.</returns>
    private bool OnRefused(MqttException refusal, Problem problem, bool mustClose)
    {
        RefusalCounters.RecordPublish(_connection.Protocol, problem.Reason);

        // A full queue may lose a message with QoS 0, as it may lose a message of AMQP without a confirm.
        Pending pending = _pending.Dequeue();
        mustClose |= !CanTell(pending, refusal) && !(pending.Qos == 0 && problem.Reason == Reason.QueueFull);
        _hasGap |= mustClose;
        Acknowledge(pending with { Refusal = refusal });
        AcknowledgeRefused();
        Flush();
        if (mustClose)
        {
            _connection.Close(refusal);
        }
        else if (pending.Qos == 0)
        {
            _connection.Errors.RecordLostPublish(problem);
        }
        else
        {
            _connection.Record(refusal);
        }

        return !mustClose;
    }

    private void Enqueue(Pending pending)
    {
        _pending.Enqueue(pending);
        if (pending.Qos == 2)
        {
            _unreleased.TryAdd(pending.Id, false);
        }

        CountMemory();
    }

    private void CountMemory()
    {
        long bytes = (long)ItemBytes * (_pending.Capacity + _unreleased.Capacity + (_inherited?.Capacity ?? 0));
        if (bytes != _memory.Bytes)
        {
            _memory.Resize(bytes);
        }
    }

    private void AcknowledgeRefused()
    {
        while (_pending.TryPeek(out Pending next) && next.Refusal is { } refusal)
        {
            _refusals.Release(BytesOf(refusal));
            Acknowledge(_pending.Dequeue());
        }
    }

    private void Acknowledge(Pending pending)
    {
        if (pending.Qos == 2 && (_unreleased.GetValueOrDefault(pending.Id) || _inherited?.Contains(pending.Id) == true))
        {
            // The message is stored already [MQTT-4.3.3-10]. After a refusal the client would give the open id to a new message,
            // and that message would count as a duplicate.
            pending = pending with { Refusal = null };
        }

        if (pending.Qos == 2 && pending.Refusal is not null)
        {
            _unreleased.Remove(pending.Id);
        }
        else if (pending.Qos == 2 && _unreleased.ContainsKey(pending.Id))
        {
            _unreleased[pending.Id] = true;
        }

        if (pending.Qos > 0 && !_hasGap)
        {
            PacketType type = pending.Qos == 1 ? PacketType.PubAck : PacketType.PubRec;
            _connection.WriteAck(_acks ??= new(), type, pending.Id, pending.Refusal?.Code ?? default, pending.Refusal?.Message);
        }
    }

    /// <param name="Id">0 with QoS 0.</param>
    /// <param name="Refusal">Why this node has refused the message; null if the publisher has it.</param>
    private readonly record struct Pending(ushort Id, int Qos, MqttException? Refusal = null);
}
