namespace RaftMQ.Queues.Pages;

/// <summary>
/// A sorted set of pairs of numbers, used for the engine's indexes. Indexes are derived from the state, so they have no hash and
/// are not in snapshots.
/// </summary>
internal sealed class PairSet(PageStore<Pair, PairSet.Nothing> store)
{
    private readonly SortedPages<Pair, Nothing> _pairs = new(store, seed: 0);

    public bool IsEmpty => _pairs.Count == 0;

    public void Add(ulong first, ulong second) => _pairs.Add(new Pair(first, second), default);

    public void Remove(ulong first, ulong second) => _pairs.Remove(new Pair(first, second));

    public void Clear() => _pairs.Clear();

    public bool TryGetFirst(out Pair pair) => _pairs.TryGetFirst(out pair, out _);

    /// <summary>Finds the first pair at or after the given pair.</summary>
    public bool TryGetFrom(ulong first, ulong second, out Pair pair) =>
        _pairs.TryGetFrom(new Pair(first, second), out pair, out _);

    /// <summary>
    /// Finds the first pair that begins with <paramref name="first"/> and whose second number is at least
    /// <paramref name="second"/>.
    /// </summary>
    public bool TryGetWithin(ulong first, ulong second, out Pair pair) =>
        TryGetFrom(first, second, out pair) && pair.First == first;

    /// <summary>The second values of the pairs that have this first value, in ascending order.</summary>
    public IEnumerable<ulong> SecondsOf(ulong first, ulong from = 0)
    {
        for (; TryGetFrom(first, from, out Pair pair) && pair.First == first; from = pair.Second + 1)
        {
            yield return pair.Second;
        }
    }

    public IEnumerable<Pair> Pairs() => _pairs.Capture().Items().Select(item => item.Key);

    /// <summary>The empty value that is stored with each pair.</summary>
    internal readonly record struct Nothing : IPageValue
    {
        public uint Bytes => 0;
    }
}
