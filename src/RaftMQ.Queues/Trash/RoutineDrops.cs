namespace RaftMQ.Queues.Trash;

/// <summary>
/// Decides which messages the engine drops although nobody has asked for that, and finds the entry of the trash that takes them
/// (<see cref="Removal.IsRoutine"/>). RabbitMQ drops the same messages, and programs may rely on the empty queue, so they cannot
/// stay where they are.
/// </summary>
/// <remarks>
/// The drops of one queue share an entry. An entry ends and is evicted as a whole. So a new one begins after a small part of the
/// trash's time or room, and no message loses much of its grace period to its neighbours.
/// </remarks>
internal sealed class RoutineDrops(EngineState state, RequestScope scope, Trashing trashing)
{
    /// <summary>By default an entry takes the drops of one hour.</summary>
    private const int EntriesPerTrashTime = 24;

    private const int EntriesPerTrashRoom = 8;
    private const int MaxMessagesOfEntry = 100_000;

    /// <summary>The entry for a message that a queue drops; null if somebody has asked for the drop.</summary>
    public TrashEntry? EntryFor(Queue queue, DropReason reason)
    {
        bool isUnasked = reason switch
        {
            // A will without a subscriber is a publish that matches no queue.
            DropReason.DeadLetterLost or DropReason.Unroutable or DropReason.QueueDeleted => !MqttQueues.HasWills(queue.Name),

            // An MQTT client cannot reject a message. Its node does, if it cannot send the message.
            DropReason.Rejected => queue.Role is QueueRole.Session or QueueRole.SharedSubscription,
            _ => false,
        };
        return isUnasked ? SharedEntry(queue, TrashCause.Undeliverable) : null;
    }

    /// <summary>The entry for a queue that ends, and is of a kind that does not go to the trash; null if it needs none.</summary>
    public TrashEntry? OpenEnd(Queue queue, EventCause cause)
    {
        bool endsWithSessions = queue.Role == QueueRole.SharedSubscription
            || (queue.Role == QueueRole.Session && (cause == EventCause.Unused || queue.Host.Info.IsDeleted));
        bool hasDeadLetters = !queue.IsDelayQueue && queue.Messages.DeadLetters + queue.Messages.Retried > 0;
        return hasDeadLetters || (endsWithSessions && queue.Messages.Count > 0)
            ? TryOpen(queue, TrashCause.QueueEnded, below: 0) : null;
    }

    /// <summary>Puts a publish with <see cref="Publish.GoesToTrash"/> into the trash, under the name of its session.</summary>
    /// <returns>The id of the entry; 0 if the trash is off or has no room.</returns>
    public uint TakeRefused(Queue session, in Message message, Origin origin)
    {
        if (SharedEntry(session, TrashCause.Refused) is not { } entry)
        {
            return 0;
        }

        var stored = new StoredMessage(Position.Of(0, session.NextSequence++), message.Returned(Message.Flag.HasOrigin), 0, 0);
        scope.Change(session);
        trashing.Add(entry, stored, origin, member: null);
        return entry.Id;
    }

    /// <summary>Closes the entries of a queue that is being deleted.</summary>
    public void CloseEntriesOf(Queue queue)
    {
        trashing.Close(state.Trash.FindOpen(queue.Id, BelowOf(TrashCause.Undeliverable)));
        trashing.Close(state.Trash.FindOpen(queue.Id, BelowOf(TrashCause.Refused)));
    }

    private static ulong BelowOf(TrashCause cause) => ulong.MaxValue - (ulong)cause;

    private TrashEntry? SharedEntry(Queue queue, TrashCause cause)
    {
        TrashEntry? open = state.Features.TrashesDrops ? state.Trash.FindOpen(queue.Id, BelowOf(cause)) : null;
        if (open is { Queue.Messages: { } messages, Removal.IsRoutine: true }
            && state.NowMs - open.Removal.AtMs <= state.Limits.TrashMs / EntriesPerTrashTime
            && messages.Count < MaxMessagesOfEntry && messages.Bytes < state.Limits.MaxTrashBytes / EntriesPerTrashRoom)
        {
            return open;
        }

        trashing.Close(open);
        return TryOpen(queue, cause, BelowOf(cause));
    }

    private TrashEntry? TryOpen(Queue queue, TrashCause cause, ulong below)
    {
        if (!state.Features.TrashesDrops || !trashing.Takes(queue.Host))
        {
            return null;
        }

        bool hasRoom = TrashRoom.MayFit(state, diskBytes: 0);
        scope.Results.TrashRoom.Add(hasRoom);
        var removal = new Removal(cause, queue.Name, queue.Id, state.NowMs) { Below = below };
        return hasRoom ? trashing.OpenRoutine(removal, queue) : null;
    }
}
