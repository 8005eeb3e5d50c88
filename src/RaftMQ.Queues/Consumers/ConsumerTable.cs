namespace RaftMQ.Queues.Consumers;

internal sealed class ConsumerTable(EngineMemory memory)
{
    private readonly SortedPages<ulong, ConsumerRecord> _records = new(memory.Consumers, HashSeeds.Of(HashSeeds.Consumer, 0));
    private readonly Dictionary<ulong, Consumer> _byId = new(KeyedHash.ComparerOf<ulong>());

    /// <summary>Pairs of session id and consumer id. Ids begin with the run, so the consumers of a run are adjacent.</summary>
    private readonly PairSet _bySession = new(memory.Indexes);

    public int Count => _byId.Count;

    public ulong Hash => _records.Hash;

    /// <summary>The <see cref="Consumer.Since"/> of the next consumer.</summary>
    public ulong NextSince { get; set; } = 1;

    public Consumer? Find(ulong id) => _byId.GetValueOrDefault(id);

    public void Add(Consumer consumer)
    {
        _records.Add(consumer.Id, ConsumerRecord.Of(consumer));
        _byId.Add(consumer.Id, consumer);
        _bySession.Add(consumer.Session, consumer.Id);
    }

    /// <summary>Writes a changed consumer to the replicated state.</summary>
    public void Update(Consumer consumer) => _records.Replace(consumer.Id, ConsumerRecord.Of(consumer));

    public void Remove(Consumer consumer)
    {
        _records.Remove(consumer.Id);
        _byId.RemoveAndShrink(consumer.Id);
        _bySession.Remove(consumer.Session, consumer.Id);
    }

    /// <summary>The consumers of the sessions from <paramref name="first"/> to <paramref name="last"/>.</summary>
    public Consumer[] OfSessions(ulong first, ulong last)
    {
        var found = new List<Consumer>();
        for (ulong next = 0; _bySession.TryGetFrom(first, next, out Pair pair) && pair.First <= last; next = pair.Second + 1)
        {
            first = pair.First;
            found.Add(_byId[pair.Second]);
        }

        return [.. found];
    }

    public CapturedPages<ulong, ConsumerRecord> Capture() => _records.Capture();

    /// <summary>All consumers in any order. Nothing replicated may depend on that order.</summary>
    public IEnumerable<Consumer> Unordered => _byId.Values;

    /// <summary>All consumers in a fixed order.</summary>
    public IEnumerable<Consumer> InOrder() => _bySession.Pairs().Select(pair => _byId[pair.Second]);
}
