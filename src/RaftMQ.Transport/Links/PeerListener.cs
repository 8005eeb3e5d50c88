namespace RaftMQ.Transport.Links;

/// <summary>
/// Accepts connections on the peer port as soon as the port is bound. Connections that arrive before the network starts are
/// closed at once.
/// </summary>
internal sealed class PeerListener : IDisposable
{
    private const int Backlog = 128;

    /// <summary>The wait after a failed accept, for example because of too many open files. Prevents a busy loop.</summary>
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromMilliseconds(100);

    private readonly Socket _socket;
    private readonly ILogger _logger;

    /// <summary>Binds the port and listens.</summary>
    /// <exception cref="SocketException">The address cannot be bound.</exception>
    public PeerListener(IPEndPoint address, ILogger logger)
    {
        _logger = logger;
        _socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            if (address.Address.Equals(IPAddress.IPv6Any))
            {
                // Listen on the machine's IPv4 addresses too.
                _socket.DualMode = true;
            }

            _socket.Bind(address);
            _socket.Listen(Backlog);
        }
        catch
        {
            _socket.Dispose();
            throw;
        }
    }

    /// <summary>Accepts connections until the listener is disposed.</summary>
    /// <param name="serve">Receives each accepted connection; must return at once.</param>
    /// <param name="stopping">Ends the wait after a failure.</param>
    public async Task RunAsync(Action<Socket> serve, CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                serve(await _socket.AcceptAsync(stopping).ConfigureAwait(false));
            }
            catch (Exception end) when (end is OperationCanceledException or ObjectDisposedException)
            {
                return;
            }
            catch (SocketException failure)
            {
                _logger.AcceptFailed(failure.Message);
                await Task.Delay(PauseAfterFailure, TimeProvider.System, stopping)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    public void Dispose() => _socket.Dispose();
}
