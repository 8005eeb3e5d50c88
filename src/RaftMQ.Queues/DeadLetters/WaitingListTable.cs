namespace RaftMQ.Queues.DeadLetters;

/// <summary>
/// For each full queue, the retried messages of other queues that wait for space in it, the oldest first
/// (src/RaftMQ.Queues/README.md#waiting-lists).
/// </summary>
internal sealed class WaitingListTable(CaptureVersions versions, int maxFreeItems, bool storesItems)
{
    /// <summary>The replicated records. The key is the id of the source queue and the position of the message.</summary>
    private readonly SortedPages<Pair, AwaitedQueue> _records =
        new(new PageStore<Pair, AwaitedQueue>(versions, maxFreeItems, storesItems), HashSeeds.Of(HashSeeds.WaitingList, 0));

    /// <summary>Derived from the records and their messages.</summary>
    private readonly SortedPages<Waiter, Body> _lists = new(new PageStore<Waiter, Body>(versions, maxFreeItems), seed: 0);

    public ulong Hash => _records.Hash;

    /// <summary>Whether any message of a queue is on a waiting list.</summary>
    public bool HasMessagesOf(uint source) =>
        _records.TryGetFrom(new Pair(source, 0), out Pair key, out _) && key.First == source;

    public bool TryGetFirst(uint target, out Waiter first, out long bodyLength)
    {
        bool isFound = _lists.TryGetFrom(new Waiter(target, 0, long.MinValue, 0), out first, out Body body);
        bodyLength = body.Length;
        return isFound && first.Target == target;
    }

    public void Add(Queue source, ulong position, in Message message, uint target)
    {
        AddRecord(source.Id, position, target);
        _lists.Add(new Waiter(target, source.Id, message.PublishedMs, position), new Body(message.BodyLength));
        source.Host.CountSize(Footprint.Waiter, SnapshotSize.Waiter);
    }

    /// <summary>Adds only the replicated part, for the check of a snapshot.</summary>
    public void AddRecord(uint source, ulong position, uint target) =>
        _records.Add(new Pair(source, position), new AwaitedQueue(target));

    /// <returns>The id of the queue for which the message has waited; 0 if the message was on no list.</returns>
    public uint Remove(Queue source, in StoredMessage stored)
    {
        var key = new Pair(source.Id, stored.Position);
        if (!_records.TryGet(key, out AwaitedQueue target))
        {
            return 0;
        }

        _records.Remove(key);
        _lists.Remove(new Waiter(target.Id, source.Id, stored.Message.PublishedMs, stored.Position));
        source.Host.CountSize(-Footprint.Waiter, -SnapshotSize.Waiter);
        return target.Id;
    }

    public CapturedPages<Pair, AwaitedQueue> Capture() => _records.Capture();

    private readonly record struct Body(uint Length) : IPageValue
    {
        public uint Bytes => 0;
    }
}

internal readonly record struct AwaitedQueue(uint Id) : IPageValue
{
    public uint Bytes => 0;
}

/// <summary>A message on the waiting list of the queue <paramref name="Target"/>.</summary>
internal readonly record struct Waiter(uint Target, uint Source, long PublishedMs, ulong Position) : IComparable<Waiter>
{
    public int CompareTo(Waiter other) =>
        (Target, PublishedMs, Source, Position).CompareTo((other.Target, other.PublishedMs, other.Source, other.Position));
}
