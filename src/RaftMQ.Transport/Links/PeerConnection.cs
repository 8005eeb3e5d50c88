using System.Diagnostics;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using RaftMQ.Transport.Codec;
using RaftMQ.Transport.Handshakes;
using RaftMQ.Transport.Tls;

namespace RaftMQ.Transport.Links;

/// <summary>
/// One connection in either direction: a stream, a receiver that splits it into frames, and the
/// times by which <see cref="ConnectionWatch"/> sees that it no longer responds.
/// <see cref="Close"/> may be called on any thread, and ends the read and the write in progress.
/// </summary>
internal sealed class PeerConnection : IDisposable
{
    /// <summary>The largest write, so that a slow connection still shows progress.</summary>
    private const int MaxWriteBytes = 256 * 1024;

    private const string UnknownAddress = "an unknown address";

    private readonly Stream _stream;
    private readonly PeerCertificates? _certificates;
    private readonly ConnectionWatch _watch;
    private readonly CancellationTokenSource _closing;
    private readonly long _opened = Stopwatch.GetTimestamp();
    private long _writeBegan;
    private long _partialFrameSince;
    private volatile bool _isHandshakeDone;
    private string? _closedBecause;

    public PeerConnection(
        Stream stream, EndPoint? remote, ConnectionWatch watch, CancellationToken cancellation,
        PeerCertificates? certificates = null)
    {
        _stream = stream;
        _certificates = certificates;
        Tls = certificates is null ? null : new SslStream(stream, leaveInnerStreamOpen: true);
        _watch = watch;
        _closing = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Remote = Describe(remote);
        Receiver = new FrameReceiver(Tls ?? stream, HandshakeMessage.MaxFrameBytes);
        watch.Add(this);
    }

    /// <summary>The address of the other end, for log lines.</summary>
    public string Remote { get; }

    public FrameReceiver Receiver { get; }

    /// <summary>The encryption on top of the stream; null for clear text.</summary>
    public SslStream? Tls { get; }

    /// <summary>The reason for closing, or null while the connection is open.</summary>
    public string? ClosedBecause => Volatile.Read(ref _closedBecause);

    /// <summary>
    /// Whether the other side closed the connection in order (FIN) while this node still read from
    /// it. The system does that for a process that ends, if the process has read everything. A
    /// firewall resets the connection or lets it time out. Windows resets it in both cases.
    /// </summary>
    public bool WasClosedByPeer { get; private set; }

    public TimeSpan Age => Stopwatch.GetElapsedTime(_opened);

    /// <summary>Performs the handshake of TLS, if the connection has it.</summary>
    /// <returns>Null if the protocol may begin; otherwise why not, and what to do.</returns>
    public Task<string?> AuthenticateAsync(bool isServer) =>
        _certificates is null ? Task.FromResult<string?>(null)
        : new PeerTls(_certificates).AuthenticateAsync(Tls!, isServer, _closing.Token);

    /// <summary>Ends the handshake. From now on larger frames are accepted.</summary>
    public void EndHandshake(int maxFrameBytes)
    {
        Receiver.MaxFrameBytes = maxFrameBytes;
        _isHandshakeDone = true;
    }

    /// <summary>Reads more data. If that fails, the connection is closed.</summary>
    /// <returns>False at the end of the stream.</returns>
    public async ValueTask<bool> FillAsync()
    {
        Volatile.Write(ref _partialFrameSince, Receiver.HasPartialFrame ? Stopwatch.GetTimestamp() : 0);
        try
        {
            bool more = await Receiver.FillAsync(_closing.Token).ConfigureAwait(false);
            Volatile.Write(ref _partialFrameSince, 0);
            WasClosedByPeer = !more && ClosedBecause is null;
            return more;
        }
        catch (Exception failure) when (failure is IOException or SocketException)
        {
            // TLS throws if the stream ends within a record.
            WasClosedByPeer = ClosedBecause is null && (failure.GetBaseException() is not SocketException broken
                || (broken.SocketErrorCode == SocketError.ConnectionReset && OperatingSystem.IsWindows()));
            Close((failure.InnerException ?? failure).Message);
            throw;
        }
    }

