namespace RaftMQ.Queues.DeadLetters;

/// <summary>
/// Routes stored messages: dead letters to the dead-letter target of their queue, and the due messages of a delay queue through
/// its exchange (src/RaftMQ.Queues/README.md#delayed-exchanges).
/// </summary>
internal sealed class DeadLettering(
    EngineState state, RequestScope scope, Router router, Space space, Arrivals arrivals, Deduplication deduplication,
    WaitingLists waiting, LastValues lastValues, Recipients recipients)
{
    /// <summary>
    /// The retry interval for a dead letter whose route depends on its headers. The interval is long, because each attempt costs
    /// a log entry.
    /// </summary>
    private const int RetryWithHeadersMs = 10_000;

    private const int RetryMs = 1_000;

    /// <summary>A delay queue retries about this many messages in <see cref="RetryStepMs"/>, however many of them wait.</summary>
    private const int RetriesPerStep = 1_000;

    private const int RetryStepMs = 100;

    private readonly List<Queue> _targets = [];

    /// <summary>
    /// The target queues that are full. For each full target, the source queue keeps a copy of the dead letter and retries later.
    /// </summary>
    private readonly List<Queue> _fullTargets = [];

    /// <summary>The target queues that are full, and that never get the dead letter.</summary>
    private readonly List<Queue> _refusing = [];

    /// <inheritdoc cref="Routing.Route.DelayMs"/>
    private long _delayMs;

    /// <summary>Whether the current message is a copy for one target that was full.</summary>
    private bool _isRetryCopy;

    // The inputs from which the cached origin was computed. Many messages of a queue often become dead letters together, and can
    // then share one origin.
    private (Origin? Before, Queue? Queue, DeathReason Reason, long Seconds, DeadLetterTarget? Target) _last;
    private Origin? _lastOrigin;

    /// <summary>Whether the last dead letter had a route. If it was refused anyway, its targets were full or a cycle.</summary>
    public bool HadRoute { get; private set; }

    /// <summary>The first full target of the last message, if that message must wait as a whole; otherwise null.</summary>
    public Queue? AwaitedTarget { get; private set; }

    /// <summary>
    /// The log time of the next retry. The time is rounded, so that one entry retries all waiting dead letters.
    /// </summary>
    public long NextRetryMs(Queue queue, bool needsHeaders = false) =>
        state.NowMs - (state.NowMs % RetryMs) + (needsHeaders ? RetryWithHeadersMs : RetryMs)
        + (queue.IsDelayQueue ? queue.Messages.Retried / RetriesPerStep * RetryStepMs : 0);

    /// <summary>Sends a message to the dead-letter target of its queue. The caller must have detached the message.</summary>
    /// <param name="message">The message, with the reason of its death.</param>
    /// <param name="known">The result of <see cref="FindRoute"/>; null if the headers of the message are not known.</param>
    /// <returns>The outcome. If the message was not sent, nothing has changed.</returns>
    public DeadLetterOutcome Send(Queue queue, ulong position, in Message message, DeadLetterRoute? known)
    {
        AwaitedTarget = null;
        scope.HasPostponed |= scope.DeadLetterWork <= 0;
        DeadLetterOutcome outcome = scope.HasPostponed ? DeadLetterOutcome.NoWorkLeft : SendNow(queue, position, message, known);
        scope.Results.DeadLetters.Add(outcome);
        return outcome;
    }

    /// <summary>Finds the route of a waiting dead letter, given its properties. Changes nothing.</summary>
    public DeadLetterRoute FindRoute(Queue queue, in StoredMessage letter, ReadOnlyMemory<byte> properties)
    {
        List<Queue> targets = [];
        Route route = default;
        Origin? before = queue.Messages.OriginOf(letter.Position, letter.Message);
        if (before is not { RetryTarget: not 0 } && (queue.IsDelayQueue || queue.Settings.DeadLetters is not null))
        {
            route = router.Find(EnvelopeOf(queue, NextOrigin(queue, before, letter.Message.Reason), properties), targets);
        }

        return new DeadLetterRoute(queue.Id, letter.Position, [.. targets.Select(target => target.Id)])
        {
            TargetFingerprint = DeadLetterTarget.Fingerprint(queue.Settings.DeadLetters),
            Steps = route.Steps,
            DelayMs = route.DelayMs,
        };
    }

    /// <summary>
    /// Sends a dead letter back to the queue that last dead-lettered it. The caller must have detached the message.
    /// </summary>
    /// <returns>False if that queue is deleted, full or a queue of MQTT. Then nothing has changed.</returns>
    public bool TrySendBack(Queue queue, ulong position, in Message message)
    {
        Death death = queue.Messages.OriginOf(position, message)!.Deaths[0];
        if (state.Queues.Find(new QueueName(death.Queue.Bytes, queue.Host.Id)) is not { Traits.IsAddressable: true } source)
        {
            return false;
        }

        DeadLetterOutcome outcome = OutcomeOf(CopyTo(source, queue, position, message));
        scope.Results.DeadLetters.Add(outcome);
        return outcome == DeadLetterOutcome.Sent;
    }

    /// <summary>
    /// Adds a message to the end of a queue, with the route that it had before its latest death. The caller must then remove the
    /// original. After a refusal, nothing has changed.
    /// </summary>
    public RequestResult CopyTo(Queue target, Queue queue, ulong position, in Message message)
    {
        Origin? origin = queue.Messages.OriginOf(position, message);
        if (origin is { Deaths: [var death, ..] })
        {
            bool cameByName = death.Exchange.IsEmpty && death.RoutingKey == death.Queue && !death.HadMoreKeys;
            Origin before = Origin.Of(death.Exchange, death.RoutingKey, death.HadMoreKeys);
            origin = Origin.WithNotes(origin.WasDelayed ? before.Delayed() : cameByName ? null : before, origin.Notes);
        }

        _targets.Clear();
        _targets.Add(target);
        long notFreed = queue.Messages.OwesPrepayment ? Footprint.Message : 0;
        RequestResult result = Space.HasSpaceFor(target, message) ? space.CheckMove(_targets, message, origin, notFreed)
            : new RequestResult { Refusal = Refusal.TargetFull };
        if (result.Refusal == Refusal.None)
        {
            state.Events.On(EventKind.Moved, queue, position, message);
            arrivals.Add(target, message.Renewed(state.NowMs, hasOrigin: origin is not null), origin, GroupOf(queue, position));
        }

        return result;
    }

    public void ForgetTargets()
    {
        AwaitedTarget = null;
        _targets.Clear();
        _fullTargets.Clear();
        _refusing.Clear();
    }

    private static ulong? GroupOf(Queue queue, ulong position) => queue.Messages.Groups?.Find(position)?.Group;

    private static Envelope EnvelopeOf(Queue queue, Origin origin, ReadOnlyMemory<byte>? properties)
    {
        Utf8Text exchange = queue.IsDelayQueue ? new(queue.Name.Utf8) : origin.Exchange;
        return new(queue.Host.Id, exchange, origin.RoutingKey, properties, origin.HasMoreKeys, origin)
        {
            MayWait = !origin.WasDelayed,
        };
    }

    private DeadLetterOutcome SendNow(Queue queue, ulong position, in Message message, DeadLetterRoute? known)
    {
        if (Route(queue, queue.Messages.OriginOf(position, message), message.Reason, known, out Origin origin) is { } obstacle)
        {
            return obstacle;
        }

        // A will that had to wait must not replace a newer retained message, such as the "online" of a device that has
        // reconnected.
        bool retains = queue.IsDelayQueue && !_isRetryCopy && origin.LastValue.Retention == Retention.Due
            && !lastValues.HasNewerRetained(queue.Host.Id, origin.RoutingKey, message.PublishedMs)
            && lastValues.TryPlanRetained(queue.Host, message.BodyLength, _targets);
        if (retains)
        {
            // If the will must wait for space, its topic has no retained message meanwhile. That is better than an outdated one.
            lastValues.RemoveRetained(queue.Host.Id, origin.RoutingKey);
        }

        int routed = _targets.Count;
        DeadLetterOutcome outcome = Move(queue, position, message, origin);
        int copies = outcome == DeadLetterOutcome.Sent ? _targets.Count : 0;
        scope.Work += (long)(routed - copies) * state.Features.WorkOfRefusal;
        return outcome;
    }

    /// <summary>The origin that a dead letter or a due message has in its targets.</summary>
    private Origin NextOrigin(Queue queue, Origin? before, DeathReason reason) =>
        queue.IsDelayQueue ? before!.WithoutMarksOfWill() : OriginAfter(queue, before, reason, queue.Settings.DeadLetters!);

    /// <summary>Finds the target queues, with the same router that publishes use.</summary>
    /// <returns>Null if the dead letter may go to the targets, even if there are none.</returns>
    private DeadLetterOutcome? Route(Queue queue, Origin? before, DeathReason reason, DeadLetterRoute? known, out Origin origin)
    {
        _targets.Clear();
        Route route = default;
        _isRetryCopy = before is { RetryTarget: not 0 };
        origin = _isRetryCopy ? before!.WithRetryTarget(0) : NextOrigin(queue, before, reason);
        if (_isRetryCopy)
        {
            if (state.Queues.Find(before!.RetryTarget) is { } target)
            {
                _targets.Add(target);
            }
        }
        else if (known is not null)
        {
            _targets.AddRange(known.Targets.Select(id => state.Queues.Find(id)!));
            route = new Route(HasExchange: true, known.Steps, DelayMs: known.DelayMs);
        }
        else
        {
            route = router.Find(EnvelopeOf(queue, origin, properties: null), _targets);
        }

        // Count the cost of encoding the origin, and of comparing each death record with each target to find cycles.
        var offer = new Offer(origin.RoutingKey, IsTransient: queue.IsDelayQueue && before!.LastValue.IsTransient);
        recipients.Forget();
        long steps = route.Steps + (_isRetryCopy ? 0 : recipients.Choose(_targets, route, offer));
        steps += (origin.Deaths.Count * (Work.Message + _targets.Count)) + (origin.Encoded.Length / Work.BytesPerStep);
        long withCopies = steps + ((long)_targets.Count * (Work.Copy + Work.Queue));
        scope.Work += steps;
        scope.SpendOnDeadLetter(withCopies);
        _delayMs = route.DelayMs;
        if (withCopies > state.Limits.MaxWorkPerRequest)
        {
            return DeadLetterOutcome.TooMuchWork;
        }

        if (origin.Deaths.Count > Origin.MaxDeaths)
        {
            return DeadLetterOutcome.TooManyDeaths;
        }

        if (route.NeedsHeaders)
        {
            return DeadLetterOutcome.NeedsHeaders;
        }

        return _isRetryCopy && _targets.Count == 0 ? DeadLetterOutcome.TargetGone : null;
    }

    private DeadLetterOutcome Move(Queue queue, ulong position, in Message message, Origin origin)
    {
        ulong? group = GroupOf(queue, position);
        long idBytes = 0;
        _refusing.Clear();
        DeadLetterOutcome? obstacle = queue.IsDelayQueue ? ChooseTargetsOfDue(message, origin, out idBytes)
            : TryChooseTargets(queue.Settings.DeadLetterStrategy, message, origin) ? null
            : DeadLetterOutcome.Refused;
        if (obstacle is not null)
        {
            AwaitedTarget = obstacle == DeadLetterOutcome.Refused && (_isRetryCopy || !queue.IsDelayQueue)
                ? _fullTargets.MinBy(full => full.Id) : null;
            return obstacle.Value;
        }

        // The source queue keeps one copy for each full target, and the origin of that copy contains the target's id. To get an
        // upper bound for the memory, the space check uses the id with the longest encoding.
        int accepting = _targets.Count;
        _targets.AddRange(Enumerable.Repeat(queue, _fullTargets.Count));
        Origin largest = _delayMs > 0 ? origin.Delayed() : origin;
        largest = _fullTargets.Count == 0 ? largest : largest.WithRetryTarget(uint.MaxValue);
        long moreBytes = idBytes + (_fullTargets.Count * waiting.BytesOfEach);
        if (space.CheckMove(_targets, message, largest, moreBytes, queue.IsDelayQueue) is { IsRefused: true } refused)
        {
            return OutcomeOf(refused);
        }

        Message letter = message.Renewed(state.NowMs, hasOrigin: true)
            .ExpiringWithin(queue.IsDelayQueue ? message.TimeToLiveMs : null)
            .Returned(_targets.Count > 1 ? Message.Flag.Shared : Message.Flag.None);
        state.Events.On(queue.IsDelayQueue ? EventKind.Moved : EventKind.DeadLettered, queue, position, message);
        AddCopies(accepting, letter, origin, group, isDue: queue.IsDelayQueue);
        foreach (Queue full in _fullTargets)
        {
            long steps = (origin.Deaths.Count * Work.Message) + (origin.Encoded.Length / Work.BytesPerStep);
            scope.Work += steps;
            scope.SpendOnDeadLetter(steps);
            arrivals.Add(
                queue, letter.DeadOf(message.Reason), origin.WithRetryTarget(full.Id), group, Holder.Retried, NextRetryMs(queue));
        }

        foreach (Queue full in _refusing)
        {
            full.Refused++;
            state.Events.OnDropped(full, position: 0, message, origin, DropReason.Refused);
        }

        return DeadLetterOutcome.Sent;
    }

    /// <summary>Adds a message to the first <paramref name="count"/> targets.</summary>
    /// <param name="isDue">Whether the message comes from a delay queue.</param>
    private void AddCopies(int count, in Message letter, Origin origin, ulong? group, bool isDue)
    {
        KeyHash? id = origin.PendingId.IsEmpty ? null : KeyHash.Of(origin.PendingId.Bytes.Span);
        origin = isDue ? origin.Delayed(id: default) : origin;
        Origin? inQuorumQueue = null;
        for (int i = 0; i < count; i++)
        {
            Queue to = _targets[i];
            if (to.IsDelayQueue)
            {
                arrivals.Delay(to, letter, origin.Delayed(), group, _delayMs);
            }
            else
            {
                Origin there = to.Settings.Type == QueueType.Quorum ? inQuorumQueue ??= origin.InQuorumQueue() : origin;
                Message copy = there.EarlierDeliveries > 0 ? letter.Returned(Message.Flag.Redelivered) : letter;
                bool isRefused = Space.DeadLettersRefused(to) && IsFull(to, letter);
                bool isGroupOfKey = group is null && isDue && origin.Deaths.Count == 0 && to.Settings.GroupByRoutingKey;
                ulong? groupThere = isGroupOfKey ? MessageGroup.IdOf(origin.RoutingKey.Bytes) : group;
                recipients.OnAdded(to, arrivals.Add(to, copy, there, groupThere, isRefused ? Holder.DeadLetter : 0));
                if (id is not null && !isRefused)
                {
                    deduplication.Remember(to, id.Value, letter);
                }
            }

            // Update the indexes now, because the target may be served later in this request.
            state.Queues.Reindex(to);
        }
    }

    /// <summary>
    /// Removes the targets that know the deduplication id of a due message, and the full targets. A due message forms no cycle,
    /// because no exchange delays it again.
    /// </summary>
    /// <returns>Null if the message leaves, or is replaced by a copy for each full target.</returns>
    private DeadLetterOutcome? ChooseTargetsOfDue(Message message, Origin origin, out long idBytes)
    {
        (int routed, idBytes) = (_targets.Count, 0);
        bool isForAll = state.Features.ObeysStrictOptions;
        RequestResult ids = origin.PendingId.IsEmpty ? default
            : deduplication.Check(_targets, KeyHash.Of(origin.PendingId.Bytes.Span), isForAll, out _, out idBytes);
        if (_targets.Count == 0)
        {
            return routed == 0 ? DeadLetterOutcome.Unroutable : DeadLetterOutcome.Duplicate;
        }

        // Unlike a dead letter, a due message may not exceed the limit of a queue that has a free consumer. Thousands of messages
        // may become due before that consumer gets its next delivery.
        bool MustWaitFor(Queue to) =>
            space.CheckQueue(to, message.BodyLength).IsRefused && !Space.DeadLettersRefused(to);
        _fullTargets.Clear();
        _fullTargets.AddRange(_targets.Where(MustWaitFor));
        _targets.RemoveAll(MustWaitFor);
        if (_isRetryCopy && _fullTargets.Count > 0)
        {
            return DeadLetterOutcome.Refused;
        }

        return ids.Refusal == Refusal.None ? null : OutcomeOf(ids);
    }

    /// <summary>Removes the targets that would form a cycle, and the full targets.</summary>
    /// <returns>Whether the dead letter goes to the remaining targets.</returns>
    private bool TryChooseTargets(DeadLetterStrategy strategy, in Message message, Origin origin)
    {
        _fullTargets.Clear();
        (int routed, int kept) = (_targets.Count, 0);
        HadRoute = routed > 0;
        for (int i = 0; i < routed; i++)
        {
            Queue to = _targets[i];
            if (!to.IsDelayQueue && origin.IsCycleTo(new Utf8Text(to.Name.Utf8)))
            {
                continue;
            }

            // RabbitMQ does not check the limits of a quorum queue for a dead letter that will not be retried.
            bool takesAll = to.Settings.Type == QueueType.Quorum || Space.DeadLettersRefused(to);
            if (!IsFull(to, message) || (strategy == DeadLetterStrategy.AtMostOnce && takesAll))
            {
                _targets[kept++] = to;
            }
            else
            {
                (strategy == DeadLetterStrategy.AtLeastOnce ? _fullTargets : _refusing).Add(to);
            }
        }

        _targets.RemoveRange(kept, routed - kept);
        return kept > 0 && (kept == routed || strategy != DeadLetterStrategy.Park);
    }

    /// <summary>
    /// Whether a target queue has no space for a dead letter. A classic queue with a ready message and a free consumer does not
    /// count as full, because a delivery is about to free space.
    /// </summary>
    private bool IsFull(Queue queue, in Message message) =>
        space.CheckQueue(queue, message.BodyLength).IsRefused
        && !(queue is { Settings.Type: QueueType.Classic, HasDeliverable: true }
            && queue.Consumers.Next(queue, idle: false) != 0);

    private static DeadLetterOutcome OutcomeOf(in RequestResult check) => check.Refusal switch
    {
        Refusal.None => DeadLetterOutcome.Sent,
        Refusal.LimitReached => DeadLetterOutcome.NoSpace,
        _ => DeadLetterOutcome.Refused,
    };

    private Origin OriginAfter(Queue queue, Origin? before, DeathReason reason, DeadLetterTarget target)
    {
        long dateMs = state.Calendar.DateOf(state.NowMs);
        var death = (before, queue, reason, dateMs / 1_000, target);
        if (_lastOrigin is null || death != _last)
        {
            var name = new Utf8Text(queue.Name.Utf8);
            bool isQuorum = queue.Settings.Type == QueueType.Quorum;
            _lastOrigin = (before ?? Origin.Of(default, name)).After(name, reason, dateMs, target, isQuorum);
            _last = death!;
        }

        return _lastOrigin;
    }
}
