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

    public IEnumerable<T> InOrder => Records.Values;

    private ImmutableSortedDictionary<string, T> Records { get; init; } =
        ImmutableSortedDictionary.Create<string, T>(StringComparer.Ordinal);

    public T? Find(string key) => Records.GetValueOrDefault(key);

    /// <summary>Adds a record, or replaces the record with the same key.</summary>
    public RecordSet<T> With(string key, T record)
    {
        RecordSet<T> rest = Without(key);
        (ulong hash, int bytes) = Measure(record);
        return rest with { Records = rest.Records.Add(key, record), Hash = rest.Hash + hash, Bytes = rest.Bytes + bytes };
    }

    public RecordSet<T> Without(string key)
    {
        if (Find(key) is not { } record)
        {
            return this;
        }

        (ulong hash, int bytes) = Measure(record);
        return this with { Records = Records.Remove(key), Hash = Hash - hash, Bytes = Bytes - bytes };
    }

    public RecordSet<T> Without(Func<T, bool> isRemoved) =>
        Records.Where(pair => isRemoved(pair.Value)).Aggregate(this, (rest, pair) => rest.Without(pair.Key));

    private (ulong Hash, int Bytes) Measure(T record)
    {
        var writer = new PayloadWriter();
        record.Write(writer);
        return (RecordHash.OfBytes(HashSeeds.Of(Kind, 0), writer.Written.Span), writer.Count);
    }
}
