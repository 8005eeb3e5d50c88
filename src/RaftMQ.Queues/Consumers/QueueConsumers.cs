namespace RaftMQ.Queues.Consumers;

/// <summary>
/// The consumers of a queue, in one set for each state. All sets are derived data. A free consumer can get a message, and an idle
/// consumer is free and holds no message. Free and idle consumers are sorted by <see cref="Consumer.TurnOrder"/>, the other sets
/// by <see cref="Consumer.Order"/>.
/// </summary>
internal sealed class QueueConsumers(EngineMemory memory, VirtualHostState host)
{
    private readonly SortedPages<Pair, Member> _all = new(memory.ConsumerOrders, seed: 0);
    private readonly SortedPages<Pair, Member> _subscribed = new(memory.ConsumerOrders, seed: 0);
    private readonly SortedPages<Pair, Member> _free = new(memory.ConsumerOrders, seed: 0);
    private readonly SortedPages<Pair, Member> _idle = new(memory.ConsumerOrders, seed: 0);
    private readonly SortedPages<Pair, Member> _ended = new(memory.ConsumerOrders, seed: 0);

    /// <summary>Created on demand, because most queues have no consumer in a prefetch pool.</summary>
    private SortedPages<Pair, Member>? _called;
    private int _busy;

    /// <summary>The number of consumers, including cancelled consumers that still hold messages.</summary>
    public int Count => (int)_all.Count;

    public int Subscribed => (int)_subscribed.Count;

    /// <summary>The ids of all consumers. Do not change the consumers during the enumeration.</summary>
    public IEnumerable<ulong> Ids() => _all.Capture().Items().Select(item => item.Value.Id);

    public void Add(Consumer consumer)
    {
        CountIndexes(Count == 0 ? 1 : 0);
        _all.Add(consumer.Order, new Member(consumer.Id));
        host.Count(consumer, 1);
        Update(consumer);
    }

    /// <summary>Removes a consumer that holds nothing.</summary>
    public void Remove(Consumer consumer)
    {
        consumer.IsCancelled = true;
        Update(consumer);
        _all.Remove(consumer.Order);
        host.Count(consumer, -1);
        CountIndexes(Count == 0 ? -1 : 0);
        _called = FirstCalled == 0 ? null : _called;
    }

    /// <summary>Removes all consumers at once. The caller subtracts each consumer from the usage of the virtual host.</summary>
    public void Clear()
    {
        CountIndexes(Count > 0 ? -1 : 0);
        _all.Clear();
        _subscribed.Clear();
        _free.Clear();
        _idle.Clear();
        _ended.Clear();
        _called = null;
    }

    /// <summary>Moves a consumer into the sets that match its state. Call after each change of the consumer.</summary>
    public void Update(Consumer consumer) => MoveTo(consumer, StatesOf(consumer));

    /// <summary>As <see cref="Update(Consumer)"/>, and gives the consumer another place in the round robin.</summary>
    public void Update(Consumer consumer, ulong turn)
    {
        MoveTo(consumer, consumer.States & ~(ConsumerStates.Free | ConsumerStates.Idle));
        consumer.Turn = turn;
        Update(consumer);
    }

    /// <summary>The id of the first subscribed consumer, or 0.</summary>
    public ulong First => FirstOf(_subscribed);

    /// <summary>The id of the first consumer that has ended and still holds messages to return, or 0.</summary>
    public ulong FirstEnded => FirstOf(_ended);

    /// <summary>The id of the first consumer that its prefetch pool has called, or 0.</summary>
    public ulong FirstCalled => _called is null ? 0 : FirstOf(_called);

    /// <summary>The id of the consumer that gets the next message, or 0.</summary>
    /// <param name="idle">Whether only a consumer that holds nothing qualifies.</param>
    public ulong Next(Queue queue, bool idle)
    {
        if (queue.IsPaused)
        {
            return 0;
        }

        if (!queue.Settings.SingleActiveConsumer)
        {
            return FirstOf(idle ? _idle : _free);
        }

        // The active consumer waits until the previous active consumer has settled its messages.
        return queue.Active is { IsFree: true } active && (active.Held == 0 ? _busy == 0 : !idle && _busy == 1) ? active.Id : 0;
    }

    private static ulong FirstOf(SortedPages<Pair, Member> set) => set.TryGetFirst(out _, out Member first) ? first.Id : 0;

    private void MoveTo(Consumer consumer, ConsumerStates states)
    {
        ConsumerStates changed = states ^ consumer.States;
        if (changed == ConsumerStates.None)
        {
            return;
        }

        consumer.States = states;
        Set(_subscribed, ConsumerStates.Subscribed, consumer.Order);
        Set(_free, ConsumerStates.Free, consumer.TurnOrder);
        Set(_idle, ConsumerStates.Idle, consumer.TurnOrder);
        Set(_ended, ConsumerStates.Ended, consumer.Order);
        if ((changed & ConsumerStates.Called) != 0)
        {
            Set(_called ??= new(memory.ConsumerOrders, seed: 0), ConsumerStates.Called, consumer.Order);
        }

        if ((changed & ConsumerStates.Busy) != 0)
        {
            _busy += (states & ConsumerStates.Busy) != 0 ? 1 : -1;
        }

        void Set(SortedPages<Pair, Member> set, ConsumerStates state, Pair key)
        {
            if ((changed & state) == 0)
            {
                return;
            }

            if ((states & state) != 0)
            {
                set.Add(key, new Member(consumer.Id));
            }
            else
            {
                set.Remove(key);
            }
        }
    }

    private void CountIndexes(int sign) => host.CountSize(sign * Footprint.FirstConsumer, 0);

    private static ConsumerStates StatesOf(Consumer consumer)
    {
        if (!consumer.IsSubscribed)
        {
            return consumer.HasEnded && consumer.Held > 0 ? ConsumerStates.Ended : ConsumerStates.None;
        }

        return ConsumerStates.Subscribed
            | (consumer.IsFree ? ConsumerStates.Free : 0)
            | (consumer.IsFree && consumer.Held == 0 ? ConsumerStates.Idle : 0)
            | (consumer.IsCalled ? ConsumerStates.Called : 0)
            | (consumer.Held > 0 ? ConsumerStates.Busy : 0);
    }

    internal readonly record struct Member(ulong Id) : IPageValue
    {
        public uint Bytes => 0;
    }
}
