using System.Net.Sockets;

namespace RaftMQ.Bench.Flows;

/// <summary>The bytes that a non-blocking socket has not accepted yet.</summary>
internal sealed class SendBuffer
{
    private byte[] _bytes = new byte[4096];
    private int _sent;
    private int _written;

    public ReadOnlySpan<byte> Unsent => _bytes.AsSpan(_sent.._written);

    public bool IsEmpty => _sent == _written;

    /// <summary>The caller may change the returned copy until the next call.</summary>
    public Span<byte> Append(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length > _bytes.Length - _written)
        {
            int unsent = _written - _sent;
            byte[] target = unsent + bytes.Length > _bytes.Length / 2 ? new byte[2 * (unsent + bytes.Length)] : _bytes;
            Unsent.CopyTo(target);
            (_bytes, _sent, _written) = (target, 0, unsent);
        }

        Span<byte> copy = _bytes.AsSpan(_written, bytes.Length);
        bytes.CopyTo(copy);
        _written += bytes.Length;
        return copy;
    }

    public void Clear() => (_sent, _written) = (0, 0);

    /// <summary>Sends as much as the socket accepts now. Returns false if the connection is closed.</summary>
    public bool SendTo(Socket socket)
    {
        SocketError error = SocketError.Success;
        _sent += IsEmpty ? 0 : socket.Send(Unsent, SocketFlags.None, out error);
        if (IsEmpty)
        {
            Clear();
        }

        return error is SocketError.Success or SocketError.WouldBlock;
    }
}
