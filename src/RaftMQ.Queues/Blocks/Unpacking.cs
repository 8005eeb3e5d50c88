namespace RaftMQ.Queues.Blocks;

/// <summary>
/// Decides whether a packed message may become an ordinary one, which costs memory
/// (src/RaftMQ.Queues/README.md#unpacking). A rule must ask before it lets a packed message stay in another state. A rule that
/// only removes the message need not ask.
/// </summary>
/// <remarks>
/// The head of a queue is paid from the first of these sources that has enough:
/// <list type="number">
/// <item>spare memory, if much more stays free for the publishers and the trash;</item>
/// <item>the queue's prepayment;</item>
/// <item>the reserve behind the publishers, but only if the work is <em>necessary</em> or the broker is full, because memory
/// might otherwise never be freed.</item>
/// </list>
/// None of them makes the trash evict.
/// </remarks>
internal sealed class Unpacking(EngineState state, RequestScope scope)
{
    /// <summary>Optional work leaves this many times the memory free that the queue's ordinary messages use.</summary>
    private const int MarginFactor = 4;

    /// <summary>No margin is larger than this part of the limit.</summary>
    private const int MaxMarginDivisor = 4;

    /// <summary>This part of the prepayment is only for necessary work, so a stuck consumer cannot stop the others.</summary>
    private const int NecessaryDivisor = 4;

    /// <summary>A broker counts as full when less than this part of its limit is left.</summary>
    private const int LastPartDivisor = 64;

    private const int RetryMs = 1_000;

    /// <summary>How long an ordinary message is kept from a consumer, so that its queue can become long and be packed.</summary>
    private const int MaxWaitForPackingMs = 60_000;

    /// <summary>The memory that must stay free beside an optional step in this queue.</summary>
    public static long MarginOf(EngineState state, Queue queue) =>
        Math.Min(MarginFactor * queue.Messages.OrdinaryBytes, state.MemoryLimit / MaxMarginDivisor);

    /// <summary>Checks the memory for a message that a request names. Changes nothing in the state.</summary>
    public RequestResult Check(Queue queue, in StoredMessage stored)
    {
        if (!queue.Messages.IsPacked(stored))
        {
            return default;
        }

        RequestResult result = state.Features.SparesRoom
            ? CheckReserve(queue, queue.Messages.BytesOfUnpacking(stored))
            : CheckInVersion4(queue);
        scope.Results.LacksMemoryToUnpack |= result.IsRefused;
        return result;
    }

    /// <summary>Whether a consumer may get the head now. A consumer that holds nothing does necessary work.</summary>
    public bool TryForConsumer(Queue queue, in StoredMessage head, Consumer consumer)
    {
        if (queue.Messages.IsPacked(head))
        {
            bool hasPrefetch = !consumer.IsMetered && consumer.Prefetch <= state.Memory.ManyMessages;
            return TryForClient(queue, head, isNecessary: consumer.Held == 0, hasPrefetch);
        }

        // A consumer that takes each new message at once would keep its whole backlog from being packed.
        bool preventsPacking = consumer.Held >= state.Memory.ManyMessages && state.Features.SparesRoom && queue.Messages.CanPack
            && state.NowMs < Math.Max(head.Message.PublishedMs, queue.UsedAtMs) + MaxWaitForPackingMs;
        return !preventsPacking || HasSpare(queue, MarginOf(state, queue)) || Yield(queue);
    }

    /// <summary>Whether a receive request may get the head now.</summary>
    public bool TryForReceive(Queue queue, in StoredMessage head, in Receive receive) => !queue.Messages.IsPacked(head)
        || TryForClient(queue, head, isNecessary: receive.RemoveAtDeadline || !queue.HasBusyReceivers, hasPrefetch: false);

    /// <summary>Whether the head may become a dead letter. Behind waiting dead letters, it would probably wait, too.</summary>
    public bool TryForDeadLetter(Queue queue, in StoredMessage head)
    {
        if (!queue.Messages.IsPacked(head))
        {
            return true;
        }

        bool isNecessary = queue.Messages.DeadLetters == 0;
        bool isPaid = TryPay(queue, head, isNecessary, MarginOf(state, queue)) || (isNecessary && HasReserve(queue, head));
        return isPaid || Await(queue);
    }

