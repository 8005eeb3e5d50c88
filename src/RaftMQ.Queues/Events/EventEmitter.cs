namespace RaftMQ.Queues.Events;

/// <summary>
/// Turns what the rules do into <see cref="QueueEvent"/>s. It also keeps the counts that only events and diagnoses need. Nothing
/// here is replicated. No rule reads it, except that the trash and bindings store the <see cref="Sender"/>.
/// </summary>
internal sealed class EventEmitter(EngineState state)
{
    /// <summary>
    /// If two connections with one client id are on the same node, the node breaks the first before the second claims the
    /// session. So a claim within this time after a broken connection counts as a takeover, too.
    /// </summary>
    private const int SuccessionMs = 1_000;

    /// <summary>
    /// A connection that has connected or published this recently still has its client. Libraries reconnect after about a second.
    /// </summary>
    private const int ActiveMs = 3_000;

    private const int MaxBrokenSessions = 1_024;

    /// <summary>The MQTT sessions that have just lost their connection. A count must outlive a replaced queue.</summary>
    private readonly Dictionary<QueueName, BrokenSession> _brokenSessions = [];

    /// <summary>Null if nobody wants the events.</summary>
    public IEventSink? Sink { get; set; }

    /// <summary>The sender of the current request. Empty while the queues are served after the request.</summary>
    public Sender Sender { get; set; }

    /// <summary>The kind of the current request.</summary>
    public OperationKind Request { get; set; }

    /// <summary>The <see cref="QueueEvent.Trash"/> of the next events of queues and messages.</summary>
    public uint Trash { get; set; }

    public FlowTable Flows { get; } = new();

    /// <summary>A client publishes a message. Called before the message is stored or dropped.</summary>
    /// <param name="session">The MQTT session of the publisher; otherwise null.</param>
    /// <param name="isRefused">Whether a further queue has refused the message.</param>
    public void OnPublished(in Publish publish, Queue? session, List<Queue> targets, bool isRefused)
    {
        if (Sink is null)
        {
            return;
        }

        session?.Activity.Client = session.Activity.Client with { PublishedMs = state.NowMs };
        KeyFlow? flow = Flows.Count(publish, Sender, targets.Count, state.NowMs);
        bool isGroupedByKey = false;
        foreach (Queue target in targets)
        {
            isGroupedByKey |= target.Settings.GroupByRoutingKey;
            if (flow is not null && target is { Role: QueueRole.Ordinary, Owner: 0 }
                or { Role: QueueRole.Session or QueueRole.SharedSubscription })
            {
                target.Activity.AddSource(flow);
            }
        }

        // The event of a drop is stored even in a flood, together with the publish of its message.
        if (isRefused || publish.TimeToLiveMs == 0 || targets is not [var only]
            || only.Settings is { TimeToLiveMs: 0 } or { MaxMessages: 0 } or { MaxBytes: not null }
            || Sink.AdmitsPublish(publish.VirtualHost, only.Id))
        {
            OnStored(publish, isGroupedByKey);
        }
    }

    /// <summary>A will or an imported message enters the broker.</summary>
    public void OnStored(in Publish publish, bool isGroupedByKey)
    {
        if (Sink is not null)
        {
            QueueEvent published = Of(EventKind.Published, publish);
            published.IsGroupedByKey = isGroupedByKey;
            published.Cause = Request == OperationKind.ClaimQueue ? EventCause.Will : published.Cause;
            published.IsRoutine = publish.Content.Exchange.IsEmpty && QueueName.LooksGenerated(publish.Content.RoutingKey.Span);
            Sink.Record(published);
        }
    }

    public void OnReplied(in Publish publish) => Sink?.Record(Of(EventKind.Replied, publish));

