using System.Net.WebSockets;
using RaftMQ.Connections;

namespace RaftMQ.Server.Ports;

/// <summary>
/// The binary frames of a WebSocket as a stream of bytes. The borders of frames mean nothing [MQTT-6.0.0-2], and a text frame
/// closes the connection [MQTT-6.0.0-1]. An idle connection holds no buffer. Disposing closes the WebSocket.
/// </summary>
internal sealed class WebSocketConnection : ConnectionContext, IDuplexPipe
{
    private readonly WebSocket _webSocket;
    private readonly ConnectionContext _socket;
    private readonly ConnectionOptions _options;
    private readonly Pipe _received;
    private readonly CancellationTokenSource _closed;
    private readonly Task _receiving;
    private Task? _closing;
    private volatile bool _hasReceivedText;
    private volatile bool _isBroken;

    /// <param name="socket">The connection below HTTP. It has the features and the addresses.</param>
    public WebSocketConnection(WebSocket webSocket, ConnectionContext socket, ConnectionOptions options)
    {
        _webSocket = webSocket;
        _socket = socket;
        _options = options;
        _received = new Pipe(new PipeOptions(
            readerScheduler: PipeScheduler.Inline, pauseWriterThreshold: options.ConnectionBytes,
            resumeWriterThreshold: options.ConnectionBytes / 2, useSynchronizationContext: false));
        _closed = CancellationTokenSource.CreateLinkedTokenSource(socket.ConnectionClosed);
        ConnectionId = socket.ConnectionId;
        ConnectionClosed = _closed.Token;
        LocalEndPoint = socket.LocalEndPoint;
        RemoteEndPoint = socket.RemoteEndPoint;
        Output = new FrameWriter(this);
        Transport = this;
        _receiving = ReceiveAsync();
    }

    public override string ConnectionId { get; set; }

    public override IFeatureCollection Features => _socket.Features;

    public override IDictionary<object, object?> Items
    {
        get => _socket.Items;
        set => _socket.Items = value;
    }

    public override IDuplexPipe Transport { get; set; }

    public PipeReader Input => _received.Reader;

    public PipeWriter Output { get; }

    public override void Abort(ConnectionAbortedException abortReason)
    {
        // HTTP discards later writes without an error, and ConnectionClosed follows only on another thread.
        _isBroken = true;
        _socket.Abort(abortReason);
    }

    public override async ValueTask DisposeAsync()
    {
        await Input.CompleteAsync();
        await Output.CompleteAsync();
        await _closing!;
        _closed.Dispose();
        await base.DisposeAsync();
    }

    private static bool IsDisconnect(Exception error) =>
        error is WebSocketException or ObjectDisposedException || ClientConnection.IsDisconnect(error);

    /// <summary>Ends when the client has closed. Backpressure: the loop waits while the reader is behind.</summary>
    private async Task ReceiveAsync()
    {
        PipeWriter writer = _received.Writer;
        FairReader socket = Features.GetRequiredFeature<FairReader>();
        try
        {
            ValueWebSocketReceiveResult frame;
            do
            {
                socket.Time?.Enter();

                // Receiving no bytes waits for a frame without a buffer.
                frame = await _webSocket.ReceiveAsync(Memory<byte>.Empty, default);
                if (frame is { MessageType: WebSocketMessageType.Binary, EndOfMessage: false })
                {
                    frame = await _webSocket.ReceiveAsync(writer.GetMemory(), default);
                    writer.Advance(frame.Count);
                    await writer.FlushAsync();
                }
            }
            while (frame.MessageType == WebSocketMessageType.Binary);

            _hasReceivedText = frame.MessageType == WebSocketMessageType.Text;
        }
        catch (Exception gone) when (IsDisconnect(gone))
        {
            // The reader still gets the bytes that have arrived, and then sees the end.
        }
        finally
        {
            await _closed.CancelAsync();
            await writer.CompleteAsync();
        }
    }

    /// <summary>Sends the close frame, and waits for that of the client (RFC 6455, section 7.1.2).</summary>
    private async Task CloseAsync()
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMilliseconds(_options.LeaveMs), TimeProvider.System);
        await using CancellationTokenRegistration abort = timeout.Token.Register(_socket.Abort);
        try
        {
            await _webSocket.CloseOutputAsync(
                _hasReceivedText ? WebSocketCloseStatus.InvalidMessageType : WebSocketCloseStatus.NormalClosure,
                _hasReceivedText ? "MQTT needs binary frames" : null, default);
        }
        catch (Exception gone) when (IsDisconnect(gone))
        {
            _socket.Abort();
        }

        await _receiving;
    }

    /// <summary>Sends frames at each flush. A flush waits while the socket is full, and reports a closed connection.</summary>
    private sealed class FrameWriter(WebSocketConnection connection) : PipeWriter
    {
        private readonly PipeWriter _frames = Create(
            WebSocketStream.Create(connection._webSocket, WebSocketMessageType.Binary),
            new StreamPipeWriterOptions(minimumBufferSize: connection._options.ConnectionBytes, leaveOpen: true));

        public override bool CanGetUnflushedBytes => true;

        public override long UnflushedBytes => _frames.UnflushedBytes;

        public override async ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
        {
            try
            {
                await _frames.FlushAsync(cancellationToken);
            }
            catch (Exception gone) when (IsDisconnect(gone) || gone is NotSupportedException)
            {
                connection._isBroken = true;
            }

            bool isClosed = connection._isBroken || connection.ConnectionClosed.IsCancellationRequested;
            return new FlushResult(isCanceled: false, isClosed);
        }

        public override Memory<byte> GetMemory(int sizeHint = 0) => _frames.GetMemory(sizeHint);

        public override Span<byte> GetSpan(int sizeHint = 0) => _frames.GetSpan(sizeHint);

        public override void Advance(int bytes) => _frames.Advance(bytes);

        public override void CancelPendingFlush() => _frames.CancelPendingFlush();

        /// <summary>Drops the bytes that are not flushed, and begins to close.</summary>
        public override void Complete(Exception? exception = null)
        {
            // With an exception, the writer frees its buffers without a blocking write.
            _frames.Complete(exception ?? new OperationCanceledException());
            connection._closing ??= connection.CloseAsync();
        }
    }
}
