using System.Net.Sockets;

namespace RaftMQ.Transport.Links;

/// <summary>
/// A socket as a stream whose asynchronous methods block. So the whole handling of a connection
/// runs on one thread, and the kernel wakes exactly this thread when data arrives. Otherwise the
/// kernel wakes an event thread, which wakes a thread of the pool. Each wake-up costs several
/// microseconds between a follower's disk and the leader's answer. Disposing the stream on another
/// thread ends a blocked call.
/// </summary>
internal sealed class BlockingSocketStream(Socket socket) : Stream
{
    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();

        // TLS reads zero bytes before each record, to save memory. That would cost a system call.
        return ValueTask.FromResult(buffer.IsEmpty ? 0 : socket.Receive(buffer.Span));
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        while (!buffer.IsEmpty)
        {
            buffer = buffer[socket.Send(buffer.Span)..];
        }

        return ValueTask.CompletedTask;
    }

    public override int Read(byte[] buffer, int offset, int count) => socket.Receive(buffer.AsSpan(offset, count));

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override void Flush()
    {
    }

    // The base class would continue on the thread pool.
    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            socket.Dispose();
        }

        base.Dispose(disposing);
    }
}
