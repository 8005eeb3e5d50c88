namespace RaftMQ.Server.Ports;

/// <summary>
/// Accepts a connection only while fewer than a maximum are open. Further connections wait in the kernel's queue, where they use
/// no file descriptor of this process. Kestrel applies its own limit after the accept, so a burst of connections could use up all
/// descriptors.
/// </summary>
/// <param name="freeSockets">Counts the connections that may still be opened. Several transports may share the count.</param>
internal sealed class BoundedTransport(IConnectionListenerFactory transport, SemaphoreSlim freeSockets)
    : IConnectionListenerFactory
{
    private readonly List<Listener> _listeners = [];

    /// <param name="maxOpen">The maximum number of open connections, for all addresses together.</param>
    public BoundedTransport(IConnectionListenerFactory transport, int maxOpen)
        : this(transport, new SemaphoreSlim(maxOpen))
    {
    }

    /// <inheritdoc/>
    public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        var listener = new Listener(await transport.BindAsync(endpoint, cancellationToken), freeSockets);
        _listeners.Add(listener);
        return listener;
    }

    /// <summary>Closes the ports, but no connection. Kestrel can only close both at once.</summary>
    public Task UnbindAsync() => Task.WhenAll(_listeners.Select(listener => listener.UnbindAsync().AsTask()));

    private sealed class Listener(IConnectionListener listener, SemaphoreSlim free) : IConnectionListener
    {
        private readonly CancellationTokenSource _unbound = new();

        public EndPoint EndPoint => listener.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            await free.WaitAsync(_unbound.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            bool isUnbound = _unbound.IsCancellationRequested;
            return !isUnbound && await listener.AcceptAsync(cancellationToken) is { } connection
                ? new Connection(connection, free) : null;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
        {
            _unbound.Cancel();
            return listener.UnbindAsync(cancellationToken);
        }

        public ValueTask DisposeAsync() => listener.DisposeAsync();
    }

    /// <summary>An accepted connection. It counts against the limit until its socket is closed.</summary>
    private sealed class Connection(ConnectionContext connection, SemaphoreSlim places) : ConnectionContext
    {
        private int _isDisposed;

        public override string ConnectionId
        {
            get => connection.ConnectionId;
            set => connection.ConnectionId = value;
        }

        public override IFeatureCollection Features => connection.Features;

        public override IDictionary<object, object?> Items
        {
            get => connection.Items;
            set => connection.Items = value;
        }

        public override IDuplexPipe Transport
        {
            get => connection.Transport;
            set => connection.Transport = value;
        }

        public override CancellationToken ConnectionClosed
        {
            get => connection.ConnectionClosed;
            set => connection.ConnectionClosed = value;
        }

        public override EndPoint? LocalEndPoint
        {
            get => connection.LocalEndPoint;
            set => connection.LocalEndPoint = value;
        }

        public override EndPoint? RemoteEndPoint
        {
            get => connection.RemoteEndPoint;
            set => connection.RemoteEndPoint = value;
        }

        public override void Abort() => connection.Abort();

        public override void Abort(ConnectionAbortedException abortReason) => connection.Abort(abortReason);

        public override async ValueTask DisposeAsync()
        {
            try
            {
                await connection.DisposeAsync();
                await base.DisposeAsync();
            }
            finally
            {
                if (Interlocked.Exchange(ref _isDisposed, 1) == 0)
                {
                    places.Release();
                }
            }
        }
    }
}