    /// <summary>A message that is being published reaches no queue.</summary>
    public void OnDropped(in Publish publish, Exchange? exchange, DropReason reason, bool isRoutine = false)
    {
        if (Sink is not null && reason == DropReason.Returned)
        {
            Flows.Count(publish, Sender, queues: 0, state.NowMs);
        }

        Sink?.Record(Of(EventKind.Dropped, publish) with
        {
            Reason = reason,
            Count = 1,
            IsRoutine = isRoutine,
            HasHeadersRoute = exchange?.Settings.Type == ExchangeType.Headers,
        });
    }

    /// <summary>A full queue refuses a message that is being published.</summary>
    public void OnRefused(in Publish publish, Queue queue) => Sink?.Record(Of(EventKind.Dropped, publish) with
    {
        Subject = queue.Name,
        OwningUser = queue.OwningUser,
        IsRoutine = queue.IsOfOneClient,
        Reason = DropReason.Refused,
        Count = 1,
    });

    public void OnEnqueued(Queue queue, ulong position, in Message message, long delayMs)
    {
        long backlog = queue.IsStream ? 0 : queue.Messages.Ready + queue.Messages.Held + queue.Messages.Blocked;
        queue.Activity.CountArrival(backlog, state.NowMs);
        SinkForStep(queue)?.Record(Of(EventKind.Enqueued, queue, position, message) with { DurationMs = delayMs });
    }

    /// <param name="consumer">Null for a receive request without a consumer.</param>
    public void OnDelivered(Queue queue, in Delivery delivery, Consumer? consumer)
    {
        if (consumer is { AutoAck: true, IsSubscribed: true })
        {
            (consumer.Unconfirmed ??= new()).Value.Add(state.NowMs, QueueActivity.WindowMs);
        }

        SinkForStep(queue)?.Record(Of(EventKind.Delivered, queue, delivery.Position, delivery.Message) with
        {
            Consumer = delivery.Holder,
            Count = delivery.Message.DeliveryCount,
            Cause = consumer?.AutoAck ?? delivery.Message.IsRemovedAtDeadline ? EventCause.WithoutAck : EventCause.None,
        });
    }

    /// <summary>Any other step of a stored message.</summary>
    public void On(EventKind kind, Queue queue, in StoredMessage stored, EventCause cause = EventCause.None) =>
        SinkForStep(queue)?.Record(
            Of(kind, queue, stored.Position, stored.Message) with { Cause = cause, Consumer = stored.Holder });

    /// <summary>Any other step of a detached message.</summary>
    public void On(EventKind kind, Queue queue, ulong position, in Message message, long delayMs = 0) =>
        SinkForStep(queue)?.Record(Of(kind, queue, position, message) with
        {
            Cause = kind is EventKind.DeadLettered or EventKind.Parked && !queue.IsDelayQueue ? CauseOf(message.Reason)
                : WillOrNone(queue),
            DurationMs = delayMs,
        });

    /// <summary>A queue drops a message. Also counts it in the queue's <see cref="QueueActivity"/>.</summary>
    /// <param name="position">0 if the queue has not stored the message.</param>
    /// <param name="hadRoute">See <see cref="QueueEvent.HadRoute"/>.</param>
    /// <param name="isOfChange">Whether an entry of the trash reports the drop as the effect of a change of settings.</param>
    public void OnDropped(
        Queue queue, ulong position, in Message message, Origin? origin, DropReason reason, bool hadRoute = false,
        bool isOfChange = false)
    {
        DropSetting? setting = isOfChange ? null : SettingOf(queue, message, reason);
        if (!isOfChange)
        {
            queue.Activity.Count(reason, setting, queue.Counters.Accepted, state.NowMs);
        }

        if (Sink is null)
        {
            return;
        }

        QueueEvent dropped = Of(EventKind.Dropped, queue, position, message) with
        {
            Reason = reason,
            Count = 1,
            BodyBytes = message.BodyLength,
            DurationMs = setting is { Source: null } ofPublisher ? ofPublisher.Value : 0,
            Settings = setting?.Source?.Text ?? default,
            RoutingKey = origin is { HasRoute: true } ? origin.RoutingKey : new(queue.Name.Utf8),
            IsRoutine = reason is DropReason.Replaced or DropReason.Cancelled or DropReason.Skipped
                || (queue.IsOfOneClient && (reason != DropReason.OverLimit || queue.Traits.OverflowIsRoutine)),
            Sender = reason is DropReason.Rejected or DropReason.Purged or DropReason.Deleted ? Sender : default,
        };
        if (reason == DropReason.DeadLetterLost)
        {
            dropped.Cause = CauseOf(message.Reason);
            dropped.Exchange = queue.Settings.DeadLetters!.Exchange;
            dropped.Target = queue.Settings.DeadLetters.RoutingKey ?? dropped.RoutingKey;
            dropped.HadRoute = hadRoute;
        }

        Sink.Record(dropped);
    }

