namespace RaftMQ.Queues.Consumers;

/// <summary>A prefetch that several consumers share. <see cref="PrefetchSharing"/> has the rules.</summary>
/// <param name="id">run &lt;&lt; 32 | id within the run.</param>
internal sealed class PrefetchPool(ulong id)
{
    public ulong Id => id;

    /// <summary>The maximum number of messages that the consumers hold together; 0 for no limit.</summary>
    public int Limit { get; set; }

    /// <summary>The id of the consumer that got the last message. The next turn begins after this consumer.</summary>
    public ulong LastServed { get; set; }

    /// <summary>How many consumers the pool has; derived.</summary>
    public int Consumers { get; set; }

    /// <summary>The sum of <see cref="Consumer.HeldInPool"/>; derived.</summary>
    public long Held { get; set; }

    /// <summary>The waiting consumer that may get the next message; null if the pool is full, or nobody waits. Derived.</summary>
    public Consumer? Called { get; set; }

    public bool IsFull => Limit > 0 && Held >= Limit;
}

/// <summary>The replicated fields of a <see cref="PrefetchPool"/>. The limit has 64 bits, so that there is no padding.</summary>
internal readonly record struct PrefetchPoolRecord(long Limit, ulong LastServed) : IPageValue
{
    public uint Bytes => 0;
}

/// <summary>All prefetch pools, and the consumers that wait in them.</summary>
internal sealed class PrefetchPoolTable(EngineMemory memory, ConsumerTable consumers)
{
    private readonly SortedPages<ulong, PrefetchPoolRecord> _records = new(memory.Pools, HashSeeds.Of(HashSeeds.Pool, 0));
    private readonly Dictionary<ulong, PrefetchPool> _byId = new(KeyedHash.ComparerOf<ulong>());

    /// <summary>Pairs of pool id and consumer id; derived from <see cref="Consumer.IsWaiting"/>.</summary>
    private readonly PairSet _waiting = new(memory.Indexes);

    public ulong Hash => _records.Hash;

    /// <summary>All pools in any order. Nothing replicated may depend on that order.</summary>
    public IEnumerable<PrefetchPool> Unordered => _byId.Values;

    public PrefetchPool? Find(ulong id) => _byId.GetValueOrDefault(id);

    public PrefetchPool Add(ulong id, PrefetchPoolRecord record)
    {
        var pool = new PrefetchPool(id) { Limit = (int)record.Limit, LastServed = record.LastServed };
        _byId.Add(id, pool);
        _records.Add(id, record);
        return pool;
    }

    /// <summary>Writes a changed pool to the replicated state.</summary>
    public void Update(PrefetchPool pool) => _records.Replace(pool.Id, new PrefetchPoolRecord(pool.Limit, pool.LastServed));

    public void Remove(PrefetchPool pool)
    {
        _records.Remove(pool.Id);
        _byId.RemoveAndShrink(pool.Id);
    }

    /// <summary>Updates the index. Call after each change of <see cref="Consumer.IsWaiting"/>.</summary>
    public void IndexWaiting(Consumer consumer)
    {
        if (consumer.IsWaiting)
        {
            _waiting.Add(consumer.Pool!.Id, consumer.Id);
        }
        else
        {
            _waiting.Remove(consumer.Pool!.Id, consumer.Id);
        }
    }

    /// <summary>The first waiting consumer after the one that was served last. The search wraps around.</summary>
    public Consumer? NextWaiting(PrefetchPool pool) =>
        _waiting.TryGetWithin(pool.Id, pool.LastServed + 1, out Pair pair) || _waiting.TryGetWithin(pool.Id, 0, out pair)
            ? consumers.Find(pair.Second)
            : null;

    public CapturedPages<ulong, PrefetchPoolRecord> Capture() => _records.Capture();
}
