namespace RaftMQ.Server.Ports;

/// <summary>
/// Serves clients that close their sending side after the request. Kestrel treats the end of the input as the end of the
/// connection: it cancels the request and drops the response. The node cannot tell a half-closed connection from a fully closed
/// one until the node sends something (RFC 9293, section 3.6). The difference matters, because messages must not be delivered to
/// a disconnected client. So while the request waits, the node probes the connection: it sends the first bytes of the response
/// early, one by one.
/// </summary>
internal sealed class HalfClosedConnection : IDuplexPipe
{
    // The pause before the first probe. Most requests are complete before this pause ends. Each further pause is twice as long,
    // so the nine bytes of "HTTP/1.1 " are enough for 50 seconds.
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(100);

    private readonly ProbingWriter _output;
    private Task _probing = Task.CompletedTask;

    private HalfClosedConnection(IDuplexPipe transport)
    {
        _output = new ProbingWriter(transport.Output);
        Input = new DelayedEndReader(transport.Input, _output);
    }

    public PipeReader Input { get; }

    public PipeWriter Output => _output;

    /// <summary>The connection middleware. It must come directly before HTTP.</summary>
    public static ConnectionDelegate Serve(ConnectionDelegate http) => async connection =>
    {
        IDuplexPipe transport = connection.Transport;
        CancellationToken inputEnded = connection.ConnectionClosed;
        var served = new HalfClosedConnection(transport);
        using var clientGone = new CancellationTokenSource();
        using var done = new CancellationTokenSource();
        CancellationTokenRegistration end = inputEnded.Register(
            () => served._probing = served.ProbeAsync(clientGone, done.Token));
        connection.Transport = served;
        connection.ConnectionClosed = clientGone.Token;
        try
        {
            await http(connection);
        }
        finally
        {
            await end.DisposeAsync();
            await done.CancelAsync();
            await served._probing;
            connection.Transport = transport;
            connection.ConnectionClosed = inputEnded;
        }
    };

    private async Task ProbeAsync(CancellationTokenSource clientGone, CancellationToken done)
    {
        TimeSpan pause = FirstPause;
        do
        {
            await Task.Delay(pause, TimeProvider.System, done).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            pause *= 2;
        }
        while (!done.IsCancellationRequested && _output.TryProbe());

        if (!done.IsCancellationRequested)
        {
            await clientGone.CancelAsync();
        }
    }
}