    public void OnResultsLost(Queue queue, long messages) =>
        Sink?.Record(Of(EventKind.Dropped, queue) with { Reason = DropReason.ResultLost, Count = messages, IsRoutine = false });

    /// <summary>A queue is declared, paused, resumed, purged or restored.</summary>
    public void OnChanged(EventKind kind, Queue queue, long count = 0) => Sink?.Record(Of(kind, queue) with { Count = count });

    public void OnChanged(Queue queue, in ChangeQueue change) =>
        Sink?.Record(Of(EventKind.Changed, queue) with { Settings = Utf8Text.Of(change.Description) });

    /// <param name="former">The policy that has applied until now; null for none.</param>
    /// <param name="policy">The policy that applies now; null for none.</param>
    /// <param name="more">How many further queues change with this one, but get no event.</param>
    public void OnChanged(Queue queue, Policy? former, Policy? policy, int more)
    {
        string change = (former?.Name, policy?.Name) switch
        {
            (null, var added) => $"the policy {added} applies",
            (var removed, null) => $"the policy {removed} no longer applies",
            var (old, now) => old == now ? $"the policy {now} is different" : $"the policy {now} applies instead of {old}",
        };
        string others = more == 0 ? "" : $"; the policy of {more} more queues has changed, too";
        Sink?.Record(Of(EventKind.Changed, queue) with { Cause = EventCause.Policy, Settings = Utf8Text.Of(change + others) });
    }

    /// <summary>Called while the queue still has its messages.</summary>
    public void OnDeleted(Queue queue, EventCause cause)
    {
        queue.Activity.HasEndedByForce |= cause != EventCause.None;
        QueueEvent deleted = Of(EventKind.Deleted, queue) with { Cause = cause, Count = queue.Messages.Count };
        if (deleted.Count > 0)
        {
            deleted.Settings = SettingSource.OfDeletion(queue, cause);
            DropReason reason = cause == EventCause.Unused ? DropReason.QueueExpired : DropReason.QueueDeleted;

            // A dead letter was meant for another queue, so somebody may miss it even if this queue was private.
            bool hasDeadLetters = !queue.IsDelayQueue && queue.Messages.DeadLetters + queue.Messages.Retried > 0;
            bool isRoutine = (queue.IsOfOneClient || queue.Traits.DeletionIsRoutine) && !hasDeadLetters;
            Sink?.Record(deleted with { Kind = EventKind.Dropped, Reason = reason, IsRoutine = isRoutine });
        }

        if (queue.Traits.IsListed)
        {
            Sink?.Record(deleted);
        }
    }

    public void OnJoined(Queue queue, Consumer consumer)
    {
        if (queue.Role == QueueRole.Session && _brokenSessions.Remove(queue.Name, out BrokenSession broken)
            && state.NowMs - broken.AtMs <= SuccessionMs)
        {
            queue.Activity.Takeovers = Takeovers.After(broken.Takeovers, Sender.Address, broken.WasActive, state.NowMs);
        }

        queue.Activity.Client = (state.NowMs, state.NowMs);
        Sink?.Record(Of(EventKind.ConsumerJoined, queue) with
        {
            Consumer = consumer.Id,
            Cause = consumer.AutoAck ? EventCause.WithoutAck : EventCause.None,
        });
    }

