namespace RaftMQ.Queues.Pages;

/// <summary>
/// A node of the B+tree. A leaf has values. A branch has children and a separator key for each child: all keys in a child are at
/// least its separator, and below the next separator. The first separator of a branch is not used.
/// </summary>
internal sealed class Page<TKey, TValue>
{
    /// <summary>The maximum number of items in a leaf, and of children of a branch.</summary>
    public const int MaxItems = 64;

    public Page(int capacity) => (Keys, Values) = (new TKey[capacity], new TValue[capacity]);

    public Page() => (Keys, Values, Children) = (new TKey[MaxItems], [], new Page<TKey, TValue>[MaxItems]);

    public TKey[] Keys { get; private set; }

    public TValue[] Values { get; private set; }

    public Page<TKey, TValue>[]? Children { get; private set; }

    public int Count { get; set; }

    /// <summary>The version at which the page was created or copied; see <see cref="CaptureVersions"/>.</summary>
    public ulong Version { get; set; }

    public bool IsFull => Count == Keys.Length;

    /// <summary>Makes room for an item at an index, by moving the later items one place up.</summary>
    public void Open(int index)
    {
        int after = Count - index;
        Move(Keys, index, index + 1, after);
        if (Children is not null)
        {
            Move(Children, index, index + 1, after);
        }
        else
        {
            Move(Values, index, index + 1, after);
        }

        Count++;
    }

    public void Close(int index)
    {
        Count--;
        int after = Count - index;
        Move(Keys, index + 1, index, after);
        if (Children is not null)
        {
            Move(Children, index + 1, index, after);
            Children[Count] = null!;
        }
        else
        {
            Move(Values, index + 1, index, after);
            Values[Count] = default!;
        }
    }

    /// <summary>Appends items of another page of the same kind, starting at index <paramref name="from"/>.</summary>
    public void Append(Page<TKey, TValue> source, int from, int count)
    {
        Array.Copy(source.Keys, from, Keys, Count, count);
        if (Children is not null)
        {
            Array.Copy(source.Children!, from, Children, Count, count);
        }
        else
        {
            Array.Copy(source.Values, from, Values, Count, count);
        }

        Count += count;
    }

    public void Truncate(int count)
    {
        if (Children is not null)
        {
            Array.Clear(Children, count, Count - count);
        }
        else if (RuntimeHelpers.IsReferenceOrContainsReferences<TValue>())
        {
            Array.Clear(Values, count, Count - count);
        }

        Count = count;
    }

    public void Swap(Page<TKey, TValue> other)
    {
        (Keys, other.Keys) = (other.Keys, Keys);
        (Values, other.Values) = (other.Values, Values);
        (Count, other.Count) = (other.Count, Count);
    }

    /// <summary>Moves items within an array. <c>Array.Copy</c> would check the types each time.</summary>
    private static void Move<T>(T[] items, int from, int to, int count)
    {
        if (count > 0)
        {
            items.AsSpan(from, count).CopyTo(items.AsSpan(to));
        }
    }
}
