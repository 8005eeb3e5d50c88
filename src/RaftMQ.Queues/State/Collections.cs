namespace RaftMQ.Queues.State;

/// <summary>
/// What keeps the tables of the state bounded and their numbers unique, however long clients add and remove things.
/// </summary>
internal static class Collections
{
    /// <summary>A table gives its memory back when it has this many slots for each item. The cost is amortised.</summary>
    private const int SlotsPerItem = 4;

    /// <summary>
    /// The first number from <paramref name="next"/> on that is neither 0 nor in use. After 2³² the numbers wrap.
    /// </summary>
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
