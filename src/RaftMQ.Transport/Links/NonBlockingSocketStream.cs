using System.Net.Sockets;

namespace RaftMQ.Transport.Links;

/// <summary>
/// The socket under the TLS of an outgoing connection. A synchronous write never waits: it sends
/// what the system accepts, and the rest follows in the background. So the replica's thread can
/// encrypt and send a message itself. Only one write may be in progress at a time.
/// </summary>
/// <param name="socket">It must be set to non-blocking before the first synchronous write.</param>
internal sealed class NonBlockingSocketStream(Socket socket) : NetworkStream(socket, ownsSocket: true)
{
    private Task _rest = Task.CompletedTask;

    /// <summary>Whether the system has accepted all bytes so far.</summary>
    public bool IsIdle => _rest.IsCompleted;

    /// <summary>Passes bytes to the operating system without waiting.</summary>
    /// <returns>The number of bytes accepted. Also 0 if the connection has failed: the next
    /// asynchronous write notices that.</returns>
    public int SendNow(ReadOnlySpan<byte> bytes)
    {
        try
        {
            int sent = Socket.Send(bytes, SocketFlags.None, out SocketError error);
            return error == SocketError.Success ? sent : 0;
        }
        catch (ObjectDisposedException)
        {
            return 0;
        }
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        int sent = IsIdle ? SendNow(buffer) : 0;
        if (sent < buffer.Length)
        {
            _rest = SendRestAsync(_rest, buffer[sent..].ToArray());
        }
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        IsIdle ? base.WriteAsync(buffer, cancellationToken) : WriteAfterAsync(_rest, buffer, cancellationToken);

    private async ValueTask WriteAfterAsync(Task earlier, ReadOnlyMemory<byte> bytes, CancellationToken cancellation)
    {
        await earlier.ConfigureAwait(false);
        await base.WriteAsync(bytes, cancellation).ConfigureAwait(false);
    }

    private async Task SendRestAsync(Task earlier, byte[] rest)
    {
        try
        {
            await WriteAfterAsync(earlier, rest, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception end) when (PeerConnection.IsEnd(end))
        {
            // Nothing may follow a gap. The reader notices that the socket is closed.
            Socket.Dispose();
        }
    }
}
