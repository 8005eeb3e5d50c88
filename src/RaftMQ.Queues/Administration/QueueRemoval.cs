namespace RaftMQ.Queues.Administration;

/// <summary>
/// Deletes queues. The collections of messages are dropped or moved to the trash as a whole, in constant time.
/// Two things are left for <see cref="Cleanup"/>: the messages, if any of them shares its body with another queue or is on a
/// waiting list, and the bindings, if there are too many to remove in one request.
/// </summary>
internal sealed class QueueRemoval(
    EngineState state, RequestScope scope, PrefetchSharing sharing, Wills wills, Trashing trashing, RoutineDrops routineDrops)
{
    /// <param name="isPermanent">Whether the queue does not go to the trash, although it is of a kind that does.</param>
    /// <returns>The entry of the trash that gets the queue; null for none.</returns>
    public TrashEntry? Remove(Queue queue, EventCause cause = EventCause.None, bool isPermanent = false)
    {
        scope.Work += Work.Definition + (queue.Consumers.Count * Work.Consumer);
        foreach (ulong id in queue.Consumers.Ids())
        {
            Consumer consumer = state.Consumers.Find(id)!;
            sharing.Leave(consumer);
            state.Consumers.Remove(consumer);
            queue.Host.Count(consumer, -1);
            if (consumer.IsSubscribed)
            {
                scope.Results.Add(new ConsumerEnd(id, queue.Id));
                state.Events.OnLeft(queue, consumer, EventCause.QueueDeleted);
            }
        }

        routineDrops.CloseEntriesOf(queue);
        if (isPermanent)
        {
            trashing.EraseEarlier(queue.Name);
        }

        TrashEntry? entry = trashing.OpenDeletion(
            queue, cause == EventCause.Unused ? TrashCause.QueueExpired : TrashCause.QueueDeleted, isPermanent);
        entry ??= isPermanent ? null : routineDrops.OpenEnd(queue, cause);
        state.Events.Trash = entry?.IdIfKept ?? 0;
        state.Events.OnDeleted(queue, cause);
        state.Events.Trash = 0;
        QueueCounters counters = queue.Counters;
        counters[Departure.Deleted] += queue.Messages.Count;
        state.Deleted = state.Deleted.Plus(counters);
        state.DeliveredByDeleted = state.DeliveredByDeleted.Plus(queue.Deliveries);
        queue.Host.Counters.QueuesDeleted += queue.Traits.IsListed ? 1 : 0;
        if (queue.Messages.Shared == 0 && !state.Memory.WaitingLists.HasMessagesOf(queue.Id))
        {
            trashing.TakeAll(entry, queue);
        }

        queue.Consumers.Clear();
        queue.Active = null;
        queue.Ids.Clear();
        queue.Offsets = StoredOffsets.None;
        queue.PacketIds = OpenPacketIds.None;
        queue.Scans = RetainedScans.None;
        state.Topology.RemoveBindings(queue);
        state.Queues.Remove(queue);
        if (queue.Claim is not null)
        {
            wills.OnSessionRemoved(queue);
        }

        return entry;
    }
}
