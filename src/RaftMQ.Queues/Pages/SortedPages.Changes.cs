namespace RaftMQ.Queues.Pages;

internal sealed partial class SortedPages<TKey, TValue>
{
    private const int MergeAt = 48;

    /// <summary>
    /// If a collection has only one leaf, and the capacity of the leaf is at least this many times its item count, the leaf is
    /// replaced by a smaller leaf.
    /// </summary>
    private const int ShrinkFactor = 8;

    /// <summary>Adds an item with a new key.</summary>
    public void Add(TKey key, in TValue value)
    {
        _root = _root is null ? store.Leaf(1) : Writable(_root);
        if (Insert(ref _root, key, value) is { } next)
        {
            Page<TKey, TValue> root = store.Branch();
            (root.Keys[0], root.Children![0]) = (_root.Keys[0], _root);
            (root.Keys[1], root.Children[1]) = (next.Keys[0], next);
            root.Count = 2;
            _root = root;
        }

        Account(key, value, 1);
    }

    /// <summary>Gives an existing key another value.</summary>
    public void Replace(TKey key, in TValue value)
    {
        Invariant.Require(_root is not null, "only an existing item is replaced");
        _root = Writable(_root);
        Page<TKey, TValue> page = _root;
        while (page.Children is not null)
        {
            page = WritableChild(page, ChildFor(page, key));
        }

        int place = Existing(page, key);
        Account(key, page.Values[place], -1);
        page.Values[place] = value;
        Account(key, value, 1);
    }

    /// <summary>Removes an existing item.</summary>
    /// <returns>The value of the removed item.</returns>
    public TValue Remove(TKey key)
    {
        Invariant.Require(_root is not null, "only an existing item is removed");
        _root = Writable(_root);
        TValue value = RemoveFrom(_root, key);
        while (_root is { Children: { } children, Count: 1 })
        {
            Page<TKey, TValue> former = _root;
            _root = children[0];
            store.Free(former);
        }

        if (_root.Count == 0)
        {
            store.Free(_root);
            _root = null;
        }
        else if (_root.Count * ShrinkFactor <= _root.Keys.Length)
        {
            _root = _root.Children is null ? Copy(_root, _root.Count) : _root;
        }

        Account(key, value, -1);
        return value;
    }

    /// <summary>Inserts into a writable page.</summary>
    /// <returns>The new right sibling if the page was split; otherwise null.</returns>
    private Page<TKey, TValue>? Insert(ref Page<TKey, TValue> page, TKey key, in TValue value)
    {
        if (page.Children is { } children)
        {
            int child = ChildFor(page, key);
            WritableChild(page, child);
            Page<TKey, TValue>? next = Insert(ref children[child], key, value);
            return next is null ? null : InsertChild(page, child + 1, next);
        }

        int place = PlaceFor(page, key);
        Invariant.Require(place == page.Count || page.Keys[place].CompareTo(key) != 0, "a key is added once");
        if (page.IsFull && page.Count < Page<TKey, TValue>.MaxItems)
        {
            page = Copy(page, page.Count + 1);
        }

        Page<TKey, TValue>? right = page.IsFull ? SplitLeaf(page, ref place) : null;
        Page<TKey, TValue> target = right is not null && place < 0 ? right : page;
        place = place < 0 ? ~place : place;
        target.Open(place);
        (target.Keys[place], target.Values[place]) = (key, value);
        return right;
    }

    /// <summary>
    /// Makes room in a full leaf. A new item that comes before or after all other items gets a leaf of its own, so that the
    /// leaves stay full when a queue only appends. Otherwise the leaf is split in half.
    /// </summary>
    /// <param name="place">The index at which the item is inserted. If the item goes into the new leaf, the method sets this
    /// value to the bitwise complement of the index in that leaf.</param>
    /// <returns>The new right sibling.</returns>
    private Page<TKey, TValue> SplitLeaf(Page<TKey, TValue> leaf, ref int place)
    {
        Page<TKey, TValue> next = store.Leaf(Page<TKey, TValue>.MaxItems);
        if (place == 0)
        {
            leaf.Swap(next);
        }
        else if (place == leaf.Count)
        {
            place = ~0;
        }
        else
        {
            const int Half = Page<TKey, TValue>.MaxItems / 2;
            next.Append(leaf, Half);
            leaf.Truncate(Half);
            place = place > Half ? ~(place - Half) : place;
        }

        return next;
    }

