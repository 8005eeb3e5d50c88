using Microsoft.AspNetCore.Connections;

namespace RaftMQ.Amqp.Connections;

/// <summary>
/// Limits the connections that have not logged in yet. One too many closes the oldest, so strangers
/// who connect and stay silent cannot keep users out.
/// </summary>
/// <param name="limit">The most connections.</param>
internal sealed class UnfinishedHandshakes(int limit)
{
    private readonly Lock _gate = new();
    private readonly LinkedList<ConnectionContext> _oldestFirst = [];

    /// <summary>Counts a connection until it is given to <see cref="Remove"/>.</summary>
    public LinkedListNode<ConnectionContext> Add(ConnectionContext connection)
    {
        LinkedListNode<ConnectionContext> added;
        ConnectionContext? oldest = null;
        lock (_gate)
        {
            added = _oldestFirst.AddLast(connection);
            if (_oldestFirst.Count > limit)
            {
                oldest = _oldestFirst.First!.Value;
                _oldestFirst.RemoveFirst();
            }
        }

        oldest?.Abort(new ConnectionAbortedException("too many clients have not logged in"));
        return added;
    }

    /// <summary>The client has logged in, or has gone. May be called twice.</summary>
    public void Remove(LinkedListNode<ConnectionContext> added)
    {
        lock (_gate)
        {
            added.List?.Remove(added);
        }
    }
}
