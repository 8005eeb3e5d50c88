using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using RaftMQ.Embedded.Idle;

namespace RaftMQ.Embedded;

/// <summary>Forwards the TCP connections of one port to a node, as the load balancer in front of a real cluster does.</summary>
internal sealed class LoadBalancer : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _stopping = new();
    private readonly ConcurrentDictionary<Task, byte> _connections = [];
    private readonly Func<int> _choosePort;
    private readonly WatchedInputs _inputs;
    private readonly Task _accepting;
    private readonly int _port;

    /// <param name="choosePort">Returns the port of the node for a new connection.</param>
    public LoadBalancer(Func<int> choosePort, WatchedInputs inputs)
    {
        _inputs = inputs;
        _listener.Start();
        (_choosePort, _port) = (choosePort, ((IPEndPoint)_listener.LocalEndpoint).Port);
        _accepting = Task.Run(AcceptAsync);
    }

    /// <summary>The address of a node, with the port of this balancer.</summary>
    public Uri InFrontOf(Uri node) => new UriBuilder(node) { Port = _port }.Uri;

    public async ValueTask DisposeAsync()
    {
        // The source has no timer. It is not disposed, so that this method may be called twice.
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _accepting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _listener.Dispose();
        await Task.WhenAll(_connections.Keys).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task AcceptAsync()
    {
        while (true)
        {
            Task connection = ForwardAsync(await _listener.AcceptTcpClientAsync(_stopping.Token).ConfigureAwait(false));
            _connections.TryAdd(connection, 0);
            _ = connection.ContinueWith(ended => _connections.TryRemove(ended, out _), TaskScheduler.Default);
        }
    }

    private async Task ForwardAsync(TcpClient accepted)
    {
        using TcpClient client = accepted;
        using var node = new TcpClient(AddressFamily.InterNetwork) { NoDelay = true };
        try
        {
            client.NoDelay = true;
            Task responses = Task.CompletedTask;
            PipeReader requests = ReaderOf(client);
            await _inputs.WatchAsync(client.Client, client.Client.RemoteEndPoint, requests, async watched =>
            {
                await node.ConnectAsync(IPAddress.Loopback, _choosePort(), _stopping.Token).ConfigureAwait(false);
                watched.ForwardedFrom = node.Client.LocalEndPoint;
                responses = CopyAsync(ReaderOf(node), client);
                await CopyAsync(watched, node).ConfigureAwait(false);
            }).ConfigureAwait(false);
            await responses.ConfigureAwait(false);
        }
        catch (Exception end) when (IsEnd(end))
        {
            // The node does not listen. The client loses its connection.
        }
    }

    private async Task CopyAsync(PipeReader from, TcpClient to)
    {
        try
        {
            await from.CopyToAsync(to.GetStream(), _stopping.Token).ConfigureAwait(false);
            to.Client.Shutdown(SocketShutdown.Send);
        }
        catch (Exception end) when (IsEnd(end))
        {
            to.Client.Dispose();
        }
    }

    private static PipeReader ReaderOf(TcpClient socket) =>
        PipeReader.Create(socket.GetStream(), new StreamPipeReaderOptions(bufferSize: 64 * 1024, leaveOpen: true));

    private static bool IsEnd(Exception error) =>
        error is IOException or SocketException or OperationCanceledException or InvalidOperationException;
}