    /// <summary>Adds a child to a writable branch.</summary>
    /// <returns>The new right sibling if the branch was split; otherwise null.</returns>
    private Page<TKey, TValue>? InsertChild(Page<TKey, TValue> branch, int place, Page<TKey, TValue> child)
    {
        Page<TKey, TValue>? next = null;
        if (branch.IsFull)
        {
            next = store.Branch();
            int kept = place == branch.Count ? place : Page<TKey, TValue>.MaxItems / 2;
            next.Append(branch, kept);
            branch.Truncate(kept);
            if (place > kept || next.Count == 0)
            {
                (branch, place) = (next, place - kept);
            }
        }

        branch.Open(place);
        (branch.Keys[place], branch.Children![place]) = (child.Keys[0], child);
        return next;
    }

    private TValue RemoveFrom(Page<TKey, TValue> page, TKey key)
    {
        if (page.Children is null)
        {
            int place = Existing(page, key);
            TValue value = page.Values[place];
            page.Close(place);
            return value;
        }

        int index = ChildFor(page, key);
        Page<TKey, TValue> child = WritableChild(page, index);
        TValue removed = RemoveFrom(child, key);
        if (child.Count == 0)
        {
            page.Close(index);
            store.Free(child);
        }
        else if (child.Count < MergeAt)
        {
            Merge(page, index);
        }

        return removed;
    }

    /// <summary>Merges a child with a neighbour if both together have at most <see cref="MergeAt"/> items.</summary>
    private void Merge(Page<TKey, TValue> branch, int index)
    {
        Page<TKey, TValue>[] children = branch.Children!;
        int left = index + 1 < branch.Count && children[index].Count + children[index + 1].Count <= MergeAt ? index
            : index > 0 && children[index - 1].Count + children[index].Count <= MergeAt ? index - 1
            : -1;
        if (left < 0)
        {
            return;
        }

        Page<TKey, TValue> target = WritableChild(branch, left);
        Page<TKey, TValue> source = children[left + 1];
        if (target.Count + source.Count > target.Keys.Length)
        {
            target = children[left] = Copy(target, target.Count + source.Count);
        }

        int first = target.Count;
        target.Append(source, 0);
        if (target.Children is not null)
        {
            // The first separator key of a branch is not kept up to date, so copy the correct separator from the parent.
            target.Keys[first] = branch.Keys[left + 1];
        }

        branch.Close(left + 1);
        store.Free(source);
    }

    private static int Existing(Page<TKey, TValue> leaf, TKey key)
    {
        int place = PlaceFor(leaf, key);
        Invariant.Require(place < leaf.Count && leaf.Keys[place].CompareTo(key) == 0, "only an existing item is changed");
        return place;
    }

    private Page<TKey, TValue> WritableChild(Page<TKey, TValue> branch, int index)
    {
        Page<TKey, TValue> child = branch.Children![index];
        return store.IsShared(child) ? branch.Children[index] = Copy(child, child.Count) : child;
    }

    private Page<TKey, TValue> Writable(Page<TKey, TValue> page) => store.IsShared(page) ? Copy(page, page.Count) : page;

    /// <summary>Replaces a page by a copy with room for <paramref name="items"/> items.</summary>
    private Page<TKey, TValue> Copy(Page<TKey, TValue> page, int items)
    {
        Page<TKey, TValue> copy = page.Children is not null ? store.Branch() : store.Leaf(items);
        copy.Append(page, 0);
        store.Free(page);
        return copy;
    }
}
