using RaftMQ.Queues.State;

namespace RaftMQ.Queues.Rules;

/// <summary>Adds new messages to queues.</summary>
internal sealed class Arrivals(RequestScope scope)
{
    /// <summary>Adds a message at the end of a queue.</summary>
    /// <param name="queue">The queue.</param>
    /// <param name="message">The message.</param>
    /// <param name="priority">Its priority. The queue lowers it to its highest one.</param>
    /// <param name="origin">How it came here; null if by the name of the queue.</param>
    /// <param name="isDelayed">Whether it waits for its time.</param>
    public void Add(Queue queue, in Message message, int priority, Origin? origin, bool isDelayed = false)
    {
        ulong position = Position.Of(Math.Min(priority, queue.Settings.MaxPriority), queue.NextSequence++);
        queue.Counters = queue.Counters with { Published = queue.Counters.Published + 1 };
        queue.Messages.CountNew(message);
        if (isDelayed)
        {
            queue.Messages.AddHeld(position, message, Holder.Delayed, message.PublishedMs);
        }
        else
        {
            queue.Messages.AddReady(position, message);
        }

        if (origin is not null)
        {
            queue.Messages.AddOrigin(position, origin);
        }

        scope.Messages++;
        scope.Work += Work.Copy;
        scope.Change(queue);
    }
}
