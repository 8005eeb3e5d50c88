namespace RaftMQ.Queues.Apply;

/// <summary>
/// Serves queues: delivers messages to consumers, then drops or dead-letters messages over the length limit. Each queue that a
/// request changed is served after the request.
/// </summary>
internal sealed class Dispatcher(
    EngineState state, RequestScope scope, MessageMoves moves, QueueRemoval removal, PrefetchSharing sharing, Trashing trashing,
    Unpacking unpacking)
{
    public void ServeChanged(int work)
    {
        while (scope.TryTakeChanged(out Queue? queue))
        {
            work -= Serve(queue, work);
        }
    }

    /// <summary>Serves a queue until nothing is left to do, or the budget is spent.</summary>
    /// <param name="work">The budget, in units of work.</param>
    /// <returns>The units of work that were used.</returns>
    public int Serve(Queue queue, int work)
    {
        if (queue.IsDeleted)
        {
            return 0;
        }

        scope.Work += Work.Queue;
        int done = 0;
        while (done < work && !queue.IsAbandoned && ServeOne(queue))
        {
            done++;
        }

        if (queue.IsAbandoned || IsUnusedDelayQueue(queue))
        {
            removal.Remove(queue, EventCause.LastConsumerLeft);
        }
        else
        {
            state.Queues.Reindex(queue);
            trashing.OnServed(queue);
            if (queue.Messages.Ready + queue.Messages.Isolated > 0 && !queue.IsPaused)
            {
                scope.Results.AddReady(queue.Id);
            }
        }

        return done;
    }

    public void Deliver(Queue queue, in StoredMessage stored, ulong to, Message.Flag flags)
    {
        Consumer consumer = state.Consumers.Find(to)!;
        if (!sharing.TryWait(consumer) && moves.TryDeliver(queue, stored, to, consumer, long.MaxValue, flags))
        {
            RoundRobin.OnServed(state, queue, consumer);
            sharing.OnDelivered(consumer);
        }
    }

    /// <summary>A delay queue outlives its exchange until its last message has left.</summary>
    private bool IsUnusedDelayQueue(Queue queue) => queue is { IsDelayQueue: true, Messages.Count: 0 }
        && state.Topology.Find(queue.Host.Id, new Utf8Text(queue.Name.Utf8)) is not { Settings.IsDelayed: true };

    private bool ServeOne(Queue queue)
    {
        if (queue.Consumers.FirstEnded is not 0 and var ended)
        {
            ReturnFirst(queue, state.Consumers.Find(ended)!);
            return true;
        }

        if (queue.Messages.Isolated > 0 && queue.Consumers.Next(queue, idle: true) is not 0 and var idle)
        {
            queue.Messages.TryGetFirstOf(Holder.Isolated, 0, out StoredMessage suspect);
            Deliver(queue, suspect, idle, Message.Flag.Alone);
            return true;
        }

        if (queue.HasDeliverable && queue.NextConsumer is not 0 and var free)
        {
            // A classic queue that is over its length limit evicts a message before it redelivers a returned message. A new
            // message goes to a free consumer without this check.
            queue.Messages.TryGetHead(out StoredMessage ready);
            if (ready.Message.IsRedelivered && queue is { Settings.Type: QueueType.Classic, IsOverfull: true })
            {
                return TryGiveUpOne(queue);
            }

            if (unpacking.TryForConsumer(queue, ready, state.Consumers.Find(free)!))
            {
                Deliver(queue, ready, free, Message.Flag.None);
            }

            return true;
        }

        if (queue.Consumers.FirstCalled is not 0 and var called)
        {
            Consumer consumer = state.Consumers.Find(called)!;
            sharing.StopWaiting(consumer);
            RoundRobin.OnStoppedWaiting(state, queue, consumer);
            return true;
        }

        return TryGiveUpOne(queue) || TryFetchWaiter(queue);
    }

    private bool TryFetchWaiter(Queue queue)
    {
        if (queue.NextWaiter is not { } waiter)
        {
            return false;
        }

        moves.SendWaiter(waiter);
        return true;
    }

    private bool TryGiveUpOne(Queue queue)
    {
        if (queue is { IsOverfull: true, MayGiveUp: true })
        {
            // RabbitMQ evicts the head of the queue, even if the head has the highest priority. Blocked messages are evicted,
            // too. Otherwise one stuck group would push out all other groups.
            queue.TryGetVictim(out StoredMessage victim);
            if (queue.Settings.DeadLetters is null)
            {
                moves.Detach(queue, victim);
                moves.Drop(queue, victim.Position, victim.Message, DropReason.OverLimit);
            }
            else
            {
                moves.TryGiveUpReady(queue, victim, DeathReason.QueueFull);
            }
        }
        else if (queue is { Settings.Type: QueueType.Classic, HeadCannotWait: true, MayGiveUp: true })
        {
            queue.Messages.TryGetHead(out StoredMessage late);
            moves.TryGiveUpReady(queue, late, DeathReason.Expired);
        }
        else if (queue.NextDeadLetterMs == 0)
        {
            moves.SendNextDeadLetter(queue);
        }
        else if (queue.HasTooManyParked && queue.Messages.TryGetFirstOf(Holder.Parked, 0, out StoredMessage parked))
        {
            moves.Detach(queue, parked);
            moves.Drop(queue, parked.Position, parked.Message, DropReason.TooManyParked);
        }
        else
        {
            return false;
        }

        return true;
    }

    private void ReturnFirst(Queue queue, Consumer ended)
    {
        queue.Messages.TryGetFirstOf(ended.Id, 0, out StoredMessage stored);
        moves.Detach(queue, stored);
        state.Events.On(EventKind.Returned, queue, stored, EventCause.ConsumerLeft);
        Message message = stored.Message.Returned(Message.Flag.ReceiptClosed | Message.Flag.Redelivered);
        if (queue.Claim is { } claim)
        {
            // The client may have the message and its packet id, so the session must send the message again [MQTT-4.4.0-1].
            queue.Claim = claim with { UnsentFrom = Math.Max(claim.UnsentFrom, stored.Position + 1) };
            moves.Return(queue, stored.Position, message.WithoutTimeToLive());
            return;
        }

        moves.Fail(queue, stored.Position, message, ReturnCause.Disconnected);
    }
}
