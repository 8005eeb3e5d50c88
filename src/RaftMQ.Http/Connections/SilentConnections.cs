using RaftMQ.Node.Connections;

namespace RaftMQ.Http.Connections;

/// <summary>
/// Tracks the connections that have sent nothing yet. The oldest is evicted when there are too many, so that silent clients
/// cannot block other clients.
/// </summary>
/// <param name="max">Returns the current limit.</param>
public sealed class SilentConnections(Func<int> max)
{
    private readonly UnfinishedHandshakes _silent = new(max);

    /// <summary>
    /// Waits for the next bytes of a connection. While it waits, the connection counts as silent and may be evicted.
    /// </summary>
    /// <exception cref="OperationCanceledException">No bytes arrived in time.</exception>
    /// <exception cref="IOException">The connection has ended, or was evicted.</exception>
    public async ValueTask<ReadResult> ReadAsync(ConnectionContext connection, CancellationToken timeout)
    {
        PipeReader input = connection.Transport.Input;
        if (input.TryRead(out ReadResult read))
        {
            return read;
        }

        using UnfinishedHandshakes.Entry counted = Add(connection);
        return await input.ReadAsync(timeout);
    }

    /// <summary>Counts a connection as silent until <paramref name="serve"/> has ended.</summary>
    public async Task ServeAsync(ConnectionContext connection, ConnectionDelegate serve)
    {
        using UnfinishedHandshakes.Entry counted = Add(connection);
        await serve(connection);
    }

    private UnfinishedHandshakes.Entry Add(ConnectionContext connection) =>
        _silent.Add(() => connection.Abort(new ConnectionAbortedException("it has said nothing, and others wait")));
}
