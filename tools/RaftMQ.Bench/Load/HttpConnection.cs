using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;

namespace RaftMQ.Bench.Load;

/// <summary>An HTTP response. The body is valid until the next request.</summary>
/// <param name="IsLast">Whether the server closes the connection after this response.</param>
internal readonly record struct ParsedResponse(int Status, ReadOnlyMemory<byte> Body, bool IsLast);

/// <summary>
/// One HTTP/1.1 keep-alive connection with blocking calls. It parses only status line, Content-Length and body, so that the load
/// generator uses little processor time.
/// </summary>
internal sealed class HttpConnection : IDisposable
{
    private readonly Socket _socket;
    private readonly SslStream? _tls;
    private byte[] _buffer = new byte[16 * 1024];
    private int _end;

    /// <summary>Connects to a port of this machine.</summary>
    /// <exception cref="SocketException">Nobody listens.</exception>
    public HttpConnection(int port, TimeSpan timeout)
    {
        _socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
        {
            NoDelay = true,
            SendTimeout = (int)timeout.TotalMilliseconds,
            ReceiveTimeout = (int)timeout.TotalMilliseconds,
        };
        try
        {
            _socket.Connect(new IPEndPoint(IPAddress.Loopback, port));
            _tls = TlsPorts.Open(_socket, port);
        }
        catch
        {
            _socket.Dispose();
            throw;
        }
    }

    /// <summary>Encodes a request.</summary>
    public static byte[] Request(
        string method, string target, string? json = null, string? idempotencyKey = null, string headerLines = "")
    {
        byte[] body = Encoding.UTF8.GetBytes(json ?? "");
        string key = idempotencyKey is null ? "" : $"Idempotency-Key: {idempotencyKey}\r\n";
        string content = json is null ? "" : $"Content-Type: application/json\r\nContent-Length: {body.Length}\r\n";
        string head = $"{method} {target} HTTP/1.1\r\nHost: localhost\r\n{headerLines}{key}{content}\r\n";
        return [.. Encoding.ASCII.GetBytes(head), .. body];
    }

    /// <summary>Sends a request and waits for the response.</summary>
    /// <exception cref="SocketException">The connection failed or timed out. The outcome of the request is unknown.</exception>
    /// <exception cref="IOException">The server closed the connection, or the response cannot be parsed.</exception>
    public ParsedResponse Exchange(ReadOnlySpan<byte> request)
    {
        Send(request);
        return ReadResponse();
    }

    /// <summary>Sends a request without waiting for the response.</summary>
    public void Send(ReadOnlySpan<byte> request)
    {
        _tls?.Write(request);
        while (_tls is null && !request.IsEmpty)
        {
            request = request[_socket.Send(request)..];
        }
    }

    /// <summary>Waits for the response to the request that <see cref="Send"/> has sent.</summary>
    public ParsedResponse ReadResponse()
    {
        _end = 0;
        int headEnd = ReceiveHead();
        ReadOnlySpan<byte> head = _buffer.AsSpan(0, headEnd);
        if (!head.StartsWith("HTTP/1.1 "u8))
        {
            throw new IOException("the response is not HTTP/1.1");
        }

        int status = int.Parse(head.Slice(9, 3), NumberStyles.None, CultureInfo.InvariantCulture);
        int length = ContentLength(head);
        while (_end < headEnd + length)
        {
            Receive();
        }

        return new ParsedResponse(
            status,
            _buffer.AsMemory(headEnd, length),
            _buffer.AsSpan(0, headEnd).IndexOf("\r\nConnection: close\r\n"u8) >= 0);
    }

    /// <summary>Whether the server has closed the connection since the last response.</summary>
    public bool IsClosed => _socket.Poll(0, SelectMode.SelectRead) && _socket.Available == 0;

    public void Dispose()
    {
        _tls?.Dispose();
        _socket.Dispose();
    }

    private int ReceiveHead()
    {
        while (true)
        {
            int end = _buffer.AsSpan(0, _end).IndexOf("\r\n\r\n"u8);
            if (end >= 0)
            {
                return end + 4;
            }

            Receive();
        }
    }

    private void Receive()
    {
        if (_end == _buffer.Length)
        {
            const int LargestResponse = 16 * 1024 * 1024;
            if (_buffer.Length >= LargestResponse)
            {
                throw new IOException("the response is too large");
            }

            Array.Resize(ref _buffer, _buffer.Length * 2);
        }

        int received = _tls?.Read(_buffer.AsSpan(_end)) ?? _socket.Receive(_buffer.AsSpan(_end));
        if (received == 0)
        {
            throw new IOException("the server closed the connection");
        }

        _end += received;
    }

    private static int ContentLength(ReadOnlySpan<byte> head)
    {
        ReadOnlySpan<byte> name = "\r\nContent-Length: "u8;
        int at = head.IndexOf(name);
        if (at < 0)
        {
            throw new IOException("the response has no Content-Length");
        }

        ReadOnlySpan<byte> value = head[(at + name.Length)..];
        return int.Parse(value[..value.IndexOf((byte)'\r')], NumberStyles.None, CultureInfo.InvariantCulture);
    }
}
