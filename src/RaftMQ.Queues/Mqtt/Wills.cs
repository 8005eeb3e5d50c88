namespace RaftMQ.Queues.Mqtt;

/// <summary>
/// The wills of MQTT sessions (MQTT 5.0, section 3.1.2.5). A will is a message in the delay queue of <c>amq.topic</c>. It has no
/// deadline while its client is connected. Afterwards it is routed like any due message, and so exactly once. A method does
/// nothing if the will has left already.
/// </summary>
internal sealed class Wills(EngineState state, RequestScope scope, Arrivals arrivals, MessageMoves moves)
{
    /// <summary>An upper bound for the memory that <see cref="Store"/> adds, in bytes of <see cref="Footprint"/>.</summary>
    public long MemoryBytesOf(in Publish will, QueueName session)
    {
        QueueName name = QueueName.OfExchange(will.VirtualHost, MqttTopics.Exchange);
        Origin origin = OriginOf(will, session);
        return Footprint.Message + Footprint.EarlyMessage + origin.ReferenceBytes + origin.MemoryBytes
            + (state.Queues.Find(name) is null ? QueueTable.MemoryBytesOf(name, Exchange.DelayQueueLayers) : 0);
    }

    /// <summary>Checks the limits of messages for a will above <see cref="ClaimQueue.SmallWillBytes"/>.</summary>
    public RequestResult CheckLarge(VirtualHostState host, in Publish will)
    {
        if (will.Content.Body.Length > state.Limits.MaxMessageBytes)
        {
            return new RequestResult { Refusal = Refusal.MessageTooLarge, Limit = state.Limits.MaxMessageBytes };
        }

        return state.Check(host, Resource.Messages, 1) is { IsRefused: true } refused ? refused
            : state.Check(host, Resource.Bytes, will.Content.EncodedBytes);
    }

    /// <summary>
    /// Whether a due message is a will that its user may no longer publish. The node checks only while the client is connected.
    /// </summary>
    public static bool IsForbidden(EngineState state, RequestScope scope, Queue queue, in StoredMessage due)
    {
        if (due.Holder != Holder.Delayed || !MqttQueues.HasWills(queue.Name))
        {
            return false;
        }

        MessageKey key = queue.Messages.OriginOf(due.Position, due.Message)!.LastValue.Key;
        return !key.IsEmpty && state.Queues.Find(new QueueName(key.Name.Bytes, queue.Host.Id)) is { } session
            && session.Claim?.Will == new MessageHandle(queue.Id, due.Position)
            && IsForbidden(state, scope, session, queue, due);
    }

    /// <summary>The end of a session ends the delay of its will [MQTT-3.1.2-8]. Afterwards nothing names the user.</summary>
    public void OnSessionRemoved(Queue session)
    {
        MessageHandle will = session.Claim!.Will;
        if (Find(will, out StoredMessage stored) is { } queue && IsForbidden(state, scope, session, queue, stored))
        {
            Withdraw(will);
        }

        MakeDueWithin(will, 0);
    }

    public MessageHandle Store(in Publish will, QueueName session)
    {
        Queue queue = arrivals.DelayQueueOf(state.Topology.Find(session.VirtualHost, MqttTopics.Exchange)!);
        var handle = new MessageHandle(queue.Id, Position.Of(0, queue.NextSequence));
        state.Events.OnStored(will, isGroupedByKey: false);
        Message message = will.ToMessage(state.LastIndex, state.NowMs).Returned(Message.Flag.HasOrigin);
        arrivals.Add(queue, message, OriginOf(will, session), group: null, Holder.Delayed, untilMs: long.MaxValue);
        return handle;
    }

    /// <summary>Gives a will a deadline, unless it has an earlier one.</summary>
    public void MakeDueWithin(MessageHandle will, long delayMs)
    {
        if (Find(will, out StoredMessage stored) is { } queue && stored.UntilMs > state.NowMs + delayMs)
        {
            moves.Detach(queue, stored);
            long dueMs = Math.Min(state.NowMs + delayMs, Message.MaxTimeMs);
            Message due = stored.Message.Renewed(dueMs, hasOrigin: true).ExpiringWithin(stored.Message.TimeToLiveMs);
            queue.Messages.AddHeld(stored.Position, due, Holder.Delayed, dueMs);
            Changed(queue);
        }
    }

    /// <summary>If the request has spent its budget for dead letters, <see cref="AdvanceTime"/> sends the will.</summary>
    public void SendIfDue(MessageHandle will)
    {
        if (Find(will, out StoredMessage stored) is not { } queue || stored.UntilMs > state.NowMs)
        {
            return;
        }

        if (scope.DeadLetterWork <= 0)
        {
            scope.Results.DeadLetters.Add(DeadLetterOutcome.NoWorkLeft);
            return;
        }

        moves.SendDeadLetter(queue, stored);
        Changed(queue);
    }

    /// <summary>
    /// Sends the due wills of a client whose session has ended. They wait if thousands of clients are lost at once, and must not
    /// follow what the client publishes when it is back.
    /// </summary>
    public void SendDueOf(QueueName session)
    {
        if (state.Queues.Find(QueueName.OfExchange(session.VirtualHost, MqttTopics.Exchange)) is { } queue)
        {
            foreach (ulong position in LastValues.CandidatesIn(queue, KeyOf(session)).Reverse())
            {
                SendIfDue(new MessageHandle(queue.Id, position));
            }
        }
    }

    public void WithdrawUnlessDue(MessageHandle will)
    {
        if (Find(will, out StoredMessage stored) is not null && stored.UntilMs > state.NowMs)
        {
            Withdraw(will);
        }
    }

    public void Withdraw(MessageHandle will)
    {
        if (Find(will, out StoredMessage stored) is { } queue)
        {
            moves.Detach(queue, stored);
            moves.Drop(queue, stored.Position, stored.Message, DropReason.Cancelled);
            Changed(queue);
        }
    }

    private static bool IsForbidden(EngineState state, RequestScope scope, Queue session, Queue queue, in StoredMessage will)
    {
        if (!state.Features.ChecksWills || !session.Claim!.IsOfStoredUser)
        {
            return false;
        }

        long steps = 0;
        Utf8Text routingKey = queue.Messages.OriginOf(will.Position, will.Message)!.RoutingKey;
        bool mayPublish =
            state.Accounts.MayPublish(session.OwningUser, session.Name, routingKey, state.Features.Dialect, ref steps);
        scope.Work += steps;
        return !mayPublish;
    }

    /// <summary>No publisher has such a key.</summary>
    private static MessageKey KeyOf(QueueName session) => new(new Utf8Text(session.Utf8), MqttQueues.NoUser);

    private Origin OriginOf(in Publish will, QueueName session)
    {
        var marks = new LastValue(Retention: will.Retains ? Retention.Due : default);
        marks = !state.Features.OrdersConnects ? marks
            : marks with { Key = KeyOf(session), IsTransient = !MessageProperties.IsPersistent(will.Content.Properties) };
        return Origin.Of(MqttTopics.Exchange, new(will.Content.RoutingKey), lastValue: marks).Delayed(new(will.Id));
    }

    /// <summary>The indexes must be right at once, because <see cref="AdvanceTime"/> reads them between its steps.</summary>
    private void Changed(Queue queue)
    {
        state.Queues.Reindex(queue);
        scope.Change(queue);
    }

    private Queue? Find(MessageHandle will, out StoredMessage stored)
    {
        stored = default;
        return state.Queues.Find(will.QueueId) is { IsDelayQueue: true } queue
            && queue.Messages.TryGet(will.Position, out stored) && stored.Holder == Holder.Delayed ? queue : null;
    }
}
