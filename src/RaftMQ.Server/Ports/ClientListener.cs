using System.Diagnostics;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace RaftMQ.Server.Ports;

/// <summary>The HTTP listener for clients: Kestrel with all limits set, and without unused parts of the framework.</summary>
internal sealed class ClientListener : IAsyncDisposable
{
    private readonly WebApplication _app;
    private readonly IDisposable _refusals;

    private ClientListener(WebApplication app, IDisposable refusals) => (_app, _refusals) = (app, refusals);

    public Uri Address =>
        new(_app.Services.GetRequiredService<IServer>().Features.GetRequiredFeature<IServerAddressesFeature>().Addresses.First());

    /// <param name="connections">Limits the connections.</param>
    /// <param name="use">Sets up the request pipeline.</param>
    /// <param name="logs">The logger factory. The listener does not dispose it.</param>
    /// <param name="sniffer">Middleware that sees each connection before the HTTP server does; null for none.</param>
    /// <param name="security">TLS, the PROXY protocol and the limit for each remote address; null for none.</param>
    /// <param name="places">The sockets that this port shares with other protocols; null if it shares none.</param>
    /// <exception cref="CommandFailedException">An address cannot be used.</exception>
    public static async Task<ClientListener> StartAsync(
        IReadOnlyList<Listener> listeners,
        ClientConnections connections,
        Action<IApplicationBuilder> use,
        ILoggerFactory logs,
        Func<ConnectionDelegate, ConnectionDelegate>? sniffer = null,
        PortSecurity? security = null,
        ClientSockets? places = null)
    {
        HttpsPort? https = security?.Tls is { } tls ? new HttpsPort(connections, tls) : null;
        int maxSockets =
            connections.Options.MaxConnections + HttpLimits.ConnectionsAboveMax + (sniffer is null ? 0 : SharedPort.MaxPeers);
        WebApplicationBuilder builder = KestrelHost.CreateBuilder(
            listeners, logs, sockets => new BoundedTransport(places is null ? sockets : places.BoundHttp(sockets), maxSockets),
            (listener, listen) =>
            {
                listen.Protocols = HttpProtocols.Http1;
                if (sniffer is not null)
                {
                    // The sniffer runs before the connection limits, so that clients never block another node on the same port.
                    listen.Use(sniffer);
                }

                security?.Use(listen, listener.Kind.Protocol);
                if (listener.UsesTls)
                {
                    https!.Use(listen);
                    return;
                }

                listen.Use(connections.Bound);
                listen.Use(HalfClosedConnection.Serve);
            });
        builder.Services.AddHttpApi();
        builder.WebHost.ConfigureKestrel(kestrel => SetLimits(kestrel, connections.Options));

        WebApplication app = builder.Build();
        app.Use(MeteredConnection.HandleAsync);
        use(app);
        await KestrelHost.StartAsync(app, listeners);
        return new ClientListener(
            app, ProtocolRefusals.Explain(app.Services.GetRequiredService<DiagnosticListener>(), connections.Options));
    }

    /// <summary>Refuses new connections. The open ones are still served.</summary>
    public Task StopAcceptingAsync() =>
        ((BoundedTransport)_app.Services.GetRequiredService<IConnectionListenerFactory>()).UnbindAsync();

    /// <summary>
    /// Accepts no more requests, drains the current requests, and closes the remaining connections after
    /// <paramref name="timeout"/>.
    /// </summary>
    public async Task StopAsync(TimeSpan timeout)
    {
        using var limit = new CancellationTokenSource(timeout, TimeProvider.System);
        await _app.StopAsync(limit.Token);
    }

    public ValueTask DisposeAsync()
    {
        _refusals.Dispose();
        return _app.DisposeAsync();
    }

    private static void SetLimits(KestrelServerOptions kestrel, HttpOptions options)
    {
        kestrel.AddServerHeader = false;

        // Otherwise an idle connection keeps the headers of its last request, in memory that nobody counts.
        kestrel.DisableStringReuse = true;
        KestrelServerLimits limits = kestrel.Limits;
        limits.MaxRequestLineSize = HttpLimits.MaxRequestLineBytes;
        limits.MaxRequestHeadersTotalSize = options.MaxHeaderBytes;
        limits.MaxRequestHeaderCount = HttpLimits.MaxHeaderCount;

        // Disable Kestrel's body limit, because RequestReader limits bodies. Kestrel would close the connection before the client
        // has read the refusal.
        limits.MaxRequestBodySize = null;
        limits.KeepAliveTimeout = TimeSpan.FromMilliseconds(options.KeepAliveMs);
        limits.RequestHeadersTimeout = TimeSpan.FromMilliseconds(options.HeadersTimeoutMs);
        limits.MinRequestBodyDataRate = new MinDataRate(options.MinDataBytesPerSecond, HttpLimits.DataRateGrace);
        limits.MinResponseDataRate = new MinDataRate(options.MinDataBytesPerSecond, HttpLimits.ResponseGrace);
    }
}
