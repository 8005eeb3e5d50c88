using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using RaftMQ.Contracts;
using RaftMQ.Http.Connections;
using RaftMQ.Server.Configuration;

namespace RaftMQ.Server.Hosting;

/// <summary>
/// The HTTP listener for clients: Kestrel with all limits set, and without unused parts of the
/// framework.
/// </summary>
internal sealed class ClientListener : IAsyncDisposable
{
    private readonly WebApplication _app;
    private readonly IDisposable _refusals;

    private ClientListener(WebApplication app, IDisposable refusals) => (_app, _refusals) = (app, refusals);

    /// <summary>The address, with the real port if port 0 was configured.</summary>
    public Uri Address =>
        new(_app.Services.GetRequiredService<IServer>().Features.GetRequiredFeature<IServerAddressesFeature>().Addresses.First());

    /// <summary>Starts to listen.</summary>
    /// <param name="endPoint">The address.</param>
    /// <param name="connections">Limits the connections.</param>
    /// <param name="use">Sets up what answers requests.</param>
    /// <param name="logs">The logs. They stay open when the listener ends.</param>
    /// <param name="sniffer">Sees each connection before HTTP does, or null.</param>
    /// <param name="second">Another address, or null.</param>
    /// <param name="security">TLS and the limit for each remote address, or null.</param>
    /// <param name="plain">An address that never has TLS, or null.</param>
    /// <exception cref="CommandFailedException">An address cannot be used.</exception>
    public static async Task<ClientListener> StartAsync(
        IPEndPoint endPoint,
        ClientConnections connections,
        Action<IApplicationBuilder> use,
        ILoggerFactory logs,
        Func<ConnectionDelegate, ConnectionDelegate>? sniffer = null,
        IPEndPoint? second = null,
        PortSecurity? security = null,
        IPEndPoint? plain = null)
    {
        IPEndPoint[] addresses = [.. new[] { endPoint, second, plain }.OfType<IPEndPoint>()];
        HttpsPort? https = security?.Tls is { } tls ? new HttpsPort(connections, tls) : null;
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Services.AddSingleton(logs);
        builder.Services.AddRoutingCore();
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        builder.Services.Configure<SocketTransportOptions>(transport =>
        {
            // These limit the memory of HTTP/1.1 connections. Kestrel's own options for this do
            // not.
            transport.MaxReadBufferSize = MemoryShares.BufferBytes;
            transport.MaxWriteBufferSize = MemoryShares.BufferBytes;

            // Saves two changes of thread for each request. It is safe, because sockets still
            // complete on the thread pool, and the replica's thread never writes to a client.
            transport.UnsafePreferInlineScheduling = true;
        });
        builder.Services.AddSingleton<IConnectionListenerFactory>(services => new BoundedTransport(
            ActivatorUtilities.CreateInstance<SocketTransportFactory>(services),
            connections.Options.MaxConnections + HttpLimits.ConnectionsAboveMax + (sniffer is null ? 0 : SharedPort.MaxPeers)));
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            SetLimits(kestrel, connections.Options);
            foreach (IPEndPoint each in addresses)
            {
                ListenAddress.Listen(kestrel, each, listen => Configure(listen, ReferenceEquals(each, plain) ? null : https));
            }

            void Configure(ListenOptions listen, HttpsPort? secure)
            {
                listen.Protocols = HttpProtocols.Http1;
                if (sniffer is not null)
                {
                    // Before clients are counted, so that clients never block another node on the
                    // same port.
                    listen.Use(sniffer);
                }

                listen.Use(next => security?.LimitPerAddress(next) ?? next);
                if (secure is not null)
                {
                    secure.Use(listen);
                    return;
                }

                listen.Use(connections.Bound);
                listen.Use(HalfClosedConnection.Serve);
            }
        });

        WebApplication app = builder.Build();
        use(app);
        try
        {
            await app.StartAsync();
        }
        catch (Exception failure) when (failure is IOException or SocketException)
        {
            await app.DisposeAsync();
            throw ListenAddress.CannotListen(addresses, failure);
        }

        return new ClientListener(
            app, ProtocolRefusals.Explain(app.Services.GetRequiredService<DiagnosticListener>(), connections.Options));
    }

    /// <summary>
    /// Accepts no more requests, waits for the current ones, and closes the remaining connections
    /// after <paramref name="timeout"/>.
    /// </summary>
    public async Task StopAsync(TimeSpan timeout)
    {
        using var limit = new CancellationTokenSource(timeout);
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
        KestrelServerLimits limits = kestrel.Limits;
        limits.MaxRequestLineSize = HttpLimits.MaxRequestLineBytes;
        limits.MaxRequestHeadersTotalSize = options.MaxHeaderBytes;
        limits.MaxRequestHeaderCount = HttpLimits.MaxHeaderCount;

        // RequestReader limits bodies. Kestrel would close the connection before the client has
        // read the refusal.
        limits.MaxRequestBodySize = null;
        limits.KeepAliveTimeout = TimeSpan.FromMilliseconds(options.KeepAliveMs);
        limits.RequestHeadersTimeout = TimeSpan.FromMilliseconds(options.HeadersTimeoutMs);
        limits.MinRequestBodyDataRate = new MinDataRate(options.MinDataBytesPerSecond, HttpLimits.DataRateGrace);
        limits.MinResponseDataRate = new MinDataRate(options.MinDataBytesPerSecond, HttpLimits.DataRateGrace);
    }
}
