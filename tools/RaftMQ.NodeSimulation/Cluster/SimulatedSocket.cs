using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Connections;

namespace RaftMQ.NodeSimulation.Cluster;

/// <summary>
/// A socket of a client. The node gets two pipes with the settings of Kestrel's: they ignore the context of an <c>await</c>.
/// The client sees each byte when the node sends it, even while it does not read and so causes backpressure. So the oracles know
/// in which order the nodes have written to all clients.
/// </summary>
internal sealed class SimulatedSocket : DefaultConnectionContext
{
    private readonly World _world;
    private readonly Connection _client;
    private readonly ScheduledProcess _process;
    private readonly CancellationTokenSource _closed = new();
    private readonly Pipe _up;
    private readonly Pipe _down;
    private readonly ArrayBufferWriter<byte> _unsent = new();
    private readonly bool _splitsFrames;
    private readonly int _delayUs;
    private bool _isSending;
    private bool _closesAfterSending;
    private bool _isClosed;
    private long _readsAgainMs;

    public SimulatedSocket(World world, Connection client, ScheduledProcess process)
        : base(client.Name)
    {
        _world = world;
        _client = client;
        _process = process;
        _splitsFrames = world.Random.Percent(30);
        _delayUs = world.Random.OneOf([0, 100, 1_000]);
        int bufferBytes = world.Random.OneOf([1_024, 8_192, 65_536]);
        var node = new Poster(action => world.Scheduler.Post(process, action));
        var outside = new Poster(action => world.Scheduler.Post(world.Scheduler.Outside, action));
        _up = new Pipe(new PipeOptions(null, node, outside, 8 * bufferBytes, 4 * bufferBytes, useSynchronizationContext: false));
        _down = new Pipe(new PipeOptions(null, outside, node, bufferBytes, bufferBytes / 2, useSynchronizationContext: false));
        Transport = new Duplex(_up.Reader, new Tap(this));
        ConnectionClosed = _closed.Token;
        LocalEndPoint = new IPEndPoint(IPAddress.Loopback, 5672);
        RemoteEndPoint = new IPEndPoint(IPAddress.Loopback, client.Port);
        world.Spawn(ReadAsync());
    }

    /// <summary>Whether the client has ever stopped reading.</summary>
    public bool HasStalled => _readsAgainMs > 0;

    /// <summary>Whether bytes of the client are still on their way to the node.</summary>
    public bool IsSending => _isSending && !_isClosed;

    /// <summary>Whether the client has closed a full socket, so that its last bytes have never reached the node.</summary>
    public bool HasDroppedBytes { get; private set; }

    public void Send(ReadOnlySpan<byte> bytes)
    {
        _unsent.Write(bytes);
        if (!_isSending)
        {
            _isSending = true;
            _world.Spawn(SendAsync());
        }
    }

    public void StopReading(long ms) => _readsAgainMs = _world.NowMs + ms;

    /// <summary>The client closes the socket behind the bytes that it has sent.</summary>
    public void Close()
    {
        _closesAfterSending = true;
        Send([]);
    }

    /// <summary>The client resets the socket. Bytes that the node has not read are lost.</summary>
    public void Reset() => End(new ConnectionResetException("the client has reset the connection"));

    public override void Abort(ConnectionAbortedException abortReason) => ToClient(() =>
    {
        End(abortReason);
        _client.OnSocketEnded();
    });

    /// <summary>Called when the handler of the node has returned.</summary>
    public void OnServed()
    {
        Transport.Output.Complete();
        _down.Writer.Complete();
        _up.Reader.Complete();
        ToClient(_client.OnSocketEnded);
    }

    public void OnCrash() => ToClient(_client.OnSocketEnded);

    private void ToClient(Action action) => _world.Scheduler.Post(_world.Scheduler.Outside, action);

    private void End(Exception? error)
    {
        if (!_isClosed)
        {
            _isClosed = true;
            _up.Writer.CancelPendingFlush();
            _up.Writer.Complete(error);
            _down.Reader.CancelPendingRead();
            _world.Scheduler.Post(_process, _closed.Cancel);
        }
    }

    private async Task SendAsync()
    {
        int sent = 0;
        do
        {
            await _world.SleepMicrosecondsAsync(_world.Random.Exponential(_delayUs));
            int left = _unsent.WrittenCount - sent;
            int count = _splitsFrames && left > 0 ? Math.Min(left, 1 + _world.Random.Below(2 * left)) : left;
            if (!_isClosed)
            {
                _up.Writer.Write(_unsent.WrittenSpan.Slice(sent, count));
                sent += count;
                Task flushed = _up.Writer.FlushAsync().AsTask();

                // A real node also learns of a closed socket that it does not read, when it writes to it.
                while (!flushed.IsCompleted && !_closesAfterSending)
                {
                    await Task.WhenAny(flushed, _world.SleepAsync(100));
                }

                if (!flushed.IsCompleted)
                {
                    HasDroppedBytes = sent < _unsent.WrittenCount;
                    End(null);
                }
            }
        }
        while (sent < _unsent.WrittenCount && !_isClosed);

        _unsent.ResetWrittenCount();
        _isSending = false;
        if (_closesAfterSending)
        {
            End(null);
        }
    }

    /// <summary>Frees the buffer of the socket. The client has seen the bytes already.</summary>
    private async Task ReadAsync()
    {
        ReadResult read;
        do
        {
            read = await _down.Reader.ReadAsync().AsTask();
            while (_world.NowMs < _readsAgainMs && !_isClosed)
            {
                await _world.SleepAsync(Math.Min(100, _readsAgainMs - _world.NowMs));
            }

            _down.Reader.AdvanceTo(read.Buffer.End);
        }
        while (!read.IsCompleted && !_isClosed);

        await _down.Reader.CompleteAsync();
    }

    private sealed record Duplex(PipeReader Input, PipeWriter Output) : IDuplexPipe;

    private sealed class Poster(Action<Action> post) : PipeScheduler
    {
        /// <summary>As on the thread pool, the action has no context.</summary>
        public override void Schedule(Action<object?> action, object? state) => post(() =>
        {
            SynchronizationContext.SetSynchronizationContext(null);
            action(state);
        });
    }

    /// <summary>Shows the client what the node sends, and passes it to the pipe that causes the backpressure.</summary>
    private sealed class Tap(SimulatedSocket socket) : PipeWriter
    {
        private readonly ArrayBufferWriter<byte> _unflushed = new();

        public override bool CanGetUnflushedBytes => true;

        public override long UnflushedBytes => _unflushed.WrittenCount;

        public override Memory<byte> GetMemory(int sizeHint = 0) => _unflushed.GetMemory(sizeHint);

        public override Span<byte> GetSpan(int sizeHint = 0) => _unflushed.GetSpan(sizeHint);

        public override void Advance(int bytes) => _unflushed.Advance(bytes);

        public override void CancelPendingFlush() => socket._down.Writer.CancelPendingFlush();

        public override void Complete(Exception? exception = null) => Show();

        public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
        {
            socket._down.Writer.Write(Show());
            ValueTask<FlushResult> flushed = socket._down.Writer.FlushAsync(cancellationToken);
            socket._world.Situations.CountIf(!flushed.IsCompleted && socket.HasStalled, Situation.SocketFull);
            return flushed;
        }

        private byte[] Show()
        {
            byte[] bytes = _unflushed.WrittenSpan.ToArray();
            _unflushed.ResetWrittenCount();
            socket.ToClient(() => socket._client.OnBytes(bytes));
            return bytes;
        }
    }
}
