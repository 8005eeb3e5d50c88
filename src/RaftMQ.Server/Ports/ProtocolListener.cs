using Microsoft.AspNetCore.Server.Kestrel.Core;
using RaftMQ.Connections.Listening;

namespace RaftMQ.Server.Ports;

/// <summary>The ports of a protocol whose clients stay connected.</summary>
internal sealed class ProtocolListener(ProtocolHandler handler, Listener[] listeners) : IAsyncDisposable
{
    private WebApplication? _app;

    public ProtocolHandler Handler => handler;

    /// <summary>Starts to listen, if the protocol has ports.</summary>
    /// <param name="logs">The logger factory. The listener does not dispose it.</param>
    /// <exception cref="CommandFailedException">An address cannot be used.</exception>
    public async Task StartAsync(PortSecurity security, ClientSockets places, ILoggerFactory logs)
    {
        if (listeners.Length == 0)
        {
            return;
        }

        WebApplicationBuilder builder = KestrelHost.CreateBuilder(
            listeners, logs, sockets => places.BoundProtocol(handler.ListenWhileServing(sockets)),
            (listener, listen) => Configure(listener, listen, security));
        builder.WebHost.ConfigureKestrel(kestrel => WebSocketPort.SetLimits(kestrel, handler.Options));
        WebApplication app = builder.Build();
        WebSocketPort.Use(app, handler.OnConnectedAsync, handler.Options);
        await KestrelHost.StartAsync(app, listeners);
        _app = app;
    }

    /// <summary>
    /// Accepts no more clients, and tells the connected clients to use another node. Closes the remaining connections after
    /// <paramref name="timeout"/>.
    /// </summary>
    public async Task StopAsync(TimeSpan timeout)
    {
        if (_app is not null)
        {
            using var limit = new CancellationTokenSource(timeout, TimeProvider.System);
            Task stopping = _app.StopAsync(limit.Token);
            await handler.StopAsync(timeout / 2);
            await stopping;
        }
    }

    public ValueTask DisposeAsync() => _app?.DisposeAsync() ?? ValueTask.CompletedTask;

    private void Configure(Listener listener, ListenOptions listen, PortSecurity security)
    {
        Protocol protocol = listener.Kind.Protocol;
        security.Use(listen, protocol);
        listen.Use(handler.LimitHandshakes);
        if (protocol.WebSocket is not null)
        {
            WebSocketPort.Use(listen, protocol, listener.UsesTls ? security.Tls : null);
            return;
        }

        if (listener.UsesTls)
        {
            TlsOutput.Use(listen, security.Tls!, protocol);
        }

        if (protocol.ClosesWithoutReply)
        {
            listen.Use(ReadAhead.Around);
        }

        listen.Run(handler.OnConnectedAsync);
    }
}

/// <summary>
/// The output of a connection with TLS. A flush reports whether the socket is closed, so that the client gets no more
/// deliveries. The TLS writer alone never reports a closed socket.
/// </summary>
/// <param name="tls">The output above TLS.</param>
/// <param name="socket">The output below TLS.</param>
internal sealed class TlsOutput(PipeWriter tls, PipeWriter socket) : PipeWriter
{
    /// <summary>Adds TLS to a port.</summary>
    public static void Use(ListenOptions listen, ClientTls tls, Protocol protocol)
    {
        listen.Use(next => connection =>
        {
            connection.Features.Set(new Pipes(connection.Transport.Input, connection.Transport.Output));
            return next(connection);
        });
        tls.Use(listen, protocol);
        listen.Use(next => connection =>
        {
            var output = new TlsOutput(connection.Transport.Output, connection.Features.Get<Pipes>()!.Output);
            connection.Transport = new Pipes(connection.Transport.Input, output);
            return next(connection);
        });
    }

    public override async ValueTask<FlushResult> WriteAsync(
        ReadOnlyMemory<byte> source, CancellationToken cancellationToken = default)
    {
        await tls.WriteAsync(source, cancellationToken);
        return await socket.FlushAsync(cancellationToken);
    }

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default) =>
        WriteAsync(default, cancellationToken);

    public override Memory<byte> GetMemory(int sizeHint = 0) => tls.GetMemory(sizeHint);

    public override Span<byte> GetSpan(int sizeHint = 0) => tls.GetSpan(sizeHint);

    public override void Advance(int bytes) => tls.Advance(bytes);

    public override void CancelPendingFlush() => tls.CancelPendingFlush();

    public override void Complete(Exception? exception = null) => tls.Complete(exception);
}

internal sealed record Pipes(PipeReader Input, PipeWriter Output) : IDuplexPipe
{
    /// <summary>Middleware that gives a connection its <see cref="FairReader"/>, also as a feature.</summary>
    public static ConnectionDelegate ReadFairly(ConnectionDelegate next) => connection =>
    {
        var input = new FairReader(connection.Transport.Input);
        connection.Features.Set(input);
        connection.Transport = new Pipes(input, connection.Transport.Output);
        return next(connection);
    };
}
