namespace RaftMQ.Queues.Keys;

/// <summary>
/// Stores idempotency keys or deduplication ids, each for a fixed duration of log time (the window). The keys are grouped by age.
/// A group is called a generation, and covers a quarter of the window. A generation is evicted as a whole, so no loop removes
/// keys one by one.
/// </summary>
/// <param name="store">Allocates the pages, and counts the keys of all tables that share the store.</param>
/// <param name="seed">The hash seed; see <see cref="HashSeeds"/>.</param>
/// <param name="resource">The resource that the keys count towards in their virtual hosts.</param>
internal sealed class KeyTable(PageStore<ulong, KeyRecord> store, long seed, Resource resource)
{
    private const int GenerationsPerWindow = 4;

    private readonly List<Generation> _generations = [];

    /// <summary>The sum of the hashes of all <see cref="Generation.Owners"/>.</summary>
    private ulong _hashOfOwners;

    public IReadOnlyList<Generation> Generations => _generations;

    /// <summary>The log time at which the oldest generation can be dropped, in milliseconds.</summary>
    public long NextDropMs => _generations.Count > 0 ? _generations[0].ExpiresMs : long.MaxValue;

    public ulong Hash
    {
        get
        {
            ulong hash = _hashOfOwners;
            foreach (Generation generation in _generations)
            {
                hash += generation.Records.Hash + RecordHash.Of(seed, (ulong)generation.ExpiresMs);
            }

            return hash;
        }
    }

    public ulong ComputeHash() => _generations.Aggregate(Hash - _hashOfOwners, (sum, each) => sum + HashOfOwners(each));

    /// <summary>Finds the stored record of a key. Returns false if the key is unknown or has expired.</summary>
    public bool TryGet(KeyHash key, long nowMs, out KeyRecord record)
    {
        // Search the newest generation first: a key that was reused after its window may be stored twice.
        for (int i = _generations.Count - 1; i >= 0; i--)
        {
            if (_generations[i].Records.TryGet(key.Place, out record) && record.Check == key.Check)
            {
                return record.ExpiresMs > nowMs;
            }
        }

        record = default;
        return false;
    }

    /// <summary>An upper bound for the memory that <see cref="Put"/> would add, in bytes of <see cref="Footprint"/>.</summary>
    public int BytesOfNext(VirtualHostState host, long nowMs, long windowMs) =>
        _generations is [.., var last] && last.ExpiresMs >= nowMs + windowMs && last.Owners.ContainsKey(host.Id)
            ? Footprint.Key
            : Footprint.Key + Footprint.KeyGeneration;

    /// <summary>Remembers a key.</summary>
    /// <param name="host">The virtual host that the key counts towards.</param>
    /// <param name="request">The fingerprint from <see cref="KeyRecord.RequestOf"/>.</param>
    /// <param name="windowMs">How long the key is remembered.</param>
    public void Put(VirtualHostState host, KeyHash key, KeyResult result, uint request, long nowMs, long windowMs)
    {
        long expires = Math.Min(nowMs + windowMs, Message.MaxTimeMs);
        if (_generations.Count == 0 || _generations[^1].ExpiresMs < expires)
        {
            Begin(expires + (windowMs / GenerationsPerWindow));
        }

        var record = new KeyRecord(result, key.Check, expires, request);
        SortedPages<ulong, KeyRecord> records = _generations[^1].Records;
        if (records.TryGet(key.Place, out _))
        {
            records.Replace(key.Place, record);
            return;
        }

        records.Add(key.Place, record);
        Count(host, 1);
    }

    /// <summary>
    /// Adds to the number of keys that a virtual host has in the newest generation, and to the usage of that host. Also used to
    /// restore a snapshot.
    /// </summary>
    public void Count(VirtualHostState host, long keys)
    {
        SortedList<uint, (VirtualHostState Host, long Keys)> owners = _generations[^1].Owners;
        bool isOwner = owners.TryGetValue(host.Id, out (VirtualHostState Host, long Keys) owner);
        _hashOfOwners -= isOwner ? HashOf(_generations[^1], owner) : 0;
        long before = owner.Keys;
        _hashOfOwners += HashOf(_generations[^1], (host, before + keys));
        owners[host.Id] = (host, before + keys);
        host.Count(resource, keys);
        host.CountSize((keys * Footprint.Key) + (before == 0 ? Footprint.KeyGeneration : 0), keys * SnapshotSize.Key);
    }

    /// <summary>Adds a generation. Also used to restore a snapshot.</summary>
    public Generation Begin(long expiresMs)
    {
        var generation = new Generation(expiresMs, new SortedPages<ulong, KeyRecord>(store, seed));
        _generations.Add(generation);
        return generation;
    }

    /// <summary>Drops the generations whose keys have all expired.</summary>
    public void Drop(long nowMs)
    {
        while (NextDropMs <= nowMs)
        {
            foreach ((VirtualHostState host, long keys) in _generations[0].Owners.Values)
            {
                host.Count(resource, -keys);
                host.CountSize(-(keys * Footprint.Key) - Footprint.KeyGeneration, -keys * SnapshotSize.Key);
            }

            _hashOfOwners -= HashOfOwners(_generations[0]);
            _generations[0].Records.Clear();
            _generations.RemoveAt(0);
        }
    }

    public void Clear() => Drop(long.MaxValue - 1);

    private ulong HashOfOwners(Generation generation) =>
        generation.Owners.Values.Aggregate(0UL, (sum, owner) => sum + HashOf(generation, owner));

    private ulong HashOf(Generation generation, (VirtualHostState Host, long Keys) owner) =>
        RecordHash.Of(seed, (ulong)generation.ExpiresMs, owner.Host.Id, (ulong)owner.Keys);

    /// <summary>Keys of about the same age.</summary>
    /// <param name="ExpiresMs">The log time at which all keys of the generation have expired, in milliseconds.</param>
    internal sealed record Generation(long ExpiresMs, SortedPages<ulong, KeyRecord> Records)
    {
        /// <summary>How many keys each virtual host has in the generation, by the id of the virtual host.</summary>
        public SortedList<uint, (VirtualHostState Host, long Keys)> Owners { get; } = [];
    }
}
