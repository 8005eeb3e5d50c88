using System.Net.Security;
using System.Net.Sockets;
using RaftMQ.Bench.Clusters;

namespace RaftMQ.Bench.Flows;

/// <summary>TLS on a non-blocking socket, without a thread. The client waits only for the rest of a record.</summary>
internal sealed class TlsClient : IDisposable
{
    /// <summary>More than <c>SslStream</c> reads at once. So no record stays in its buffer, hidden from a poll.</summary>
    private const int SpareBytes = 128 << 10;
    private static readonly TimeSpan RecordTimeout = TimeSpan.FromMinutes(2);

    private readonly Socket _socket;
    private readonly SslStream _stream;

    /// <param name="encrypted">Gets the bytes that the caller must send.</param>
    /// <exception cref="System.Security.Authentication.AuthenticationException">The system does not trust the broker.</exception>
    public TlsClient(Socket socket, string host, SendBuffer encrypted)
    {
        _socket = socket;
        _stream = new SslStream(
            new Records(socket, encrypted),
            leaveInnerStreamOpen: false,
            (_, certificate, _, errors) => errors == SslPolicyErrors.None || Certificates.IsOwn(certificate));
        socket.Blocking = false;
        _stream.AuthenticateAsClient(host);
    }

    public void Encrypt(SendBuffer clear)
    {
        if (!clear.IsEmpty)
        {
            _stream.Write(clear.Unsent);
            clear.Clear();
        }
    }

    /// <summary>Call this when the socket is readable. Returns 0 if the connection is closed.</summary>
    public int Receive(Span<byte> target)
    {
        int total = 0, count;
        do
        {
            count = _stream.Read(target[total..]);
            total += count;
        }
        while (count > 0 && target.Length - total >= SpareBytes && _socket.Available > 0);
        return total;
    }

    public void Dispose() => _stream.Dispose();

    private sealed class Records(Socket socket, SendBuffer encrypted) : NetworkStream(socket)
    {
        public override void Write(ReadOnlySpan<byte> buffer) => encrypted.Append(buffer);

        public override int Read(Span<byte> buffer)
        {
            while (!buffer.IsEmpty)
            {
                int count = Socket.Receive(buffer, SocketFlags.None, out SocketError error);
                if (error != SocketError.WouldBlock)
                {
                    return count;
                }

                // During the handshake, the broker waits for these bytes.
                if (!encrypted.SendTo(Socket) || !Socket.Poll(RecordTimeout, SelectMode.SelectRead))
                {
                    break;
                }
            }

            return 0;
        }
    }
}
