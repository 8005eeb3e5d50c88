using System.Collections;
using System.Diagnostics.CodeAnalysis;

namespace RaftMQ.Consensus;

/// <summary>
/// A small map from node ids to values. Enumeration is in id order and does not allocate, because every step enumerates the map.
/// </summary>
public sealed class NodeMap<T> : IReadOnlyCollection<T>
{
    private readonly List<NodeId> _nodes = [];
    private readonly List<T> _values = [];

    public int Count => _nodes.Count;

    public T this[NodeId node]
    {
        set
        {
            int at = _nodes.BinarySearch(node);
            if (at >= 0)
            {
                _values[at] = value;
                return;
            }

            _nodes.Insert(~at, node);
            _values.Insert(~at, value);
        }
    }

    public bool TryGetValue(NodeId node, [MaybeNullWhen(false)] out T value)
    {
        int at = _nodes.IndexOf(node);
        value = at >= 0 ? _values[at] : default;
        return at >= 0;
    }

    public bool Contains(NodeId node) => _nodes.Contains(node);

    public void Remove(NodeId node)
    {
        int at = _nodes.IndexOf(node);
        if (at >= 0)
        {
            _nodes.RemoveAt(at);
            _values.RemoveAt(at);
        }
    }

    public void Clear()
    {
        _nodes.Clear();
        _values.Clear();
    }

    public List<T>.Enumerator GetEnumerator() => _values.GetEnumerator();

    IEnumerator<T> IEnumerable<T>.GetEnumerator() => GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
