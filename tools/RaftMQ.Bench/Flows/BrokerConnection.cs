using System.Buffers;
using System.Net.Sockets;
using System.Security.Authentication;
using RaftMQ.Amqp.Wire;
using RaftMQ.Amqp10.Wire;

namespace RaftMQ.Bench.Flows;

/// <summary>
/// A connection on a non-blocking socket. The load shares the cores with the nodes, so it needs a client without threads, tasks
/// or an allocation for each message. Each version of AMQP has a subclass.
/// </summary>
internal abstract class BrokerConnection : IDisposable
{
    public const int MaxFrameBytes = 131_072;

    private static readonly TimeSpan ReplyTimeout = TimeSpan.FromMinutes(2);

    private readonly Socket _socket = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    private readonly Uri _address;
    private readonly byte[] _input;
    private readonly SendBuffer _output = new();

    /// <summary>What the socket gets. Without TLS, this is <see cref="_output"/>.</summary>
    private readonly SendBuffer _wire;
    private TlsClient? _tls;
    private ReadOnlySequence<byte> _unread;

    /// <param name="inputBytes">At least the size of the largest frame that will arrive.</param>
    protected BrokerConnection(Uri address, int inputBytes) =>
        (_address, _input, _wire) = (address, new byte[inputBytes], address.Scheme == "amqps" ? new() : _output);

    /// <summary>Call <see cref="Flush"/> first.</summary>
    public PollEntry PollEntry => new((int)_socket.Handle, (short)(Native.Readable | (_wire.IsEmpty ? 0 : Native.Writable)));

    protected string Name => $"{_address.Host}:{Port}";

    protected string VirtualHost => _address.AbsolutePath.Length > 1 ? Uri.UnescapeDataString(_address.AbsolutePath[1..]) : "/";

    /// <summary>The response of the SASL mechanism PLAIN.</summary>
    protected string PlainLogin => string.Concat(
        (_address.UserInfo.Length > 0 ? _address.UserInfo : "guest:guest").Split(':', 2)
        .Select(part => $"\0{Uri.UnescapeDataString(part)}"));

    protected ref ReadOnlySequence<byte> Unread => ref _unread;

    private bool IsTls => _wire != _output;

    private int Port => _address.Port >= 0 ? _address.Port : IsTls ? 5671 : 5672;

    /// <summary>Copies bytes to the send buffer. The caller may change the returned copy until the next call.</summary>
    public Span<byte> Append(ReadOnlySpan<byte> bytes) => _output.Append(bytes);

    /// <summary>Sends as much as the socket accepts now.</summary>
    public void Flush()
    {
        _tls?.Encrypt(_output);
        RequireOpen(_wire.SendTo(_socket));
    }

    /// <summary>Reads what has arrived. Call this when the socket is readable. Earlier frames become invalid.</summary>
    public void Receive()
    {
        int kept = (int)_unread.Length;
        _unread.CopyTo(_input);
        SocketError error = SocketError.Success;
        int count = _tls?.Receive(_input.AsSpan(kept)) ?? _socket.Receive(_input.AsSpan(kept), SocketFlags.None, out error);
        RequireOpen(count > 0 || error == SocketError.WouldBlock);
        _unread = new ReadOnlySequence<byte>(_input, 0, kept + count);
    }

    /// <summary>Waits until the socket has sent or received something. Returns false if that takes too long.</summary>
    public bool TryExchange(TimeSpan timeout)
    {
        Flush();
        bool isSent = _wire.IsEmpty;
        if (!_socket.Poll(timeout, isSent ? SelectMode.SelectRead : SelectMode.SelectWrite))
        {
            return false;
        }

        if (isSent || _socket.Available > 0)
        {
            Receive();
        }

        return true;
    }

    /// <summary>Closes the connection in order, so that the broker has got all acknowledgements.</summary>
    public abstract void Close();

    public void Dispose()
    {
        _tls?.Dispose();
        _socket.Dispose();
    }

    /// <param name="open">The handshake of the protocol.</param>
    protected void Connect(Action open)
    {
        try
        {
            _socket.Connect(_address.IdnHost, Port);
            _tls = IsTls ? new TlsClient(_socket, _address.IdnHost, _wire) : null;
            _socket.Blocking = false;
            open();
        }
        catch (Exception failure) when (failure
            is SocketException or IOException or AuthenticationException or BenchFailedException or AmqpException
            or Amqp10Exception)
        {
            _socket.Dispose();
            throw new BenchFailedException($"cannot connect to {Name}: {failure.Message}");
        }
    }

    /// <param name="awaited">The frame that the error names.</param>
    protected void Exchange<T>(T awaited)
    {
        if (!TryExchange(ReplyTimeout))
        {
            throw new BenchFailedException($"{Name} has not sent {awaited} within {ReplyTimeout.TotalSeconds} s");
        }
    }

    private void RequireOpen(bool isOpen)
    {
        if (!isOpen)
        {
            throw new BenchFailedException($"{Name} has closed the connection");
        }
    }
}
