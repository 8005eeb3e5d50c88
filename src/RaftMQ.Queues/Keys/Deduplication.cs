namespace RaftMQ.Queues.Keys;

/// <summary>Keeps a message away from the queues that remember its deduplication id.</summary>
internal sealed class Deduplication(EngineState state, RequestScope scope)
{
    /// <summary>Removes the queues that know the id from a list, and checks that the other queues may remember the id.</summary>
    /// <param name="isForAll">Whether a queue that knows the id also keeps the message from the queues without a window. That is
    /// wrong for a publish that a full queue can refuse alone, because its repetition may be meant for just that queue.</param>
    /// <param name="first">The result of the original publish, from the first queue that knows the id; or null.</param>
    /// <param name="memoryBytes">The memory that the other queues need for the id.</param>
    public RequestResult Check(List<Queue> targets, KeyHash id, bool isForAll, out KeyResult? first, out long memoryBytes)
    {
        (first, memoryBytes) = (null, 0);
        (Queue? remembering, int newIds) = (null, 0);
        scope.Work += targets.Count * Work.Visit;
        int kept = 0;
        for (int i = 0; i < targets.Count; i++)
        {
            Queue queue = targets[i];
            long windowMs = queue.Settings.DeduplicationWindowMs;
            if (Find(queue, id) is { } known)
            {
                first ??= known;
                continue;
            }

            targets[kept++] = queue;
            if (windowMs > 0)
            {
                (remembering, newIds) = (remembering ?? queue, newIds + 1);
                memoryBytes += queue.Ids.BytesOfNext(queue.Host, state.NowMs, windowMs);
            }
        }

        targets.RemoveRange(kept, targets.Count - kept);
        if (isForAll && first is not null)
        {
            targets.RemoveAll(static queue => queue.Settings.DeduplicationWindowMs == 0 && queue.Role != QueueRole.Retained);
        }

        return remembering is null ? default
            : KeyedRequests.WithRetry(state.Check(remembering.Host, Resource.DeduplicationIds, newIds), remembering.Ids, state);
    }

    /// <summary>The result of the publish with this id, if the queue remembers it; otherwise null.</summary>
    public KeyResult? Find(Queue queue, KeyHash id) =>
        queue.Settings.DeduplicationWindowMs > 0 && queue.Ids.TryGet(id, state.NowMs, out KeyRecord known) ? known.Result : null;

    /// <summary>Stores the id of a message that a queue has got, if the queue deduplicates.</summary>
    public void Remember(Queue queue, KeyHash id, in Message message)
    {
        if (queue.Settings.DeduplicationWindowMs > 0)
        {
            KeyResult result = KeyResult.Of(new Published(new MessageId(message.Entry, message.Offset), QueueCount: 0));
            queue.Ids.Put(queue.Host, id, result, request: 0, state.NowMs, queue.Settings.DeduplicationWindowMs);
        }
    }
}