    /// <param name="hasPrefetch">Whether the client has said how much it needs, and that is not much.</param>
    private bool TryForClient(Queue queue, in StoredMessage head, bool isNecessary, bool hasPrefetch)
    {
        long margin = Math.Min(MarginOf(state, queue), hasPrefetch ? LastPartOf(queue) : long.MaxValue);
        if (TryPay(queue, head, isNecessary, margin) || ((isNecessary || MayAwaitBatch(queue)) && HasReserve(queue, head)))
        {
            return true;
        }

        return isNecessary || !state.Features.SparesRoom ? Await(queue) : Yield(queue);
    }

    /// <summary>
    /// A consumer may acknowledge only when it has a whole batch. A small batch harms nobody. And in a full broker, the
    /// publishers have no room to keep, and get some only from that acknowledgement.
    /// </summary>
    private bool MayAwaitBatch(Queue queue) => queue.Messages.OrdinaryBytes < state.Memory.ManyMessages * Footprint.Message
        || state.CheckMemory(queue.Host, LastPartOf(queue) + Footprint.Unpacked, Growth.Publish).IsRefused;

    /// <summary>Pays for the head with spare memory or with the prepayment.</summary>
    private bool TryPay(Queue queue, in StoredMessage head, bool isNecessary, long margin)
    {
        QueueMessages messages = queue.Messages;
        if (!state.Features.SparesRoom)
        {
            return messages.HoldsNothing || messages.OrdinaryBytes < messages.Prepayment || !CheckInVersion4(queue).IsRefused;
        }

        long bytes = messages.BytesOfUnpacking(head);
        if (HasSpare(queue, bytes + margin))
        {
            return true;
        }

        // A queue that holds nothing can always hold one message. It can exceed only the prepayment for a test block.
        long keptBytes = isNecessary ? 0 : messages.Prepayment / NecessaryDivisor;
        if (bytes + keptBytes > messages.UnusedPrepayment && !messages.HoldsNothing)
        {
            return false;
        }

        scope.Work += Work.Packing;
        messages.UnpackPrepaid(head);
        return true;
    }

    /// <summary>A virtual host may have a limit of its own.</summary>
    private long LastPartOf(Queue queue) =>
        Math.Min(state.MemoryLimit, queue.Host.Info.Limits[Resource.MemoryBytes] ?? long.MaxValue) / LastPartDivisor;

    private bool HasSpare(Queue queue, long bytes) =>
        !state.CheckMemory(queue.Host, bytes, Growth.Publish).IsRefused && !TrashRoom.Check(state, bytes).IsRefused;

    private bool HasReserve(Queue queue, in StoredMessage head) =>
        state.Features.SparesRoom && !CheckReserve(queue, queue.Messages.BytesOfUnpacking(head)).IsRefused;

    /// <summary>
    /// Consumers may use half of the reserve between publishes and dead letters. With all of it, the messages that they reject
    /// could never leave.
    /// </summary>
    private RequestResult CheckReserve(Queue queue, long bytes)
    {
        RequestResult result = state.CheckMemory(queue.Host, bytes + ReserveOfDeadLetters(queue), Growth.Move);
        return result.IsRefused ? result : TrashRoom.Check(state, bytes);
    }

    private RequestResult CheckInVersion4(Queue queue)
    {
        long spare = queue.Messages.DeadLetters > 0 ? queue.Host.Used(Resource.MemoryBytes) / 3 : ReserveOfDeadLetters(queue);
        return state.CheckMemory(queue.Host, Footprint.Unpacked + spare, Growth.Move);
    }

    private static long ReserveOfDeadLetters(Queue queue) =>
        EngineState.ReserveOf(queue.Host.Used(Resource.MemoryBytes), Growth.Definition) / 2;

    // Both waits are replicated state, because the indexes of a queue must not depend on the memory of other queues.

    /// <summary>Begins <see cref="Queue.AwaitsMemory"/>, and returns false.</summary>
    private bool Await(Queue queue)
    {
        queue.Messages.UnpackRetryAtMs = state.NowMs + RetryMs;
        scope.Results.LacksMemoryToUnpack = true;
        return false;
    }

    /// <summary>Begins <see cref="Queue.YieldsMemory"/>, and returns false.</summary>
    private bool Yield(Queue queue)
    {
        queue.Messages.YieldsUntilMs = state.NowMs + RetryMs;
        scope.Results.LacksMemoryToUnpack = true;
        return false;
    }
}
