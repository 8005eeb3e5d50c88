using RaftMQ.Queues.State;

namespace RaftMQ.Queues.Rules;

/// <summary>Adds new messages to queues.</summary>
internal sealed class Arrivals(RequestScope scope)
{
    /// <summary>
    /// The highest message priority that a quorum queue treats as normal. A quorum queue has only two priorities, normal and
    /// high.
    /// </summary>
    private const int HighestNormalPriority = 4;

    /// <summary>Adds a message at the end of a queue.</summary>
    /// <param name="origin">The route by which the message reached the queue; null if the message was published by the name of
    /// the queue.</param>
    /// <param name="holder">0 for a ready message. <see cref="Holder.DeadLetter"/> if a full queue dead-letters it at
    /// once.</param>
    /// <param name="untilMs">The log time until which the message is delayed, or at which it is retried.</param>
    public void Add(Queue queue, Message message, Origin? origin, ulong holder = 0, long untilMs = 0)
    {
        queue.Counters = queue.Counters with { Published = queue.Counters.Published + 1 };
        queue.Host.Counters.Enqueued++;
        scope.Messages++;
        scope.Work += Work.Copy;
        scope.Change(queue);
        if (holder == 0 && queue.Settings is { Type: QueueType.Classic, TimeToLiveMs: 0, DeadLetters: null }
            && queue.Consumers.Next(queue, idle: false) == 0)
        {
            // The time to live is 0 and no consumer is free, so the message expires without being stored. Storing the message
            // could push the queue over its length limit, and evict an older message that has a longer time to live.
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
