namespace RaftMQ.Queues.Routing;

/// <summary>
/// The bindings of a topic exchange, as a trie of words. The time of a search depends on the routing key and on how many patterns
/// match a prefix of the key, not on the total number of bindings.
/// </summary>
internal sealed class TopicBindings : IBindingIndex
{
    private static readonly Utf8Text AnyWord = Utf8Text.Of("*");
    private static readonly Utf8Text AnyWords = Utf8Text.Of("#");

    private readonly Node _root = new(isAnyWords: false);

    /// <summary>
    /// The edges of the trie: the child for each parent node and word. One dictionary for the whole trie needs only a fifth of
    /// the memory of one dictionary per node.
    /// </summary>
    private readonly Dictionary<(Node Parent, Utf8Text Word), Node> _children = [];

    public void Add(Binding binding)
    {
        Node node = _root;
        foreach (Utf8Text word in WordsOf(binding.RoutingKey))
        {
            if (!_children.TryGetValue((node, word), out Node? child))
            {
                _children.Add((node, word), child = new Node(word == AnyWords));
                node.ChildCount++;
            }

            node = child;
        }

        (node.Bindings ??= []).Add(binding);
    }

    public void Remove(Binding binding)
    {
        Utf8Text[] words = [.. WordsOf(binding.RoutingKey)];
        var path = new List<Node> { _root };
        foreach (Utf8Text word in words)
        {
            path.Add(_children[(path[^1], word)]);
        }

        path[^1].Bindings!.RemoveAndShrink(binding);
        for (int i = words.Length; i > 0 && path[i].IsEmpty; i--)
        {
            _children.RemoveAndShrink((path[i - 1], words[i - 1]));
            path[i - 1].ChildCount--;
        }
    }

    public void Find(RouteSearch search)
    {
        // The nodes that match the words read so far.
        var reached = new HashSet<Node>();
        Reach(_root, reached);
        foreach (Utf8Text word in WordsOf(search.RoutingKey))
        {
            if (!search.TrySpend((1L + reached.Count) * Work.Visit))
            {
                return;
            }

            var next = new HashSet<Node>();
            foreach (Node node in reached)
            {
                if (node.IsAnyWords)
                {
                    Reach(node, next);
                }

                // Skip the lookup for a word of more than 255 bytes, which can come from the header CC. No binding has such a
                // word, and hashing it for each node would be slow.
                if (word.Bytes.Length <= byte.MaxValue && _children.TryGetValue((node, word), out Node? child))
                {
                    Reach(child, next);
                }

                if (_children.TryGetValue((node, AnyWord), out Node? any))
                {
                    Reach(any, next);
                }
            }

            reached = next;
        }

        search.TrySpend(reached.Count * Work.Visit);
        foreach (Node node in reached)
        {
            if (node.Bindings is not null)
            {
                search.Found.AddRange(node.Bindings);
            }
        }
    }

    /// <summary>Adds a node and the chain of # nodes below it, because # also matches zero words.</summary>
    private void Reach(Node node, HashSet<Node> reached)
    {
        while (reached.Add(node) && _children.TryGetValue((node, AnyWords), out Node? next))
        {
            node = next;
        }
    }

    /// <summary>The words between the dots. An empty text has none.</summary>
    private static IEnumerable<Utf8Text> WordsOf(Utf8Text text)
    {
        ReadOnlyMemory<byte> rest = text.Bytes;
        while (!text.IsEmpty)
        {
            int dot = rest.Span.IndexOf((byte)'.');
            if (dot < 0)
            {
                yield return new Utf8Text(rest);
                yield break;
            }

            yield return new Utf8Text(rest[..dot]);
            rest = rest[(dot + 1)..];
        }
    }

    /// <summary>A node of the trie: the patterns that begin with the same words.</summary>
    /// <param name="isAnyWords">Whether the word of the node is #.</param>
    private sealed class Node(bool isAnyWords)
    {
        public bool IsAnyWords => isAnyWords;

        public int ChildCount { get; set; }

        /// <summary>The bindings whose pattern ends at this node; null until the first such binding is added.</summary>
        public HashSet<Binding>? Bindings { get; set; }

        public bool IsEmpty => ChildCount == 0 && Bindings is not { Count: > 0 };
    }
}