    public void OnLeft(Queue queue, Consumer consumer, EventCause cause)
    {
        cause = Request == OperationKind.ClaimQueue && queue.Role == QueueRole.Session ? EventCause.TakenOver : cause;
        if (queue.Role == QueueRole.Session && cause is EventCause.TakenOver or EventCause.ConnectionBroke)
        {
            if (_brokenSessions.Count >= MaxBrokenSessions)
            {
                _brokenSessions.Clear();
            }

            (long connectedMs, long publishedMs) = queue.Activity.Client;
            long silentMs = state.NowMs - publishedMs;
            bool wasActive = silentMs <= Math.Max(ActiveMs, (state.NowMs - connectedMs) / 2);
            _brokenSessions[queue.Name] = new(state.NowMs, wasActive, queue.Activity.Takeovers);
        }

        queue.Activity.HasEndedByForce = cause != EventCause.None;
        QueueEvent left = Of(EventKind.ConsumerLeft, queue) with { Consumer = consumer.Id, Cause = cause };
        left.Sender = cause == EventCause.QueueDeleted ? default : Sender;
        if (cause is EventCause.ConnectionBroke or EventCause.NodeLost
            && consumer.Unconfirmed?.Value is { } sent && sent.CountAt(state.NowMs, QueueActivity.WindowMs) is > 0 and var count)
        {
            Sink?.Record(left with
            {
                Kind = EventKind.Dropped,
                Reason = DropReason.Unconfirmed,
                IsRoutine = queue.IsOfOneClient,
                Count = count,
                DurationMs = state.NowMs - sent.FirstMs,
            });
        }

        Sink?.Record(left);
    }

    public void OnDiscarded(TrashEntry entry, long messages, EventCause cause)
    {
        if (messages > 0)
        {
            Sink?.Record(new QueueEvent(EventKind.Discarded, entry.Removal.Queue)
            {
                Sender = Sender,
                QueueId = entry.Removal.QueueId,
                Cause = cause,
                Count = messages,
                Trash = entry.Id,
            });
        }
    }

    public void OnDeclared(Exchange exchange) => Sink?.Record(Of(EventKind.Declared, exchange));

    public void OnDeleted(Exchange exchange, EventCause cause) =>
        Sink?.Record(Of(EventKind.Deleted, exchange) with { Cause = cause });

    public void OnBound(Binding binding) => RecordAtBothEnds(binding, Of(EventKind.Bound, binding.Source));

    public void OnUnbound(Binding binding)
    {
        SlidingCount arrivals = binding.Queue?.Activity.Arrivals ?? default;
        RecordAtBothEnds(binding, Of(EventKind.Unbound, binding.Source) with
        {
            Cause = binding switch
            {
                { Source.IsDeleted: true } => EventCause.ExchangeDeleted,
                { IsDead: false } when Request is OperationKind.Bind or OperationKind.ChangeFilter => EventCause.None,
                { Queue.Activity.HasEndedByForce: false } => EventCause.TargetRetired,
                _ => EventCause.TargetDeleted,
            },
            Count = arrivals.CountAt(state.NowMs, QueueActivity.WindowMs),
            DurationMs = state.NowMs - arrivals.FirstMs,
            EverEnqueued = binding.Queue?.Counters.Published ?? 0,
        });
    }

    public void OnDeleted(VirtualHostState host)
    {
        Flows.Remove(host.Id);
        Sink?.Record(new QueueEvent(EventKind.VirtualHostDeleted, new QueueName(default, host.Id)));
    }

#pragma warning disable CS8524 // Only named values come here. Without a default, a missing value is a compiler error.
    private static EventCause CauseOf(DeathReason reason) => reason switch
    {
        DeathReason.Expired => EventCause.Expired,
        DeathReason.Rejected => EventCause.Rejected,
        DeathReason.Failures => EventCause.TooManyFailures,
        DeathReason.QueueFull => EventCause.QueueFull,
    };
#pragma warning restore CS8524

