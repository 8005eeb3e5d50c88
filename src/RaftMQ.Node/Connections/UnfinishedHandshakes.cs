namespace RaftMQ.Node.Connections;

/// <summary>
/// Limits the connections of a port that have not completed their first step: the first bytes, a handshake or a login. One too
/// many closes the oldest, so strangers who connect and stay silent cannot keep others out. All members may be called from any
/// thread.
/// </summary>
/// <param name="max">The most connections at a time, as of now.</param>
public sealed class UnfinishedHandshakes(Func<int> max)
{
    private readonly LinkedList<Action> _oldestFirst = [];

    /// <summary>Counts a connection until the result is disposed.</summary>
    /// <param name="close">Closes the connection if it has to give way to a newer one.</param>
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

        /// <summary>Counts the connection no longer. It may be called more than once.</summary>
        public void Dispose()
        {
            lock (_all)
            {
                _own.List?.Remove(_own);
            }
        }
    }
}
