namespace RaftMQ.Node.Connections;

/// <summary>
/// Limits the number of connections on a port that have not completed their first step (sending the first bytes, a handshake or a
/// login). At the limit, a new connection evicts the oldest connection. So connections that stay silent cannot keep real clients
/// out. All members are thread-safe.
/// </summary>
/// <param name="max">Returns the current limit.</param>
public sealed class UnfinishedHandshakes(Func<int> max)
{
    private readonly LinkedList<Action> _oldestFirst = [];

    /// <summary>Counts a connection until the returned entry is disposed.</summary>
    /// <param name="close">Closes the connection when it is evicted.</param>
    public Entry Add(Action close)
    {
        Action? closeOldest = null;
        LinkedListNode<Action> added;
        lock (_oldestFirst)
        {
            if (_oldestFirst.Count >= max() && _oldestFirst.First is { } oldest)
            {
                closeOldest = oldest.Value;
                _oldestFirst.Remove(oldest);
            }

            added = _oldestFirst.AddLast(close);
        }

        closeOldest?.Invoke();
        return new Entry(_oldestFirst, added);
    }

    /// <summary>A connection that is counted.</summary>
    public sealed class Entry : IDisposable
    {
        private readonly LinkedList<Action> _all;
        private readonly LinkedListNode<Action> _own;

        internal Entry(LinkedList<Action> all, LinkedListNode<Action> own) => (_all, _own) = (all, own);

        /// <summary>Stops counting the connection. Idempotent.</summary>
        public void Dispose()
        {
            lock (_all)
            {
                _own.List?.Remove(_own);
            }
        }
    }
}
