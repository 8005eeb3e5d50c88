using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;

namespace RaftMQ.Http.Connections;

/// <summary>
/// Connections that have sent nothing yet. When there are too many, the oldest is closed. So silent
/// clients cannot block other clients.
/// </summary>
/// <param name="max">The most at a time, as of now.</param>
public sealed class SilentConnections(Func<int> max)
{
    private readonly LinkedList<ConnectionContext> _oldestFirst = new();

    /// <summary>Waits for bytes.</summary>
    /// <exception cref="OperationCanceledException">None came in time.</exception>
    /// <exception cref="IOException">The connection has ended, or was closed for a newer
    /// one.</exception>
    public async ValueTask<ReadResult> ReadAsync(ConnectionContext connection, CancellationToken patience)
    {
        PipeReader input = connection.Transport.Input;
        if (input.TryRead(out ReadResult read))
        {
            return read;
        }

        LinkedListNode<ConnectionContext> place = Add(connection);
        try
        {
            return await input.ReadAsync(patience);
        }
        finally
        {
            Remove(place);
        }
    }

    /// <summary>Counts a connection as silent until <paramref name="serve"/> has ended.</summary>
    public async Task ServeAsync(ConnectionContext connection, ConnectionDelegate serve)
    {
        LinkedListNode<ConnectionContext> place = Add(connection);
        try
        {
            await serve(connection);
        }
        finally
        {
            Remove(place);
        }
    }

    private LinkedListNode<ConnectionContext> Add(ConnectionContext connection)
    {
        ConnectionContext? oldest = null;
        LinkedListNode<ConnectionContext> place;
        lock (_oldestFirst)
        {
            if (_oldestFirst.Count >= max())
            {
                oldest = _oldestFirst.First!.Value;
                _oldestFirst.RemoveFirst();
            }

            place = _oldestFirst.AddLast(connection);
        }

        oldest?.Abort(new ConnectionAbortedException("it has said nothing, and others wait"));
        return place;
    }

    private void Remove(LinkedListNode<ConnectionContext> place)
    {
        lock (_oldestFirst)
        {
            if (place.List is not null)
            {
                _oldestFirst.Remove(place);
            }
        }
    }
}
