namespace RaftMQ.Queues.Pages;

/// <summary>The items of a collection at one moment.</summary>
internal readonly record struct CapturedPages<TKey, TValue>(Page<TKey, TValue>? Root, long Count)
{
    public IEnumerable<(TKey Key, TValue Value)> Items()
    {
        foreach (Page<TKey, TValue> leaf in Leaves())
        {
            for (int i = 0; i < leaf.Count; i++)
            {
                yield return (leaf.Keys[i], leaf.Values[i]);
            }
        }
    }

    public IEnumerable<Page<TKey, TValue>> Leaves()
    {
        var waiting = new Stack<Page<TKey, TValue>>();
        if (Root is not null)
        {
            waiting.Push(Root);
        }

        while (waiting.TryPop(out Page<TKey, TValue>? page))
        {
            if (page.Children is not { } children)
            {
                yield return page;
                continue;
            }

            for (int i = page.Count - 1; i >= 0; i--)
            {
                waiting.Push(children[i]);
            }
        }
    }
}
