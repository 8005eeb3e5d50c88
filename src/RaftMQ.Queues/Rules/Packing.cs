namespace RaftMQ.Queues.Rules;

/// <summary>
/// Packs long queues after each request, and decides whether a packed message may become an ordinary one
/// (src/RaftMQ.Queues/README.md#packed-blocks). A rule must ask before it lets a packed message stay in another state. A rule
/// that only removes the message need not ask.
/// </summary>
internal sealed class Packing(EngineState state, RequestScope scope)
{
    /// <summary>The steps of <see cref="Work"/> after which a request stops packing: about 2.5 ms.</summary>
    private const int MaxSteps = 50_000;

    private const int RetryMs = 1_000;

    /// <summary>Finds what needs packing after a change of the cluster version or of the size of blocks.</summary>
    public static void Reindex(EngineState state)
    {
        foreach (Queue queue in state.Queues.InOrder)
        {
            state.Queues.Reindex(queue);
        }

        foreach (TrashEntry entry in state.Trash.InOrder)
        {
            state.Trash.MarkChanged(entry);
        }
    }

    /// <summary>Does a bounded part of the packing. The next request or <see cref="AdvanceTime"/> goes on.</summary>
    public void Continue()
    {
        long maxWork = scope.Work + MaxSteps;
        while (state.Queues.FirstToPack is { } queue && scope.Work < maxWork)
        {
            Pack(queue);
            state.Queues.Reindex(queue);
        }

        while (state.Trash.FirstToPack is { } entry && scope.Work < maxWork)
        {
            entry.RequireLoaded();
            Pack(entry.Queue!);
            state.Trash.MarkChanged(entry);
        }
    }

    /// <summary>Checks the memory for a message that a request names. Changes nothing in the state.</summary>
    public RequestResult Check(Queue queue, in StoredMessage stored)
    {
        if (!queue.Messages.IsPacked(stored))
        {
            return default;
        }

        // Consumers may use half of the reserve between publishes and dead letters. With all of it, the messages that they reject
        // could never leave. Messages behind waiting dead letters would probably wait, too, and must not stop the publishers.
        long used = queue.Host.Used(Resource.MemoryBytes);
        long spare = queue.Messages.DeadLetters > 0 ? used / 3 : EngineState.ReserveOf(used, Growth.Definition) / 2;
        RequestResult result = state.CheckMemory(queue.Host, Footprint.Unpacked + spare, Growth.Move);
        scope.Results.LacksMemoryToUnpack |= result.IsRefused;
        return result;
    }

    /// <summary>
    /// Whether the next ready message may be delivered or dead-lettered. If not, the queue <see cref="Queue.AwaitsMemory"/>. That
    /// is replicated state, because the indexes of a queue must not depend on the memory of other queues.
    /// </summary>
    public bool TryUnpackHead(Queue queue, in StoredMessage head)
    {
        if (queue.Messages.Packed == 0 || queue.Messages.HasPaidForHead || !Check(queue, head).IsRefused)
        {
            return true;
        }

        queue.Messages.UnpackRetryAtMs = state.NowMs + RetryMs;
        return false;
    }

    private void Pack(Queue queue) => scope.Work += queue.Messages.Pack(
        state.LastIndex, position => scope.Results.Unshared.Add((scope.Place, new MessageHandle(queue.Id, position))));
}
