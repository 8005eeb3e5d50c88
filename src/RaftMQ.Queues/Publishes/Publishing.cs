namespace RaftMQ.Queues.Publishes;

internal sealed partial class Publishing(
    EngineState state, RequestScope scope, Router router, Space space, Arrivals arrivals, Deduplication deduplication,
    Replacements replacements, Recipients recipients, RetainedCopies retainedCopies, RoutineDrops routineDrops)
{
    /// <summary>The queues that get the current message. This list is called the plan.</summary>
    private readonly List<Queue> _targets = [];

    private readonly StrictOptions _options = new(state, scope);

    /// <inheritdoc cref="Route.Subscriptions"/>
    private Binding[]? _subscriptions;

    /// <summary>The queue of the MQTT session that publishes the current message; null for other clients.</summary>
    private Queue? _session;

    /// <summary>Whether the packet id of the current message is open, so that the message was stored before.</summary>
    private bool _isResent;
    private KeyHash _id;

    /// <summary>
    /// The stored result of the original publish, if the current message is a duplicate. The result comes from the first target
    /// queue that knows the deduplication id.
    /// </summary>
    private KeyResult? _first;

    /// <summary>
    /// The refusal from the first full target queue. If other queues still get the message, the result uses this refusal to name
    /// the full queue.
    /// </summary>
    private RequestResult _full;

    /// <inheritdoc cref="Route.DelayMs"/>
    private long _delayMs;

    /// <summary>The origin of the current message in the delay queues on its route; null if there are none.</summary>
    private Origin? _delayed;

    /// <summary>Consecutive messages usually have the same route, so they share an origin unless they have ids.</summary>
    private (Origin Plain, Origin Delayed) _lastDelayed;

    /// <summary>
    /// The id of the current message's group, and whether it comes from a header instead of the routing key. Valid only if a
    /// target has groups.
    /// </summary>
    private (ulong Id, bool IsOfHeader) _group;

    /// <summary>The exchange that the current message was published to; null for the default exchange.</summary>
    private Exchange? _exchange;

    /// <summary>Set if the message is a direct reply: the message goes to a client instead of a queue.</summary>
    private DirectReply? _reply;

    /// <summary>The last origin, cached for further messages with the same exchange and routing key.</summary>
    private Origin? _origin;

    /// <summary>The queues that get the message of the last <see cref="Check"/>.</summary>
    public IReadOnlyList<Queue> Targets => _targets;

    /// <summary>How many queues the last checked message was routed to, including queues that drop it as a duplicate.</summary>
    public int RoutedQueues { get; private set; }

    /// <summary>
    /// The cost of the last planned message, in steps of <see cref="Work"/>: routing the message, and adding it to each of its
    /// queues.
    /// </summary>
    public long Steps { get; private set; }

    /// <summary>An upper bound for the memory that the last checked message adds, in bytes of <see cref="Footprint"/>.</summary>
    public long MemoryBytes { get; private set; }

    public RequestResult Execute(in Publish publish)
    {
        VirtualHostState? host = scope.Epoch is null ? null : state.VirtualHosts.Find(publish.VirtualHost);
        if (host is not null && host.Info.IsStale(scope.Epoch!.Value, scope.Fence))
        {
            return new RequestResult { Refusal = Refusal.StaleEpoch, NextEpoch = host.Info.Epoch };
        }

        RequestResult refused = Check(publish);
        if (host is not null && refused.LacksSpace)
        {
            scope.Work += state.VirtualHosts.All.Count;
            state.VirtualHosts.Set(host.Info with { Epoch = host.Info.Epoch + 1 });
            return refused with { NextEpoch = host.Info.Epoch };
        }

        if (host is not null && scope.Fence != 0 && refused.IsInvalidMessage)
        {
            // If the set of broken fences is full, raise the epoch and empty the set. A new epoch refuses all requests in flight,
            // and so also those with a broken fence.
            scope.Work += state.VirtualHosts.All.Count;
            state.VirtualHosts.Set(host.Info.BrokenFences.Count < FenceSet.MaxCount
                ? host.Info with { BrokenFences = host.Info.BrokenFences.With(scope.Fence) }
                : host.Info with { BrokenFences = default, Epoch = host.Info.Epoch + 1 });
        }

        if (refused.Refusal == Refusal.NoRoute)
        {
            CountPublish(publish).Counters.Returned++;
            EngineState.CountersOf(state.VirtualHosts.Find(publish.VirtualHost)!, _exchange).Returned++;
            state.Returned++;
            state.Events.OnDropped(publish, _exchange, DropReason.Returned);
            ShowToTap(publish, PublishOutcome.Returned);
        }

        if (refused.IsRefused)
        {
            return refused;
        }

        scope.IsStoringPlainPublish = !scope.HasKey && publish.Id.IsEmpty;
        RequestResult stored = Store(publish);
        scope.IsStoringPlainPublish = false;
        return stored;
    }

    public RequestResult Check(in Publish publish)
    {
        RequestResult refused = Plan(publish);
        if (refused.IsRefused)
        {
            return refused;
        }

        int planned = _targets.Count;
        refused = CheckQueues(publish);
        if (refused.Refusal == Refusal.None)
        {
            MemoryBytes += Space.MemoryBytesOf(_targets, _delayed ?? OriginOf(publish));
            refused = space.Check(_targets, publish.Content.EncodedBytes, MemoryBytes);
        }

        if (refused.Refusal == Refusal.None && _targets.Count == 0 && publish.PacketId != 0 && !_isResent)
        {
            refused = space.CheckMemory(_session!.Host, MemoryBytes);
        }

        int copies = refused.Refusal == Refusal.None ? _targets.Count : 0;
        scope.Work += (long)(planned - copies) * state.Features.WorkOfRefusal;
        return refused;
    }

    /// <summary>
    /// Like <see cref="Check"/>, but leaves no trace, and treats a full queue as if it took the message. So the message needs no
    /// more shared space when it is executed.
    /// </summary>
    public RequestResult CheckSharedLimits(in Publish publish)
    {
        RequestResult refused = Plan(publish);
        if (refused.IsRefused)
        {
            return refused;
        }

        foreach (Queue queue in _targets)
        {
            if (space.CheckQueue(queue, publish.Content.Body.Length, publish.IsStrict) is { IsInvalidMessage: true } oversized)
            {
                return oversized;
            }
        }

        MemoryBytes += Space.MemoryBytesOf(_targets, _delayed ?? OriginOf(publish));
        return space.Check(_targets, publish.Content.EncodedBytes, MemoryBytes);
    }

    /// <summary>
    /// Stores the message in the queues that the last call of <see cref="Plan"/> or <see cref="Check"/> has found.
    /// </summary>
    public RequestResult Store(in Publish publish)
    {
        var id = new MessageId(state.LastIndex, (uint)publish.Content.Offset);
        if (_isResent)
        {
            return new RequestResult { Published = new(id, QueueCount: 0), IsDuplicate = true };
        }

        OpenPacketId(publish.PacketId);
        retainedCopies.BeforeReplacement(publish, publish.Retains ? _subscriptions : null, _targets);
        int removed = replacements.Execute(publish, _targets, IsDuplicate(publish));
        if (publish.Cancels)
        {
            return new RequestResult { Published = new(id, QueueCount: 0, Cancelled: removed) };
        }

        VirtualHostState host = CountPublish(publish);
        state.Events.OnPublished(publish, _session, _targets, isRefused: _full.IsRefused);
        if (_reply is { } reply)
        {
            state.Events.OnReplied(publish);
            scope.Results.Add(reply with { IsOfPlainPublish = scope.IsStoringPlainPublish });
            return new RequestResult { Published = new(id, QueueCount: 1) };
        }

        ShowToTap(publish, _first is null ? PublishOutcome.Unroutable : PublishOutcome.Duplicate);
        if (_targets.Count == 0)
        {
            CountDrop(publish, host);
            MessageId firstId = _first?.ToPublished().Id ?? id;
            return new RequestResult { Published = new(firstId, QueueCount: 0), IsDuplicate = _first is not null };
        }

        _options.Execute();
        AddCopies(publish);
        return _full with { Refusal = Refusal.None, Published = new(id, _targets.Count) };
    }

    /// <summary>
    /// Whether all targets know the id of the planned message, or a queue behind its delayed exchange does. That queue will drop
    /// the message when it is due.
    /// </summary>
    private bool IsDuplicate(in Publish publish) => (_first is not null && _targets.Count == 0)
        || (publish is { Id.IsEmpty: false, Key.IsEmpty: false, Cancels: false }
            && replacements.OtherQueues.Any(queue => deduplication.Find(queue, _id) is not null));

    /// <param name="packetId">0 for none.</param>
    private void OpenPacketId(ushort packetId)
    {
        if (packetId != 0)
        {
            _session!.PacketIds = _session.PacketIds.With(_session.Id, OpenPacketIds.Incoming(packetId), isOpen: true);
            scope.Change(_session);
        }
    }

    private void AddCopies(in Publish publish)
    {
        long published = Math.Min(state.NowMs + DelayMsOf(publish), Message.MaxTimeMs);
        Message message = publish.ToMessage(state.LastIndex, published);
        Origin? origin = OriginOf(publish);
        message = origin is null ? message : message.Returned(Message.Flag.HasOrigin);
        message = _targets.Count == 1 ? message : message.Returned(Message.Flag.Shared);
        foreach (Queue queue in _targets)
        {
            bool isRefused = _full.FullQueue is not null
                && space.CheckQueue(queue, message.BodyLength, publish.IsStrict).FullQueue is not null;
            ulong? group = _group.IsOfHeader || queue.Settings.GroupByRoutingKey ? _group.Id : null;
            if (queue.IsDelayQueue)
            {
                arrivals.Delay(queue, message, _delayed!, group, _delayMs);
                continue;
            }

            ulong holder = isRefused ? Holder.DeadLetter : DelayMsOf(publish) > 0 ? Holder.Delayed : 0;
            recipients.OnAdded(queue, arrivals.Add(queue, message, origin, group, holder, published));
            if (!isRefused && !publish.Id.IsEmpty)
            {
                deduplication.Remember(queue, _id, message);
            }
        }
    }

    /// <summary>Counts the planned message in the statistics of its exchange and its virtual host.</summary>
    private VirtualHostState CountPublish(in Publish publish)
    {
        VirtualHostState host = state.VirtualHosts.Find(publish.VirtualHost)!;
        host.Counters.Published++;
        ref ExchangeCounters ofExchange = ref EngineState.CountersOf(host, _exchange);
        ofExchange.Published++;
        ofExchange.Enqueued += _targets.Count;
        return host;
    }

    /// <summary>Shows the planned message to the <see cref="IPublishTap"/>, if there is one.</summary>
    /// <param name="withoutTargets">The outcome if no queue gets the message.</param>
    private void ShowToTap(in Publish publish, PublishOutcome withoutTargets)
    {
        // A direct reply has a route only while its node runs, so the key decides.
        if (state.Events.Sink?.Tap is not { } tap
            || (_exchange is null && DirectReply.HasPrefix(publish.Content.RoutingKey.Span)))
        {
            return;
        }

        int queues = _targets.Count(static queue => !queue.IsDelayQueue && queue.Role != QueueRole.Retained);
        PublishOutcome outcome = _targets.Count switch
        {
            0 => withoutTargets,
            _ when queues > 0 => PublishOutcome.Routed,
            _ => _targets.Exists(static queue => queue.IsDelayQueue) ? PublishOutcome.Delayed : PublishOutcome.Retained,
        };
        Queue? named =
            _exchange is null ? state.Queues.Find(new QueueName(publish.Content.RoutingKey, publish.VirtualHost)) : null;
        tap.OnPublish(new TappedPublish(publish.VirtualHost, publish.Content, state.Events.Sender, outcome)
        {
            Id = new MessageId(state.LastIndex, (uint)publish.Content.Offset),
            Queues = queues,
            OwningUser = named?.OwningUser ?? 0,
        });
    }

    /// <summary>Counts the planned message, which no queue gets.</summary>
    private void CountDrop(in Publish publish, VirtualHostState host)
    {
        if (_first is not null)
        {
            state.Events.OnDropped(publish, _exchange, DropReason.Duplicate);
            return;
        }

        bool isUnheard = _exchange is null ? QueueName.LooksGenerated(publish.Content.RoutingKey.Span)
            : publish.Session != 0 || MessageProperties.IsTransient(publish.Content.Properties);
        state.CountUnroutable(host, ref EngineState.CountersOf(host, _exchange), isUnheard);
        if (publish.GoesToTrash && _session is not null)
        {
            state.Events.Trash =
                routineDrops.TakeRefused(_session, publish.ToMessage(state.LastIndex, state.NowMs), OriginOf(publish)!);
        }

        state.Events.OnDropped(publish, _exchange, DropReason.Unroutable, isUnheard);
        state.Events.Trash = 0;
    }

    /// <summary>Removes the full queues from the plan, except queues that dead-letter a refused message.</summary>
    /// <returns>The refusal of a full queue if no queue may get the message.</returns>
    private RequestResult CheckQueues(in Publish publish)
    {
        bool hasOption = publish is { Priority: > 0 } or { TimeToLiveMs: not null } or { Key.IsEmpty: false }
            || DelayMsOf(publish) > 0;
        if (publish.IsStrict && hasOption && _targets.Count > 0 && !_targets.Exists(queue => queue.Traits.ObeysMessageOptions))
        {
            return new RequestResult { Refusal = Refusal.IdleOption };
        }

        int kept = 0;
        for (int i = 0; i < _targets.Count; i++)
        {
            Queue queue = _targets[i];
            (long Messages, long Bytes) freed = replacements.FreedIn(queue, publish.Key);
            RequestResult full = space.CheckQueue(queue, publish.Content.Body.Length, publish.IsStrict, freed);
            bool refusesForAll = full.FullQueue is not null && (!publish.MayBePartial || queue.Settings.AllOrNone);
            queue.Refused += full.FullQueue is null ? 0 : 1;
            if (refusesForAll || (full.FullQueue is not null && !Space.DeadLettersRefused(queue)))
            {
                state.Events.OnRefused(publish, queue);
            }

            if (refusesForAll)
            {
                return full;
            }

            _full = _full.FullQueue is null ? full : _full;
            if (full.FullQueue is null || Space.DeadLettersRefused(queue))
            {
                _targets[kept++] = queue;
            }
        }

        _targets.RemoveRange(kept, _targets.Count - kept);
        return kept == 0 ? _full : default;
    }

    /// <summary>
    /// Returns the origin (exchange and routing key) to store with the message; null if the message is published directly to a
    /// queue by name.
    /// </summary>
    private Origin? OriginOf(in Publish publish)
    {
        var exchange = new Utf8Text(publish.Content.Exchange);
        if (exchange.IsEmpty && publish is { HasMoreKeys: false, Key.IsEmpty: true })
        {
            return null;
        }

        var routingKey = new Utf8Text(publish.Content.RoutingKey);
        return _origin is { } last && (last.Exchange, last.RoutingKey) == (exchange, routingKey)
            && last.HasMoreKeys == publish.HasMoreKeys && last.LastValue.Key == publish.Key
            ? last
            : _origin = Origin.Of(exchange, routingKey, publish.HasMoreKeys, new LastValue(publish.Key));
    }
}
