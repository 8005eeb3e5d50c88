namespace RaftMQ.Queues.Publishes;

internal sealed class Arrivals(EngineState state, RequestScope scope, Grouping grouping, WaitingLists waiting)
{
    /// <summary>A quorum queue has 32 strict priorities, as in RabbitMQ 4.3.</summary>
    private const int HighestQuorumPriority = 31;

    /// <summary>Adds a message at the end of a queue.</summary>
    /// <param name="origin">The route by which the message reached the queue; null if the message was published by the name of
    /// the queue.</param>
    /// <param name="group">The id of the message's group, or null. A queue without groups ignores it.</param>
    /// <param name="holder">0 for a ready message. <see cref="Holder.DeadLetter"/> if a full queue dead-letters it at
    /// once.</param>
    /// <param name="untilMs">The log time until which the message is delayed, or at which it is retried.</param>
    /// <param name="keepsTime">Whether a stream takes the time of the message. Otherwise the message is published now.</param>
    /// <returns>The position of the message; 0 if it has expired at once.</returns>
    public ulong Add(
        Queue queue, Message message, Origin? origin, ulong? group, ulong holder = 0, long untilMs = 0, bool keepsTime = false)
    {
        if (queue.Traits.Keys == ReplacingKey.Topic)
        {
            (message, origin) = Retain(queue, message, origin!);
        }

        CountArrival(queue);
        if (holder == 0 && queue.Settings is { Type: QueueType.Classic, TimeToLiveMs: 0, DeadLetters: null }
            && queue.Consumers.Next(queue, idle: false) == 0)
        {
            // The time to live is 0 and no consumer is free, so the message expires without being stored. Storing the message
            // could push the queue over its length limit, and evict an older message that has a longer time to live.
            queue.Count(Departure.Expired);
            state.Events.OnDropped(queue, position: 0, message, origin, DropReason.Expired);
            return 0;
        }

        if (queue.IsStream)
        {
            // A stream has no delays, and no message expires before an older one. So its times never fall.
            // The content has the exchange and the routing key, so a plain origin would only cost memory.
            bool isPlain = origin is { Deaths.Count: 0, HasMoreKeys: false, WasDelayed: false, Notes.IsEmpty: true };
            origin = isPlain ? null : origin;
            queue.HasIgnoredOptions |= holder == Holder.Delayed || AsksForPriority(message) || message.TimeToLiveMs is not null;
            (message, holder) = (message.Renewed(keepsTime ? message.PublishedMs : state.NowMs, origin is not null), 0);
        }
        else
        {
            message = message.ExpiringWithin(TimeToLiveIn(queue, message, origin));
        }

        ulong position = NextPosition(queue, message);
        Store(queue, position, message, origin, queue.StoresGroups ? group : null, holder, untilMs);
        return position;
    }

    /// <summary>Adds a message that returns from the trash to the position that it had.</summary>
    public void PutBack(Queue queue, ulong position, in Message message, Origin? origin, ulong? group, ulong holder, long untilMs)
    {
        CountArrival(queue);
        Store(queue, position, message, origin, group, holder, untilMs);
    }

    /// <summary>Adds a ready message with a sequence number that was reserved for it.</summary>
    public void AddAt(Queue queue, ulong sequence, in Message message, Origin origin)
    {
        ulong next = queue.NextSequence;
        queue.NextSequence = sequence;
        Add(queue, message, origin, group: null);
        queue.NextSequence = next;
    }

    /// <summary>Adds a message to a delay queue. The message keeps its time to live, which begins in the final queues.</summary>
    public void Delay(Queue queue, in Message message, Origin origin, ulong? group, long delayMs)
    {
        long dueMs = Math.Min(state.NowMs + delayMs, Message.MaxTimeMs);
        Message waiting = message.Renewed(dueMs, hasOrigin: true).ExpiringWithin(message.TimeToLiveMs);
        Add(queue, waiting, origin, group, Holder.Delayed, dueMs);
    }

    /// <summary>The delay queue of an exchange. It is created if it is missing; the caller has checked the limits.</summary>
    public Queue DelayQueueOf(Exchange exchange)
    {
        if (state.Queues.Find(exchange.DelayQueue) is not { } queue)
        {
            queue = new Queue(
                state.Memory, exchange.Host, state.Queues.FreeId, exchange.DelayQueue, owner: 0, Exchange.DelayQueueLayers);
            state.AddNew(queue);
            scope.Work += Work.Definition;
            scope.Change(queue);
        }

        return queue;
    }

    /// <summary>Creates the queue of retained messages if it is new, and returns the message as that queue stores it.</summary>
    private (Message Message, Origin Origin) Retain(Queue queue, in Message message, Origin origin)
    {
        if (state.Queues.Find(queue.Id) is null)
        {
            state.AddNew(queue);
        }

        // Subscriptions will share the body.
        return (message.Returned(Message.Flag.Shared | Message.Flag.HasOrigin), origin.Retained());
    }

    /// <summary>
    /// The time to live that a queue gives to a new message, in milliseconds after its publish. The copy of a retained message
    /// may have been published long ago, so the time of the queue begins with the copy.
    /// </summary>
    private long? TimeToLiveIn(Queue queue, in Message message, Origin? origin) =>
        queue.Settings.TimeToLiveMs is { } ms && origin is { IsRetainedCopy: true }
            ? Math.Min(ms + Math.Max(0, state.NowMs - message.PublishedMs), EngineLimits.MaxDelayMs)
            : queue.Settings.TimeToLiveMs;

    private void CountArrival(Queue queue)
    {
        state.LastEntryToSync = queue.AllowsEarlyDeliveries ? state.LastEntryToSync : state.LastIndex;
        queue.Counters.Published++;
        queue.Host.Counters.Enqueued += queue.Traits.IsListed ? 1 : 0;
        scope.Messages++;
        scope.Work += Work.Copy;
        scope.Change(queue);
    }

    private static bool AsksForPriority(in Message message) => message.Priority is > 0 and not Message.NormalPriority;

    private static ulong NextPosition(Queue queue, in Message message)
    {
        int priority = queue.Settings.Type == QueueType.Quorum
            ? Math.Min((int?)message.Priority ?? Message.NormalPriority, HighestQuorumPriority)
            : Math.Min(message.Priority ?? 0, queue.Settings.MaxPriority);
        queue.HasIgnoredOptions |= priority == 0 && AsksForPriority(message);
        return Position.Of(priority, queue.NextSequence++);
    }

    private void Store(Queue queue, ulong position, in Message message, Origin? origin, ulong? group, ulong holder, long untilMs)
    {
        queue.Messages.CountNew(message);
        bool hasDelay = holder == Holder.Delayed && untilMs != long.MaxValue;
        state.Events.OnEnqueued(queue, position, message, delayMs: hasDelay ? untilMs - state.NowMs : 0);
        if (group is { } id)
        {
            queue.Messages.AddGroup(position, GroupMember.Of(id, isActive: false));
        }

        switch (holder)
        {
            case 0:
                grouping.Join(queue, position, message);
                break;
            case Holder.DeadLetter:
                queue.AddDeadLetter(position, message, DeathReason.QueueFull);
                break;
            case Holder.Retried:
                queue.Messages.AddHeld(position, message, holder, untilMs);
                waiting.Add(queue, position, message, state.Queues.Find(origin!.RetryTarget));
                break;
            default:
                queue.Messages.AddHeld(position, message, holder, untilMs);
                break;
        }

        if (origin is not null)
        {
            queue.Messages.AddOrigin(position, origin);
        }
    }
}
