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

    /// <summary>Counts each connection from its first byte until it has logged in.</summary>
    public ConnectionDelegate Count(ConnectionDelegate next) => async connection =>
    {
        ConnectionContext? oldest = null;
        lock (_gate)
        {
            connection.Features.Set(_oldestFirst.AddLast(connection));
            if (_oldestFirst.Count > limit)
            {
                oldest = _oldestFirst.First!.Value;
                _oldestFirst.RemoveFirst();
            }
        }

        oldest?.Abort(new ConnectionAbortedException("too many clients have not logged in"));
        try
        {
            await next(connection);
        }
        finally
        {
            Remove(connection);
        }
    };

    /// <summary>The client has logged in, or has gone.</summary>
    public void Remove(ConnectionContext connection)
    {
        lock (_gate)
        {
            if (connection.Features.Get<LinkedListNode<ConnectionContext>>() is { List: not null } counted)
            {
                _oldestFirst.Remove(counted);
            }
        }
    }
}
