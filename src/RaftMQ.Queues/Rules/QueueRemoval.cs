using RaftMQ.Queues.Results;
using RaftMQ.Queues.State;

namespace RaftMQ.Queues.Rules;

/// <summary>
/// Deletes queues. Messages are dropped with their collections, so the time does not depend on the length of the queue. The
/// messages of a queue with shared bodies, and bindings over the removal budget, are left for <see cref="Cleanup"/>.
/// </summary>
internal sealed class QueueRemoval(EngineState state, RequestScope scope)
{
    public void Remove(Queue queue)
    {
        scope.Work += Work.Definition + (queue.Consumers.Count * Work.Consumer);
        foreach (ulong id in queue.Consumers.All())
        {
            Consumer consumer = state.Consumers.Find(id)!;
            state.Consumers.Remove(consumer);
            queue.Host.Count(consumer, -1);
            if (consumer.IsSubscribed)
            {
                scope.Results.Add(new ConsumerEnd(id, queue.Id));
            }
        }

        QueueCounters counters = queue.Counters;
        state.Deleted = state.Deleted.Plus(counters with { Purged = counters.Purged + queue.Messages.Count });
        state.DeliveredByDeleted += queue.Delivered;
        if (queue.Messages.Shared == 0)
        {
            queue.Messages.Clear();
        }

        queue.Consumers.Clear();
        queue.Active = null;
        queue.Ids.Clear();
        state.Topology.RemoveBindings(queue);
        queue.IsDeleted = true;
        state.Queues.Remove(queue);
    }
}
