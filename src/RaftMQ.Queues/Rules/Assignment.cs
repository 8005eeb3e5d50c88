using RaftMQ.Queues.State;

namespace RaftMQ.Queues.Rules;

/// <summary>
/// Gives messages to consumers, and then gives up what is too much. It runs after each request for
/// each queue that changed.
/// </summary>
internal sealed class Assignment(EngineState state, RequestScope scope, MessageMoves moves, QueueRemoval removal)
{
    /// <summary>Serves the queues that the request changed.</summary>
    /// <param name="work">The most units of work.</param>
    public void ServeChanged(int work)
    {
        while (scope.TryTakeChanged(out Queue? queue))
        {
            work -= Serve(queue, work);
        }
    }

    /// <summary>Serves a queue until nothing is left to do.</summary>
    /// <param name="queue">The queue.</param>
    /// <param name="work">The most units of work.</param>
    /// <returns>How many it took.</returns>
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

        if (queue.IsAbandoned)
        {
            removal.Remove(queue);
        }
        else
        {
            state.Queues.Reindex(queue);
            if (queue.Messages.Ready + queue.Messages.Isolated > 0)
            {
                scope.Results.AddReady(queue.Number);
            }
        }

        return done;
    }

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
            HandOut(queue, suspect, idle, Message.Flag.Alone);
            return true;
        }

        if (queue.Messages.Ready > 0 && queue.Consumers.Next(queue, idle: false) is not 0 and var free)
        {
            queue.Messages.TryGetFirstReady(out StoredMessage ready);
            HandOut(queue, ready, free, Message.Flag.None);
            return true;
        }

        if (queue.IsOverfull && queue.Messages.TryGetLeastReady(out StoredMessage least))
        {
            moves.Detach(queue, least);
            if (queue.Settings.Overflow == QueueOverflow.DeadLetterOldest)
            {
                moves.GiveUp(queue, least.Position, least.Message, DeathReason.QueueFull);
            }
            else
            {
                QueueCounters counters = queue.Counters;
                MessageMoves.Remove(queue, least.Position, least.Message, counters with { Dropped = counters.Dropped + 1 });
            }

            return true;
        }

        return false;
    }

    private void HandOut(Queue queue, in StoredMessage stored, ulong to, Message.Flag flags)
    {
        Consumer consumer = state.Consumers.Find(to)!;
        if (moves.TryHandOut(queue, stored, to, consumer, long.MaxValue, flags))
        {
            queue.LastServed = consumer.Since;
        }
    }

    private void ReturnFirst(Queue queue, Consumer ended)
    {
        queue.Messages.TryGetFirstOf(ended.Id, 0, out StoredMessage stored);
        ConsumerEnding ending = ended.Ending;
        moves.Detach(queue, stored);
        Message message = stored.Message.Returned(Message.Flag.ReceiptClosed | Message.Flag.Redelivered);
        if (ending == ConsumerEnding.Lost)
        {
            moves.Fail(queue, stored.Position, message, delayMs: 0);
        }
        else
        {
            moves.Return(queue, stored.Position, message);
        }
    }
}
