using RaftMQ.Queues.Results;
using RaftMQ.Queues.State;

namespace RaftMQ.Queues.Rules;

/// <summary>
/// The ways in which a message changes its place. All rules use these, so a message is never in two
/// places, and its consumer always knows what it holds.
/// </summary>
internal sealed class MessageMoves(EngineState state, RequestScope scope, DeadLetters deadLetters)
{
    private const int SpaceRetryMs = 1_000;

    /// <summary>
    /// Removes a message from where it is. The caller puts it elsewhere, or counts why it is gone.
    /// </summary>
    public void Detach(Queue queue, in StoredMessage stored)
    {
        scope.Work += Work.Message;
        queue.Messages.Remove(stored);
        if (Holder.IsNobody(stored.Holder))
        {
            return;
        }

        if (Holder.IsTake(stored.Holder))
        {
            queue.UsedAtMs = state.NowMs;
            return;
        }

        Consumer consumer = state.Consumers.Find(stored.Holder)!;
        consumer.Held--;
        consumer.ProgressAtMs = state.NowMs;
        consumer.HoldsAlone = false;
        if (consumer.Held == 0 && !consumer.IsSubscribed)
        {
            RemoveConsumer(queue, consumer);
        }
        else
        {
            queue.Consumers.Update(consumer);
        }
    }

    /// <summary>Removes a consumer that holds nothing.</summary>
    public void RemoveConsumer(Queue queue, Consumer consumer)
    {
        queue.Consumers.Remove(consumer);
        state.Consumers.Remove(consumer);
        queue.UsedAtMs = state.NowMs;
        queue.IsAbandoned = queue.Settings.AutoDelete && queue.HadConsumer && queue.Consumers.Count == 0;
    }

    /// <summary>Hands out a message that nobody holds.</summary>
    /// <param name="queue">Its queue.</param>
    /// <param name="stored">The message.</param>
    /// <param name="holder">Who gets it.</param>
    /// <param name="consumer">The holder, if it is a consumer.</param>
    /// <param name="untilMs">The end of the hold; <see cref="long.MaxValue"/> for never.</param>
    /// <param name="flags">How it is handed out.</param>
    /// <returns>False if it has expired.</returns>
    public bool TryHandOut(
        Queue queue,
        in StoredMessage stored,
        ulong holder,
        Consumer? consumer,
        long untilMs,
        Message.Flag flags)
    {
        Detach(queue, stored);
        if (IsExpired(queue, stored.Message))
        {
            GiveUp(queue, stored.Position, stored.Message, DeathReason.Expired);
            return false;
        }

        Message message = stored.Message.HandedOut(flags);
        queue.Messages.AddHeld(stored.Position, message, holder, untilMs);
        if (consumer is not null)
        {
            consumer.ProgressAtMs = consumer.Held == 0 ? state.NowMs : consumer.ProgressAtMs;
            consumer.Held++;
            consumer.HoldsAlone = message.IsAlone;
            queue.Consumers.Update(consumer);
        }

        queue.Delivered++;
        scope.Results.Add(new Delivery(holder, queue.Number, stored.Position, message)
        {
            Origin = queue.Messages.OriginOf(stored.Position, message),
        });
        return true;
    }

    /// <summary>
    /// Returns a detached message to its place. One that has failed often is isolated, so that it
    /// cannot fail together with others.
    /// </summary>
    public void Return(Queue queue, ulong position, in Message message)
    {
        if (message.Failures > 0 && message.Failures * 2 >= queue.Settings.MaxFailures && queue.Settings.MaxFailures > 0)
        {
            queue.Messages.AddHeld(position, message, Holder.Isolated, state.NowMs + EngineLimits.IsolationMs);
        }
        else
        {
            queue.Messages.AddReady(position, message);
        }
    }

    /// <summary>Returns a detached message after a delay.</summary>
    public void Return(Queue queue, ulong position, in Message message, long delayMs)
    {
        if (delayMs > 0)
        {
            queue.Messages.AddHeld(position, message, Holder.Delayed, state.NowMs + delayMs);
        }
        else
        {
            Return(queue, position, message);
        }
    }

