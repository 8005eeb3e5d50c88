namespace RaftMQ.Queues.Users;

/// <summary>An immutable set of records, sorted by key, with their total hash and size.</summary>
/// <param name="Kind">The kind of the records; see <see cref="HashSeeds"/>.</param>
internal sealed record RecordSet<T>(int Kind)
    where T : class, IAccountRecord
{
    public ulong Hash { get; private init; }

    /// <summary>The bytes of all records in a snapshot.</summary>
    public long Bytes { get; private init; }

    public int Count => Records.Count;

    public IEnumerable<T> InOrder => Records.Select(entry => entry.Record);

    /// <summary>A sorted dictionary cannot begin to enumerate at a key, so this is a set.</summary>
    private ImmutableSortedSet<Entry> Records { get; init; } = [];

    public T? Find(string key) => Records.TryGetValue(new Entry(key, null!), out Entry found) ? found.Record : null;

    /// <summary>The records whose keys begin with a text. Visits no other records.</summary>
    public IEnumerable<T> StartingWith(string prefix)
    {
        int found = Records.IndexOf(new Entry(prefix, null!));
        for (int i = found < 0 ? ~found : found; i < Count && Records[i].Key.StartsWith(prefix, StringComparison.Ordinal); i++)
        {
            yield return Records[i].Record;
        }
    }

    /// <summary>Adds a record, or replaces the record with the same key.</summary>
    public RecordSet<T> With(string key, T record)
    {
        RecordSet<T> rest = Without(key);
        (ulong hash, int bytes) = Measure(record);
        return rest with { Records = rest.Records.Add(new(key, record)), Hash = rest.Hash + hash, Bytes = rest.Bytes + bytes };
    }

    public RecordSet<T> Without(string key)
    {
        if (Find(key) is not { } record)
        {
            return this;
        }

        (ulong hash, int bytes) = Measure(record);
        return this with { Records = Records.Remove(new(key, record)), Hash = Hash - hash, Bytes = Bytes - bytes };
    }

    private (ulong Hash, int Bytes) Measure(T record)
    {
        var writer = new PayloadWriter();
        record.Write(writer);
        return (RecordHash.OfBytes(HashSeeds.Of(Kind, 0), writer.Written.Span), writer.Count);
    }

    private readonly record struct Entry(string Key, T Record) : IComparable<Entry>
    {
        public int CompareTo(Entry other) => string.CompareOrdinal(Key, other.Key);
    }
}
