using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection.Extensions;
using RaftMQ.Connections.Listening;
using RaftMQ.Sockets;

namespace RaftMQ.Server.Ports;

/// <summary>Builds and starts the Kestrel server of one protocol, without the unused parts of the framework.</summary>
internal static class KestrelHost
{
    /// <summary>
    /// A write goes on when half of these bytes are sent. So a client that reads 10 kB/s makes progress well within
    /// <see cref="ByteBudget.StallTime"/>.
    /// </summary>
    private const int MaxUnsentBytes = 64 * 1024;

    /// <summary>
    /// How many connections may wait to be accepted. With Kestrel's 512, most devices of a fleet that reconnects at once lose
    /// their first SYN, and wait for seconds. Linux lowers the value to <c>net.core.somaxconn</c>, usually 4,096.
    /// </summary>
    private const int Backlog = 16_384;

    /// <summary>Returns a builder for a server on some ports.</summary>
    /// <param name="logs">The logger factory. The server does not dispose it.</param>
    /// <param name="wrapSockets">Wraps the socket transport, at least in a <see cref="BoundedTransport"/>.</param>
    /// <param name="configure">Sets up the connection middleware of a port.</param>
    public static WebApplicationBuilder CreateBuilder(
        IEnumerable<Listener> listeners, ILoggerFactory logs, Func<SocketTransportFactory, BoundedTransport> wrapSockets,
        Action<Listener, ListenOptions> configure)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Services.AddSingleton(logs);
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        builder.Services.Configure<SocketTransportOptions>(transport =>
        {
            // These two sizes limit the memory of a connection. Kestrel's own options for that purpose do not.
            transport.MaxReadBufferSize = MemoryShares.BufferBytes;
            transport.MaxWriteBufferSize = MemoryShares.BufferBytes;

            transport.Backlog = Backlog;
            transport.CreateBoundListenSocket = endPoint =>
            {
                // Accepted sockets inherit the options.
                Socket socket = SocketTransportOptions.CreateDefaultBoundListenSocket(endPoint);
                HostConnector.LimitUnsentBytes(socket, MaxUnsentBytes);
                TcpKeepAlive.Enable(socket);
                return socket;
            };

            // Inline scheduling saves two thread switches for each request. It is safe, because sockets still complete on the
            // thread pool, and the replica's thread never writes to a client.
            transport.UnsafePreferInlineScheduling = true;
        });
        builder.WebHost.UseSockets();
        builder.Services.Replace(ServiceDescriptor.Singleton<IConnectionListenerFactory>(
            services => wrapSockets(ActivatorUtilities.CreateInstance<SocketTransportFactory>(services))));
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            foreach (Listener listener in listeners)
            {
                ListenAddress.Listen(kestrel, listener.Address, listen => configure(listener, listen));
            }
        });
        builder.Services.AddSingleton<IMemoryPoolFactory<byte>>(
            new SocketBuffers(blockBytes: MemoryShares.BufferBytes >= HttpLimits.MaxBufferBytes ? 16 * 1024 : 4 * 1024));
        return builder;
    }

    /// <summary>Opens the ports.</summary>
    /// <exception cref="CommandFailedException">An address cannot be used. Then <paramref name="app"/> is disposed.</exception>
    public static async Task StartAsync(WebApplication app, IEnumerable<Listener> listeners)
    {
        try
        {
            await app.StartAsync();
        }
        catch (Exception failure) when (failure is IOException or SocketException)
        {
            await app.DisposeAsync();
            throw ListenAddress.CannotListen([.. listeners], failure);
        }
    }

    /// <summary>
    /// A host lifetime that does nothing. The default lifetime would stop a listener too early after a signal.
    /// <see cref="StopSignal"/> handles signals instead.
    /// </summary>
    private sealed class NoLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
