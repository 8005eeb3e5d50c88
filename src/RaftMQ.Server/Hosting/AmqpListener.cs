using Microsoft.AspNetCore.Server.Kestrel.Core;
using RaftMQ.Connections.Listening;

namespace RaftMQ.Server.Hosting;

/// <summary>The port for AMQP clients, if the node has one.</summary>
internal sealed class AmqpListener : IAsyncDisposable
{
    private readonly WebApplication? _app;
    private readonly ProtocolHandler? _handler;

    private AmqpListener(WebApplication? app, ProtocolHandler? handler) => (_app, _handler) = (app, handler);

    /// <summary>Starts to listen on the AMQP ports of a plan, if the plan has any.</summary>
    /// <param name="logs">The logger factory. The listener does not dispose it.</param>
    /// <exception cref="CommandFailedException">An address cannot be used.</exception>
    public static async Task<AmqpListener> StartAsync(
        NodePlan plan, ProtocolHandler handler, PortSecurity security, ILoggerFactory logs)
    {
        Listener[] listeners = plan.ListenersOf(Protocol.Amqp);
        if (listeners.Length == 0)
        {
            return new AmqpListener(null, null);
        }

        int maxSockets = plan.Http.MaxConnections + HttpLimits.MaxClosingConnections;
        WebApplication app = KestrelHost.CreateBuilder(
            listeners, logs, sockets => new BoundedTransport(handler.ListenWhileServing(sockets), maxSockets),
            (listener, listen) =>
            {
                security.Use(listen, Protocol.Amqp);
                listen.Use(handler.LimitHandshakes);
                if (listener.UsesTls)
                {
                    AmqpsOutput.Use(listen, security.Tls!);
                }

                listen.Run(handler.OnConnectedAsync);
            }).Build();
        await KestrelHost.StartAsync(app, listeners);
        return new AmqpListener(app, handler);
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
            await _handler!.StopAsync(timeout / 2);
            await stopping;
        }
    }

    public ValueTask DisposeAsync() => _app?.DisposeAsync() ?? ValueTask.CompletedTask;
}

/// <summary>
/// The output of an AMQP connection with TLS. A flush reports whether the socket is closed, so that the client gets no more
/// deliveries. The TLS writer alone never reports a closed socket.
/// </summary>
/// <param name="tls">The output above TLS.</param>
/// <param name="socket">The output below TLS.</param>
internal sealed class AmqpsOutput(PipeWriter tls, PipeWriter socket) : PipeWriter
{
    /// <summary>Adds TLS to a port for AMQP.</summary>
    public static void Use(ListenOptions listen, ClientTls tls)
    {
        listen.Use(next => connection =>
        {
            connection.Features.Set(new Pipes(connection.Transport.Input, connection.Transport.Output));
            return next(connection);
        });
        tls.Use(listen, new SslApplicationProtocol("amqp"));
        listen.Use(next => connection =>
        {
            var output = new AmqpsOutput(connection.Transport.Output, connection.Features.Get<Pipes>()!.Output);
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

    private sealed record Pipes(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
