namespace RaftMQ.Server.Ports;

/// <summary>
/// Keeps the last bytes of a client whose connection is reset. An MQTT client closes its socket right after DISCONNECT, and that
/// is a reset if a reply is still on its way. Kestrel then throws away the bytes that the handler has not read yet, so the node
/// would publish the will of a client that has left in order.
/// </summary>
internal static class ReadAhead
{
    private const int MaxBytes = 16 * 1024;

    /// <summary>
    /// The handler continues on the thread that has received the bytes, so the copy costs no further work item.
    /// </summary>
    private static readonly PipeOptions Options = new(
        readerScheduler: PipeScheduler.Inline, pauseWriterThreshold: MaxBytes, resumeWriterThreshold: MaxBytes / 2,
        useSynchronizationContext: false);

    public static ConnectionDelegate Around(ConnectionDelegate next) => async connection =>
    {
        var pipe = new Pipe(Options);
        IDuplexPipe socket = connection.Transport;
        connection.Transport = new Pipes(pipe.Reader, socket.Output);
        Task copying = CopyAsync(socket.Input, pipe.Writer, connection.Features.Get<FairReader>());
        try
        {
            await next(connection);
        }
        finally
        {
            await pipe.Reader.CompleteAsync();
            socket.Input.CancelPendingRead();
            await copying;
            connection.Transport = socket;
        }
    };

    private static async Task CopyAsync(PipeReader socket, PipeWriter handler, FairReader? belowTls)
    {
        try
        {
            for (bool goesOn = true; goesOn;)
            {
                belowTls?.Time?.Enter();
                ReadResult read = await socket.ReadAsync();
                foreach (ReadOnlyMemory<byte> piece in read.Buffer)
                {
                    handler.Write(piece.Span);
                }

                socket.AdvanceTo(read.Buffer.End);
                goesOn = !(await handler.FlushAsync()).IsCompleted && read is { IsCompleted: false, IsCanceled: false };
            }
        }
        catch (Exception error) when (Connections.ClientConnection.IsDisconnect(error))
        {
            // The handler gets what has arrived, and then the end of the input.
        }
        finally
        {
            await handler.CompleteAsync();
        }
    }
}
