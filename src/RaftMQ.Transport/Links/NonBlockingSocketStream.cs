namespace RaftMQ.Transport.Links;

/// <summary>
/// The socket stream below TLS on an outgoing connection. A synchronous write never blocks: it sends what the operating system
/// accepts, and the rest is sent in the background. So the replica's thread can encrypt and send a message itself. Only one write
/// may be in progress at a time.
/// </summary>
/// <param name="socket">Must be set to non-blocking before the first synchronous write.</param>
internal sealed class NonBlockingSocketStream(Socket socket) : NetworkStream(socket, ownsSocket: true)
{
    private Task _rest = Task.CompletedTask;

    /// <summary>Whether the operating system has accepted all bytes written so far.</summary>
    public bool IsIdle => _rest.IsCompleted;

    /// <summary>Passes bytes to the operating system without waiting.</summary>
    /// <returns>
    /// The number of bytes accepted. A failed connection returns 0; the next asynchronous write detects the failure.
    /// </returns>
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
            // Some bytes may not have been sent, and later data must not follow such a gap. So close the socket. The reader will
            // detect the closed socket.
            Socket.Dispose();
        }
    }
}
