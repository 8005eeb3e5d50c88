namespace RaftMQ.Queues.DeadLetters;

/// <summary>
/// Keeps the waiting lists of full queues (src/RaftMQ.Queues/README.md#waiting-lists). A queue has work while it has space for
/// the first message on its list. So it does not matter how the space became free.
/// </summary>
internal sealed class WaitingLists(EngineState state, RequestScope scope)
{
    /// <summary>The memory that one more message on a list needs, in bytes.</summary>
    public int BytesOfEach => state.Features.HasWaitingLists ? Footprint.Waiter : 0;

    /// <summary>Puts a retried message on the list of the full queue that has refused it.</summary>
    /// <param name="target">Null if the message waits for something else, such as a route.</param>
    public void Add(Queue source, ulong position, in Message message, Queue? target)
    {
        // A message that is too large even for the empty queue would block the list.
        if (target is null || !state.Features.HasWaitingLists
            || (message.BodyLength > target.Settings.MaxBytes && target.Settings.Type != QueueType.Quorum))
        {
            return;
        }

        scope.Work += Work.Copy;
        state.Memory.WaitingLists.Add(source, position, message, target.Id);
        state.Queues.Reindex(target);
    }

    /// <summary>Removes a message from its list, if it is on one. Call whenever the hold of a message ends.</summary>
    public void Remove(Queue source, in StoredMessage stored)
    {
        if (stored.Holder == Holder.Retried && state.Memory.WaitingLists.Remove(source, stored) is not 0 and var id)
        {
            scope.Work += Work.Copy;
            if (state.Queues.Find(id) is { } target)
            {
                state.Queues.Reindex(target);
            }
        }
    }
}
