using System.IO.Hashing;
using System.Runtime.InteropServices;

namespace RaftMQ.Queues.Pages;

/// <summary>
/// A sorted collection for millions of small items: a B+tree. Capturing it takes no time, because
/// pages are copied before they change while a capture can see them. It keeps the sum of the hashes
/// of its items, so no change can be missing in the hash of the state.
/// </summary>
/// <param name="store">Makes its pages.</param>
/// <param name="identity">Tells the hashes of this collection from those of others; 0 for a
/// collection without a hash.</param>
internal sealed partial class SortedPages<TKey, TValue>(PageStore<TKey, TValue> store, long identity)
    where TKey : unmanaged, IComparable<TKey>
    where TValue : struct, IPageValue
{
    private Page<TKey, TValue>? _root;

    /// <summary>How many items there are.</summary>
    public long Count { get; private set; }

    /// <summary>The bytes of the log that the items refer to.</summary>
    public long Bytes { get; private set; }

    /// <summary>The sum of the hashes of the items.</summary>
    public ulong Hash { get; private set; }

    /// <summary>Removes all items at once.</summary>
    public void Clear()
    {
        store.CountItems(identity == 0 ? 0 : -Count, -Bytes);
        (_root, Count, Bytes, Hash) = (null, 0, 0, 0);
    }

    /// <summary>Finds the value of a key.</summary>
    public bool TryGet(TKey key, out TValue value)
    {
        bool isThere = TryGetFrom(key, out TKey found, out value) && found.CompareTo(key) == 0;
        value = isThere ? value : default;
        return isThere;
    }

    /// <summary>Finds the first item.</summary>
    public bool TryGetFirst(out TKey key, out TValue value)
    {
        Page<TKey, TValue>? page = _root;
        while (page?.Children is { } children)
        {
            page = children[0];
        }

        return Read(page, 0, out key, out value);
    }

    /// <summary>Finds the first item whose key is <paramref name="from"/> or higher.</summary>
    public bool TryGetFrom(TKey from, out TKey key, out TValue value)
    {
        Page<TKey, TValue>? page = _root;
        Page<TKey, TValue>? next = null;
        while (page?.Children is { } children)
        {
            int index = ChildFor(page, from);
            next = index + 1 < page.Count ? children[index + 1] : next;
            page = children[index];
        }

        if (page is null)
        {
            return Read(null, 0, out key, out value);
        }

        int place = PlaceFor(page, from);
        if (place < page.Count || next is null)
        {
            return Read(page, place, out key, out value);
        }

        // All keys of this leaf are lower: the item is the first one of the next leaf.
        while (next.Children is { } children)
        {
            next = children[0];
        }

        return Read(next, 0, out key, out value);
    }

    /// <summary>
    /// The items as they are now, to be read while this collection changes; see
    /// <see cref="CaptureVersions.Begin"/>.
    /// </summary>
    public CapturedPages<TKey, TValue> Capture() => new(_root, Count, Hash);

    /// <summary>The hash of the items recalculated, to check <see cref="Hash"/>.</summary>
    public ulong ComputeHash()
    {
        ulong sum = 0;
        foreach ((TKey key, TValue value) in Capture().Items())
        {
            sum += identity == 0 ? 0 : HashOf(key, value);
        }

        return sum;
    }

    private static bool Read(Page<TKey, TValue>? leaf, int index, out TKey key, out TValue value)
    {
        if (leaf is null || index >= leaf.Count)
        {
            (key, value) = (default, default);
            return false;
        }

        (key, value) = (leaf.Keys[index], leaf.Values[index]);
        return true;
    }

    /// <summary>The last child whose key is not higher; the first one if all are.</summary>
    private static int ChildFor(Page<TKey, TValue> branch, TKey key)
    {
        (int low, int high) = (1, branch.Count);
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            if (branch.Keys[middle].CompareTo(key) <= 0)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low - 1;
    }

    /// <summary>The first item whose key is not lower, or the number of items.</summary>
    private static int PlaceFor(Page<TKey, TValue> leaf, TKey key)
    {
        // Queues work at the ends of a leaf.
        if (leaf.Count == 0 || leaf.Keys[0].CompareTo(key) >= 0)
        {
            return 0;
        }

        if (leaf.Keys[leaf.Count - 1].CompareTo(key) < 0)
        {
            return leaf.Count;
        }

        (int low, int high) = (1, leaf.Count - 1);
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            if (leaf.Keys[middle].CompareTo(key) < 0)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low;
    }

    /// <summary>Counts an item that was added, or removed if the sign is −1.</summary>
    private void Account(TKey key, in TValue value, int sign)
    {
        Count += sign;
        if (identity != 0)
        {
            long bytes = sign * (long)value.Bytes;
            Bytes += bytes;
            store.CountItems(sign, bytes);
            Hash += (ulong)sign * HashOf(key, value);
        }
    }

    private ulong HashOf(TKey key, in TValue value)
    {
        var item = new Item { Key = key, Value = value };
        return XxHash3.HashToUInt64(MemoryMarshal.AsBytes(new ReadOnlySpan<Item>(in item)), identity);
    }

    /// <summary>
    /// Types with hashes have no unused bytes between their fields, and no references.
    /// </summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct Item
    {
        public TKey Key;
        public TValue Value;
    }
}
