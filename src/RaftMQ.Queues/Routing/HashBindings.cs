namespace RaftMQ.Queues.Routing;

/// <summary>
/// The bindings of a hash exchange. In their order, they own consecutive ranges of buckets, and the hash of a message's key
/// chooses one bucket. The choice depends only on the bindings, so a restored node makes the same choice. The hash functions are
/// part of the log format.
/// </summary>
internal sealed class HashBindings(ExchangeSettings settings) : IBindingIndex
{
    private static readonly Comparer<Binding> ById = Comparer<Binding>.Create((a, b) => a.Id.CompareTo(b.Id));

    private static readonly Comparer<Binding> ByTarget = Comparer<Binding>.Create((a, b) =>
        a.TargetName.Bytes.Span.SequenceCompareTo(b.TargetName.Bytes.Span) is not 0 and var order ? order : ById.Compare(a, b));

    private readonly bool _isConsistent = settings.Type == ExchangeType.ConsistentHash;
    private readonly HashKey _key = HashKey.Of(settings);
    private readonly SortedSet<Binding> _sorted = new(settings.Type == ExchangeType.ConsistentHash ? ById : ByTarget);

    /// <summary>
    /// Chooses one of the buckets 0 to <paramref name="buckets"/> − 1. If buckets are added, a hash either keeps its bucket or
    /// gets a new one (Lamping and Veach, "A Fast, Minimal Memory, Consistent Hash Algorithm", 2014). This version divides
    /// integers, so that every processor gets the same result.
    /// </summary>
    public static long Jump(ulong hash, long buckets)
    {
        long bucket = 0;
        for (Int128 next = 0; next < buckets;)
        {
            bucket = (long)next;
            hash = unchecked((hash * 2_862_933_555_777_941_757) + 1);
            next = ((next + 1) << 31) / ((hash >> 33) + 1);
        }

        return bucket;
    }

    public void Add(Binding binding) => _sorted.Add(binding);

    public void Remove(Binding binding) => _sorted.Remove(binding);

    public void Find(RouteSearch search)
    {
        if (!search.TrySpend((long)_sorted.Count * Work.Visit) || Ranges() is not [.., var last] ranges)
        {
            return;
        }

        ReadOnlySpan<byte> key = search.BytesOf(_key).Span;
        search.TrySpend(Work.Visit + (key.Length / Work.BytesPerStep));
        ulong hash = XxHash3.HashToUInt64(key);
        long bucket = _isConsistent ? Jump(hash, last.End) : (long)(hash % (ulong)last.End);
        search.Found.Add(ranges.Find(range => bucket < range.End).Binding);
    }

    /// <summary>
    /// The bindings that own buckets, each with the end of its range. A dead binding owns no buckets, because its messages would
    /// be lost. In a consistent-hash exchange, only the oldest binding to each target owns buckets.
    /// </summary>
    private List<(Binding Binding, long End)> Ranges()
    {
        var ranges = new List<(Binding, long)>(_sorted.Count);
        HashSet<object>? targets = _isConsistent ? new(_sorted.Count) : null;
        long end = 0;
        foreach (Binding binding in _sorted)
        {
            if (!binding.IsDead && targets?.Add(binding.Queue ?? (object)binding.Exchange!) != false)
            {
                end += _isConsistent ? HashWeight.Of(binding.RoutingKey)!.Value : 1;
                ranges.Add((binding, end));
            }
        }

        return ranges;
    }
}
