namespace RaftMQ.Queues.Rules;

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
/// <item>the reserve behind the publishers, but only if the work is <em>necessary</em>, because memory might otherwise never be
/// freed.</item>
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
            return TryForClient(queue, head, isNecessary: consumer.Held == 0);
        }

        // A consumer that takes each new message at once would keep its whole backlog from being packed.
        bool preventsPacking = consumer.Held >= state.Memory.ManyMessages && state.Features.SparesRoom && queue.Messages.CanPack
            && state.NowMs < Math.Max(head.Message.PublishedMs, queue.UsedAtMs) + MaxWaitForPackingMs;
        return !preventsPacking || HasSpare(queue, bytes: 0) || Yield(queue);
    }

    /// <summary>Whether a receive request may get the head now.</summary>
    public bool TryForReceive(Queue queue, in StoredMessage head, in Receive receive) => !queue.Messages.IsPacked(head)
        || TryForClient(queue, head, isNecessary: receive.RemoveAtDeadline || !queue.HasBusyReceivers);

    /// <summary>Whether the head may become a dead letter. Behind waiting dead letters, it would probably wait, too.</summary>
    public bool TryForDeadLetter(Queue queue, in StoredMessage head)
    {
        bool isNecessary = queue.Messages.DeadLetters == 0;
        return !queue.Messages.IsPacked(head) || TryPay(queue, head, isNecessary, mayUseReserve: isNecessary) || Await(queue);
    }

    private bool TryForClient(Queue queue, in StoredMessage head, bool isNecessary)
    {
        // Also in a full broker, a consumer may acknowledge only after a thousand messages.
        bool holdsLittle = queue.Messages.OrdinaryBytes < state.Memory.ManyMessages * Footprint.Message;
        if (TryPay(queue, head, isNecessary, mayUseReserve: isNecessary || holdsLittle))
        {
            return true;
        }

        return isNecessary || !state.Features.SparesRoom ? Await(queue) : Yield(queue);
    }

    private bool TryPay(Queue queue, in StoredMessage head, bool isNecessary, bool mayUseReserve)
    {
        QueueMessages messages = queue.Messages;
        if (!state.Features.SparesRoom)
        {
            return messages.HoldsNothing || messages.OrdinaryBytes < messages.Prepayment || !CheckInVersion4(queue).IsRefused;
        }

        long bytes = messages.BytesOfUnpacking(head);
        if (HasSpare(queue, bytes))
        {
            return true;
        }

        // A queue that holds nothing can always hold one message. It can exceed only the prepayment for a test block.
        long keptBytes = isNecessary ? 0 : messages.Prepayment / NecessaryDivisor;
        if (bytes + keptBytes <= messages.UnusedPrepayment || messages.HoldsNothing)
        {
            scope.Work += Work.Packing;
            messages.UnpackPrepaid(head);
            return true;
        }

        return mayUseReserve && !CheckReserve(queue, bytes).IsRefused;
    }

    private bool HasSpare(Queue queue, long bytes)
    {
        long needed = bytes + MarginOf(state, queue);
        return !state.CheckMemory(queue.Host, needed, Growth.Publish).IsRefused && !TrashRoom.Check(state, needed).IsRefused;
    }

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
