using RaftMQ.Queues.State;

namespace RaftMQ.Queues.Rules;

/// <summary>Adds new messages to queues.</summary>
internal sealed class Arrivals(RequestScope scope)
{
    /// <summary>A quorum queue has two priorities. Messages above this one have the high one.</summary>
    private const int HighestNormalPriority = 4;

    /// <summary>Adds a message at the end of a queue.</summary>
    /// <param name="queue">The queue.</param>
    /// <param name="message">The message.</param>
    /// <param name="origin">How it came here; null if by the name of the queue.</param>
    /// <param name="holder">0 if it is ready. <see cref="Holder.DeadLetter"/> if the full queue gives it up at once.</param>
    /// <param name="untilMs">The log time until which it is delayed or retried.</param>
    public void Add(Queue queue, Message message, Origin? origin, ulong holder = 0, long untilMs = 0)
    {
        queue.Counters = queue.Counters with { Published = queue.Counters.Published + 1 };
        scope.Messages++;
        scope.Work += Work.Copy;
        scope.Change(queue);
        if (holder == 0 && queue.Settings is { Type: QueueType.Classic, TimeToLiveMs: 0, DeadLetters: null }
            && queue.Consumers.Next(queue, idle: false) == 0)
        {
            // The message is never stored, so it cannot push out one that came before this time to live was set.
            queue.Counters = queue.Counters with { Expired = queue.Counters.Expired + 1 };
            return;
        }

        int priority = queue.Settings.Type != QueueType.Quorum ? Math.Min(message.Priority, queue.Settings.MaxPriority)
            : message.Priority > HighestNormalPriority ? 1 : 0;
        ulong position = Position.Of(priority, queue.NextSequence++);
        message = queue.IsNative ? message : message.ExpiringWithin(queue.Settings.TimeToLiveMs);
        queue.Messages.CountNew(message);
        switch (holder)
        {
            case 0:
                queue.Messages.AddReady(position, message);
                break;
            case Holder.DeadLetter:
                queue.AddDeadLetter(position, message, DeathReason.QueueFull);
                break;
            default:
                queue.Messages.AddHeld(position, message, holder, untilMs);
                break;
        }

        if (origin is not null)
        {
            queue.Messages.AddOrigin(position, origin);
        }
    }
}