    /// <summary>
    /// Counts a failure of a detached message. Then it dies, or returns after a delay.
    /// </summary>
    /// <param name="queue">Its queue.</param>
    /// <param name="position">Its position.</param>
    /// <param name="message">The message.</param>
    /// <param name="delayMs">The delay, or null for that of the queue's settings.</param>
    public void Fail(Queue queue, ulong position, in Message message, long? delayMs)
    {
        Message failed = message.WithFailures(message.Failures + 1);
        if (queue.Settings.MaxFailures > 0 && failed.Failures >= queue.Settings.MaxFailures)
        {
            GiveUp(queue, position, failed, DeathReason.Failures);
        }
        else
        {
            Return(queue, position, failed, delayMs ?? RetryDelay.Of(queue.Settings, queue.Number, position, failed.Failures));
        }
    }

    /// <summary>
    /// Sends a detached message to the dead-letter target of its queue, after the dead letters that wait there. Without a target
    /// the message is parked, unless it has expired or was discarded.
    /// </summary>
    public void GiveUp(Queue queue, ulong position, in Message message, DeathReason reason, bool isDiscarded = false)
    {
        if (queue.Settings.DeadLetters is not null && queue.Messages.DeadLetters > 0)
        {
            queue.Messages.AddHeld(position, message.DeadOf(reason), Holder.DeadLetter, long.MaxValue);
        }
        else
        {
            GiveUpNow(queue, position, message, reason, isDiscarded);
        }
    }

    /// <summary>Tries again to send the first dead letter that waits in a queue.</summary>
    public void RetryDeadLetter(Queue queue)
    {
        queue.Messages.TryGetFirstOf(Holder.DeadLetter, 0, out StoredMessage first);
        Detach(queue, first);
        GiveUpNow(queue, first.Position, first.Message, first.Message.Reason, isDiscarded: false);
    }

    /// <summary>Ends the stay of a detached message.</summary>
    /// <param name="queue">Its queue.</param>
    /// <param name="position">Its position.</param>
    /// <param name="message">The message.</param>
    /// <param name="counters">The counters of the queue with the reason.</param>
    public static void Remove(Queue queue, ulong position, in Message message, in QueueCounters counters)
    {
        queue.Counters = counters;
        queue.Messages.Forget(position, message);
    }

    private void GiveUpNow(Queue queue, ulong position, in Message message, DeathReason reason, bool isDiscarded)
    {
        DeadLetterOutcome? outcome =
            queue.Settings.DeadLetters is null ? null : deadLetters.Send(queue, position, message, reason);

        // The counters are read after sending: the queue may have got its own dead letter.
        QueueCounters counters = queue.Counters;
        switch (outcome)
        {
            case DeadLetterOutcome.Sent:
                Remove(queue, position, message, counters with { Moved = counters.Moved + 1 });
                break;
            case DeadLetterOutcome.NoSpace or DeadLetterOutcome.NoWorkLeft:
                // All queues that wait for space try again in the same entry.
                long waitMs = outcome == DeadLetterOutcome.NoWorkLeft ? 1 : SpaceRetryMs - (state.NowMs % SpaceRetryMs);
                queue.DeadLettersDueMs = state.NowMs + waitMs;
                queue.Messages.AddHeld(position, message.DeadOf(reason), Holder.DeadLetter, long.MaxValue);
                break;
            case null when isDiscarded:
                Remove(queue, position, message, counters with { Removed = counters.Removed + 1 });
                break;
            case null when reason == DeathReason.Expired:
                Remove(queue, position, message, counters with { Expired = counters.Expired + 1 });
                break;
            case null or DeadLetterOutcome.Refused or DeadLetterOutcome.TooMuchWork:
                Park(queue, position, message);
                break;
        }
    }

    /// <summary>Keeps a detached message until it is redriven.</summary>
    private static void Park(Queue queue, ulong position, in Message message) =>
        queue.Messages.AddHeld(position, message, Holder.Parked, long.MaxValue);

    public bool IsExpired(Queue queue, in Message message) => state.NowMs > message.DeadlineMs(queue.Settings.TimeToLiveMs);
}