    /// <summary>Reads the other node's preamble.</summary>
    /// <returns>Null at the end of the stream.</returns>
    /// <exception cref="PeerProtocolException">The other end is not a node.</exception>
    public async ValueTask<(bool Known, ushort Version)?> ReadPreambleAsync()
    {
        while (true)
        {
            if (Receiver.TryTake(Preamble.Size, out ReadOnlySpan<byte> bytes))
            {
                bool known = Preamble.TryRead(bytes, out ushort version);
                return (known, version);
            }

            if (!await FillAsync().ConfigureAwait(false))
            {
                return null;
            }
        }
    }

    /// <summary>Reads a message of the handshake.</summary>
    /// <returns>Null at the end of the stream.</returns>
    /// <exception cref="PeerProtocolException">Other data arrived.</exception>
    public async ValueTask<HandshakeMessage?> ReadHandshakeMessageAsync()
    {
        while (true)
        {
            if (Receiver.TryTakeFrame(out FrameHeader header, out ReadOnlySpan<byte> body))
            {
                return HandshakeMessage.Read(header, body);
            }

            if (!await FillAsync().ConfigureAwait(false))
            {
                return null;
            }
        }
    }

    public async ValueTask WriteAsync(ReadOnlyMemory<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            ReadOnlyMemory<byte> slice = bytes[..Math.Min(bytes.Length, MaxWriteBytes)];
            Volatile.Write(ref _writeBegan, Stopwatch.GetTimestamp());
            await (Tls ?? _stream).WriteAsync(slice, _closing.Token).ConfigureAwait(false);
            bytes = bytes[slice.Length..];
        }

        Volatile.Write(ref _writeBegan, 0);
    }

    /// <summary>Closes the connection if a handshake, a write or a frame takes too long.</summary>
    public void CloseIfStalled(PeerTimeouts timeouts)
    {
        if (!_isHandshakeDone && Age > timeouts.Handshake)
        {
            Close($"the handshake took longer than {timeouts.Handshake.TotalSeconds} s");
        }
        else if (HasExceeded(Volatile.Read(ref _writeBegan), timeouts.Stall))
        {
            Close($"nothing could be written for {timeouts.Stall.TotalSeconds} s");
        }
        else if (HasExceeded(Volatile.Read(ref _partialFrameSince), timeouts.Stall))
        {
            Close($"the rest of a frame did not arrive within {timeouts.Stall.TotalSeconds} s");
        }
    }

    /// <summary>Closes the connection. Only the first reason is kept.</summary>
    public void Close(string reason)
    {
        if (Interlocked.CompareExchange(ref _closedBecause, reason, null) is null)
        {
            _watch.Remove(this);
            try
            {
                _closing.Cancel();
            }
            catch (ObjectDisposedException)
            {
                // The thread that reads has just disposed the connection.
            }

            _stream.Dispose();
        }
    }

    /// <summary>
    /// Closes the connection and releases its buffer. Only the thread that reads may call this,
    /// after its last read.
    /// </summary>
    public void Dispose()
    {
        Close("it ended");

        // Another thread may be closing the connection right now. The stream must be closed when
        // this method returns.
        _stream.Dispose();
        Tls?.Dispose();
        Receiver.Dispose();
        _closing.Dispose();
    }

    /// <summary>Whether an exception only means that the connection has ended.</summary>
    public static bool IsEnd(Exception exception) =>
        exception is IOException or SocketException or ObjectDisposedException or OperationCanceledException
            or AuthenticationException;

    /// <summary>
    /// Formats an address. A dual-stack socket reports IPv4 addresses as ::ffff:10.0.0.2.
    /// </summary>
    private static string Describe(EndPoint? remote) => remote switch
    {
        IPEndPoint { Address.IsIPv4MappedToIPv6: true } mapped =>
            new IPEndPoint(mapped.Address.MapToIPv4(), mapped.Port).ToString(),
        _ => remote?.ToString() ?? UnknownAddress,
    };

    private static bool HasExceeded(long since, TimeSpan limit) => since != 0 && Stopwatch.GetElapsedTime(since) > limit;
}
