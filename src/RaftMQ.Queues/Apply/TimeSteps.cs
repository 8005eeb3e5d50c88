namespace RaftMQ.Queues.Apply;

/// <summary>
/// Executes <see cref="AdvanceTime"/>. First handles deadlines that have passed, and then continues work that earlier
/// requests left unfinished. Both parts have a budget.
/// </summary>
internal sealed class TimeSteps(
    EngineState state, RequestScope scope, MessageMoves moves, Dispatcher dispatcher, QueueRemoval removal, Cleanup cleanup,
    Trashing trashing)
{
    /// <summary>The maximum number of queues that evict expired deduplication ids in one AdvanceTime.</summary>
    private const int MaxDrops = 1_000;

    private long _servingSinceMs;

    public RequestResult Execute(in AdvanceTime advance)
    {
        _servingSinceMs = Math.Min(advance.ServingSinceMs, state.NowMs);
        state.Calendar = advance.Step is { } step ? state.Calendar.With(step) : state.Calendar;
        PostponeSessions(advance.OutageMs);
        trashing.Tidy();
        cleanup.Continue();
        ForgetKeys();
        Share([.. state.VirtualHosts.States.Where(host => state.Queues.FirstDue(host, state.NowMs) is not null)], DoDue);
        Share([.. state.VirtualHosts.States.Where(host => state.Queues.NextWithWork(host) is not null)], Serve);
        return default;
    }

    /// <summary>
    /// Splits half of the budget equally among the virtual hosts, so that the backlog of one virtual host does not delay the
    /// others.
    /// </summary>
    private void Share(VirtualHostState[] hosts, Action<VirtualHostState, int> run)
    {
        int half = state.Limits.WorkPerAdvance / 2;
        for (int i = 0; i < Math.Min(hosts.Length, half); i++)
        {
            // One dead letter may cost more than the share of its virtual host, and leave no budget for the last hosts in the
            // list. To be fair to all hosts, use the log time to rotate which host comes first.
            bool isSpent = i > 0 && scope.Work >= state.Limits.MaxWorkPerEntry;
            scope.AllowDeadLetters(isSpent ? 0 : Math.Max(1, state.Limits.DeadLetterWork / hosts.Length));
            run(hosts[(state.NowMs + i) % hosts.Length], Math.Max(1, half / hosts.Length));
        }
    }

    private void DoDue(VirtualHostState host, int work)
    {
        while (work > 0 && !scope.HasPostponed && state.Queues.FirstDue(host, state.NowMs) is { } queue)
        {
            int done = DoDue(queue, work);
            Invariant.Require(done > 0, "something is due in a queue that is due");
            work -= done;
        }
    }

    private void Serve(VirtualHostState host, int work)
    {
        while (work > 0 && state.Queues.NextWithWork(host) is { } queue)
        {
            state.VirtualHosts.SetServedLast(host, queue.Id);
            work -= dispatcher.Serve(queue, Math.Min(work, state.Limits.WorkPerTurn));
        }
    }

    /// <summary>The devices could not connect during an outage, so that time does not count for their sessions.</summary>
    private void PostponeSessions(long outageMs)
    {
        foreach (Queue queue in outageMs > 0 ? state.Queues.InOrder : [])
        {
            scope.Work += Work.Comparison;
            if (queue is { Claim: not null, Owner: 0 } && queue.UsedAtMs < _servingSinceMs)
            {
                scope.Work += Work.Queue;
                queue.UsedAtMs = Math.Min(queue.UsedAtMs + outageMs, _servingSinceMs);
                state.Queues.Reindex(queue);
            }
        }
    }

    private void ForgetKeys()
    {
        state.RequestKeys.Drop(state.NowMs);
        for (int i = 0; i < MaxDrops && state.Queues.FirstWithOldIds(state.NowMs) is { } queue; i++)
        {
            scope.Work += Work.Queue;
            queue.Ids.Drop(state.NowMs);
            state.Queues.Reindex(queue);
        }
    }

    /// <summary>
    /// Handles the deadlines that have passed in a queue: ended holds, dead letters to retry, expired messages, and the expiry of
    /// the queue itself.
    /// </summary>
    /// <returns>The units of work that were used.</returns>
    private int DoDue(Queue queue, int work)
    {
        int done = 0;
        for (; done < work && !scope.HasPostponed; done++)
        {
            if (queue.Messages.TryGetFirstDeadline(out StoredMessage held) && held.UntilMs <= state.NowMs)
            {
                EndHold(queue, held);
            }
            else if (queue.NextDeadLetterMs <= state.NowMs)
            {
                moves.SendNextDeadLetter(queue);
            }
            else if (queue.AwaitsMemory && queue.Messages.UnpackRetryAtMs <= state.NowMs)
            {
                queue.Messages.UnpackRetryAtMs = 0;
            }
            else if (queue.YieldsMemory && queue.Messages.YieldsUntilMs <= state.NowMs)
            {
                queue.Messages.YieldsUntilMs = 0;
            }
            else if (queue.MayGiveUp && queue.Messages.TryGetNextToExpire(out StoredMessage ready)
                && moves.IsExpired(queue, ready.Message))
            {
                moves.TryGiveUpReady(queue, ready, DeathReason.Expired);
            }
            else if (queue.UnusedAtMs <= state.NowMs && queue.UsedAtMs < _servingSinceMs
                && (queue.Claim is null || !state.Features.SubtractsOutages))
            {
                // The clients of the queue may have been unable to connect. Give them the whole time again.
                queue.UsedAtMs = _servingSinceMs;
                queue.KeptUntilMs = queue.KeptUntilMs == 0 ? 0 : _servingSinceMs + EngineLimits.SubscribeGraceMs;
            }
            else if (queue.UnusedAtMs <= state.NowMs)
            {
                removal.Remove(queue, EventCause.Unused);
                return done + 1;
            }
            else
            {
                break;
            }
        }

        dispatcher.Serve(queue, 0);
        return done;
    }

    private void EndHold(Queue queue, in StoredMessage held)
    {
        if (held.Holder == Holder.Retried || queue.IsDelayQueue)
        {
            moves.SendDeadLetter(queue, held);
            return;
        }

        moves.Detach(queue, held);
        Message message = held.Message;
        if (held.Holder == Holder.Isolated && queue.Consumers.Subscribed == 0)
        {
            // The queue has no subscribed consumer, so the message can stay isolated (marked to be delivered alone). The message
            // is not stuck, because a receive request gets isolated messages before ready messages.
            queue.Messages.AddHeld(held.Position, message, Holder.Isolated, state.NowMs + EngineLimits.IsolationMs);
        }
        else if (held.Holder == Holder.Isolated)
        {
            queue.Messages.AddReady(held.Position, message);
        }
        else if (held.Holder is Holder.Delayed or Holder.Migration)
        {
            moves.Return(queue, held.Position, message);
        }
        else if (message.IsRemovedAtDeadline)
        {
            queue.Count(new DeliveryCounters { AutoAccepted = 1 });
            state.Events.On(EventKind.Acked, queue, held, EventCause.WithoutAck);
            moves.Remove(queue, held.Position, message, Departure.Accepted);
        }
        else
        {
            state.Events.On(EventKind.Returned, queue, held, EventCause.LeaseEnded);

            // The receipt stays valid: the holder may still accept the message until it is delivered again.
            moves.Fail(queue, held.Position, message.Returned(Message.Flag.Redelivered), ReturnCause.Failed);
        }
    }
}
