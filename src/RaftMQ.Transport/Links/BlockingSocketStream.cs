namespace RaftMQ.Transport.Links;

/// <summary>
/// A socket stream whose asynchronous methods block. So one thread handles the whole connection, and the kernel wakes exactly
/// that thread when data arrives. With real asynchronous I/O, the kernel wakes an event thread, which then wakes a pool thread.
/// Each wake-up would delay the leader's response to the client by several microseconds. Disposing the stream on another thread
/// ends a blocked call.
/// </summary>
/// <remarks>The base class does not own the socket, because it would shut the connection down before it closes it.</remarks>
internal sealed class BlockingSocketStream(Socket socket) : NetworkStream(socket, ownsSocket: false)
{
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();

        // TLS does a zero-byte read before each record, to save memory. Skip the system call for that read.
        return ValueTask.FromResult(buffer.IsEmpty ? 0 : Socket.Receive(buffer.Span));
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        while (!buffer.IsEmpty)
        {
            buffer = buffer[Socket.Send(buffer.Span)..];
        }

        return ValueTask.CompletedTask;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            Socket.Dispose();
        }

        base.Dispose(disposing);
    }
}
