namespace RaftMQ.Queues.Apply;

/// <summary>
/// Moves messages between the ready state and their holders. All rules use these methods, so a message is never in two places,
/// and a consumer's count of held messages is always right.
/// </summary>
internal sealed class MessageMoves(
    EngineState state, RequestScope scope, DeadLettering deadLetters, Grouping grouping, PrefetchSharing sharing,
    WaitingLists waiting, Trashing trashing, RoutineDrops routineDrops, Unpacking unpacking)
{
    /// <summary>
    /// Removes a message from the ready set or from its holder. The message is then <em>detached</em>: the caller must add it
    /// again in another state, or remove it permanently.
    /// </summary>
    public void Detach(Queue queue, in StoredMessage stored)
    {
        bool wasPacked = queue.Messages.Remove(stored);
        scope.Work += Work.Message + (wasPacked ? Work.Packing : 0);
        if (Holder.IsQueue(stored.Holder))
        {
            waiting.Remove(queue, stored);
            return;
        }

        queue.Activity.SettledAtMs = state.NowMs;
        if (Holder.IsReceive(stored.Holder))
        {
            queue.UsedAtMs = state.NowMs;
            return;
        }

        Consumer consumer = state.Consumers.Find(stored.Holder)!;
        consumer.Held--;
        consumer.ProgressAtMs = state.NowMs;
        consumer.HoldsAlone = false;
        sharing.OnReleased(consumer);
        if (consumer.Held == 0 && !consumer.IsSubscribed)
        {
            RemoveConsumer(queue, consumer);
        }
        else
        {
            RoundRobin.Update(state, queue, consumer);
        }
    }

    /// <summary>Removes a consumer that holds nothing.</summary>
    public void RemoveConsumer(Queue queue, Consumer consumer)
    {
        sharing.Leave(consumer);
        queue.Consumers.Remove(consumer);
        state.Consumers.Remove(consumer);
        queue.UsedAtMs = queue.Settings.Type == QueueType.Classic ? queue.UsedAtMs : state.NowMs;
    }

    /// <summary>
    /// Delivers a ready or isolated message to a consumer or a receive request. An expired message is dead-lettered or removed
    /// instead.
    /// </summary>
    /// <param name="consumer">The consumer that gets the message; null for a receive request without a consumer.</param>
    /// <param name="untilMs">The end of the hold; <see cref="long.MaxValue"/> for never.</param>
    /// <returns>False if the message has expired.</returns>
    public bool TryDeliver(
        Queue queue,
        in StoredMessage stored,
        ulong holder,
        Consumer? consumer,
        long untilMs,
        Message.Flag flags)
    {
        Detach(queue, stored);
        if (IsExpired(queue, stored.Message)
            || (stored.Message is { IsRedelivered: true, TimeToLiveMs: 0 } && queue.Settings.Type == QueueType.Classic))
        {
            GiveUp(queue, stored.Position, stored.Message, DeathReason.Expired);
            return false;
        }

        Message message = stored.Message.Delivered(flags);
        queue.Messages.AddHeld(stored.Position, message, holder, untilMs);
        if (consumer is not null)
        {
            consumer.ProgressAtMs = consumer.Held == 0 ? state.NowMs : consumer.ProgressAtMs;
            consumer.Held++;
            consumer.HoldsAlone = message.IsAlone;
            queue.Consumers.Update(consumer);
        }

        Delivery delivery = queue.DeliveryTo(holder, stored.Position, message, state.Runs.Watermark);
        queue.Count(CountersOf(delivery, consumer));
        Watch(queue, delivery);
        state.Events.OnDelivered(queue, delivery, consumer);
        scope.Results.Add(delivery);
        return true;
    }

    /// <summary>Returns a detached message to its position, where it is ready, isolated or blocked.</summary>
    public void Return(Queue queue, ulong position, in Message message) => grouping.Join(queue, position, message);

    /// <summary>Returns a detached message after a delay.</summary>
    public void Return(Queue queue, ulong position, in Message message, long delayMs)
    {
        if (delayMs > 0)
        {
            queue.Messages.AddHeld(position, message, Holder.Delayed, state.NowMs + delayMs);
            state.Events.On(EventKind.Delayed, queue, position, message, delayMs);
        }
        else
        {
            Return(queue, position, message);
        }
    }

    /// <summary>
    /// Takes back a detached message that was not processed. The settings of the queue say whether the cause counts as a failure,
    /// and whether the message waits. After too many failures, the message is dead-lettered or parked.
    /// </summary>
    /// <param name="delayMs">A delay that replaces the retry delay of the queue.</param>
    public void Fail(Queue queue, ulong position, in Message message, ReturnCause cause, long? delayMs = null)
    {
        QueueSettings settings = queue.Settings;
        Message failed = message.WithFailures(message.Failures + (settings.Counts(cause) ? 1 : 0));
        if (settings.Counts(cause) && settings.MaxFailures > 0 && failed.Failures >= settings.MaxFailures)
        {
            GiveUp(queue, position, failed, DeathReason.Failures);
            return;
        }

        delayMs ??= settings.Delays(cause) ? RetryDelay.Of(state, queue, position, Math.Max(1, failed.Failures)) : 0;
        Return(queue, position, failed, delayMs.Value);
    }

    /// <summary>
    /// Sends a detached message to the dead-letter target of its queue. If other dead letters are waiting, the message waits
    /// behind them. If the queue has no target, an expired or discarded message is removed, and any other message is parked.
    /// </summary>
    public void GiveUp(Queue queue, ulong position, in Message message, DeathReason reason, bool isDiscarded = false)
    {
        if (reason is DeathReason.Rejected or DeathReason.Failures)
        {
            queue.Activity.CountGivenUp(state.NowMs);
        }

        if (queue.Settings.DeadLetters is not null && queue.HasDeadLetterBacklog)
        {
            queue.AddDeadLetter(position, message, reason);
        }
        else
        {
            GiveUpNow(queue, position, message.DeadOf(reason), isDiscarded, route: null);
        }
    }

    /// <summary>Detaches and gives up a message that has expired or is over a limit.</summary>
    /// <returns>False if the message is packed, and has no memory to wait as a dead letter.</returns>
    public bool TryGiveUpReady(Queue queue, in StoredMessage stored, DeathReason reason)
    {
        if (queue.Settings.DeadLetters is not null && !unpacking.TryForDeadLetter(queue, stored))
        {
            return false;
        }

        Detach(queue, stored);
        GiveUp(queue, stored.Position, stored.Message, reason);
        return true;
    }

    /// <summary>Tries to send the first dead letter that waits in a queue.</summary>
    public void SendNextDeadLetter(Queue queue)
    {
        queue.Messages.TryGetFirstOf(Holder.DeadLetter, 0, out StoredMessage first);
        SendDeadLetter(queue, first);
    }

    /// <summary>Retries a message now, because the queue for which it waits has space.</summary>
    public void SendWaiter(in Waiter waiter)
    {
        Queue source = state.Queues.Find(waiter.Source) ?? state.Queues.FindPendingCleanup(waiter.Source)!;
        source.Messages.TryGet(waiter.Position, out StoredMessage letter);
        if (source.IsDeleted)
        {
            waiting.Remove(source, letter);
            return;
        }

        // The message stays due if this request has no budget left for it.
        source.Messages.Extend(letter, state.NowMs);
        SendDeadLetter(source, letter with { UntilMs = state.NowMs });
        state.Queues.Reindex(source);
        scope.Change(source);
    }

    /// <summary>
    /// Tries to send a dead letter that is waiting or is due for a retry, or a due message of a delay queue. The caller passes
    /// the route if that depends on the headers.
    /// </summary>
    public void SendDeadLetter(Queue queue, in StoredMessage letter, DeadLetterRoute? route = null)
    {
        bool isForbiddenWill = Wills.IsForbidden(state, scope, queue, letter);
        Detach(queue, letter);
        if (isForbiddenWill)
        {
            Drop(queue, letter.Position, letter.Message, DropReason.Cancelled);
        }
        else if (queue.IsDelayQueue)
        {
            SendDue(queue, letter, route);
        }
        else
        {
            GiveUpNow(queue, letter.Position, letter.Message, isDiscarded: false, route);
        }
    }

    /// <summary>
    /// Sends dead letters that waited for their routes. When the request has spent its work budget, the remaining dead letters
    /// keep waiting.
    /// </summary>
    public RequestResult Execute(in ForwardDeadLetters forward)
    {
        foreach (DeadLetterRoute route in forward.Routes)
        {
            Queue? queue = FindNextWaiting(route.Queue, route.Position, out StoredMessage letter);

            // The leader has read the whole message and has searched for its route, also if the route is out of date now.
            scope.Work += letter.Message.Length / Work.BytesPerStep;
            if (queue is null || route.TargetFingerprint != DeadLetterTarget.Fingerprint(queue.Settings.DeadLetters)
                || route.Targets.Any(id => state.Queues.Find(id)?.Host != queue.Host))
            {
                scope.Work += route.StepsWithCopies;
                continue;
            }

            SendDeadLetter(queue, letter, route);
            scope.Change(queue);
        }

        return default;
    }

    /// <summary>Like <see cref="ForwardDeadLetters"/>, but this node finds the routes.</summary>
    public RequestResult Execute(in RouteDeadLetters route)
    {
        foreach (DeadLetterHeaders headers in route.Letters)
        {
            if (FindNextWaiting(headers.Queue, headers.Position, out StoredMessage letter) is { } queue)
            {
                bool hasBudget = scope.DeadLetterWork > 0;
                SendDeadLetter(queue, letter, hasBudget ? deadLetters.FindRoute(queue, letter, headers.Properties) : null);
                scope.Change(queue);
            }
        }

        return default;
    }

    /// <summary>Finds the routes of the first dead letters, as many as one request can send. Changes nothing.</summary>
    public List<DeadLetterRoute> FindRoutes(IEnumerable<DeadLetterHeaders> letters)
    {
        List<DeadLetterRoute> routes = [];
        long steps = 0;
        foreach (DeadLetterHeaders headers in letters.TakeWhile(_ => steps <= state.Limits.DeadLetterWork))
        {
            if (state.Queues.Find(headers.Queue) is { } queue
                && queue.Messages.TryGet(headers.Position, out StoredMessage letter) && letter.Holder == Holder.DeadLetter)
            {
                routes.Add(deadLetters.FindRoute(queue, letter, headers.Properties));
                steps += routes[^1].StepsWithCopies;
            }
        }

        return routes;
    }

    /// <summary>
    /// Removes a detached message that goes to no other queue. The trash takes it after a change of settings, or if nobody has
    /// asked for the drop.
    /// </summary>
    public void Drop(Queue queue, ulong position, in Message message, DropReason reason)
    {
        StoredMessage stored = reason switch
        {
            DropReason.TooManyParked => new(position, message, Holder.Parked, long.MaxValue),
            _ when queue.IsDelayQueue => new(position, message, Holder.Delayed, state.NowMs),
            _ => new(position, message, 0, 0),
        };
        Drop(queue, stored, reason, trashing.EntryForDrop(queue, message, reason) ?? routineDrops.EntryFor(queue, reason));
    }

    /// <summary>Removes a detached message that goes to no other queue.</summary>
    /// <param name="entry">The entry of the trash that takes the message; null for none.</param>
    public void Drop(Queue queue, in StoredMessage stored, DropReason reason, TrashEntry? entry)
    {
        (ulong position, Message message) = (stored.Position, stored.Message);
        if (entry is not null)
        {
            trashing.Take(entry, queue, stored);
        }

        bool retires = queue.Traits.HasRetention && reason is DropReason.Expired or DropReason.OverLimit;
        state.Events.Trash = entry?.IdIfKept ?? 0;
        if (retires)
        {
            state.Events.On(EventKind.Retired, queue, position, message);
        }
        else
        {
            Origin? origin = queue.Messages.OriginOf(position, message);
            state.Events.OnDropped(
                queue, position, message, origin, reason, deadLetters.HadRoute, entry is { Removal.IsSideEffect: true });
        }

        state.Events.Trash = 0;
        Remove(queue, position, message, retires ? Departure.Retention : DepartureOf(reason, message.Reason));
    }

    /// <summary>Removes a detached message from its queue permanently. Only this method lets a single message leave.</summary>
    public void Remove(Queue queue, ulong position, in Message message, Departure why)
    {
        queue.Count(why);
        grouping.Leave(queue, position);
        queue.Messages.Forget(position, message);
        if (why == Departure.Accepted)
        {
            queue.Activity.CountAccepted(state.NowMs - message.PublishedMs);
        }

        // A dead letter may come back through a retry queue.
        if (why != Departure.DeadLettered && queue.Activity.Repeated?.Position == position)
        {
            queue.Activity.Repeated = null;
        }
    }

    /// <summary>Returns the queue if the dead letter at this position waits for its route, and is next.</summary>
    private Queue? FindNextWaiting(uint queueId, ulong position, out StoredMessage letter)
    {
        scope.Work += Work.Visit;
        letter = default;

        // In a delay queue, an older message may have become due since the headers were read. That message does not block the
        // others, so the order is not checked.
        return state.Queues.Find(queueId) is { NextDeadLetterMs: long.MaxValue } queue
            && queue.Messages.TryGetFirstOf(Holder.DeadLetter, queue.Traits.RetriesBlockOthers ? 0 : position, out letter)
            && letter.Position == position ? queue : null;
    }

    /// <param name="cause">Why a dead letter has died.</param>
    private static Departure DepartureOf(DropReason reason, DeathReason cause) => (reason, cause) switch
    {
        (DropReason.Expired, _) or (DropReason.DeadLetterLost, DeathReason.Expired) => Departure.Expired,
        (DropReason.OverLimit or DropReason.TooManyParked, _) => Departure.OverLimit,
        (DropReason.DeadLetterLost, DeathReason.QueueFull) => Departure.OverLimit,
        (DropReason.Rejected or DropReason.DeadLetterLost, _) => Departure.Rejected,
        (DropReason.Unroutable or DropReason.Skipped, _) => Departure.Unroutable,
        (DropReason.Duplicate, _) => Departure.Duplicate,
        (DropReason.Purged, _) => Departure.Purged,
        (DropReason.Deleted or DropReason.QueueDeleted or DropReason.Replaced or DropReason.Cancelled, _) => Departure.Deleted,
        _ => throw new ArgumentOutOfRangeException(nameof(reason), "only a stored message leaves its queue"),
    };

    /// <summary>Records a delivery for the diagnosis, which finds a poison message even among many good ones.</summary>
    private void Watch(Queue queue, in Delivery delivery)
    {
        (QueueActivity activity, Message message) = (queue.Activity, delivery.Message);
        activity.DeliveredAtMs = state.NowMs;
        if (message.DeliveryCount == 1)
        {
            activity.CountFirstDelivery(state.NowMs - message.PublishedMs, state.NowMs);
        }

        int rounds = delivery.Origin?.RejectionsBy(new(queue.Name.Utf8)) ?? 0;
        if ((long)message.DeliveryCount + rounds < QueueActivity.ManyAttempts)
        {
            return;
        }

        var repeated = new RepeatedMessage(message, delivery.Position, message.DeliveryCount, rounds, state.NowMs)
        {
            RetryQueue = delivery.Origin is { Deaths: [var latest, ..] } ? latest.Queue : default,
        };

        // If a consumer crashes, all its messages return with equal counts. The first one has probably caused the crash.
        if (activity.Repeated is not { } worst || repeated.Attempts > worst.Attempts
            || state.NowMs - worst.AtMs >= Streak.MaxPauseMs || new QueueView(queue, state).RepeatedMessage is null)
        {
            activity.Repeated = repeated;
        }
    }

    /// <summary>The counters for one delivery. The consumer of a receive request is cancelled from the beginning.</summary>
    private static DeliveryCounters CountersOf(in Delivery delivery, Consumer? consumer)
    {
        DeliveryCounters none = new() { Redelivered = delivery.IsRedelivered ? 1 : 0 };
        return (IsPushed: consumer is { IsCancelled: false }, consumer?.AutoAck ?? delivery.Message.IsRemovedAtDeadline) switch
        {
            (true, false) => none with { Pushed = 1 },
            (true, true) => none with { PushedAutoAck = 1 },
            (false, false) => none with { Pulled = 1 },
            (false, true) => none with { PulledAutoAck = 1 },
        };
    }

    private void GiveUpNow(Queue queue, ulong position, in Message message, bool isDiscarded, DeadLetterRoute? route)
    {
        DeadLetterStrategy strategy = queue.Settings.DeadLetterStrategy;
        bool mayDrop = strategy == DeadLetterStrategy.AtMostOnce && message.Reason != DeathReason.Failures;
        DeadLetterOutcome? outcome =
            queue.Settings.DeadLetters is null ? null : deadLetters.Send(queue, position, message, route);
        switch (outcome)
        {
            case DeadLetterOutcome.Sent:
                Remove(queue, position, message, Departure.DeadLettered);
                break;
            case DeadLetterOutcome.NoSpace or DeadLetterOutcome.NoWorkLeft or DeadLetterOutcome.NeedsHeaders:
                queue.AddDeadLetter(position, message, message.Reason);
                queue.DeadLettersDueMs = outcome == DeadLetterOutcome.NeedsHeaders ? long.MaxValue
                    : outcome == DeadLetterOutcome.NoSpace ? deadLetters.NextRetryMs(queue, route is not null)
                    : state.NowMs + 1;
                break;
            case DeadLetterOutcome.Refused when strategy == DeadLetterStrategy.AtLeastOnce:
                RetryLater(queue, position, message, route);
                break;
            case DeadLetterOutcome.Refused when mayDrop:
                Drop(queue, position, message, DropReason.DeadLetterLost);
                break;
            case DeadLetterOutcome.TargetGone:
                Drop(queue, position, message, DropReason.QueueDeleted);
                break;
            case null when isDiscarded && strategy != DeadLetterStrategy.Park:
                Drop(queue, position, message, DropReason.Rejected);
                break;
            case null when message.Reason == DeathReason.Expired:
                Drop(queue, position, message, DropReason.Expired);
                break;
            case null or DeadLetterOutcome.Refused or DeadLetterOutcome.TooMuchWork or DeadLetterOutcome.TooManyDeaths:
                Park(queue, position, message);
                break;
        }
    }

    /// <summary>Routes a detached message of a delay queue. A message that must wait blocks no other message.</summary>
    private void SendDue(Queue queue, in StoredMessage due, DeadLetterRoute? route)
    {
        (ulong position, Message message) = (due.Position, due.Message);
        switch (deadLetters.Send(queue, position, message, route))
        {
            case DeadLetterOutcome.Sent:
                Remove(queue, position, message, Departure.Moved);
                break;
            case DeadLetterOutcome.Unroutable:
                Drop(queue, position, message, DropReason.Unroutable);
                Exchange? exchange = state.Topology.Find(queue.Host.Id, new(queue.Name.Utf8));
                ExchangeCounters ofDeleted = default;
                bool isWill = exchange?.Name == MqttTopics.Exchange;
                state.CountUnroutable(
                    queue.Host, ref exchange is null ? ref ofDeleted : ref exchange.Counters, isUnheard: isWill);
                break;
            case DeadLetterOutcome.Duplicate:
                Drop(queue, position, message, DropReason.Duplicate);
                break;
            case DeadLetterOutcome.TargetGone:
                Drop(queue, position, message, DropReason.QueueDeleted);
                break;
            case DeadLetterOutcome.NoWorkLeft:
                queue.Messages.AddHeld(position, message, due.Holder, due.UntilMs);
                break;
            case DeadLetterOutcome.NeedsHeaders:
                queue.Messages.AddHeld(position, message, Holder.DeadLetter, long.MaxValue);
                queue.DeadLettersDueMs = long.MaxValue;
                break;
            case DeadLetterOutcome.Refused or DeadLetterOutcome.NoSpace:
                RetryLater(queue, position, message, route);
                break;
            case DeadLetterOutcome.TooMuchWork or DeadLetterOutcome.TooManyDeaths:
                Park(queue, position, message);
                break;
        }
    }

    /// <summary>Keeps a detached message until its next retry, or until its full target has space.</summary>
    private void RetryLater(Queue queue, ulong position, in Message message, DeadLetterRoute? route)
    {
        queue.Messages.AddHeld(position, message, Holder.Retried, deadLetters.NextRetryMs(queue, route is not null));
        waiting.Add(queue, position, message, deadLetters.AwaitedTarget);
    }

    /// <summary>Keeps a detached message until it is redriven.</summary>
    private void Park(Queue queue, ulong position, in Message message)
    {
        queue.Messages.AddHeld(position, message, Holder.Parked, long.MaxValue);
        state.Events.On(EventKind.Parked, queue, position, message);
        grouping.Leave(queue, position);
    }

    public bool IsExpired(Queue queue, in Message message) => state.NowMs > message.DeadlineMs(queue.StoredTimeToLiveMs);
}
