namespace RaftMQ.Queues.State;

/// <summary>
/// Helper methods that shrink the tables of the state and find unused ids. They keep memory bounded and ids unique, even if
/// clients add and remove objects forever.
/// </summary>
internal static class Collections
{
    /// <summary>A table is shrunk when its capacity is more than this many times its item count. The cost is amortised.</summary>
    private const int SlotsPerItem = 4;

    /// <summary>The first id from <paramref name="next"/> on that is neither 0 nor in use. Ids wrap after 2³².</summary>
    public static uint FreeId(uint next, Func<uint, bool> isUsed)
    {
        while (next == 0 || isUsed(next))
        {
            next++;
        }

        return next;
    }

    public static void RemoveAndShrink<T>(this HashSet<T> set, T item)
    {
        if (set.Remove(item) && set.Count < set.Capacity / SlotsPerItem)
        {
            set.TrimExcess();
        }
    }

    public static void RemoveAndShrink<TKey, TValue>(this Dictionary<TKey, TValue> table, TKey key)
        where TKey : notnull
    {
        if (table.Remove(key) && table.Count < table.Capacity / SlotsPerItem)
        {
            table.TrimExcess();
        }
    }
}
