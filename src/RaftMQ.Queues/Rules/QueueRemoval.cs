using RaftMQ.Queues.Results;
using RaftMQ.Queues.State;

namespace RaftMQ.Queues.Rules;

/// <summary>
/// Deletes queues. The messages go with their collections, so it takes no longer for a long queue.
/// </summary>
internal sealed class QueueRemoval(EngineState state, RequestScope scope)
{
    public void Remove(Queue queue)
    {
        foreach (ulong id in queue.Consumers.All())
        {
            Consumer consumer = state.Consumers.Find(id)!;
            state.Consumers.Remove(consumer);
            if (consumer.IsSubscribed)
            {
                scope.Results.Add(new ConsumerEnd(id, queue.Number));
            }
        }

        QueueCounters counters = queue.Counters;
        state.Deleted = state.Deleted.Plus(counters with { Purged = counters.Purged + queue.Messages.Count });
        state.DeliveredByDeleted += queue.Delivered;
        queue.Messages.Clear();
        queue.Consumers.Clear();
        queue.Ids.Clear();
        foreach (Binding binding in queue.Bindings.ToArray())
        {
            state.Topology.Remove(binding);
        }

        queue.IsDeleted = true;
        state.Queues.Remove(queue);
    }
}
