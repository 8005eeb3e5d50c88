using RaftMQ.Queues.Pages;

namespace RaftMQ.Queues.State;

/// <summary>
/// The consumers of a queue in sets by what they can do, each sorted by priority and age. All of it
/// is derived.
/// </summary>
internal sealed class QueueConsumers(EngineMemory memory, VirtualHostState host)
{
    private readonly PairSet _all = new(memory.Indexes);
    private readonly PairSet _subscribed = new(memory.Indexes);
    private readonly PairSet _free = new(memory.Indexes);
    private readonly PairSet _idle = new(memory.Indexes);
    private readonly PairSet _ended = new(memory.Indexes);
    private int _busy;

    /// <summary>
    /// How many consumers there are, also cancelled ones that still hold messages.
    /// </summary>
    public int Count => (int)_all.Count;

    public int Subscribed => (int)_subscribed.Count;

    /// <summary>The ids of all consumers. Change nothing while you read them.</summary>
    public IEnumerable<ulong> Ids() => _all.Pairs().Select(pair => pair.Second);

    /// <summary>A copy of the ids of all consumers.</summary>
    public ulong[] All() => [.. Ids()];

    public void Add(Consumer consumer)
    {
        CountIndexes(Count == 0 ? 1 : 0);
        _all.Add(consumer.Order, consumer.Id);
        host.Count(consumer, 1);
        Update(consumer);
    }

    /// <summary>Removes a consumer that holds nothing.</summary>
    public void Remove(Consumer consumer)
    {
        consumer.IsCancelled = true;
        Update(consumer);
        _all.Remove(consumer.Order, consumer.Id);
        host.Count(consumer, -1);
        CountIndexes(Count == 0 ? -1 : 0);
    }

    /// <summary>Removes all consumers at once. The caller counts each in its virtual host.</summary>
    public void Clear()
    {
        CountIndexes(Count > 0 ? -1 : 0);
        _all.Clear();
        _subscribed.Clear();
        _free.Clear();
        _idle.Clear();
        _ended.Clear();
    }

    /// <summary>
    /// Puts a consumer into the sets that it belongs to. Call it after each change of the consumer.
    /// </summary>
    public void Update(Consumer consumer)
    {
        ConsumerStates states = StatesOf(consumer);
        ConsumerStates changed = states ^ consumer.States;
        if (changed == ConsumerStates.None)
        {
            return;
        }

        consumer.States = states;
        Set(_subscribed, ConsumerStates.Subscribed);
        Set(_free, ConsumerStates.Free);
        Set(_idle, ConsumerStates.Idle);
        Set(_ended, ConsumerStates.Ended);
        if ((changed & ConsumerStates.Busy) != 0)
        {
            _busy += (states & ConsumerStates.Busy) != 0 ? 1 : -1;
        }

        void Set(PairSet set, ConsumerStates state)
        {
            if ((changed & state) == 0)
            {
                return;
            }

            if ((states & state) != 0)
            {
                set.Add(consumer.Order, consumer.Id);
            }
            else
            {
                set.Remove(consumer.Order, consumer.Id);
            }
        }
    }

    /// <summary>The first subscribed consumer, or 0.</summary>
    public ulong First => _subscribed.TryGetFirst(out Pair first) ? first.Second : 0;

    /// <summary>The first consumer that has to return messages, or 0.</summary>
    public ulong FirstEnded => _ended.TryGetFirst(out Pair first) ? first.Second : 0;

    /// <summary>The consumer that gets the next message, or 0.</summary>
    /// <param name="queue">Their queue.</param>
    /// <param name="idle">Whether it must hold nothing.</param>
    public ulong Next(Queue queue, bool idle)
    {
        PairSet candidates = idle ? _idle : _free;
        if (!candidates.TryGetFirst(out Pair first))
        {
            return 0;
        }

        if (queue.Settings.SingleActiveConsumer)
        {
            return NextIfActive(first);
        }

        byte priority = Consumer.PriorityIn(first.First);
        return
            candidates.TryGetFrom(Consumer.OrderOf(priority, queue.LastServed + 1), 0, out Pair next)
            && Consumer.PriorityIn(next.First) == priority
            ? next.Second
            : first.Second;
    }

    /// <summary>
    /// Only the first subscribed consumer is active, and only while no other one holds messages.
    /// </summary>
    private ulong NextIfActive(Pair candidate)
    {
        bool isFirst = _subscribed.TryGetFirst(out Pair first) && first == candidate;
        int busy = isFirst && !_idle.Contains(candidate) ? 1 : 0;
        return isFirst && _busy == busy ? candidate.Second : 0;
    }

    private void CountIndexes(int sign) => host.Count(Resource.MemoryBytes, sign * Footprint.FirstConsumer);

    private static ConsumerStates StatesOf(Consumer consumer)
    {
        if (!consumer.IsSubscribed)
        {
            return consumer.Ending != ConsumerEnding.None && consumer.Held > 0 ? ConsumerStates.Ended : ConsumerStates.None;
        }

        return ConsumerStates.Subscribed
            | (consumer.IsFree ? ConsumerStates.Free : 0)
            | (consumer.IsFree && consumer.Held == 0 ? ConsumerStates.Idle : 0)
            | (consumer.Held > 0 ? ConsumerStates.Busy : 0);
    }
}
