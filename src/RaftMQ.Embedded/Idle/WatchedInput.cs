using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;

namespace RaftMQ.Embedded.Idle;

/// <summary>The connections of clients to one node, or to the load balancers. Thread-safe.</summary>
internal sealed class WatchedInputs
{
    private static readonly AsyncLocal<WatchedInput?> OfRequest = new();

    private readonly ConcurrentDictionary<WatchedInput, byte> _open = [];

    /// <summary>Says that the current HTTP request now waits for a message, and so is no work in progress.</summary>
    public static void ExcuseRequest() => OfRequest.Value?.IsExcused = true;

    /// <summary>HTTP middleware. A read of events or of a stream may last for a long time, and changes nothing.</summary>
    public static async Task ExcuseReadsAsync(HttpContext context, RequestDelegate next)
    {
        WatchedInput input = OfRequest.Value = context.Features.Get<WatchedInput>()!;
        input.IsExcused = context.Request.Path.StartsWithSegments("/v1", StringComparison.Ordinal, out PathString rest)
            && (HttpMethods.IsGet(context.Request.Method) || rest.Value?.Split('/') is ["", "queues", _, "read"]);
        try
        {
            await next(context);
        }
        finally
        {
            input.IsExcused = false;
        }
    }

    /// <summary>The address of a client whose bytes are not handled yet; null if there is none.</summary>
    /// <param name="ignored">The addresses of clients that do not count, as their nodes see them.</param>
    public EndPoint? FindBusy(IReadOnlySet<EndPoint?> ignored) =>
        _open.Keys.FirstOrDefault(input => input.IsBusy && !ignored.Contains(input.ForwardedFrom ?? input.Remote))?.Remote;

    /// <summary>Connection middleware. It must come first, because it compares its bytes with those of the socket.</summary>
    public ConnectionDelegate Watch(ConnectionDelegate next) => connection => WatchAsync(
        connection.Features.Get<IConnectionSocketFeature>()!.Socket, connection.RemoteEndPoint, connection.Transport.Input,
        input =>
        {
            connection.Features.Set(input);
            connection.Transport = new Pipes(input, connection.Transport.Output);
            return next(connection);
        });

    public async Task WatchAsync(Socket socket, EndPoint? remote, PipeReader reader, Func<WatchedInput, Task> serve)
    {
        var input = new WatchedInput(socket, remote, reader);
        _open.TryAdd(input, 0);
        try
        {
            await serve(input).ConfigureAwait(false);
        }
        finally
        {
            _open.TryRemove(input, out _);
        }
    }

    private sealed record Pipes(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}

/// <summary>
/// Knows whether the reader of a socket has handled all bytes that have arrived. A reader has handled its bytes when it asks for
/// more and has to wait.
/// </summary>
internal sealed class WatchedInput(Socket socket, EndPoint? remote, PipeReader reader) : PipeReader
{
    /// <summary>The option TCP_INFO of Linux, and the place of <c>tcpi_bytes_received</c> in it (tcp(7), RFC 4898).</summary>
    private const int TcpInfo = 11;
    private const int BytesReceivedOffset = 128;

    private ReadOnlySequence<byte> _buffer;
    private long _consumedBytes;
    private long _readBytes;
    private long _handledBytes;
    private volatile bool _isExcused;

    public EndPoint? Remote => remote;

    /// <summary>At a load balancer: the address under which the node knows this client.</summary>
    public EndPoint? ForwardedFrom { get; set; }

    /// <summary>While this is true, the connection is not busy.</summary>
    public bool IsExcused
    {
        set => _isExcused = value;
    }

    /// <summary>Thread-safe.</summary>
    public bool IsBusy => !_isExcused && ArrivedBytes() > Volatile.Read(ref _handledBytes);

    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        ValueTask<ReadResult> read = reader.ReadAsync(cancellationToken);
        return read.IsCompletedSuccessfully ? new(Count(read.Result)) : WaitAsync(read);
    }

    public override bool TryRead(out ReadResult result)
    {
        if (!reader.TryRead(out result))
        {
            return false;
        }

        Count(result);
        return true;
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        _consumedBytes += _buffer.Slice(0, consumed).Length;
        _buffer = default;
        reader.AdvanceTo(consumed, examined);
    }

    public override void CancelPendingRead() => reader.CancelPendingRead();

    public override void Complete(Exception? exception = null) => reader.Complete(exception);

    private async ValueTask<ReadResult> WaitAsync(ValueTask<ReadResult> read)
    {
        Volatile.Write(ref _handledBytes, _readBytes);
        return Count(await read.ConfigureAwait(false));
    }

    /// <summary>The end of the input counts as one byte, as in TCP. So the connection is busy until it has ended.</summary>
    private ReadResult Count(ReadResult read)
    {
        _buffer = read.Buffer;
        Volatile.Write(ref _readBytes, _consumedBytes + _buffer.Length + (read.IsCompleted ? 1 : 0));
        return read;
    }

    /// <summary>
    /// The count of Linux is exact. The other count misses the bytes that are just on their way from the socket to the reader.
    /// </summary>
    private long ArrivedBytes()
    {
        try
        {
            Span<byte> info = stackalloc byte[BytesReceivedOffset + sizeof(long)];
            return OperatingSystem.IsLinux()
                && socket.GetRawSocketOption((int)SocketOptionLevel.Tcp, TcpInfo, info) == info.Length
                ? BitConverter.ToInt64(info[BytesReceivedOffset..])
                : socket.Available + Volatile.Read(ref _readBytes);
        }
        catch (Exception closed) when (closed is ObjectDisposedException or SocketException)
        {
            return long.MaxValue;
        }
    }
}