    private static DropSetting? SettingOf(Queue queue, in Message message, DropReason reason)
    {
        QueueSettings settings = queue.Settings;
        if (reason == DropReason.Expired && message.TimeToLiveMs is { } ownMs && !(ownMs >= settings.TimeToLiveMs))
        {
            return new DropSetting(ownMs, Source: null);
        }

        QueueSetting cause = reason switch
        {
            DropReason.Expired => QueueSetting.TimeToLiveMs,
            DropReason.OverLimit when settings.MaxBytes is null || queue.Load.Messages >= settings.MaxMessages =>
                QueueSetting.MaxMessages,
            DropReason.OverLimit => QueueSetting.MaxBytes,
            _ => QueueSetting.None,
        };
        return cause != QueueSetting.None && settings[cause] is { } value
            ? new DropSetting(value, queue.Activity.SourceOf(queue.Layers, cause)) : null;
    }

    /// <summary>The exchange of MQTT delays no messages, so its delay queue has only wills.</summary>
    private static EventCause WillOrNone(Queue queue) =>
        queue.IsDelayQueue && new Utf8Text(queue.Name.Utf8) == MqttTopics.Exchange ? EventCause.Will : EventCause.None;

    /// <summary>Null if the sink refuses the step. The caller then builds no event.</summary>
    private IEventSink? SinkForStep(Queue queue) => Sink?.AdmitsStep(queue.Name.VirtualHost, queue.Id) == true ? Sink : null;

    /// <summary>Short-lived subscribers come and go all the time, so the history of an exchange leaves them out.</summary>
    private void RecordAtBothEnds(Binding binding, QueueEvent happened)
    {
        happened.Exchange = binding.Source.Name;
        happened.Target = binding.TargetName;
        happened.RoutingKey = binding.RoutingKey;
        bool isShortLived = binding.Queue?.IsShortLived ?? binding.Exchange!.IsShortLived;
        if (!isShortLived)
        {
            Sink?.Record(happened);
        }

        happened.Subject = binding.Queue?.Name ?? binding.Exchange!.DelayQueue;
        happened.QueueId = binding.Queue?.Id ?? 0;
        happened.OwningUser = binding.Queue?.OwningUser ?? 0;
        happened.IsRoutine = isShortLived;
        Sink?.Record(happened);
    }

    private QueueEvent Of(EventKind kind, in Publish publish) =>
        new(kind, QueueName.OfExchange(publish.VirtualHost, new(publish.Content.Exchange)))
        {
            Cause = publish.Session != 0 ? EventCause.Mqtt : EventCause.None,
            Sender = Sender,
            Message = new MessageId(state.LastIndex, (uint)publish.Content.Offset),
            Length = (uint)publish.Content.EncodedBytes,
            BodyBytes = (uint)publish.Content.Body.Length,
            RoutingKey = new Utf8Text(publish.Content.RoutingKey),
        };

    private QueueEvent Of(EventKind kind, Queue queue, ulong position, in Message message) => new(kind, queue.Name)
    {
        Cause = WillOrNone(queue),
        Sender = kind is EventKind.Enqueued or EventKind.DeadLettered or EventKind.Parked or EventKind.Delayed ? default : Sender,
        QueueId = queue.Id,
        OwningUser = queue.OwningUser,
        Message = new MessageId(message.Entry, message.Offset),
        Length = message.Length,
        Position = position,
        Trash = Trash,
    };

    private QueueEvent Of(EventKind kind, Queue queue) => new(kind, queue.Name)
    {
        Sender = Sender,
        QueueId = queue.Id,
        OwningUser = queue.OwningUser,
        IsRoutine = queue.IsShortLived,
        Trash = Trash,
    };

    private QueueEvent Of(EventKind kind, Exchange exchange) =>
        new(kind, exchange.DelayQueue) { Sender = Sender, IsRoutine = exchange.IsShortLived };

    /// <param name="WasActive">See <see cref="Takeovers.After"/>.</param>
    private readonly record struct BrokenSession(long AtMs, bool WasActive, Takeovers? Takeovers);
}
