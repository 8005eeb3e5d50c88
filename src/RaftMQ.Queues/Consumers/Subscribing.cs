namespace RaftMQ.Queues.Consumers;

internal sealed class Subscribing(
    EngineState state, RequestScope scope, MessageMoves moves, PrefetchSharing sharing, Dispatcher dispatcher)
{
    public RequestResult Execute(in Subscribe subscribe)
    {
        if (Check(subscribe) is { IsRefused: true } refused)
        {
            return refused;
        }

        Queue queue = state.Queues.Find(subscribe.Queue)!;
        Add(queue, subscribe);
        return new RequestResult { Subscribed = new(queue.Id, queue.IsStream ? (long)queue.NextSequence - 1 : null) };
    }

    /// <summary>Adds a consumer that has passed all checks.</summary>
    public void Add(Queue queue, in Subscribe subscribe)
    {
        // A consumer of a stream never gets deliveries here. Its node reads the messages and applies the prefetch.
        var consumer = new Consumer(
            Holder.Of(scope.Run, subscribe.Consumer),
            Holder.Of(scope.Run, subscribe.Session),
            state.Consumers.NextSince++,
            queue.Id,
            subscribe.Priority,
            subscribe.Exclusive && ObeysExclusive(queue))
        {
            User = subscribe.User,
            AutoAck = subscribe.AutoAck,
            Prefetch = queue.Traits.HoldsDeliveries ? subscribe.Prefetch : 0,
            IsMetered = IsMetered(queue, subscribe.Mode),
            Turn = ++queue.LastTurn,

            // A quorum queue activates the waiting consumer with the largest prefetch first.
            Rank = (ushort)(queue.Settings.Type == QueueType.Quorum ? Subscribe.MaxPrefetch - subscribe.Prefetch : 0),
        };
        state.Consumers.Add(consumer);
        queue.Consumers.Add(consumer);
        state.Events.OnJoined(queue, consumer);
        if (JoinsPool(queue, subscribe))
        {
            sharing.Join(queue, consumer, subscribe.Pool, subscribe.PoolLimit);
        }

        (queue.HadConsumer, queue.KeptUntilMs) = (true, 0);
        if (queue.Active is not { } active || (queue.Settings.Type != QueueType.Classic && consumer.Priority > active.Priority))
        {
            queue.Active = consumer;
        }

        scope.Change(queue);
    }

    public RequestResult Execute(in SetPrefetch prefetch)
    {
        if (state.Consumers.Find(Holder.Of(scope.Run, prefetch.Consumer)) is not { } consumer)
        {
            return new RequestResult { Refusal = Refusal.NoSuchConsumer };
        }

        Queue queue = state.Queues.Find(consumer.Queue)!;
        if (!queue.Traits.HoldsDeliveries)
        {
            return new RequestResult { Refusal = Refusal.IsStream };
        }

        if (prefetch.Mode == PrefetchMode.Drain)
        {
            return consumer.IsSubscribed ? Drain(queue, consumer, prefetch.Messages) : new RequestResult { Drained = default };
        }

        if (prefetch.Mode != PrefetchMode.More)
        {
            (consumer.Prefetch, consumer.IsMetered) = (prefetch.Messages, IsMetered(queue, prefetch.Mode));
        }
        else if (consumer.IsMetered)
        {
            consumer.Prefetch = Math.Min(consumer.Prefetch + prefetch.Messages, Subscribe.MaxPrefetch);
        }

        Changed(consumer);
        return default;
    }

    public RequestResult Execute(in SharePrefetch share)
    {
        Consumer? consumer = state.Consumers.Find(Holder.Of(scope.Run, share.Consumer));
        if (consumer is null && share.Consumer != 0)
        {
            return new RequestResult { Refusal = Refusal.NoSuchConsumer };
        }

        if (consumer is { Pool: null })
        {
            return Join(consumer, share);
        }

        if (state.Pools.Find(Holder.Of(scope.Run, share.Pool)) is { } pool)
        {
            sharing.SetLimit(pool, share.Messages);
        }

        return default;
    }

    public RequestResult Execute(in Cancel cancel)
    {
        if (state.Consumers.Find(Holder.Of(scope.Run, cancel.Consumer)) is not { } consumer)
        {
            return new RequestResult { Refusal = Refusal.NoSuchConsumer };
        }

        if (cancel.ReturnHeld)
        {
            End(consumer);
            return default;
        }

        consumer.IsCancelled = true;
        Changed(consumer);
        return default;
    }

    /// <summary>Ends a consumer. Its messages return when its queue is served.</summary>
    /// <param name="cause"><see cref="EventCause.NodeLost"/> or <see cref="EventCause.ConnectionBroke"/> if the client
    /// has not asked for the end.</param>
    public void End(Consumer consumer, EventCause cause = EventCause.None)
    {
        consumer.HasEnded = true;
        Changed(consumer, cause);
    }

    /// <summary>Ends the consumers of a session that has lost its claim, and tells their node.</summary>
    public void EndTakenOver(ulong session)
    {
        scope.EndsSessions = true;
        foreach (Consumer consumer in state.Consumers.OfSessions(session, session))
        {
            if (consumer.IsSubscribed)
            {
                scope.Results.Add(new ConsumerEnd(consumer.Id, consumer.Queue, IsTakenOver: true));
            }

            End(consumer);
        }
    }

    private RequestResult Check(in Subscribe subscribe)
    {
        if (state.Queues.Find(subscribe.Queue) is not { } queue)
        {
            return new RequestResult { Refusal = Refusal.NoSuchQueue };
        }

        bool isOfMqttClient =
            queue.Role == QueueRole.SharedSubscription && state.Queues.ClaimedBy(scope.Run, subscribe.Session) is not null;
        if (queue.IsLockedFor(scope.Run, subscribe.Session) && !isOfMqttClient)
        {
            return new RequestResult { Refusal = Refusal.Locked };
        }

        if (state.Consumers.Find(Holder.Of(scope.Run, subscribe.Consumer)) is not null)
        {
            return new RequestResult { Refusal = Refusal.ConsumerExists };
        }

        return IsShutOut(queue, subscribe)
            ? new RequestResult { Refusal = Refusal.ExclusiveConsumer }
            : state.CheckConsumer(queue.Host, queue.Consumers.Count == 0, subscribe.User, JoinsPool(queue, subscribe));
    }

    /// <summary>Serves the queue within the request, so that the credit is gone before a later message arrives.</summary>
    private RequestResult Drain(Queue queue, Consumer consumer, int credit)
    {
        (consumer.Prefetch, consumer.IsMetered) = (credit, true);
        Changed(consumer);
        int work = Math.Max(1, state.Limits.WorkPerRequest);
        bool hasSpentWork = dispatcher.Serve(queue, work) == work;
        var drained = new Drained(credit - consumer.Prefetch, MayHaveMore: hasSpentWork || consumer.Prefetch == 0);
        consumer.Prefetch = 0;
        Changed(consumer);
        return new RequestResult { Drained = drained };
    }

    private RequestResult Join(Consumer consumer, in SharePrefetch share)
    {
        Queue queue = state.Queues.Find(consumer.Queue)!;
        RequestResult result = !queue.Traits.HoldsDeliveries ? new RequestResult { Refusal = Refusal.IsStream }
            : state.CheckConsuming(
                queue.Host, Resource.Consumers, Footprint.Consumer + Footprint.FirstConsumer, Footprint.PoolMember);
        if (result.Refusal == Refusal.None)
        {
            sharing.Join(queue, consumer, share.Pool, share.Messages);
        }

        return result;
    }

    private static bool JoinsPool(Queue queue, in Subscribe subscribe) => subscribe.Pool != 0 && queue.Traits.HoldsDeliveries;

    private static bool IsMetered(Queue queue, PrefetchMode mode) =>
        mode == PrefetchMode.Credit || (mode == PrefetchMode.Metered && queue.Settings.Type != QueueType.Quorum);

    private static bool ObeysExclusive(Queue queue) => queue.Settings.Type is not (QueueType.Quorum or QueueType.Stream);

    private static bool IsShutOut(Queue queue, in Subscribe subscribe) => ObeysExclusive(queue)
        && (queue.Active is { IsExclusive: true } || (subscribe.Exclusive
            && (queue.Active is not null || queue.Settings is { Type: QueueType.Classic, SingleActiveConsumer: true })));

    private void Changed(Consumer consumer, EventCause cause = EventCause.None)
    {
        scope.Work += Work.Consumer;
        Queue queue = state.Queues.Find(consumer.Queue)!;
        bool hasLeft = (consumer.States & ConsumerStates.Subscribed) != 0 && !consumer.IsSubscribed;
        if (hasLeft)
        {
            sharing.StopWaiting(consumer);
            state.Events.OnLeft(queue, consumer, cause);
        }

        if (consumer.Held == 0 && !consumer.IsSubscribed)
        {
            moves.RemoveConsumer(queue, consumer);
        }
        else
        {
            RoundRobin.Update(state, queue, consumer);
            state.Consumers.Update(consumer);
        }

        if (hasLeft)
        {
            queue.Active = queue.Active == consumer ? state.Consumers.Find(queue.Consumers.First) : queue.Active;
            queue.UsedAtMs = state.NowMs;
            queue.IsAbandoned |= queue is { Active: null, Settings.AutoDelete: true } && !TryKeep(queue, cause);
        }

        scope.Change(queue);
    }

    /// <summary>
    /// Keeps an auto-delete queue that has lost its last consumer, if the client may have reconnected already. Its new
    /// declaration can reach the log before the end of its old connection.
    /// </summary>
    private bool TryKeep(Queue queue, EventCause cause)
    {
        if (cause == EventCause.ConnectionBroke && state.Features.KeepsRedeclaredQueues)
        {
            queue.KeptUntilMs = Math.Max(0, queue.KeptUntilMs - EngineLimits.SubscribeGraceMs + EngineLimits.ReconnectGraceMs);
            return queue.KeptUntilMs > state.NowMs;
        }

        return cause == EventCause.NodeLost && queue.KeptUntilMs > state.NowMs;
    }
}
